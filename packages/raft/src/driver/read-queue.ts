import { DleError } from '@dle/common';
import type { ReadLevel } from '../core/types.js';
import { CallsByIndex, type Settle } from './waiting-calls.js';

/** Maximum number of unanswered reads. Their closures take some megabytes. */
const MAX_WAITING_READS = 65_536;

/** The reads of one event-loop turn that have the same level. */
interface ReadBatch {
  readonly id: number;
  readonly level: ReadLevel;
  settles: Settle[];
  since: number;
}

/**
 * All reads that wait for an answer. Each one is answered exactly once, after these steps:
 *
 * 1. It is queued until the event-loop turn ends.
 * 2. The core confirms all reads of the turn on the same level under one id.
 * 3. The read waits until the read index is applied.
 */
export class ReadQueue {
  #queued: ReadBatch[] = [];
  readonly #confirming = new Map<number, ReadBatch>();
  readonly #confirmed: CallsByIndex = new CallsByIndex();
  #lastId = 0;
  /** Number of reads in steps 1 and 2. */
  #unconfirmed = 0;

  get size(): number {
    return this.#unconfirmed + this.#confirmed.size;
  }

  /** Queues a read. Returns `DLE_OVERLOADED` instead if too many reads are waiting. */
  push(level: ReadLevel, settle: Settle): DleError | undefined {
    const waiting = this.size;
    if (waiting >= MAX_WAITING_READS) {
      const message = `${waiting} reads are waiting for a majority; try again later`;
      return new DleError('DLE_OVERLOADED', message, { retryable: true });
    }
    this.#unconfirmed++;
    const batch = this.#queued.find((queued) => queued.level === level);
    if (batch !== undefined) batch.settles.push(settle);
    else this.#queued.push({ id: ++this.#lastId, level, settles: [settle], since: 0 });
    return undefined;
  }

  /** Empties the queue. Returns an id for all queued reads of each level, for the core. */
  take(now: number): readonly { readonly id: number; readonly level: ReadLevel }[] {
    const taken = this.#queued;
    if (taken.length === 0) return [];
    this.#queued = [];
    for (const batch of taken) {
      batch.since = now;
      this.#confirming.set(batch.id, batch);
    }
    return taken;
  }

  /** The core has confirmed these ids. Their reads now wait until `index` is applied. */
  confirmed(ids: readonly number[], index: number, now: number): void {
    for (const id of ids) this.#confirmed.addAll(this.#remove(id), index, now);
  }

  /** Fails reads that have been in step 2 or 3 since before the time `before`. */
  expire(before: number): void {
    for (const [id, { since }] of this.#confirming) {
      if (since >= before) break;
      this.refused([id], notConfirmed());
    }
    this.#confirmed.expire(before, notConfirmed);
  }

  refused(ids: readonly number[], error: DleError): void {
    for (const settle of ids.flatMap((id) => this.#remove(id))) settle(error, 0);
  }

  applied(index: number): void {
    this.#confirmed.settleUpTo(index);
  }

  failAll(error: DleError): void {
    const queued = this.#queued.flatMap(({ settles }) => settles);
    this.#queued = [];
    this.#unconfirmed -= queued.length;
    this.refused([...this.#confirming.keys()], error);
    this.#confirmed.failAll(error);
    for (const settle of queued) settle(error, 0);
  }

  /** Removes and returns the reads of an id that the core has answered. */
  #remove(id: number): readonly Settle[] {
    const batch = this.#confirming.get(id);
    if (batch === undefined) return [];
    const { settles } = batch;
    // The array is released by hand, because the discarded hash tables of a `Map` keep their
    // entries alive until the next full garbage collection.
    batch.settles = [];
    this.#confirming.delete(id);
    this.#unconfirmed -= settles.length;
    return settles;
  }
}

function notConfirmed(): DleError {
  const message = 'the read was not confirmed in time; try again';
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true });
}
