import type { CoreState } from './core-state.js';
import type { Peers } from './peers.js';
import type { Progress } from './progress.js';
import type { CoreOptions, HeartbeatResponse, ReadLevel } from './types.js';

/** Maximum number of heartbeat rounds with a known start time. */
const MAX_ROUNDS = 64;

export function allowsLease(level: ReadLevel | undefined): boolean {
  return level === 'lease' || level === 'followerLease';
}

/** Returns for how long after a heartbeat this node promises not to vote for another node. */
export function promiseMsOf({ electionTimeoutMs, maxLeaseMs }: CoreOptions): number {
  return Math.min(electionTimeoutMs, maxLeaseMs ?? electionTimeoutMs);
}

/**
 * The time in which no other node can be elected, so the leader may serve reads without asking a
 * quorum (dissertation 6.4.1). A voter that answers a heartbeat withholds its vote for an election
 * timeout after it has received the heartbeat, which is later than the start of the round:
 *
 *     leader    round starts ──┬──────── lease ────────┤ drift ├
 *                               ╲          ╱
 *     voter                      heartbeat ─┬──── withholds its vote ────┤
 *
 * Each answer says how long that is, because the timeouts of members may differ. The lease lasts
 * as long as the promises of a quorum, minus the allowed clock drift. Restarted voters withhold
 * their votes too (see `Election`). A leader that has asked another node to campaign has no lease
 * while that node could win: see `LeadershipTransfer.askedAt`.
 */
export class Lease {
  readonly #state: CoreState;
  readonly #peers: Peers;
  /** Round numbers with their start times, oldest first. */
  readonly #rounds: { readonly round: number; readonly at: number }[] = [];
  /** The newest round with a known start time, or the last one before this leader was elected. */
  #lastRound: number;

  constructor(state: CoreState, peers: Peers) {
    this.#state = state;
    this.#peers = peers;
    this.#lastRound = state.round;
  }

  /**
   * Starts a new round for the heartbeats that are about to be sent, so that their answers have a
   * start time.
   */
  beginRound(): void {
    const state = this.#state;
    if (!state.options.leaseReads) return;
    if (this.#lastRound === state.round) state.round++;
    this.#lastRound = state.round;
    this.#rounds.push({ round: state.round, at: state.now });
    if (this.#rounds.length > MAX_ROUNDS) this.#rounds.shift();
  }

  onResponse(peer: Progress, { round, promiseMs }: HeartbeatResponse): void {
    peer.makesPromises = promiseMs !== undefined;
    const known = this.#rounds.findLast((one) => one.round === round);
    if (known === undefined || promiseMs === undefined) return;
    const share = (100 - this.#state.options.maxClockDriftPercent) / 100;
    peer.leaseEnd = Math.max(peer.leaseEnd, known.at + promiseMs * share);
  }

  /** Ends the lease. Answers to earlier rounds that are still on their way do not renew it. */
  end(): void {
    this.#rounds.length = 0;
    for (const peer of this.#peers.all) peer.leaseEnd = Number.NEGATIVE_INFINITY;
  }

  isValidAt(now: number): boolean {
    if (!this.#state.options.leaseReads) return false;
    return now < this.#peers.reachedByQuorum((peer) => peer.leaseEnd, Number.POSITIVE_INFINITY);
  }
}
