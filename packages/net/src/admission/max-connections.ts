import { readFileSync } from 'node:fs';
import { BASE_BYTES, memoryScale } from '@dle/common/internal';

/** The assumed limit if the system does not report how many file descriptors a process may have. */
const UNKNOWN_DESCRIPTORS = 4_096;

const MAX_CONNECTIONS = 50_000;

/** The memory of a connection, in bytes. */
export interface ConnectionCost {
  /** What it takes without requests and responses. */
  readonly idle: number;
  /** What it can take even when memory is short. */
  readonly most: number;
}

/** Beside its allowance of requests and of responses, it can have one read more, and one while paused. */
export const PLAIN: ConnectionCost = { idle: 8_192, most: 16_384 + 4 * memoryScale.allowanceBytes };
/** TLS has buffers of its own, and reads 64 KiB at once whatever the allowance is. */
export const ENCRYPTED: ConnectionCost = { idle: 65_536, most: PLAIN.most + 160 * 1_024 };

/** The memory that is reserved for connections: half of what a node does not need for itself. */
export const RESERVED_BYTES: number =
  (Math.max(memoryScale.memory.bytes, BASE_BYTES) - 0.75 * BASE_BYTES) / 2;

/** The reserve is an eighth of the limit for connections, within these bounds. */
const MIN_RESERVE = 64;
const MAX_RESERVE = 1_024;
/** A node with little data needs about this many descriptors for itself. */
const OWN_DESCRIPTORS = 56;
/** The reserve if there are hardly any descriptors: enough for the connections of two members. */
const LAST_RESORT_RESERVE = 8;

/**
 * Returns the default limit for the connections of a server: three quarters of the file
 * descriptors, if the memory allows. The rest is for files and for connections to other servers.
 */
export function defaultMaxConnections(): number {
  const descriptors = maxDescriptors() ?? UNKNOWN_DESCRIPTORS;
  return Math.floor(Math.min(MAX_CONNECTIONS, (descriptors * 3) / 4, RESERVED_BYTES / PLAIN.most));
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
