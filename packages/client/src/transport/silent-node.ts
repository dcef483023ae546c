import { DleError } from '@dle/common';
import type { Rpc } from '@dle/net';
import type { Notifier } from '../base/notifier.js';
import type { NodeConnection } from './node-connection.js';

/** Interval for looking for a new leader while a node is silent, in milliseconds. */
const CHECK_MS = 100;

/** Timeout for asking another node for the leader, in milliseconds. */
export const ASK_LEADER_MS = 500;

/**
 * A node without a keep-alive for this time, in milliseconds, is abandoned as soon as another node
 * answers, even if there is no new leader.
 */
const ABANDON_MS = 2_000;

/** The connections of the client. */
interface Connections {
  readonly closed: boolean;
  /** Notifies when the client closes. */
  readonly closing: Notifier;
  findOther(connection: NodeConnection): NodeConnection | undefined;
  followLeader(connection: NodeConnection, hint: string | undefined): void;
}

/**
 * Fails the requests to a node that hangs, once another node leads. This matters for writes, which
 * are not retried at another node. A node that is only slow keeps its connection.
 */
export async function abandonIfReplaced(
  pool: Connections,
  connection: NodeConnection,
  rpc: Rpc,
  wasLeader: boolean,
): Promise<void> {
  while (!pool.closed && rpc.closedReason === undefined && rpc.silentMs > 0) {
    const isReplaced = await hasOtherLeader(pool, connection, rpc);
    if (isReplaced !== undefined && rpc.silentMs > 0) {
      const isOver = (wasLeader && isReplaced) || rpc.unexplainedSilentMs >= ABANDON_MS;
      if (isOver) rpc.abandon(silentError(connection, rpc));
    }
    await pool.closing.wait(CHECK_MS, undefined);
  }
}

/** Whether another node than that of `connection` leads. Undefined if no other node answers. */
async function hasOtherLeader(
  pool: Connections,
  connection: NodeConnection,
  { welcome }: Rpc,
): Promise<boolean | undefined> {
  const other = pool.findOther(connection);
  if (other === undefined) return undefined;
  try {
    const { id, address } = await other.askForLeader(ASK_LEADER_MS);
    const isReplaced = id !== undefined && id !== welcome.node;
    if (isReplaced && address !== undefined) pool.followLeader(other, address);
    return isReplaced;
  } catch {
    // The next round asks again.
    return undefined;
  }
}

function silentError({ address }: NodeConnection, { silentMs }: Rpc): DleError {
  const message = `${address} has not responded for ${silentMs} ms, and other nodes respond`;
  return new DleError('DLE_CONNECTION_LOST', message, { retryable: true });
}
