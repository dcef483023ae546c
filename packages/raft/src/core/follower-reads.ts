import type { CoreState } from './core-state.js';
import { MAX_PENDING_READS } from './read-index-rounds.js';
import type { NodeId, ReadIndexResponse } from './types.js';

/** Request numbers per start of a node. They follow a random prefix. */
const REQUESTS_PER_START = 2 ** 20;

interface PendingRequest {
  readonly request: number;
  readonly ids: readonly number[];
  readonly leader: NodeId;
  readonly term: number;
  /** When the follower gives up. */
  until: number;
}

/**
 * Linearizable reads on a follower (dissertation 6.4). The follower asks the leader for the read
 * index, and serves the read when its own state has reached that index. One request is in progress
 * at a time. Reads that arrive meanwhile share the next one.
 *
 * The follower retries an unanswered request with the heartbeats. Request numbers start with a
 * random prefix that is drawn at each start, so that the follower ignores answers to requests from
 * before a restart.
 */
export class FollowerReads {
  readonly #state: CoreState;
  #lastRequest = 0;
  #waiting: number[] = [];
  #pending: PendingRequest | undefined;
  #sentAt = 0;

  constructor(state: CoreState) {
    this.#state = state;
  }

  get pending(): number {
    return this.#waiting.length + (this.#pending?.ids.length ?? 0);
  }

  add(id: number): void {
    if (this.pending >= MAX_PENDING_READS) {
      this.#state.emit({ type: 'readRefused', ids: [id], reason: 'overloaded' });
      return;
    }
    this.#waiting.push(id);
    if (this.#state.leader === 0) this.#refuseAll('notLeader');
    else this.#sendNext();
  }

  onResponse(message: ReadIndexResponse): void {
    if (this.#pending?.request !== message.request) return;
    const { ids } = this.#pending;
    this.#pending = undefined;
    this.#state.emit({ type: 'readable', ids, index: message.index });
    this.#sendNext();
  }

  /** Retries an unanswered request, at most once per heartbeat interval. */
  onHeartbeat(): void {
    const { now, options } = this.#state;
    if (this.#pending === undefined || now < this.#sentAt + options.heartbeatIntervalMs) return;
    this.#send(this.#pending);
  }

  /** The leader could not answer for `ms`, and was known to be alive. */
  excuse(ms: number): void {
    if (this.#pending !== undefined) this.#pending.until += ms;
  }

  /** Refuses all reads if the leader has changed or has not answered in time. */
  checkLeader(): void {
    if (this.#pending === undefined) return;
    const { leader, term, until } = this.#pending;
    if (this.#state.leader !== leader || this.#state.term !== term) this.#refuseAll('notLeader');
    else if (this.#state.now >= until) this.#refuseAll('noAnswer');
  }

  #sendNext(): void {
    if (this.#pending !== undefined || this.#waiting.length === 0) return;
    const { leader, term, now, options, random } = this.#state;
    if (this.#lastRequest === 0) this.#lastRequest = random.nextUint32() * REQUESTS_PER_START;
    const request = ++this.#lastRequest;
    const until = now + options.electionTimeoutMs;
    this.#pending = { request, ids: this.#waiting, leader, term, until };
    this.#waiting = [];
    this.#send(this.#pending);
  }

  #send({ request, leader: to, term }: PendingRequest): void {
    const { id: from, now } = this.#state;
    this.#sentAt = now;
    this.#state.sendAfterFlush({ type: 'readIndexRequest', from, to, term, request }, 0);
  }

  #refuseAll(reason: 'notLeader' | 'noAnswer'): void {
    const ids = [...(this.#pending?.ids ?? []), ...this.#waiting];
    this.#pending = undefined;
    this.#waiting = [];
    this.#state.emit({ type: 'readRefused', ids, reason });
  }
}
