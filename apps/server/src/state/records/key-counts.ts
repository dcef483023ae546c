import { type Clock, DleError, toBytes } from '@dle/common';
import { latin1, latin1Between, PackedReader, prefixEnd } from '@dle/common/internal';
import { QUEUES } from '@dle/protocol/internal';
import { DATABASES } from '@dle/redis';
import type { LogStore } from '@dle/storage';
import type { KeyCounter, RecordView } from '@dle/storage/internal';
import { unavailable } from '../../base/shared/errors.js';
import { isQueueKey, QueueIndex } from './queue-index.js';
import {
  type ClockName,
  clockOfKind,
  databaseOf,
  dueIn,
  isSystemKey,
  KINDS,
  kindOf,
  type Moment,
  SYSTEM_KEYS,
  TAG_BYTES,
} from './system-keys.js';

const LISTED_AT_ONCE = 1_024;
const QUEUE_KEYS = { gte: toBytes(QUEUES), lt: prefixEnd(toBytes(QUEUES))! };
/** Empty queues are dropped from the index once per this many entries. */
export const FORGET_EVERY = 10_000;
/** After an error of the store, counting begins again after this time, in milliseconds. */
const RETRY_MS = 5_000;

/**
 * Raise it when `Tally` counts differently, so that a node does not load counts of the old kind.
 */
const TALLY_VERSION = 1;

interface SavedTally extends Pick<Tally, 'all' | 'deadlines' | 'expiring'> {
  readonly version: number;
  readonly kinds: readonly number[];
  readonly sessions: readonly string[];
  readonly receipts: readonly string[];
}

/** Counts the records that the cluster stores for itself, under system keys. */
export class Tally implements KeyCounter {
  all = 0;
  /** The number of records of each kind, indexed by `kindOf(key)`. */
  readonly kinds: Float64Array = new Float64Array(256);
  /** The ids of the sessions as Latin-1 text. A new leader needs them before any range scan. */
  readonly sessions: Set<string> = new Set();
  /** The ids of the receipts of pops. A range scan would have to skip all deleted ones. */
  readonly receipts: Set<string> = new Set();
  deadlines = 0;
  /** By Redis database: the numbers of deadlines, and the sums of their times. */
  readonly expiring: Record<'deadlines' | 'dues', Record<ClockName, number>>[] = Array.from(
    { length: DATABASES },
    () => ({ deadlines: { slow: 0, real: 0 }, dues: { slow: 0, real: 0 } }),
  );

  reset(): void {
    Object.assign(this, new Tally());
  }

  save(): SavedTally {
    const { all, deadlines, expiring, kinds, sessions, receipts } = this;
    const lists = { kinds: [...kinds], sessions: [...sessions], receipts: [...receipts] };
    return { version: TALLY_VERSION, all, deadlines, expiring, ...lists };
  }

  load(saved: unknown): boolean {
    const { version, kinds, sessions, receipts, ...sums } = (saved ?? {}) as SavedTally;
    if (version !== TALLY_VERSION) return false;
    this.kinds.set(kinds);
    Object.assign(this, sums, { sessions: new Set(sessions), receipts: new Set(receipts) });
    return true;
  }

  /** Counts the key from `start` to `end`. A start counts millions, so most make no object. */
  add(bytes: Uint8Array, start: number, end: number, by: 1 | -1): void {
    if (!isSystemKey(bytes, start) || end - start < SYSTEM_KEYS.gte.length) return;
    this.all += by;
    const kind = end - start < TAG_BYTES ? 0 : kindOf(bytes, start);
    this.kinds[kind]! += by;
    if (kind === KINDS.session) toggle(this.sessions, latin1Between(bytes, start + TAG_BYTES, end));
    else if (kind === KINDS.receipt && bytes[end - 1] === 0)
      toggle(this.receipts, latin1Between(bytes, start + TAG_BYTES, end - 1));
    const clock = clockOfKind(kind);
    const keyStart = start + TAG_BYTES + 8;
    if (clock === undefined || end < keyStart) return;
    const due = dueIn(bytes, start);
    const database = end - keyStart < TAG_BYTES ? 0 : databaseOf(bytes, keyStart);
    const { deadlines, dues } = this.expiring[database ?? 0]!;
    this.deadlines += by;
    deadlines[clock] += by;
    dues[clock] += by * due;
  }
}

/** Unlike an add and a delete, two calls cancel each other in either order, as the counts do. */
function toggle(texts: Set<string>, text: string): void {
  if (!texts.delete(text)) texts.add(text);
}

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
    return this.#tally.kinds[KINDS.paged]! > 0;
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
    return this.#tally.kinds[KINDS.lifetime]! > 0;
  }

  /** Whether a key may have a time to live. */
  get mayHaveDeadlines(): boolean {
    return this.#tally.deadlines > 0;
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
