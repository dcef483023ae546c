import { isIP } from 'node:net';

/**
 * Returns the canonical form of a host, for comparisons: lower case, international names in
 * Punycode, no trailing dot, IP addresses in their shortest form and without brackets. A text that
 * is not a host is returned unchanged.
 */
export function canonicalHost(host: string): string {
  const url = `http://${isIP(host) === 6 ? `[${host}]` : host}`;
  if (!URL.canParse(url)) return host;
  return new URL(url).hostname.replace(/^\[|[\].]$/g, '');
}

/** Whether only this machine can reach `host`. */
export function isLoopback(host: string): boolean {
  const name = canonicalHost(host);
  return name === 'localhost' || name === '::1' || (isIP(name) === 4 && name.startsWith('127.'));
}

/** Whether `host` means all interfaces of this machine. No other machine can connect to it. */
export function isWildcard(host: string): boolean {
  return ['0.0.0.0', '::'].includes(canonicalHost(host));
}
