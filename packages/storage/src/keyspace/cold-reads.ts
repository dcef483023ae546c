import { type Clock, DleError } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import type { RecordLoader, Wanted } from '../files/record-loader.js';
import type { NativeIndex } from '../files/segment-maps.js';
import type { KeyIndex } from '../key-index/key-index.js';
import { NO_POSITION, type Position } from '../key-index/position.js';
import type { LogEntries } from '../log/log-entries.js';
import type { RecordPlace } from '../log/log-reader.js';
import { RecordKind, RecordView } from '../log/record.js';

/** Ends a synchronous read while `ColdReads.refuses` is set. */
export const NOT_IN_MEMORY: DleError = new DleError(
  'DLE_UNAVAILABLE',
  'a record has to be read from the disk first; try again',
  { retryable: true },
);

/**
 * `isLikely` stays true for this long after a cold record was met or after a start, in
 * milliseconds.
 */
const LIKELY_MS = 300_000;
/**
 * Entries wait for about this many records at a time, so that a long backlog is applied in steps.
 */
const MAX_CHANGED_RECORDS = 256;
/** One call of `readyUpTo` looks at about this many bytes of entries. */
const MAX_LOOKED_BYTES = 8 * 1024 * 1024;
/** `delaysEntries` stays true for a second after entries have waited this many milliseconds. */
const SLOW_LOAD_MS = 10;
const DELAYING_MS = 1_000;

export interface ColdReadsComponents {
  readonly clock: Clock;
  readonly index: KeyIndex;
  readonly loader: RecordLoader;
  readonly native: NativeIndex | undefined;
}

/** Reads keys in order, only to bring their files into memory. */
export type KeysRead = () => Promise<void>;

/** What a synchronous read lacks: records as in `Wanted`, and the keys of ranges. */
export type Missing = ReadonlyMap<Position | KeysRead, boolean>;

/** What `ColdReads.readyUpTo` has found. */
export interface Readiness {
  /** The entries up to this one can be applied without waiting for the disk. */
  readonly index: number;
  /** Resolves when another call would get further. Undefined if it can be made at once. */
  readonly loaded?: Promise<void> | undefined;
}

/**
 * Keeps the thread of a node from waiting for cold records, which are not in the page cache. The
 * node lets such a read fail instead, names the other keys that it expects to need, loads the
 * missing records asynchronously, and retries the read.
 */
export class ColdReads {
  /**
   * Whether a synchronous read of a cold record adds it to `missing` and throws `NOT_IN_MEMORY`.
   */
  refuses = false;
  /** Called before the thread waits for a cold record. */
  onWait: (() => void) | undefined;
  readonly #components: ColdReadsComponents;
  #isOn = false;
  #missing = new Map<Position | KeysRead, boolean>();
  #likelyUntil = Number.NEGATIVE_INFINITY;
  /** Applying the entries up to this one reads only records that were just seen in memory. */
  #readyIndex = 0;
  /** The entries up to this one were just loaded from their files. */
  #loadedIndex = 0;
  /** The entries up to this one have had their second look. */
  #recheckedIndex = 0;
  #loading: Promise<void> | undefined;
  /** When entries last began to wait for a load, and until when `delaysEntries` stays true. */
  #loadingSince = 0;
  #delaysUntil = Number.NEGATIVE_INFINITY;

  constructor(components: ColdReadsComponents) {
    this.#components = components;
  }

  /** Makes synchronous reads check the page cache. An embedded store does not, to save the time. */
  turnOn(): void {
    this.#isOn = true;
    this.#components.native?.lookup.checkPageCache();
    if (this.#components.index.size > 0) this.#noteCold();
  }

  get isOn(): boolean {
    return this.#isOn;
  }

  /**
   * Whether cold records are likely, so that it pays to look for those that a later step will read.
   */
  get isLikely(): boolean {
    const { clock, native } = this.#components;
    if (native?.maps.isRandom) return true;
    if (this.#likelyUntil === Number.NEGATIVE_INFINITY) return false;
    if (quickNow(clock) < this.#likelyUntil) return true;
    this.#likelyUntil = Number.NEGATIVE_INFINITY;
    return false;
  }

  /** Whether applying entries waits for the disk so long that it would noticeably delay reads. */
  get delaysEntries(): boolean {
    if (this.#loading === undefined && this.#delaysUntil === Number.NEGATIVE_INFINITY) return false;
    const now = quickNow(this.#components.clock);
    if (this.#loading !== undefined && now - this.#loadingSince > SLOW_LOAD_MS) return true;
    return now < this.#delaysUntil;
  }

  /** To be called before a synchronous read of the record. @throws DleError `NOT_IN_MEMORY` */
  beforeRead(position: Position): void {
    if (!this.#isOn || this.#components.loader.isCached(position, true)) return;
    if (this.refuses) this.#missing.set(position, true);
    this.beforeWait();
  }

  /** To be called before a synchronous read of cold bytes. @throws DleError `NOT_IN_MEMORY` */
  beforeWait(): void {
    this.#noteCold();
    if (this.refuses) throw NOT_IN_MEMORY;
    this.onWait?.();
  }

  /** Adds a read of keys to `missing`. */
  expectKeys(read: KeysRead): void {
    this.#missing.set(read, true);
  }

  /** Whether a read (`isWhole`) or a change (not `isWhole`) of `key` would wait for the disk. */
  isCold(key: Uint8Array, isWhole: boolean): boolean {
    return this.#find(key, isWhole, undefined);
  }

  /** Does the same as `isCold`, and adds the cold records to `missing`. */
  expect(key: Uint8Array, isWhole: boolean): boolean {
    return this.#find(key, isWhole, this.#missing);
  }

  /**
   * The cold records found so far. Take them in the same turn, because compaction moves records.
   */
  get missing(): Missing {
    return this.#missing;
  }

  takeMissing(): Missing {
    const missing = this.#missing;
    if (missing.size === 0) return NONE;
    this.#missing = new Map();
    return missing;
  }

  /** Resolves when the records are in the page cache. It never rejects. */
  load(missing: Missing): Promise<void> {
    const wanted = new Map<Position, boolean>();
    const reads: Promise<void>[] = [];
    for (const [one, isWhole] of missing) {
      if (typeof one === 'number') wanted.set(one, isWhole);
      else reads.push(one());
    }
    const loaded = this.#components.loader.load(wanted);
    return reads.length === 0 ? loaded : Promise.allSettled(reads).then(() => loaded);
  }

  /** Begins to load the records that were noted, if there are any. */
  loadMissing(): void {
    if (this.#missing.size > 0) void this.load(this.takeMissing());
  }

  /** The number of records that all loads have read so far. */
  get loadedRecords(): number {
    return this.#components.loader.loadedRecords;
  }

  /**
   * Loads the entries from `from` to `to`, which are written to their files. Returns undefined if
   * they can be read without waiting for the disk. An entry that cannot be read stays cold.
   */
  loadEntries(entries: LogEntries, from: number, to: number): Promise<void> | undefined {
    if (!this.#isOn || entries.isInMemory(from)) return undefined;
    return this.#components.loader.loadSpans(entries.spansOf(from, to), { isSequential: true });
  }

  /** Does the same as `loadEntries` for one record. */
  loadRecord(
    entries: LogEntries,
    { index, offset, bytes }: RecordPlace,
  ): Promise<void> | undefined {
    if (!this.#isOn || entries.isInMemory(index)) return undefined;
    const span = {
      segment: entries.segmentAt(index),
      offset: entries.offsetAt(index) + offset,
      bytes,
    };
    return this.#components.loader.loadSpans([span], {});
  }

  /**
   * Looks at the entries after `appliedIndex` up to `index`, and loads them and the old records of
   * their keys. Throws `DLE_CORRUPT`, `DLE_IO`.
   */
  readyUpTo(entries: LogEntries, appliedIndex: number, index: number): Readiness {
    const { loader } = this.#components;
    const from = Math.max(appliedIndex, this.#readyIndex) + 1;
    if (this.#loading !== undefined) return { index: from - 1, loaded: this.#loading };
    if (from > index || !loader.knowsPageCacheOf(entries.segmentAt(from))) return { index };
    let to = from <= this.#loadedIndex ? Math.min(index, this.#loadedIndex) : index;
    const bytes = entries.bytesFrom(from);
    while (
      bytes > MAX_LOOKED_BYTES &&
      to > from &&
      bytes - entries.bytesFrom(to + 1) > MAX_LOOKED_BYTES
    ) {
      to = Math.floor((from + to) / 2);
    }
    // While entries wait, they can leave the page cache. They are loaded again, because the next
    // change of a key reads the key's earlier entry.
    if (from > this.#loadedIndex && (!entries.isInMemory(from) || this.delaysEntries)) {
      const loaded = loader.loadSpans(entries.spansOf(from, to), { isUrgent: true });
      if (loaded !== undefined) {
        this.#loadedIndex = to;
        return this.#waitAfter(from - 1, loaded, from - 1);
      }
    }
    const cold = this.#findChanged(entries, from, to);
    if (cold === undefined) {
      this.#readyIndex = to;
      return { index: to };
    }
    const spans = entries.spansOf(cold.first, cold.last);
    const loaded = loader
      .load(cold.wanted, { isUrgent: true })
      .then(() => loader.loadSpans(spans, { isUrgent: true }));
    return this.#waitAfter(cold.first - 1, loaded, cold.last);
  }

  /** The entries up to `index` are ready now, and those up to `last` when `loaded` has resolved. */
  #waitAfter(index: number, loaded: Promise<void>, last: number): Readiness {
    const { clock } = this.#components;
    this.#readyIndex = index;
    this.#loadingSince = quickNow(clock);
    this.#loading = loaded.then(() => {
      const now = quickNow(clock);
      const isSlow = now - this.#loadingSince > SLOW_LOAD_MS;
      if (isSlow) this.#delaysUntil = now + DELAYING_MS;
      this.#loading = undefined;
      // During a slow load, other records of these entries can leave the page cache. They are
      // looked at only once more, so that they are applied even if they never all fit.
      if (isSlow && index >= this.#recheckedIndex) this.#recheckedIndex = last;
      else this.#readyIndex = last;
    });
    return { index, loaded: this.#loading };
  }

  /** Finds the cold records that the entries from `first` to `last` replace, if there are any. */
  #findChanged(
    entries: LogEntries,
    from: number,
    to: number,
  ): { wanted: Wanted; first: number; last: number } | undefined {
    const lookup = this.#components.native?.lookup;
    let wanted: Map<Position, boolean> | undefined;
    let firstCold = 0;
    let last = to;
    entries.lend(from, to, (batch, first, final) => {
      if (first > last) return;
      const { bytes } = batch;
      const end = batch.offsetAt(final + 1);
      let record: RecordView | undefined;
      for (let at = batch.offsetAt(first); at < end; at = record.end) {
        at = lookup?.findColdChange(bytes, at, end) ?? at;
        if (at === end) return;
        record ??= new RecordView(bytes);
        record.moveTo(at);
        if (record.index > last) return;
        const isChange = record.kind === RecordKind.put || record.kind === RecordKind.delete;
        if (!isChange || !this.isCold(record.key, false)) continue;
        wanted ??= new Map();
        this.#find(record.key, false, wanted);
        firstCold ||= record.index;
        if (wanted.size >= MAX_CHANGED_RECORDS) last = record.index;
      }
    });
    return wanted && { wanted, first: firstCold, last };
  }

  #find(key: Uint8Array, isWhole: boolean, missing: Map<unknown, boolean> | undefined): boolean {
    const { index, loader, native } = this.#components;
    if (native !== undefined && native.lookup.isKeyCached(key, isWhole) > 0) return false;
    let isCold = false;
    for (let at = index.firstCandidate(key); at !== NO_POSITION; at = index.nextCandidate()) {
      if (loader.isCached(at, isWhole)) continue;
      isCold = true;
      missing?.set(at, isWhole || missing.get(at) === true);
    }
    if (isCold) this.#noteCold();
    return isCold;
  }

  #noteCold(): void {
    this.#likelyUntil = quickNow(this.#components.clock) + LIKELY_MS;
  }
}

const NONE: Missing = new Map();
