import { DleError } from '@dle/common';
import { BUILD_VERSION, compareVersions } from '@dle/common/internal';
import { FIRST_LEVEL } from '@dle/protocol/internal';
import type { Configuration } from '@dle/raft';
import { decodeBaseState } from '@dle/raft/internal';
import type { Floor } from '@dle/storage';

/**
 * What a cluster can do from which cluster version on. The cluster version, `level` in code and on
 * the wire, is a part of the configuration. It can be far below what the members support: after
 * they were restarted together with a new release, or after an old backup was restored. Version 1
 * has only puts, deletes and reads.
 */
export const LEVELS = {
  /** Transactions, sessions, locks and times to live. Keys that begin with ff 'dle' are reserved. */
  coordination: 2,
  /** Roles and tokens of clients. */
  access: 3,
  /** Redis types and databases. Commands run through slots, and their expiry counts downtime. */
  redis: 4,
  /** A step can be several entries. Collections and large strings have their newer formats. */
  largeSteps: 5,
  /** The leader checks the order marks of writes. */
  order: 5,
  /** A small cluster keeps a short log, because no member lets a quiet watch fall far behind. */
  shortLog: 5,
  /** The leader keeps the order of Redis calls that are marked as retries. */
  chainedRetries: 6,
  /** A prolonged key keeps its deadline record, and a string above 1 KiB keeps its own record. */
  prolonging: 6,
  /** A leader that supports this version stores the master, whichever version the cluster has. */
  masterRecord: 6,
  /** Pops can have receipts. An older leader would not delete those that are delivered. */
  receipts: 7,
  /** A node compresses its sorted segments. An older release cannot open its data then. */
  compression: 8,
  /** The log is a small part of the data. An older member lets a quiet watch fall behind that. */
  smallLog: 8,
  /** Pops have receipts by default. An older leader would not ask the witnesses of their replies. */
  witnesses: 9,
} as const;

/**
 * The oldest release beside which a node runs, and the cluster version that it supports. So every
 * member knows all requests up to that version, whichever version the cluster has.
 */
export const OLDEST_PEER = { release: '0.3.0', level: 5 } as const;

/**
 * Returns the level in `configuration`. A leader uses the newest configuration in its log, because
 * the entries that it writes are committed only together with that configuration.
 */
export function levelOf(configuration: Configuration | undefined): number {
  const { level } = (configuration?.members ?? {}) as { readonly level?: unknown };
  return typeof level === 'number' ? level : FIRST_LEVEL;
}

/**
 * Whether a node may compress the data below `floor`, which holds a committed configuration.
 * `committed` is the level of a later one. A level that is only in the log does not count: another
 * leader can replace it, and the node must then still be able to return to its old release.
 */
export function mayCompress({ state }: Floor, committed: number = FIRST_LEVEL): boolean {
  const level = Math.max(committed, levelOf(decodeBaseState(state)?.configuration));
  return level >= LEVELS.compression;
}

/**
 * Returns why a node that supports levels up to `newest` cannot take part in a cluster of `level`,
 * or undefined if it can. `release` is that of the node, if it is known.
 */
export function outdated(
  node: number,
  newest: number = FIRST_LEVEL,
  level: number = FIRST_LEVEL,
  release?: string,
): DleError | undefined {
  const oldest = OLDEST_PEER.release;
  if (newest < OLDEST_PEER.level || (release && compareVersions(release, oldest) < 0)) {
    const message =
      `node ${node} runs a release before ${oldest}, which cannot run beside ${BUILD_VERSION}. ` +
      `Upgrade all nodes to ${oldest} first, or stop all nodes and restart them together with ` +
      `${BUILD_VERSION}. No data has been changed`;
    return new DleError('DLE_HELLO_REFUSED', message);
  }
  if (newest >= level) return undefined;
  const message =
    `node ${node} runs a release that is too old for this cluster: it supports cluster version ${newest}, but ` +
    `the cluster has been upgraded to version ${level}. Start it with the release of the other members`;
  return new DleError('DLE_HELLO_REFUSED', message);
}
