import { failedAssertion } from '@dle/common/internal';

interface EntryWrite {
  readonly write: number;
  /** The last entry that this write makes durable. */
  lastIndex: number;
}

/**
 * Numbers the writes to the log and tracks which of them are flushed. A flush is reported by write
 * number and not by index: the entry at an index may be replaced while its first write is not
 * flushed yet, and the first flush must not count for the second entry.
 */
export class WriteTracker {
  #last = 0;
  #flushed = 0;
  /** The entries up to this index are flushed. */
  durableIndex: number;
  /** Unflushed writes of entries, in order. Their last indexes never fall. */
  readonly #pending: EntryWrite[] = [];
  /** Times of unflushed writes. Writes of the same time share one element. */
  #times: { readonly write: number; readonly at: number }[] = [];

  constructor(durableIndex: number) {
    this.durableIndex = durableIndex;
  }

  /** The time of the oldest unflushed write, or `Infinity` if there is none. */
  get pendingSince(): number {
    if (this.#flushed === this.#last) return Number.POSITIVE_INFINITY;
    return this.#times[0]!.at;
  }

  /**
   * Extends the disk timeout of all unflushed writes by `ms`, because the last write is large and
   * shares their flush.
   */
  allow(ms: number): void {
    this.#times = this.#times.map(({ write, at }) => ({ write, at: at + ms }));
  }

  /**
   * Takes `ms` off the age of the unflushed writes, as a blocked node cannot notice their flush.
   */
  excuse(ms: number, now: number): void {
    const excused = (at: number): number => Math.max(at, Math.min(at + ms, now));
    this.#times = this.#times.map(({ write, at }) => ({ write, at: excused(at) }));
  }

  /** Returns the number of a new write that contains no entries. */
  add(now: number): number {
    const write = ++this.#last;
    // A write behind a large write shares the extended time of the large one.
    const last = this.#times.at(-1);
    if (last === undefined || last.at < now) this.#times.push({ write, at: now });
    return write;
  }

  /**
   * Returns the number of a new write of these entries. They replace all entries from `firstIndex`
   * on.
   */
  addEntries(firstIndex: number, lastIndex: number, now: number): number {
    this.durableIndex = Math.min(this.durableIndex, firstIndex - 1);
    if ((this.#pending.at(-1)?.lastIndex ?? 0) >= firstIndex) this.#truncatePending(firstIndex);
    const write = this.add(now);
    this.#pending.push({ write, lastIndex });
    return write;
  }

  /**
   * Entries from `firstIndex` on are being replaced, so earlier writes no longer count for them.
   */
  #truncatePending(firstIndex: number): void {
    for (const pending of this.#pending) {
      pending.lastIndex = Math.min(pending.lastIndex, firstIndex - 1);
    }
  }

  /** All writes up to `write` are flushed. */
  flushed(write: number): void {
    if (!(write >= 0 && write <= this.#last))
      throw failedAssertion(`write ${write} does not exist`);
    this.#flushed = Math.max(this.#flushed, write);
    while (this.#pending.length > 0 && this.#pending[0]!.write <= write) {
      this.durableIndex = Math.max(this.durableIndex, this.#pending.shift()!.lastIndex);
    }
    // The time of the oldest unflushed write stays.
    const times = this.#times;
    while (times.length > 0 && (times[1]?.write ?? this.#last + 1) <= this.#flushed + 1)
      times.shift();
  }

  isFlushed(write: number): boolean {
    return write <= this.#flushed;
  }

  /**
   * Returns the write whose flush makes the entries up to `index` durable, or 0 if they are
   * flushed.
   */
  writeOf(index: number): number {
    if (index <= this.durableIndex) return 0;
    const pending = this.#pending.find(({ lastIndex }) => lastIndex >= index);
    if (pending === undefined) throw failedAssertion(`entry ${index} was not written`);
    return pending.write;
  }
}
