import { readFileSync } from 'node:fs';
import { UsageError } from '@dle/cli-kit';
import { variableIn } from '@dle/cli-kit/internal';
import { textIn } from '@dle/net/internal';
import type { Options } from 'yargs';
import type { ClientOptions } from '../base/client-options.js';

/** The options for the token and for TLS. */
export interface CredentialArguments {
  readonly 'token-file'?: string | undefined;
  readonly tls?: boolean | undefined;
  readonly 'tls-ca'?: string | undefined;
  readonly 'tls-cert'?: string | undefined;
  readonly 'tls-key'?: string | undefined;
}

const FILE = { requiresArg: true, type: 'string', group: 'Security:' } as const;

export const CREDENTIALS: Readonly<Record<keyof CredentialArguments, Options>> = {
  'token-file': { ...FILE, describe: 'File with a token; DLE_TOKEN can hold the token itself' },
  tls: { type: 'boolean', group: 'Security:', describe: 'Speak TLS' },
  'tls-ca': { ...FILE, describe: 'File with the CA certificates of the nodes' },
  'tls-cert': { ...FILE, describe: 'File with a client certificate, if the nodes require one' },
  'tls-key': { ...FILE, describe: 'File with the key of the certificate' },
};

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the token and the certificates of a command, from its options or from environment
 * variables. The variables of a node work as well.
 *
 * @throws UsageError
 */
export function credentialsOf(
  flags: CredentialArguments,
  environment: Environment = process.env,
): Pick<ClientOptions, 'token' | 'tls'> {
  const file = (flag: Exclude<keyof CredentialArguments, 'tls' | 'token-file'>) => {
    const variable = `DLE_${flag.replace('-', '_').toUpperCase()}`;
    const path = flags[flag] ?? variableIn(environment, variable);
    return path ? textOf(flags[flag] === undefined ? variable : `--${flag}`, path) : undefined;
  };
  const [ca, cert, key] = [file('tls-ca'), file('tls-cert'), file('tls-key')];
  const isUnset = environment.DLE_TLS === undefined;
  const mode = isUnset ? ca && 'on' : variableIn(environment, 'DLE_TLS');
  const isOn = flags.tls ?? (mode ?? 'off') !== 'off';
  return { token: tokenOf(flags, environment), tls: isOn && { ca, cert, key } };
}

function tokenOf(flags: CredentialArguments, environment: Environment): string | undefined {
  const path = flags['token-file'];
  if (path !== undefined) return firstLine('--token-file', path);
  for (const variable of ['DLE_TOKEN', 'DLE_ADMIN_TOKEN']) {
    const token = variableIn(environment, variable);
    if (token) return token;
    const named = variableIn(environment, `${variable}_FILE`);
    if (named) return firstLine(`${variable}_FILE`, named);
  }
  return undefined;
}

function firstLine(source: string, path: string): string {
  const line = textOf(source, path)
    .trim()
    .split(/[\r\n]/)[0]!
    .trim();
  if (line !== '') return line;
  throw new UsageError(`${source}: ${path} contains no token`);
}

function textOf(source: string, path: string): string {
  try {
    return textIn(readFileSync(path));
  } catch (cause) {
    throw new UsageError(`${source}: ${(cause as Error).message}`);
  }
}
