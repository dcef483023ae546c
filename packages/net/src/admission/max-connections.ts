import { readFileSync } from 'node:fs';

/** The assumed limit if the system does not report how many file descriptors a process may have. */
const UNKNOWN_DESCRIPTORS = 4_096;

/** An idle connection takes about 20 KB, so this many take 1 GB. */
const MAX_CONNECTIONS = 50_000;

/** The reserve is an eighth of the limit for connections, within these bounds. */
const MIN_RESERVE = 64;
const MAX_RESERVE = 1_024;
/** A node with little data needs about this many descriptors for itself. */
const OWN_DESCRIPTORS = 56;
/** The reserve if there are hardly any descriptors: enough for the connections of two members. */
const LAST_RESORT_RESERVE = 8;

/**
 * Returns the default limit for the connections of a server: three quarters of the file
 * descriptors. The rest is for files and for connections to other servers.
 */
export function defaultMaxConnections(): number {
  const descriptors = maxDescriptors() ?? UNKNOWN_DESCRIPTORS;
  return Math.min(MAX_CONNECTIONS, Math.floor((descriptors * 3) / 4));
}

/** Returns how many further connections may be open when clients have taken `maxConnections`. */
export function reserveFor(
  maxConnections: number,
  descriptors: number = maxDescriptors() ?? UNKNOWN_DESCRIPTORS,
): number {
  const wanted = Math.min(MAX_RESERVE, Math.max(MIN_RESERVE, maxConnections / 8));
  const spare = Math.max(LAST_RESORT_RESERVE, (descriptors / 4 - OWN_DESCRIPTORS) / 2);
  return Math.floor(Math.min(wanted, spare));
}

/** Returns how many file descriptors this process may have. Undefined if the system does not say. */
export function maxDescriptors(): number | undefined {
  let limits: string;
  try {
    limits = readFileSync('/proc/self/limits', 'latin1');
  } catch {
    return undefined;
  }
  const soft = /^Max open files\s+(\d+|unlimited)/m.exec(limits)?.[1];
  if (soft === undefined) return undefined;
  return soft === 'unlimited' ? Number.POSITIVE_INFINITY : Number(soft);
}
