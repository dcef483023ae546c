import type { CoreState } from './core-state.js';
import type { NodeId, ReadIndexRequest } from './types.js';

/**
 * Maximum number of waiting read ids. `RaftNode` uses one id for all reads of an event-loop turn.
 */
export const MAX_PENDING_READS = 4_096;

/** The reads of one round: ids of reads on this node, and the latest request of each follower. */
interface Reads {
  readonly ids: number[];
  readonly requests: Map<NodeId, number>;
}

interface Round {
  readonly round: number;
  /**
   * The read index: the commit index when the round started. It covers everything that was
   * committed when the reads arrived.
   */
  readonly index: number;
  readonly reads: Reads;
}

/**
 * The leader's side of ReadIndex (dissertation 6.4): linearizable reads without a log entry. A read
 * is confirmed when a quorum has answered a heartbeat that was sent after the read arrived. It is
 * then served at the commit index of that time.
 *
 * One round is in progress at a time. Reads that arrive meanwhile, on this node and on followers,
 * share the next one.
 */
export class ReadIndexRounds {
  readonly #state: CoreState;
  #waiting: Reads = noReads();
  #current: Round | undefined;

  constructor(state: CoreState) {
    this.#state = state;
  }

  /** Number of waiting reads of this node. */
  get pending(): number {
    return this.#waiting.ids.length + (this.#current?.reads.ids.length ?? 0);
  }

  /** Returns false if too many reads are waiting. */
  add(id: number): boolean {
    if (this.pending >= MAX_PENDING_READS) return false;
    this.#waiting.ids.push(id);
    return true;
  }

  /**
   * Adds the reads of a follower. An answer also confirms its earlier requests, so a new request
   * replaces an older one.
   */
  addRequest({ from, request }: ReadIndexRequest): void {
    this.#waiting.requests.set(from, request);
  }

  /**
   * Starts a round if reads are waiting and no round is in progress. Returns whether the caller
   * must send heartbeats. Until this leader has committed an entry of its own term, it does not
   * know all committed entries and starts no round.
   */
  start(): boolean {
    const state = this.#state;
    const { ids, requests } = this.#waiting;
    if (this.#current !== undefined || ids.length + requests.size === 0) return false;
    if (!state.hasCommittedInTerm) return false;
    this.#current = { round: ++state.round, index: state.commit, reads: this.#waiting };
    this.#waiting = noReads();
    return true;
  }

  /**
   * Confirms the reads of the current round if a quorum has answered it or a later one. Returns
   * whether it did.
   */
  confirm(round: number): boolean {
    if (this.#current === undefined || round < this.#current.round) return false;
    const { index, reads } = this.#current;
    const { ids, requests } = reads;
    this.#current = undefined;
    if (ids.length > 0) this.#state.emit({ type: 'readable', ids, index });
    const { id: from, term } = this.#state;
    for (const [to, request] of requests) {
      this.#state.send({ type: 'readIndexResponse', from, to, term, request, index });
    }
    return true;
  }

  /** Refuses the reads of this node. Followers notice the change of leader themselves. */
  refuseAll(): void {
    const ids = [...(this.#current?.reads.ids ?? []), ...this.#waiting.ids];
    this.#current = undefined;
    this.#waiting = noReads();
    if (ids.length > 0) this.#state.emit({ type: 'readRefused', ids, reason: 'notLeader' });
  }
}

function noReads(): Reads {
  return { ids: [], requests: new Map() };
}
