import type { CoreState } from './core-state.js';
import { MAX_PENDING_READS } from './read-index-rounds.js';
import type { NodeId, ReadIndexResponse } from './types.js';

/** How many request numbers one start of a node has. Their higher bits are a random prefix. */
const REQUESTS_PER_START = 2 ** 20;
/** Maximum number of unanswered requests. */
const MAX_REQUESTS = 64;

interface PendingRequest {
  readonly request: number;
  readonly ids: readonly number[];
  readonly leader: NodeId;
  readonly term: number;
  readonly byLease: boolean;
  sentAt: number;
  /** When the follower gives up. */
  until: number;
}

/**
 * Linearizable reads on a follower (dissertation 6.4). The follower asks the leader for the read
 * index, and serves the read when its own state has reached that index. A read that allows a lease
 * is sent at once, so it takes one round trip. For other reads, one request is in progress at a
 * time, and reads that arrive meanwhile share the next one. An answer also confirms earlier
 * requests.
 *
 * The follower retries an unanswered request with the heartbeats. Request numbers start with a
 * random prefix that is drawn at each start, so that the follower ignores answers to requests from
 * before a restart.
 */
export class FollowerReads {
  readonly #state: CoreState;
  #lastRequest = 0;
  #waiting: number[] = [];
  #waitingByLease: number[] = [];
  /** The unanswered requests, oldest first. All are for the same leader and term. */
  #requests: PendingRequest[] = [];
  #pending = 0;

  constructor(state: CoreState) {
    this.#state = state;
  }

  get pending(): number {
    return this.#pending;
  }

  add(id: number, byLease: boolean): void {
    if (this.#pending >= MAX_PENDING_READS) {
      this.#state.emit({ type: 'readRefused', ids: [id], reason: 'overloaded' });
      return;
    }
    this.#pending++;
    (byLease ? this.#waitingByLease : this.#waiting).push(id);
    if (this.#state.leader === 0) this.#refuseAll('notLeader');
    else this.#sendNext();
  }

  onResponse(message: ReadIndexResponse): void {
    if (message.request > this.#lastRequest) return;
    const ids: number[] = [];
    const unanswered: PendingRequest[] = [];
    for (const pending of this.#requests) {
      const isCovered = pending.request <= message.request;
      if (isCovered && (pending.byLease || message.byLease !== true)) ids.push(...pending.ids);
      else unanswered.push(pending);
    }
    if (ids.length === 0) return;
    this.#requests = unanswered;
    this.#pending -= ids.length;
    this.#state.emit({ type: 'readable', ids, index: message.index });
    this.#sendNext();
  }

  /**
   * Retries the requests that no later request can confirm, at most once per heartbeat interval.
   */
  onHeartbeat(): void {
    const { now, options } = this.#state;
    for (const pending of this.#requests) {
      if (pending.byLease && pending !== this.#requests.at(-1)) continue;
      if (now >= pending.sentAt + options.heartbeatIntervalMs) this.#send(pending);
    }
  }

  /** Extends the timeouts by `ms`, during which the leader was known to be alive but busy. */
  excuse(ms: number): void {
    for (const pending of this.#requests) pending.until += ms;
  }

  /** Refuses all reads if the leader has changed or has not answered in time. */
  checkLeader(): void {
    if (this.#requests.length === 0) return;
    const { leader, term, until } = this.#requests[0]!;
    if (this.#state.leader !== leader || this.#state.term !== term) this.#refuseAll('notLeader');
    else if (this.#state.now >= until) this.#refuseAll('noAnswer');
  }

  #sendNext(): void {
    if (this.#waiting.length > 0 && this.#requests.every(({ byLease }) => byLease)) {
      this.#ask(this.#waiting, false);
      this.#waiting = [];
    }
    if (this.#waitingByLease.length > 0 && this.#requests.length < MAX_REQUESTS) {
      this.#ask(this.#waitingByLease, true);
      this.#waitingByLease = [];
    }
  }

  #ask(ids: readonly number[], byLease: boolean): void {
    const { leader, term, now, options, random } = this.#state;
    if (this.#lastRequest === 0) this.#lastRequest = random.nextUint32() * REQUESTS_PER_START;
    const request = ++this.#lastRequest;
    const until = now + options.electionTimeoutMs;
    const pending = { request, ids, leader, term, byLease, sentAt: now, until };
    this.#requests.push(pending);
    this.#send(pending);
  }

  #send(pending: PendingRequest): void {
    const { id: from, now } = this.#state;
    const { request, leader: to, term, byLease } = pending;
    pending.sentAt = now;
    const message = { type: 'readIndexRequest', from, to, term, request } as const;
    this.#state.sendAfterFlush(byLease ? { ...message, byLease } : message, 0);
  }

  #refuseAll(reason: 'notLeader' | 'noAnswer'): void {
    const asked = this.#requests.flatMap(({ ids }) => ids);
    const ids = [...asked, ...this.#waiting, ...this.#waitingByLease];
    this.#requests = [];
    this.#waiting = [];
    this.#waitingByLease = [];
    this.#pending = 0;
    this.#state.emit({ type: 'readRefused', ids, reason });
  }
}
