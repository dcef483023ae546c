import { membersOf } from './configuration.js';
import type { CoreState } from './core-state.js';
import { Progress } from './progress.js';
import { reachedByQuorum } from './quorum.js';
import type { NodeId } from './types.js';

/** The leader keeps sending to a removed member for this many election timeouts. */
const REMOVAL_NOTICE_TIMEOUTS = 2;

/**
 * The nodes to which the leader sends its log: the members, and for some time also removed members.
 * A removed member must learn that its removal is committed, or it would ask for votes forever. Its
 * answers do not say whether it knows, so each heartbeat tells it again.
 */
export class Peers {
  /** The same peers as in `#peers`. */
  all: readonly Progress[] = [];
  readonly #state: CoreState;
  readonly #peers = new Map<NodeId, Progress>();
  /** Removed members, and the time until when the leader sends to them. */
  readonly #removed = new Map<NodeId, number>();
  /** The commit index at the last two marks, and the time of the later one. See `keepsUp`. */
  #olderCommit: number;
  #newerCommit: number;
  #markedAt: number;

  constructor(state: CoreState) {
    this.#state = state;
    // A new leader does not know yet how much of its log is committed.
    this.#olderCommit = this.#newerCommit = state.log.lastIndex;
    this.#markedAt = state.now;
    this.updateMembers();
  }

  get(id: NodeId): Progress | undefined {
    return this.#peers.get(id);
  }

  isRemoved(id: NodeId): boolean {
    return this.#removed.has(id);
  }

  /**
   * Whether this node or peer responds and has the whole log, except for entries that it gets
   * within an election timeout.
   */
  isCaughtUp(id: NodeId): boolean {
    const { id: self, log, now, options } = this.#state;
    if (id === self) return true;
    const peer = this.#peers.get(id);
    return peer?.isCaughtUp(now, log.lastIndex, options.electionTimeoutMs) ?? false;
  }

  /**
   * Whether a peer is caught up, or responds and gets the entries within about an election timeout
   * after their commit. If the network cannot carry all writes, no peer is caught up, but those
   * that form the quorum keep up.
   */
  keepsUp(id: NodeId): boolean {
    const { now, options } = this.#state;
    const peer = this.#peers.get(id);
    if (peer === undefined || peer.lastHeard + options.electionTimeoutMs <= now) return false;
    return this.isCaughtUp(id) || peer.match >= Math.max(1, this.#olderCommit);
  }

  /** To be called with each round of heartbeats. */
  markCommit(): void {
    const { now, commit, options } = this.#state;
    if (now - this.#markedAt < options.electionTimeoutMs / 2) return;
    this.#olderCommit = this.#newerCommit;
    this.#newerCommit = Math.max(this.#newerCommit, commit);
    this.#markedAt = now;
  }

  /** Adds new members and marks removed ones after a change of the configuration. */
  updateMembers(): void {
    const { id: self, log, now, options } = this.#state;
    const members = membersOf(log.members);
    for (const id of members) {
      // A member that was removed and added again may have an empty log.
      if (this.#removed.delete(id)) this.#peers.delete(id);
      if (id === self || this.#peers.has(id)) continue;
      this.#peers.set(id, new Progress(id, log.lastIndex + 1, now, options.maxInflightAppends));
    }
    const until = now + REMOVAL_NOTICE_TIMEOUTS * options.electionTimeoutMs;
    for (const id of this.#peers.keys()) {
      if (members.includes(id) || this.#removed.has(id)) continue;
      this.#removed.set(id, until);
    }
    this.all = [...this.#peers.values()];
  }

  /** Stops sending to removed members when their time is over. */
  dropRemoved(): void {
    for (const [id, until] of this.#removed) {
      if (this.#state.now < until) continue;
      this.#removed.delete(id);
      this.#peers.delete(id);
      this.all = [...this.#peers.values()];
    }
  }

  /**
   * Returns the largest value that a quorum has reached. `getValue` returns the value of a peer.
   * `own` is the value of this node, which counts only if it is a voter.
   */
  reachedByQuorum(getValue: (peer: Progress) => number, own: number): number {
    const { id, log } = this.#state;
    return reachedByQuorum(log.members, (voter) => {
      if (voter === id) return own;
      const peer = this.#peers.get(voter);
      return peer === undefined ? Number.NEGATIVE_INFINITY : getValue(peer);
    });
  }
}
