import type { DleError } from '@dle/common';

/** Called once: with an error, or with the index that answers the call. */
export type Settle = (error: DleError | undefined, index: number) => void;

/** Calls that were added together. */
interface CallBatch {
  readonly settles: readonly Settle[];
  readonly index: number;
  /**
   * The index for which each call waits, relative to `index`, in rising order. Undefined if all
   * calls wait for `index`.
   */
  readonly offsets: readonly number[] | undefined;
  readonly bytes: number;
  readonly since: number;
}

/**
 * Calls that wait until an index is applied, in the order of their indexes. They arrive by the
 * hundred, so they are stored in batches and nothing is allocated per call.
 */
export class CallsByIndex {
  #batches: CallBatch[] = [];
  /** The position of the first waiting batch, and how many of its calls are answered. */
  #head = 0;
  #answered = 0;
  size = 0;
  /** The size of all batches that still have waiting calls. */
  bytes = 0;

  /**
   * Adds calls that wait for `index`. If an earlier call waits for a higher index, these calls wait
   * for that index too, which keeps the order.
   */
  addAll(settles: readonly Settle[], index: number, now: number): void {
    const ordered = Math.max(index, this.#lastIndex());
    this.#add({ settles, index: ordered, offsets: undefined, bytes: 0, since: now });
  }

  /**
   * Adds calls that each wait for `firstIndex` plus their offset. `firstIndex` must be higher than
   * all indexes for which other calls wait.
   */
  addRun(
    { settles, offsets, bytes }: Pick<CallBatch, 'settles' | 'offsets' | 'bytes'>,
    firstIndex: number,
    now: number,
  ): void {
    this.#add({ settles, index: firstIndex, offsets, bytes, since: now });
  }

  /** Returns since when the first call waits that needs an index above `index`, if there is one. */
  waitingSince(index: number): number | undefined {
    const waiting = this.#batches.slice(this.#head);
    return waiting.find((batch) => batch.index + (batch.offsets?.at(-1) ?? 0) > index)?.since;
  }

  /** Answers all calls that wait for an index up to `applied`. */
  settleUpTo(applied: number): void {
    if (this.#batches.length === 0) return;
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      const index = next.index + (next.offsets?.[this.#answered] ?? 0);
      if (index > applied) return;
      this.size--;
      next.settles[this.#answered++]!(undefined, index);
    }
  }

  /** Fails all calls that were added before the time `before`. */
  expire(before: number, error: () => DleError): void {
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      if (next.since >= before) return;
      this.size--;
      next.settles[this.#answered++]!(error(), 0);
    }
  }

  /** Fails the calls that wait for an index above `index`. */
  failAfter(index: number, error: DleError): void {
    const failed: (readonly Settle[])[] = [];
    for (let at = this.#batches.length - 1; at >= this.#head; at--) {
      const batch = this.#batches[at]!;
      const { settles, offsets } = batch;
      const answered = at === this.#head ? this.#answered : 0;
      let kept = settles.length;
      while (kept > answered && batch.index + (offsets?.[kept - 1] ?? 0) > index) kept--;
      failed.push(settles.slice(kept));
      this.size -= settles.length - kept;
      if (kept > answered) {
        const rest = { settles: settles.slice(0, kept), offsets: offsets?.slice(0, kept) };
        this.#batches[at] = { ...batch, ...rest };
        break;
      }
      this.#batches.pop();
      this.bytes -= batch.bytes;
      if (at === this.#head) this.#answered = 0;
    }
    for (const settle of failed.reverse().flat()) settle(error, 0);
  }

  failAll(error: DleError): void {
    this.failAfter(-1, error);
  }

  #lastIndex(): number {
    const last = this.size === 0 ? undefined : this.#batches.at(-1);
    return last === undefined ? 0 : last.index + (last.offsets?.at(-1) ?? 0);
  }

  #add(batch: CallBatch): void {
    if (batch.settles.length === 0) return;
    this.#batches.push(batch);
    this.size += batch.settles.length;
    this.bytes += batch.bytes;
  }

  /** Returns the batch of the next call to answer. */
  #next(): CallBatch | undefined {
    const batch = this.#batches[this.#head];
    if (batch === undefined || this.#answered < batch.settles.length) return batch;
    this.#answered = 0;
    this.bytes -= batch.bytes;
    this.#head++;
    // Under constant load the list never becomes empty, so answered batches are removed here.
    if (this.#head * 2 > this.#batches.length) {
      this.#batches = this.#batches.slice(this.#head);
      this.#head = 0;
    }
    return this.#batches[this.#head];
  }
}

/** A single call that waits for its answer, such as a membership change. */
export class PendingCall {
  #settle: Settle | undefined;
  #since = 0;

  get isPending(): boolean {
    return this.#settle !== undefined;
  }

  start(settle: Settle, now: number): void {
    this.#settle = settle;
    this.#since = now;
  }

  /** Whether the call was started before the time `before`. */
  isOlderThan(before: number): boolean {
    return this.isPending && this.#since < before;
  }

  /** Answers the call, if there is one. */
  end(error: DleError | undefined, index: number): void {
    const settle = this.#settle;
    this.#settle = undefined;
    settle?.(error, index);
  }
}

/** Returns the result of a call that takes a `Settle` as a promise. */
export function settled(call: (settle: Settle) => void): Promise<number> {
  return new Promise((resolve, reject) => {
    call((error, index) => (error === undefined ? resolve(index) : reject(error)));
  });
}
