import { gunzipSync } from 'node:zlib';
import type { Asset } from '@dle/console';
import { type HttpAnswer, type HttpRequest, ONLY_GET } from '../http-port.js';

/** Headers of every answer of the console. */
export const SAFE = {
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-site',
} as const;

/**
 * The decompressed assets. All answers share these bytes, so that a request costs neither time nor
 * memory.
 */
const unpacked = new WeakMap<Asset, Uint8Array>();

/**
 * Answers the request for a file of the console. `others` has the origins of the other consoles, to
 * which the page fails over if its node fails.
 */
export function fileAnswer(
  { method, headers }: HttpRequest,
  asset: Asset,
  others: readonly string[],
): HttpAnswer {
  if (method !== 'GET') return ONLY_GET;
  // Use `includes`, because a proxy that compresses turns the ETag into a weak one.
  const isKnown = headers['if-none-match']?.includes(asset.etag) === true;
  const isPacked = /\bgzip\b(?!\s*;\s*q=0(?![.\d]*[1-9]))/i.test(`${headers['accept-encoding']}`);
  return {
    status: isKnown ? 304 : 200,
    type: asset.type,
    body: isKnown ? '' : isPacked ? asset.gzipped : plainOf(asset),
    headers: {
      ...SAFE,
      'content-security-policy': policyOf(asset, others),
      'cache-control': 'no-cache',
      vary: 'accept-encoding',
      etag: asset.etag,
      ...(isPacked && !isKnown && { 'content-encoding': 'gzip' }),
    },
  };
}

function plainOf(asset: Asset): Uint8Array {
  const plain = unpacked.get(asset) ?? gunzipSync(asset.gzipped);
  unpacked.set(asset, plain);
  return plain;
}

function policyOf({ scripts = [] }: Asset, others: readonly string[]): string {
  // A content security policy cannot name an IPv6 address.
  const sources = others.map((origin) => origin.replace(/\[.*\]/, '*'));
  return [
    "default-src 'none'",
    ["script-src 'self'", ...scripts.map((hash) => `'${hash}'`)].join(' '),
    "style-src 'self'",
    "img-src 'self' data:",
    ["connect-src 'self'", ...sources].join(' '),
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join('; ');
}
