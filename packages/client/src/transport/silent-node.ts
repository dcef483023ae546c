import { DleError } from '@dle/common';
import type { Rpc } from '@dle/net';
import type { Notifier } from '../base/notifier.js';
import type { NodeConnection } from './node-connection.js';

/** Interval for looking for a new leader while a node is silent, in milliseconds. */
const CHECK_MS = 100;

/** The interval of that check while the silent node is known to be busy. */
const BUSY_CHECK_MS = 200;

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
 * wait for their node until then. A node that is only slow, or busy with a long Redis command or
 * script, keeps its connection.
 */
export async function abandonIfReplaced(
  pool: Connections,
  connection: NodeConnection,
  rpc: Rpc,
  wasLeader: boolean,
): Promise<void> {
  // One "not busy" is not enough to abandon the node: the other node may have been busy itself, and
  // not have read the first busy heartbeats yet.
  let wasDenied = false;
  while (!pool.closed && rpc.closedReason === undefined && rpc.silentMs > 0) {
    const other = pool.findOther(connection);
    const verdict = await askAbout(rpc, other);
    if (verdict?.isBusy === true) rpc.markAlive();
    if (other !== undefined && verdict !== undefined) {
      const { isReplaced, isBusy, leader } = verdict;
      if (isReplaced && leader !== undefined) pool.followLeader(other, leader);
      const hangs = !isBusy && wasDenied && rpc.unexplainedSilentMs >= ABANDON_MS;
      const isOver = (wasLeader && isReplaced) || hangs;
      if (isOver && rpc.silentMs > 0) rpc.abandon(silentError(connection, rpc));
    }
    wasDenied = verdict?.isBusy === false;
    await pool.closing.wait(verdict?.isBusy === true ? BUSY_CHECK_MS : CHECK_MS, undefined);
  }
}

/** What another node knows about a silent node. */
interface Verdict {
  /** Whether any node other than the silent node is the leader. */
  readonly isReplaced: boolean;
  readonly isBusy: boolean;
  /** The address of the leader. */
  readonly leader: string | undefined;
}

/** Asks `other` about the silent node. Returns undefined if `other` does not answer. */
async function askAbout(
  { welcome }: Rpc,
  other: NodeConnection | undefined,
): Promise<Verdict | undefined> {
  if (other === undefined) return undefined;
  try {
    const { id, address, busy } = await other.askForLeader(ASK_LEADER_MS);
    const isReplaced = id !== undefined && id !== welcome.node;
    return { isReplaced, isBusy: busy.includes(welcome.node), leader: address };
  } catch {
    // The next round asks again.
    return undefined;
  }
}

function silentError({ address }: NodeConnection, { silentMs }: Rpc): DleError {
  const message = `${address} has not responded for ${silentMs} ms, and other nodes respond`;
  return new DleError('DLE_CONNECTION_LOST', message, { retryable: true });
}
