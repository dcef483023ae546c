import { isIPv6 } from 'node:net';
import { DleError } from '@dle/common';

export interface Address {
  /** A host name or an IP address. IPv6 addresses have no brackets. */
  readonly host: string;
  readonly port: number;
}

/**
 * Parses `host:port` or `[v6]:port`. Throws DLE_INVALID_ARGUMENT for any other text, and for a port
 * outside 1 to 65535.
 */
export function parseAddress(text: string): Address {
  const bracketed = /^\[([^\]]*)\]:(\d{1,5})$/.exec(text);
  const plain = /^([^\s:[\]/@]+):(\d{1,5})$/.exec(text);
  const host = bracketed?.[1] ?? plain?.[1] ?? '';
  const port = Number(bracketed?.[2] ?? plain?.[2]);
  if ((bracketed !== null && !isIPv6(host)) || host === '') {
    throw new DleError(
      'DLE_INVALID_ARGUMENT',
      `'${text}' is not an address: write host:port, such as localhost:9001`,
    );
  }
  if (port < 1 || port > 65_535) {
    throw new DleError('DLE_INVALID_ARGUMENT', `the port of '${text}' is not between 1 and 65535`);
  }
  return { host, port };
}

/** Formats an address for `parseAddress`. */
export function formatAddress(address: Address): string {
  const { host, port } = address;
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

export function isAddress(text: string): boolean {
  try {
    parseAddress(text);
    return true;
  } catch {
    return false;
  }
}

/** Stands for the address of a node that has no port, and is reached through its directory. */
export const DIRECTORY_ADDRESS = 'directory:1';
