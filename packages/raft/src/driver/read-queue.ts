import { DleError } from '@dle/common';
import type { ReadLevel } from '../core/types.js';
import { CallsByIndex, type Settle } from './waiting-calls.js';

/** Maximum number of unanswered reads. Their closures take some megabytes. */
const MAX_WAITING_READS = 65_536;

/**
 * All reads that wait for an answer. Each one is answered exactly once, after these steps:
 *
 * 1. It is queued until the event-loop turn ends.
 * 2. The core confirms all reads of the turn on the same level under one id.
 * 3. The read waits until the read index is applied.
 */
export class ReadQueue {
  readonly #queued = new Map<ReadLevel, Settle[]>();
  readonly #confirming = new Map<number, { readonly settles: Settle[]; readonly since: number }>();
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
    const queued = this.#queued.get(level) ?? [];
    this.#queued.set(level, queued);
    queued.push(settle);
    return undefined;
  }

  /** Empties the queue. Returns an id for all queued reads of each level, for the core. */
  take(now: number): readonly { readonly id: number; readonly level: ReadLevel }[] {
    if (this.#queued.size === 0) return [];
    const taken = [...this.#queued].map(([level, settles]) => {
      const id = ++this.#lastId;
      this.#confirming.set(id, { settles, since: now });
      return { id, level };
    });
    this.#queued.clear();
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
    const queued = [...this.#queued.values()].flat();
    this.#queued.clear();
    this.#unconfirmed -= queued.length;
    this.refused([...this.#confirming.keys()], error);
    this.#confirmed.failAll(error);
    for (const settle of queued) settle(error, 0);
  }

  /** Removes and returns the reads of an id that the core has answered. */
  #remove(id: number): readonly Settle[] {
    const settles = this.#confirming.get(id)?.settles ?? [];
    this.#confirming.delete(id);
    this.#unconfirmed -= settles.length;
    return settles;
  }
}

function notConfirmed(): DleError {
  const message = 'the read was not confirmed in time; try again';
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true });
}
