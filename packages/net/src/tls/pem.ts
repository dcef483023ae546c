import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';

const CERTIFICATE =
  /-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----([^-]+)-----END (?:X509 |TRUSTED )?CERTIFICATE-----/g;

/**
 * Decodes the content of a file, and removes byte order marks. Some Windows tools save text as
 * UTF-16.
 */
export function textIn(content: string | Uint8Array): string {
  const isWide = content[0] === 0xff && content[1] === 0xfe;
  const text =
    typeof content === 'string'
      ? content
      : Buffer.from(content).toString(isWide ? 'utf16le' : 'utf8');
  return text.replaceAll('\ufeff', '');
}

/**
 * Returns the certificates in a PEM text, which may hold other data as well. OpenSSL itself would
 * silently ignore some of them. Throws the error of Node for an invalid certificate.
 */
export function certificatesIn(pem: string | Uint8Array): X509Certificate[] {
  return Array.from(
    textIn(pem).matchAll(CERTIFICATE),
    ([, base64]) => new X509Certificate(Buffer.from(base64!, 'base64')),
  );
}

/**
 * Returns the certificate of `key`, followed by those that have signed it: TLS needs this order. If
 * no certificate matches the key, it returns the list unchanged.
 */
export function chainOf(
  certificates: readonly X509Certificate[],
  key: string | Uint8Array,
): readonly X509Certificate[] {
  const privateKey = privateKeyIn(key);
  const own = privateKey && certificates.find((one) => one.checkPrivateKey(privateKey));
  if (own === undefined) return certificates;
  const chain = [own];
  for (let last = own; ; last = chain.at(-1)!) {
    const next = certificates.find((one) => !chain.includes(one) && last.checkIssued(one));
    if (next === undefined) return chain;
    chain.push(next);
  }
}

function privateKeyIn(key: string | Uint8Array): KeyObject | undefined {
  try {
    return createPrivateKey(textIn(key));
  } catch {
    // The caller reports the invalid key when it uses it.
    return undefined;
  }
}
