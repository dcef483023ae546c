import { DleError } from '@dle/common';
import { FIRST_LEVEL } from '@dle/protocol';
import type { Configuration } from '@dle/raft';

/*
 * The cluster version, `level` in code and on the wire, says which features all its members
 * support. It is a part of the configuration.
 *
 *   1  Puts, deletes and reads.
 *   2  Transactions, sessions, locks and times to live. Keys that begin with ff 'dle' are reserved
 *      for the cluster.
 *   3  Roles and tokens of clients. A member without this level would serve every client.
 *   4  Redis commands run exactly once, their keys expire by the cluster's real-time clock,
 *      and a member can ask the leader for its time.
 *   5  A Redis step has any size, and a busy leader sends busy heartbeats. Collections and large
 *      strings have their newer formats. The leader keeps the order of each client's writes.
 */

/** From this cluster version on, the cluster stores its own records beside those of clients. */
export const COORDINATION_LEVEL = 2;
/** From this cluster version on, the cluster can require tokens from clients. */
export const ACCESS_LEVEL = 3;
/** From this cluster version on, Redis commands run through slots, and their expiry counts downtime. */
export const REDIS_LEVEL = 4;
/** From this cluster version on, a step can be several entries that take effect together. */
export const LARGE_STEPS_LEVEL = 5;
/** From this cluster version on, the leader checks the order marks of writes. */
export const ORDER_LEVEL = 5;
/** A node that supports this cluster version forwards writes under a lease. */
export const LEASE_LEVEL = 5;

/**
 * Returns the level in `configuration`. A leader uses the newest configuration in its log, because
 * the entries that it writes are committed only together with that configuration.
 */
export function levelOf(configuration: Configuration | undefined): number {
  const { level } = (configuration?.members ?? {}) as { readonly level?: unknown };
  return typeof level === 'number' ? level : FIRST_LEVEL;
}

/**
 * Returns why a node that supports levels up to `newest` cannot connect, or undefined if it can.
 */
export function outdated(
  node: number,
  newest: number = FIRST_LEVEL,
  level: number,
): DleError | undefined {
  if (newest >= level) return undefined;
  const message =
    `node ${node} runs a release that is too old for this cluster: it supports cluster version ${newest}, but ` +
    `the cluster has been upgraded to version ${level}. Start it with the release of the other members`;
  return new DleError('DLE_HELLO_REFUSED', message);
}
