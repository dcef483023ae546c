import { toText } from '@dle/common';
import { canonicalHost, isLoopback } from '@dle/net/internal';
import type { HttpRequest } from './http-port.js';

/** The parts of a request that show how it has reached the node. */
export type Channel = Pick<HttpRequest, 'headers' | 'isEncrypted' | 'isLocal'>;

/** The scheme, host and port of a URL, in canonical form. */
export interface Origin {
  readonly isSecure: boolean;
  readonly host: string;
  readonly port: number;
}

/**
 * The page names its origin in this header, because a proxy may change `Host` and end TLS. A
 * browser lets no page send such a header to another origin, unless the server permits it.
 */
export const PAGE_HEADER = 'dle-page';

export const NEEDS_TLS: string =
  'this node requires TLS: use https://, or a tunnel to localhost on the machine of the node; ' +
  'a proxy on another machine must use TLS to the node as well';

/**
 * Parses an `http` or `https` URL. Returns undefined for anything else, also for the origin `null`.
 */
function parseOrigin(text: unknown): Origin | undefined {
  if (typeof text !== 'string' || !/^https?:/i.test(text) || !URL.canParse(text)) return undefined;
  const { protocol, hostname, port, username } = new URL(text);
  if (username !== '') return undefined;
  const isSecure = protocol === 'https:';
  return { isSecure, host: canonicalHost(hostname), port: Number(port || (isSecure ? 443 : 80)) };
}

/** Returns the address that the sender of the request has connected to, by the header `Host`. */
export function targetOf({ headers, isEncrypted }: Channel): Origin | undefined {
  return parseOrigin(`${isEncrypted ? 'https' : 'http'}://${headers.host ?? ''}`);
}

/** Returns the address that the browser or client at the far end uses, as far as it is known. */
export function farEndOf(request: Channel): Origin | undefined {
  const { headers } = request;
  const page = headers.origin ?? headers[PAGE_HEADER];
  if (page !== undefined) return parseOrigin(page);
  const scheme = /^https?/i.exec(`${headers['x-forwarded-proto']}`)?.[0];
  return scheme === undefined ? targetOf(request) : parseOrigin(`${scheme}://${headers.host}`);
}

/**
 * Whether the request has crossed no network as plain text: neither on its way to this node, nor
 * on its way to a proxy. A tunnel that leads from `localhost` to this machine counts as encrypted.
 */
export function isPrivate(request: Channel): boolean {
  if (!request.isEncrypted && !request.isLocal) return false;
  const far = farEndOf(request);
  return far === undefined ? request.isEncrypted : far.isSecure || isLoopback(far.host);
}

/** Returns the token in the header `Authorization`. */
export function bearerIn({ headers }: Pick<HttpRequest, 'headers'>): string | undefined {
  // Node reads headers as Latin-1, which browsers and Python send. curl and Prometheus send UTF-8.
  const { authorization = '' } = headers;
  const text = toText(Buffer.from(authorization, 'latin1')) ?? authorization;
  return /^Bearer +(\S+) *$/i.exec(text)?.[1];
}
