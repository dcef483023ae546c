import { type Clock, DleError, toBytes } from '@dle/common';
import { latin1, PackedReader, prefixEnd } from '@dle/common/internal';
import { QUEUES } from '@dle/protocol/internal';
import { DATABASES } from '@dle/redis';
import type { LogStore } from '@dle/storage';
import type { RecordView } from '@dle/storage/internal';
import { unavailable } from '../../base/shared/errors.js';
import { isQueueKey, QueueIndex } from './queue-index.js';
import { isSystemKey, KINDS, type Moment, SYSTEM_KEYS } from './system-keys.js';
import type { Tally } from './tally.js';

const LISTED_AT_ONCE = 1_024;
const QUEUE_KEYS = { gte: toBytes(QUEUES), lt: prefixEnd(toBytes(QUEUES))! };
/** Empty queues are dropped from the index once per this many entries. */
export const FORGET_EVERY = 10_000;
/** After an error of the store, counting begins again after this time, in milliseconds. */
const RETRY_MS = 5_000;

/**
 * Counts the keys of clients in the applied state. The store counts all records, so this class
 * counts the cluster's own records and subtracts them. The store counts them while it opens, and
 * this class continues with each applied entry. It also keeps the index of the queues, for which it
 * lists their keys once.
 */
export class KeyCounts {
  readonly #store: LogStore;
  readonly #clock: Clock;
  readonly #tally: Tally;
  #queues = new QueueIndex();
  #forgetAt = 0;
  #isComplete = false;
  #cancel: () => void = () => {};

  /** `tally` is the `counter` with which the store was opened. */
  constructor(components: {
    readonly store: LogStore;
    readonly clock: Clock;
    readonly tally: Tally;
  }) {
    this.#tally = components.tally;
    this.#store = components.store;
    this.#clock = components.clock;
    this.#begin();
  }

  /** Number of keys of clients. */
  get keys(): number {
    return this.#store.stats().keys - this.#tally.all;
  }

  /** Number of keys in the Redis databases 1 to 15. */
  get otherKeys(): number {
    return this.#tally.kinds.subarray(1, DATABASES).reduce((sum, count) => sum + count, 0);
  }

  /** The number of keys in one database. */
  keyCount(database: number): number {
    return database === 0 ? this.keys : this.#tally.kinds[database]!;
  }

  get deadlines(): number {
    return this.#tally.deadlines;
  }

  get pages(): number {
    return this.#tally.kinds[KINDS.page]!;
  }

  /** See `Tally.sessions`. */
  get sessions(): ReadonlySet<string> {
    return this.#tally.sessions;
  }

  /** See `Tally.receipts`. */
  get receipts(): ReadonlySet<string> {
    return this.#tally.receipts;
  }

  /** Number of keys that belong to sessions. */
  get ownedKeys(): number {
    return this.#tally.kinds[KINDS.owned]!;
  }

  /** Number of Lua scripts. */
  get scripts(): number {
    return this.#tally.kinds[KINDS.script]!;
  }

  /** Number of deleted collections that still have pages. */
  get dropped(): number {
    return this.#tally.kinds[KINDS.dropped]!;
  }

  /** Number of deleted strings that still have pages. */
  get endedStrings(): number {
    return this.#tally.kinds[KINDS.ended]!;
  }

  get mayHavePagedStrings(): boolean {
    return this.#tally.mayHavePagedStrings;
  }

  /** Whether the index of the queues is complete. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** @throws DleError `DLE_UNAVAILABLE` */
  get queues(): QueueIndex {
    if (this.#isComplete) return this.#queues;
    throw unavailable('this node is still counting its keys; try again');
  }

  /** Whether a key may have a time to live or an owner. */
  get mayHaveLifetimes(): boolean {
    return this.#tally.mayHaveLifetimes;
  }

  /** Whether a key may have a time to live. */
  get mayHaveDeadlines(): boolean {
    return this.#tally.mayHaveDeadlines;
  }

  /** Returns the number of keys with a time to live, and the mean of their remaining times. */
  expiring(
    now: Moment,
    database: number = 0,
  ): { readonly keys: number; readonly averageTtlMs: number } {
    const { deadlines, dues } = this.#tally.expiring[database]!;
    const keys = deadlines.slow + deadlines.real;
    if (keys <= 0) return { keys: 0, averageTtlMs: 0 };
    const totalMs = dues.slow + dues.real - deadlines.slow * now.slow - deadlines.real * now.real;
    return { keys, averageTtlMs: Math.max(0, Math.round(totalMs / keys)) };
  }

  /** To be called when the store has applied the entries up to `index`. */
  applied(index: number): void {
    if (!this.#isComplete || index < this.#forgetAt) return;
    this.#queues.forgetEmpty(index);
    this.#forgetAt = index + FORGET_EVERY;
  }

  close(): void {
    this.#cancel();
  }

  /** The store calls it for each record that adds or removes a key. */
  readonly count = (record: RecordView, by: 1 | -1): void => {
    const { bytes, keyStart, keyLength } = record;
    if (keyLength < SYSTEM_KEYS.gte.length) return;
    if (isSystemKey(bytes, keyStart)) this.#tally.add(bytes, keyStart, keyStart + keyLength, by);
    else if (isQueueKey(bytes, keyStart)) this.#queues.add(latin1(record.key), by);
  };

  #begin(): void {
    const controller = new AbortController();
    this.#cancel = () => controller.abort();
    this.#count(controller.signal).catch((thrown: unknown) => {
      const isOver = controller.signal.aborted || DleError.from(thrown).code === 'DLE_CLOSED';
      if (!isOver) this.#lost();
    });
  }

  /** Indexes the existing queues. The iterator sees a snapshot, and `count` adds later changes. */
  async #count(signal: AbortSignal): Promise<void> {
    this.#queues = new QueueIndex();
    // An empty store is skipped, because a range scan first sorts the newest segments' keys.
    if (this.#store.stats().keys > 0) await this.#listQueues(this.#queues, signal);
    this.#isComplete = !signal.aborted;
  }

  async #listQueues(queues: QueueIndex, signal: AbortSignal): Promise<void> {
    const store = this.#store;
    const keys = store.keyEntries({ ...QUEUE_KEYS, signal });
    try {
      for (;;) {
        const some = await keys.nextPacked(LISTED_AT_ONCE, Number.POSITIVE_INFINITY);
        if (some.length === 0) break;
        for (const { bytes } of some.pages) {
          const reader = new PackedReader(bytes);
          while (reader.next()) {
            const key = bytes.subarray(reader.keyStart, reader.valueStart);
            queues.add(latin1(key), 1, () => store.has(key));
          }
        }
      }
    } finally {
      await keys.close();
    }
  }

  /** Counts again after an error of the store, unless a repair replaces the store before that. */
  #lost(): void {
    this.#cancel();
    this.#isComplete = false;
    this.#cancel = this.#clock.setTimer(() => this.#begin(), RETRY_MS);
  }
}
