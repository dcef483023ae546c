import type { Clock } from '@dle/common';
import type { Answer } from '@dle/net';
import type { KeepAliveRequest } from '@dle/protocol';
import { unavailable } from '../../base/shared/errors.js';
import { KILL, RENEW } from '../../cluster/peers/busy-heartbeats/thread-requests.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { Caller } from '../../state/access/access.js';

/* A follower uses these functions to serve clients while a long step blocks its leader. */

/**
 * The timeout of a request to the heartbeat thread of another member, in milliseconds. The thread
 * may need one round trip to the other members.
 */
const THREAD_MS = 2_000;

/** The interval at which a forwarded keep-alive checks for a busy leader, in milliseconds. */
const CHECK_MS = 100;

/**
 * Asks the heartbeat thread of the busy leader to renew a session. The answer names no leader, so
 * that the client does not go back to the busy node. Rejects with `DLE_UNAVAILABLE`.
 */
export async function renewAtBusyLeader(
  { raft, transport, replica }: Consensus,
  request: KeepAliveRequest,
  caller: Caller,
): Promise<Answer> {
  caller.authorize(replica.state, request);
  const thread = transport.threadOf(raft.core.leader);
  if (thread === undefined) throw unavailable('the leader cannot be reached; try again');
  try {
    await thread.request({ op: RENEW }, request.session, { timeoutMs: THREAD_MS });
  } catch (thrown) {
    throw unavailable('the leader is busy, and has not renewed the session; try again', thrown);
  }
  return { control: { busy: true } };
}

/**
 * Resolves with the answer to a forwarded keep-alive, or with that of `renew` if the leader becomes
 * busy first. Its client would otherwise take this node for silent too, and avoid it.
 */
export function unlessLeaderIsBusy(
  { clock, isLeaderBusy }: { readonly clock: Clock; readonly isLeaderBusy: () => boolean },
  forwarded: Promise<Answer>,
  renew: () => Promise<Answer>,
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const check = (): void => {
      if (isLeaderBusy()) renew().then(resolve, reject);
      else cancel = clock.setTimer(check, CHECK_MS);
    };
    let cancel = clock.setTimer(check, CHECK_MS);
    forwarded.finally(() => cancel()).then(resolve, reject);
  });
}

/**
 * Asks the heartbeat threads of all other members to kill their running scripts, because a
 * read-only script can run at any member. Resolves with whether a script was killed. Rejects if
 * none was and a busy member has not answered.
 */
export async function killScripts({ transport }: Consensus): Promise<boolean> {
  const peers = [...transport.peers].filter((peer) => peer.isAnswering);
  const answers = await Promise.allSettled(
    peers.map(({ member }) =>
      transport.threadOf(member.id)?.request({ op: KILL }, undefined, { timeoutMs: THREAD_MS }),
    ),
  );
  if (answers.some((one) => one.status === 'fulfilled' && one.value?.control.killed)) return true;
  const silent = peers.find((peer, at) => peer.isBusy && answers[at]!.status === 'rejected');
  if (silent === undefined) return false;
  throw unavailable(`node ${silent.member.id} is busy, and has not answered; try again`);
}
