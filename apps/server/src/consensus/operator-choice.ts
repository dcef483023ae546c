import { DleError } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { Answer, Control } from '@dle/net';
import type { Peer } from '../peers/peer.js';
import { unavailable } from '../shared/errors.js';
import type { Member } from '../shared/member.js';
import { RETRY_MS } from '../shared/waits.js';
import type { Consensus } from './raft-runner.js';
import { bestOf } from './ranking.js';

/** The request by which a leader tells its successor that an operator has chosen it. */
export const CHOSEN = 'chosen';

/** Runs a transfer that an operator has asked for. The new leader then ranks above priorities. */
export async function choose(consensus: Consensus, target: number | undefined): Promise<Member> {
  const { raft, changes, leaderChoice, transport, clock, waits } = consensus;
  const { id, term } = raft.core;
  if (target !== id) leaderChoice.offer();
  const leader = await changes.transfer(target);
  const tell = (): Promise<unknown> =>
    leader.id === id
      ? acceptChoice(consensus)
      : askMember(consensus, transport.peer(leader.id), { op: CHOSEN, term });
  const deadline = clock.now() + waits.answerMs;
  while (!(await tell().catch(() => false)) && clock.now() < deadline) await sleep(clock, RETRY_MS);
  return leader;
}

/** Answers the request `CHOSEN`, when this node has become the master too. */
export async function acceptChoice({ raft, leaderChoice, master }: Consensus): Promise<Answer> {
  if (raft.isLeader) {
    leaderChoice.accept();
    await master.update();
  }
  return { control: {} };
}

/** Runs `SENTINEL FAILOVER` at the leader: chooses the best other voter that has a Redis port. */
export async function failOver(consensus: Consensus): Promise<void> {
  const { leaderChoice, master, transport } = consensus;
  await transport.refreshReports();
  const others = leaderChoice.candidates().filter(({ isMaster }) => !isMaster);
  const best = bestOf(others.filter(({ id }) => master.addressOf(id)));
  if (best?.isAble !== true) {
    throw new DleError('DLE_TRANSFER_FAILED', 'no other voter with a Redis port is able to lead');
  }
  await choose(consensus, best.id);
}

/** Sends a request on the lane `control`, and resolves with the answer. */
export async function askMember(
  { waits }: Consensus,
  peer: Peer | undefined,
  request: Control,
): Promise<Control> {
  const rpc = peer?.rpc('control');
  if (rpc === undefined) throw unavailable('this node has no contact with a leader; try again');
  return (await rpc.request(request, undefined, { timeoutMs: waits.answerMs })).control;
}
