import { createPrivateKey, type X509Certificate } from 'node:crypto';
import { DleError } from '@dle/common';
import { timeOfDay } from '@dle/common/internal';
import type { PeerCertificate } from '@dle/net';
import { certificatesIn, isWildcard, mismatchOf } from '@dle/net/internal';
import { hasSigned, isCurrent, isSignedBy } from './trust.js';

/** The extended key usage of server certificates. */
export const SERVER_PURPOSE = '1.3.6.1.5.5.7.3.1';
/** The extended key usage of client certificates. */
export const CLIENT_PURPOSE = '1.3.6.1.5.5.7.3.2';

/**
 * Returns the certificates in a PEM file, which may hold other data as well.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT` if there is no certificate or one cannot be read
 */
export function readCertificates(option: string, pem: string): X509Certificate[] {
  try {
    const found = certificatesIn(pem);
    if (found.length > 0) return found;
  } catch (cause) {
    throw invalid(`${option}: a certificate cannot be read: ${(cause as Error).message}`, cause);
  }
  throw invalid(`${option}: the file has no certificate in PEM form`);
}

/**
 * @throws DleError `DLE_INVALID_ARGUMENT` if the file has no private key or that of another
 *   certificate
 */
export function checkKey(certificate: X509Certificate, pem: string): void {
  if (/-----BEGIN ENCRYPTED |^Proc-Type: 4,ENCRYPTED/m.test(pem)) {
    throw invalid('tlsKey: the key is encrypted with a password: save it without one');
  }
  let isMatching: boolean;
  try {
    isMatching = certificate.checkPrivateKey(createPrivateKey(pem));
  } catch (cause) {
    throw invalid('tlsKey: the file has no private key in PEM form', cause);
  }
  if (!isMatching) throw invalid('tlsKey: the key does not match the first certificate in tlsCert');
}

/**
 * Returns why other nodes will refuse this node's certificate, as far as this node can tell. The
 * text continues the words "the certificate of this node". `host` is where others reach the node.
 */
export function certificateDefect(
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
  host: string,
): string | undefined {
  const [own, ...others] = chain as [X509Certificate, ...X509Certificate[]];
  const now = timeOfDay();
  if (Date.parse(own.validTo) < now) return `expired on ${own.validTo}`;
  if (Date.parse(own.validFrom) > now) return `is not valid before ${own.validFrom}`;
  const purposes: readonly string[] | undefined = own.keyUsage;
  if (purposes?.includes(SERVER_PURPOSE) === false) {
    return 'is not for servers (extendedKeyUsage=serverAuth)';
  }
  const above = others.reduceRight<PeerCertificate | undefined>(
    (issuer, { raw, fingerprint256 }) => ({
      raw,
      fingerprint256,
      ...(issuer && { issuerCertificate: issuer }),
    }),
    undefined,
  );
  const shown = { raw: own.raw, ...(above && { issuerCertificate: above }) };
  if (!isSignedBy(shown, authorities)) return 'is not signed by an authority in tlsCa';
  if (!isSignedBy(shown, authorities.filter(isCurrent))) {
    return 'is signed by an authority in tlsCa that has expired or is not valid yet';
  }
  // OpenSSL needs the whole chain up to a self-signed certificate.
  if (!authorities.some((one) => hasSigned(one, one))) {
    return 'cannot be verified, because tlsCa lacks the self-signed root authority';
  }
  // Compare the host in the same way as the other nodes will.
  const mismatch = mismatchOf(host, own.toLegacyObject() as unknown as PeerCertificate);
  // The name that others use is unknown if the node listens on all interfaces.
  if (mismatch === undefined || isWildcard(host)) return undefined;
  return `is valid for ${own.subjectAltName ?? 'no host'}, but not for ${host}`;
}

/** The error for a file with a wrong content. It is retryable, because the file can be replaced. */
export function invalid(message: string, cause?: unknown): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message, { cause, retryable: true });
}
