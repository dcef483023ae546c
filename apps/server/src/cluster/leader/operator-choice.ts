import { type Clock, DleError } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { Address, Answer, Control } from '@dle/net';
import type { LogProposal, RaftNode } from '@dle/raft';
import { unavailable } from '../../base/shared/errors.js';
import type { Member } from '../../base/shared/member.js';
import { RETRY_MS, type Waits } from '../../base/shared/waits.js';
import type { MemberChanges } from '../membership/member-changes.js';
import type { Peer } from '../peers/peer.js';
import type { PeerTransport } from '../peers/peer-transport.js';
import type { LeaderChoice } from './leader-choice.js';
import { bestOf } from './ranking.js';

/** The request by which a leader tells its successor that an operator has chosen it. */
export const CHOSEN = 'chosen';

/** The parts of `Consensus` that an operator's transfer needs. */
export interface ChoiceParts {
  readonly clock: Clock;
  readonly waits: Waits;
  readonly raft: RaftNode<LogProposal>;
  readonly transport: PeerTransport;
  readonly changes: MemberChanges;
  readonly leaderChoice: LeaderChoice;
  readonly master: { update(): Promise<void>; addressOf(id: number): Address | undefined };
}

/** Runs a transfer that an operator has asked for. The new leader then ranks above priorities. */
export async function choose(consensus: ChoiceParts, target: number | undefined): Promise<Member> {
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
export async function acceptChoice({ raft, leaderChoice, master }: ChoiceParts): Promise<Answer> {
  if (raft.isLeader) {
    leaderChoice.accept();
    await master.update();
  }
  return { control: {} };
}

/** Runs `SENTINEL FAILOVER` at the leader: chooses the best other voter that has a Redis port. */
export async function failOver(consensus: ChoiceParts): Promise<void> {
  const { leaderChoice, master, transport } = consensus;
  await transport.refreshReports();
  const others = leaderChoice.candidates(true).filter(({ isMaster }) => !isMaster);
  const best = bestOf(others.filter(({ id }) => master.addressOf(id)));
  if (best?.isAble !== true) {
    throw new DleError('DLE_TRANSFER_FAILED', 'no other voter with a Redis port is able to lead');
  }
  await choose(consensus, best.id);
}

/** Sends a request on the lane `control`, and resolves with the answer. */
export async function askMember(
  { waits }: ChoiceParts,
  peer: Peer | undefined,
  request: Control,
): Promise<Control> {
  const rpc = peer?.rpc('control');
  if (rpc === undefined) throw unavailable('this node has no contact with a leader; try again');
  return (await rpc.request(request, undefined, { timeoutMs: waits.answerMs })).control;
}
