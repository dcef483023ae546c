import type { Answer } from '@dle/net';
import type { KeepAliveRequest } from '@dle/protocol';
import type { Caller } from '../access/access.js';
import type { Consensus } from '../consensus/raft-runner.js';
import { KILL, RENEW } from '../peers/beats/beat-requests.js';
import { unavailable } from '../shared/errors.js';

/* What a follower does for clients while a step blocks its leader. */

/** The thread of the leader needs one round trip to the other members, in milliseconds. */
const THREAD_MS = 2_000;

/**
 * Clients of 0.2.0 give up their writes at a silent leader if another node sends its status within
 * half a second. While the leader is busy, they get it after this time, in milliseconds.
 */
export const STATUS_DELAY_MS = 750;

/**
 * Has the thread of the leader renew a session. The answer names no leader, so that the client does
 * not return to it. Rejects with `DLE_UNAVAILABLE`.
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
 * Has the threads of the other members end their scripts: a script that only reads can block any
 * of them. Resolves with whether there was one. Rejects if a busy member does not answer.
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
