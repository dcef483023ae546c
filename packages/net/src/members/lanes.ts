/** The rules for connections between members. `MemberTransport` and `dle-server` share them. */

import { DleError, type Logger } from '@dle/common';
import type { Rpc } from '../rpc/rpc.js';
import type { TcpClientOptions } from '../tcp/tcp-client.js';
import type { Control } from '../wire/types.js';

/** The fields of a Raft message that a transport reads. */
export interface MemberMessage {
  readonly type: string;
  readonly from: number;
  readonly to: number;
}

/** The backoff for reconnecting. It reaches a restarted member well within an election timeout. */
const BACKOFF = { minMs: 20, maxMs: 400 };

/**
 * Keepalive interval, in connection timeouts. A member that is silent for one interval gets a ping.
 * A dead connection is closed after two to three intervals. Otherwise it could keep two members
 * from electing a leader while the third is down.
 */
const KEEPALIVE_TIMEOUTS = 2;

export function laneTiming(
  connectTimeoutMs: number,
): Pick<TcpClientOptions, 'connectTimeoutMs' | 'keepaliveMs' | 'backoff'> {
  return { connectTimeoutMs, keepaliveMs: KEEPALIVE_TIMEOUTS * connectTimeoutMs, backoff: BACKOFF };
}

/**
 * All append requests use one lane, also those without entries. On another lane such a request
 * could overtake the entries before it. The follower would reject it, and the leader would send all
 * entries in flight again.
 */
export function laneOf({ type }: MemberMessage): 'log' | 'control' {
  return type === 'appendRequest' ? 'log' : 'control';
}

/** Sends a message, or drops it if the connection is full or closed. Raft then sends it again. */
export function sendOrDrop(
  rpc: Rpc,
  message: MemberMessage,
  entries: Uint8Array | undefined,
  logger: Logger,
): void {
  try {
    rpc.send(message as unknown as Control, entries);
  } catch (thrown) {
    const { code, message: text } = DleError.from(thrown);
    logger.debug({ peer: message.to, code }, `message dropped: ${text}`);
  }
}

/**
 * Returns the newest open connection from a member on a lane. After a partition, a connection that
 * the member has given up can arrive last. When it closes, the previous connection is used again.
 */
export function newestFrom(inbound: Iterable<Rpc>, id: number, lane: string): Rpc | undefined {
  let newest: Rpc | undefined;
  for (const rpc of inbound) if (rpc.hello.node === id && rpc.hello.lane === lane) newest = rpc;
  return newest;
}

/** @throws DleError `DLE_FORMAT` unless the other side of `rpc` has sent the message to `self` */
export function checkEnds(
  { from, to }: { readonly from?: unknown; readonly to?: unknown },
  rpc: Rpc,
  self: number,
): void {
  const sender = rpc.hello.node === self ? rpc.welcome.node : rpc.hello.node;
  if (to === self && from === sender) return;
  throw new DleError(
    'DLE_FORMAT',
    `node ${self} received a message from node ${from} to node ${to} on ` +
      `the connection of node ${sender}`,
  );
}
