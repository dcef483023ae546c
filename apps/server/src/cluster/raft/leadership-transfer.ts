import type { Clock } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { Consensus, RaftRunner } from './raft-runner.js';

/** How long a stopping leader tries to begin a transfer of its leadership, in milliseconds. */
const TRANSFER_MS = 2_000;
/** Delay between two attempts. A voter may have to catch up or may be restarting. */
const RETRY_MS = 20;
/** A voter that has been silent for longer is down and not restarting, in milliseconds. */
const RESTART_MS = 10_000;
/**
 * How long the node continues as a follower after the transfer, in milliseconds. Its answers tell
 * clients the address of the new leader, and requests in progress complete.
 */
const REDIRECT_MS = 100;
/**
 * How much longer a leader may take to commit the writes that it has accepted, in milliseconds. It
 * accepts no new ones meanwhile.
 */
const DRAIN_MS = 5_000;

/**
 * Transfers leadership to another voter before this node stops, so that no write waits for an
 * election. Does nothing if this node is not the leader.
 *
 * In a rolling restart, the node that restarted before this one may not have caught up yet. The
 * leader then serves a little longer. If no voter can take over, the leader completes the writes
 * that it has accepted and refuses new ones.
 */
export async function transferBeforeStop(clock: Clock, consensus: Consensus): Promise<void> {
  const { raft } = consensus;
  const deadline = clock.now() + TRANSFER_MS;
  const end = deadline + DRAIN_MS;
  const isLeading = (): boolean => raft.isLeader && raft.stopped === undefined;
  if (isLeading()) await consensus.transport.refreshReports();
  while (isLeading() && clock.now() < deadline) {
    const voters = otherVoters(consensus);
    if (!voters.mayFormQuorumSoon) break;
    const isDone = voters.canFormQuorum && (await transfer(clock, consensus, end));
    await sleep(clock, isDone ? REDIRECT_MS : RETRY_MS);
  }
  if (!isLeading() || !otherVoters(consensus).formQuorumWithLeader) return;
  raft.refuseProposals();
  do await sleep(clock, RETRY_MS);
  while (isLeading() && raft.core.commit < raft.core.lastIndex && clock.now() < end);
}

/** Resolves to whether another node leads. */
function transfer(clock: Clock, { raft }: Consensus, deadline: number): Promise<boolean> {
  return new Promise((resolve) => {
    const cancel = clock.setTimer(() => resolve(false), deadline - clock.now());
    const settle = (error: unknown): void => {
      cancel();
      resolve(error === undefined);
    };
    raft.transfer(undefined, settle, { drains: true });
  });
}

interface OtherVoters {
  /** The reachable voters that keep up are a majority without this leader. */
  readonly canFormQuorum: boolean;
  /** They may become a majority soon, and the cluster can commit until then. */
  readonly mayFormQuorumSoon: boolean;
  /** The reachable voters are a majority together with this leader. */
  readonly formQuorumWithLeader: boolean;
}

function otherVoters({ raft, transport }: Consensus): OtherVoters {
  const { voters, peers } = raft.core.status();
  const majority = Math.floor(voters.length / 2) + 1;
  const others = peers.filter(({ id }) => voters.includes(id));
  const reachable = others.filter(({ id }) => transport.peer(id)?.reachable === true);
  const keepingUp = reachable.filter(({ keepsUp }) => keepsUp);
  const expected = others.filter((peer) => reachable.includes(peer) || peer.silentMs < RESTART_MS);
  const formQuorumWithLeader = reachable.length > 0 && reachable.length + 1 >= majority;
  return {
    canFormQuorum: keepingUp.length >= majority,
    mayFormQuorumSoon: formQuorumWithLeader && expected.length >= majority,
    formQuorumWithLeader,
  };
}

/** Ends the leadership of a node whose data is damaged. */
export class DamagedLeader {
  readonly #raftRunner: RaftRunner;
  /** The commit index at the last attempt, if that failed. */
  #failedAtCommit: number | undefined;

  constructor(raftRunner: RaftRunner) {
    this.#raftRunner = raftRunner;
  }

  /**
   * Tries once to transfer leadership. Resolves to whether this node does not lead any more.
   *
   * A voter cannot take over while it lacks entries, and this leader may be unable to send them
   * because they are damaged. So the leader resigns if two attempts fail at the same commit index
   * and its log has uncommitted entries. These were never acknowledged, and the other members can
   * elect a leader that works.
   */
  async stepDown(): Promise<boolean> {
    const failedAtCommit = this.#failedAtCommit;
    this.#failedAtCommit = undefined;
    const raft = this.#raftRunner.consensus?.raft;
    if (raft?.isLeader !== true || raft.stopped !== undefined) return true;
    const error = await new Promise((resolve) => raft.transfer(undefined, resolve));
    if (error === undefined) return true;
    const { commit, lastIndex } = raft.core;
    if (commit === failedAtCommit && commit < lastIndex) raft.resign();
    else this.#failedAtCommit = commit;
    return false;
  }
}
