import type { LogProposal, RaftNode } from '@dle/raft';
import type { LogStore } from '@dle/storage';
import type { HeardReading } from '../../base/shared/clock-reading.js';
import { isServed } from '../../base/shared/cluster-version.js';
import type { KeyCounts } from '../records/key-counts.js';
import type { ClusterClock } from './cluster-clock.js';

interface ClockFollowerComponents {
  readonly clusterClock: ClusterClock;
  readonly raft: RaftNode<LogProposal>;
  readonly store: LogStore;
  readonly counts: KeyCounts;
  /** See `Leadership`. */
  readonly leadership: { readonly signal: AbortSignal | undefined; isReady(): boolean };
  /** Asks a member at once for the reading that `hear` gets. */
  readonly probe?: (node: number) => void;
}

/** Keeps the clock of the cluster in step with the leader's, while this node does not lead. */
export class ClockFollower {
  readonly #components: ClockFollowerComponents;
  /** The last term in which `#share` has run. */
  #sharedTerm = 0;

  constructor(components: ClockFollowerComponents) {
    this.#components = components;
  }

  /** Compares the clock with that of `member`, unless this node already sets deadlines by it. */
  hear(member: number, heard: HeardReading): void {
    const { clusterClock, raft, leadership } = this.#components;
    if (leadership.signal !== undefined) return;
    const { leader, term } = raft.core;
    if (member === leader) clusterClock.hear(heard, term);
    else if (leader === 0 || clusterClock.reading === undefined) clusterClock.hear(heard);
  }

  /** Reads a new time stamp of the leader as soon as it is applied, so the clock does not lag. */
  applied(): void {
    const { clusterClock, raft, counts, leadership } = this.#components;
    if (leadership.signal !== undefined || !counts.mayHaveDeadlines) return;
    if (!isServed(raft.core.configuration?.configuration)) return;
    try {
      clusterClock.update();
      this.#share();
    } catch {
      // The error is ignored here. The next review reports it.
    }
  }

  /**
   * Once the first entry of a term is applied, its leader takes over the clock, and the followers
   * ask for it. The leader may be gone before the next regular probe.
   */
  #share(): void {
    const { raft, store, leadership, probe } = this.#components;
    const { term, leader } = raft.core;
    if (term === this.#sharedTerm || leader === 0) return;
    if (store.log.termAt(store.appliedIndex) !== term) return;
    this.#sharedTerm = term;
    if (!leadership.isReady()) probe?.(leader);
  }
}
