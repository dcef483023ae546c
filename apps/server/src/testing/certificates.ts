import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

const KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];

export interface CertificateOptions {
  /** Name of the authority that signs. Default `ca`. */
  readonly by?: string | undefined;
  /** Subject alternative names. Default: localhost and 127.0.0.1. */
  readonly names?: string | undefined;
  /** Extended key usage. Default: servers and clients. Empty: no restriction. */
  readonly purposes?: string | undefined;
  /** Validity in days. 0 creates an expired certificate. Default 1. */
  readonly days?: number | undefined;
  /** Common name. Default: the name of the file. */
  readonly subject?: string | undefined;
  /** Further extensions, in the format of OpenSSL. */
  readonly extensions?: string | undefined;
}

/**
 * Creates certificates with OpenSSL, as docs/secure.md describes: `<name>.crt` and `<name>.key`.
 */
export class Certificates {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  authority(name = 'ca', called: string = name): void {
    const subject = ['-subj', `/CN=${called}`, '-days', '1'];
    this.#openssl(
      'req',
      '-x509',
      ...KEY,
      ...subject,
      '-keyout',
      `${name}.key`,
      '-out',
      `${name}.crt`,
    );
  }

  make(name: string, options: CertificateOptions = {}): void {
    const {
      by = 'ca',
      names = 'DNS:localhost,IP:127.0.0.1',
      purposes = 'serverAuth,clientAuth',
      days = 1,
      subject = name,
      extensions = '',
    } = options;
    const usage = purposes === '' ? '' : `extendedKeyUsage=${purposes}\n`;
    this.write(`${name}.ext`, `subjectAltName=${names}\n${usage}${extensions}\n`);
    const request = ['-subj', `/CN=${subject}`, '-keyout', `${name}.key`, '-out', 'csr'];
    this.#openssl('req', ...KEY, ...request);
    const signed = [
      '-CA',
      `${by}.crt`,
      '-CAkey',
      `${by}.key`,
      '-CAcreateserial',
      '-days',
      `${days}`,
    ];
    this.#openssl(
      'x509',
      '-req',
      '-in',
      'csr',
      ...signed,
      '-extfile',
      `${name}.ext`,
      '-out',
      `${name}.crt`,
    );
  }

  write(file: string, text: string): void {
    writeFileSync(this.path(file), text);
  }

  path(file: string): string {
    return join(this.#directory, file);
  }

  #openssl(...words: readonly string[]): void {
    execFileSync('openssl', words, { cwd: this.#directory, stdio: 'ignore' });
  }
}
