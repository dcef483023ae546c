import { constants, type X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext, type TlsOptions } from 'node:tls';
import { DleError } from '@dle/common';
import { isBytes } from '@dle/common/internal';
import type { NodeTlsMaterial, TlsMaterial } from '../wire/types.js';
import { certificatesIn, chainOf, textIn } from './pem.js';

const TLS_VERSION = 'TLSv1.3';
/** The default curve of Node makes a handshake almost three times as slow. */
const CURVES = 'X25519:prime256v1:secp384r1';

/**
 * Returns the contexts for outgoing connections, in the order in which to try them. Usually it is
 * one. OpenSSL tries only one authority of each name, unless the certificates identify its key. So
 * if several authorities have the same name, each gets a context in which it is the only one.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`: the certificate and the key do not match
 */
export function contextsOf(material: TlsMaterial): readonly SecureContext[] {
  try {
    const { authorities, ...own } = contentOf(material);
    return [authorities, ...withUniqueNames(authorities ?? [])].map((ca) =>
      createSecureContext({
        ...own,
        ...(ca !== undefined && { ca: ca.map(String) }),
        minVersion: TLS_VERSION,
        ecdhCurve: CURVES,
      }),
    );
  } catch (cause) {
    const { message: why } = cause as Error;
    const message = `the certificate, its key and the authorities do not match: ${why}`;
    throw new DleError('DLE_INVALID_ARGUMENT', message, { cause });
  }
}

/**
 * Splits the authorities into lists in which no name occurs twice, and that together hold all of
 * them. Returns no list if all names differ anyway.
 */
function withUniqueNames(authorities: readonly X509Certificate[]): X509Certificate[][] {
  const groups = Map.groupBy(authorities, ({ subject }) => subject);
  const largestGroup = Math.max(0, ...Array.from(groups.values(), ({ length }) => length));
  if (largestGroup < 2) return [];
  return Array.from({ length: largestGroup }, (_, at) =>
    Array.from(groups.values(), (group) => group[at % group.length]!),
  );
}

/** Returns the options for a port that accepts connections with TLS. */
export function serverOptions({ clientCa = [], ...material }: NodeTlsMaterial): TlsOptions {
  const ca = material.ca === undefined ? undefined : [material.ca, clientCa].flat();
  const { authorities, ...own } = contentOf({ ...material, ca });
  return {
    ...own,
    ...(authorities !== undefined && { ca: authorities.map(String) }),
    minVersion: TLS_VERSION,
    ecdhCurve: CURVES,
    // The acceptor checks certificates, because it knows the purpose of the connection and can
    // explain a refusal. With TLS 1.3, a refusal by TLS arrives only after the client considers
    // itself connected.
    requestCert: true,
    rejectUnauthorized: false,
    // A resumed session would accept a certificate that was not presented again.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

interface Content {
  readonly cert?: string;
  readonly key?: string;
  readonly authorities: readonly X509Certificate[] | undefined;
}

function contentOf({ cert, key, ca }: TlsMaterial): Content {
  const chain = cert === undefined ? [] : certificatesIn(cert);
  return {
    ...(cert !== undefined && { cert: chainOf(chain, key ?? '').join('') }),
    ...(key !== undefined && { key: textIn(key) }),
    authorities: ca === undefined ? undefined : authoritiesIn(ca),
  };
}

/** Returns each authority once. */
function authoritiesIn(ca: NonNullable<TlsMaterial['ca']>): readonly X509Certificate[] {
  const parts = typeof ca === 'string' || isBytes(ca) ? [ca] : ca;
  const found = parts.flatMap(certificatesIn);
  if (found.length === 0 && parts.length > 0) throw new Error('there is no authority in PEM form');
  return [...new Map(found.map((one) => [one.fingerprint256, one])).values()];
}
