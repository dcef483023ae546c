import { X509Certificate } from 'node:crypto';
import { timeOfDay } from '@dle/common/internal';
import type { PeerCertificate } from '@dle/net';
import { detailsOf, elementsIn } from './extensions.js';

/** Longest chain of certificates between a node and an authority. */
const MAX_DEPTH = 16;
const MIN_RSA_BITS = 2_048;
/**
 * The object ids of the accepted signature algorithms: RSA and ECDSA with SHA-256, SHA-384 and
 * SHA-512, Ed25519 and Ed448.
 */
const STRONG_SIGNATURES = new Set([
  ...['2a864886f70d01010b', '2a864886f70d01010c', '2a864886f70d01010d'],
  ...['2a8648ce3d040302', '2a8648ce3d040303', '2a8648ce3d040304', '2b6570', '2b6571'],
]);
const KEY_USAGE = '551d0f';
const BASIC_CONSTRAINTS = '551d13';
const NAME_CONSTRAINTS = '551d1e';
/**
 * The extensions that may be critical. The three plain ids are the subject alternative names, the
 * policies and the extended key usage.
 */
const KNOWN = new Set([KEY_USAGE, BASIC_CONSTRAINTS, '551d11', '551d20', '551d25']);
const DIGITAL_SIGNATURE = 0x80;

/** A certificate as the peer has presented it. */
export type Shown = Pick<PeerCertificate, 'raw' | 'issuerCertificate'>;

/**
 * Whether this verification error of OpenSSL can also hit a valid certificate. OpenSSL tries only
 * one authority of each name, and it demands a client certificate from every caller, also from a
 * member.
 */
export function isDoubtful(problem: string): boolean {
  return problem === 'CERT_SIGNATURE_FAILURE' || problem === 'INVALID_PURPOSE';
}

/**
 * Whether one of `authorities` has signed `certificate`, directly or through certificates that the
 * other side has sent. `isUsable` can refuse certificates of this chain. It gets each certificate,
 * and the number of those below it in the chain.
 */
export function isSignedBy(
  certificate: Shown,
  authorities: readonly X509Certificate[],
  isUsable: (certificate: X509Certificate, below: number) => boolean = () => true,
): boolean {
  let present = new X509Certificate(certificate.raw);
  let next = certificate.issuerCertificate;
  for (let below = 0; below < MAX_DEPTH && isUsable(present, below); below++) {
    const { fingerprint256 } = present;
    const isAbove = (one: X509Certificate): boolean =>
      one.fingerprint256 === fingerprint256 ||
      (hasSigned(one, present) && isUsable(one, below + 1));
    if (authorities.some(isAbove)) return true;
    if (next === undefined || next.fingerprint256 === fingerprint256) return false;
    const issuer = new X509Certificate(next.raw);
    if (!issuer.ca || !hasSigned(issuer, present)) return false;
    present = issuer;
    next = next.issuerCertificate;
  }
  return false;
}

/**
 * Like `isSignedBy`, but also does the checks of OpenSSL itself: all certificates must be valid for
 * `purpose`. It refuses certificates with rules that it does not implement, such as name
 * constraints.
 */
export function isTrusted(
  certificate: Shown,
  authorities: readonly X509Certificate[],
  purpose: string,
): boolean {
  return isSignedBy(certificate, authorities, (one, below) => isUsable(one, purpose, below));
}

export function hasSigned(authority: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}

export function isCurrent({ validFrom, validTo }: X509Certificate): boolean {
  const now = timeOfDay();
  return Date.parse(validFrom) <= now && now <= Date.parse(validTo);
}

function isUsable(certificate: X509Certificate, purpose: string, below: number): boolean {
  const purposes: readonly string[] | undefined = certificate.keyUsage;
  if (!isCurrent(certificate) || purposes?.includes(purpose) === false) return false;
  const { modulusLength = MIN_RSA_BITS } = certificate.publicKey.asymmetricKeyDetails ?? {};
  if (modulusLength < MIN_RSA_BITS) return false;
  const { signature, extensions } = detailsOf(certificate.raw);
  // The signature of a root proves nothing, so it may be weak.
  if (!STRONG_SIGNATURES.has(signature) && !hasSigned(certificate, certificate)) return false;
  const isKnown = [...extensions].every(([id, { isCritical }]) => KNOWN.has(id) || !isCritical);
  if (!isKnown || extensions.has(NAME_CONSTRAINTS)) return false;
  if (below > 0) return certificate.ca && below - 1 <= maxAuthoritiesBelow(extensions);
  const usage = extensions.get(KEY_USAGE)?.value;
  return usage === undefined || ((elementsIn(usage)[0]?.content[1] ?? 0) & DIGITAL_SIGNATURE) !== 0;
}

/** Returns how many authorities may be between this one and the certificate of a node or client. */
function maxAuthoritiesBelow(extensions: ReturnType<typeof detailsOf>['extensions']): number {
  // The extension is valid: OpenSSL has already read from it that the certificate is an authority.
  const constraints = elementsIn(extensions.get(BASIC_CONSTRAINTS)!.value)[0]!.content;
  const pathLength = elementsIn(constraints)[1]?.content;
  return pathLength === undefined
    ? MAX_DEPTH
    : pathLength.reduce((sum, byte) => sum * 256 + byte, 0);
}
