import type { PeerCertificate } from 'node:tls';

/** Explanations for error codes of the operating system. */
const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset',
  EHOSTUNREACH: 'no route to the host',
  ENETUNREACH: 'no route to the network',
  ENOTFOUND: 'unknown host',
  EAI_AGAIN: 'the DNS server does not answer',
  ETIMEDOUT: 'no answer from the host',
  ERR_SSL_WRONG_VERSION_NUMBER: 'it does not speak TLS',
};

/** Explanations for certificate errors of OpenSSL. */
const CERTIFICATE_PROBLEMS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'has expired',
  CERT_NOT_YET_VALID: 'is not valid yet',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'is self-signed, and not signed by a trusted authority',
  SELF_SIGNED_CERT_IN_CHAIN: 'is not signed by a trusted authority',
  UNABLE_TO_GET_ISSUER_CERT: 'is not signed by a trusted authority',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'is not signed by a trusted authority',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'is not signed by a trusted authority',
  CERT_SIGNATURE_FAILURE: 'is not signed by a trusted authority, but by another one of this name',
  INVALID_PURPOSE: 'is not valid for this purpose (extended key usage)',
  INVALID_CA: 'is signed by a certificate that is no authority',
  PATH_LENGTH_EXCEEDED: 'has a longer chain than one of its authorities permits',
  CERT_CHAIN_TOO_LONG: 'has a chain that is too long',
  CERT_REVOKED: 'has been revoked',
  CERT_UNTRUSTED: 'is not trusted',
  CERT_REJECTED: 'is not trusted',
  UNSPECIFIED: 'is too weak, or has rules that cannot be checked',
};

/**
 * Explains a certificate error of OpenSSL. The text continues a sentence that starts with "the
 * certificate".
 */
export function certificateProblem(code: string): string {
  return CERTIFICATE_PROBLEMS[code] ?? `is not valid (${code})`;
}

/**
 * Says for which hosts a certificate is valid, from the error of Node. The text continues a
 * sentence that starts with "the certificate".
 */
export function mismatchIn(error: unknown): string {
  const { host, cert } = error as { host: string; cert: PeerCertificate };
  const names = cert.subjectaltname?.replaceAll(/\b(DNS|IP Address):/g, '');
  return `is for ${names || 'no host'}, and not for ${host}`;
}

/** Whether the configurations of the two sides do not match, so that a retry does not help. */
export function isMisconfigured(error: unknown): boolean {
  const { code = '' } = error as NodeJS.ErrnoException;
  return (
    code in CERTIFICATE_PROBLEMS ||
    code === 'ERR_TLS_CERT_ALTNAME_INVALID' ||
    code === 'ERR_SSL_WRONG_VERSION_NUMBER'
  );
}

/** Explains in a few words why a connection failed. */
export function reasonOf(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code !== undefined && code in CERTIFICATE_PROBLEMS) {
    return `its certificate ${certificateProblem(code)}`;
  }
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return `its certificate ${mismatchIn(error)}`;
  return REASONS[code ?? ''] ?? (message || String(code ?? error));
}
