import { type Clock, DleError } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import type { RecordLoader, Wanted } from '../files/record-loader.js';
import type { NativeIndex } from '../files/segment-maps.js';
import type { KeyIndex } from '../key-index/key-index.js';
import { NO_POSITION, type Position } from '../key-index/position.js';
import type { LogEntries } from '../log/log-entries.js';
import { RecordKind, RecordView } from '../log/record.js';

/** Ends a synchronous read while `ColdReads.refuses` is set. */
export const NOT_IN_MEMORY: DleError = new DleError(
  'DLE_UNAVAILABLE',
  'a record has to be read from the disk first; try again',
  { retryable: true },
);

/** `isLikely` holds for this time after a cold record, and after a start, in milliseconds. */
const LIKELY_MS = 300_000;
/** Entries wait for about so many records at a time, so that a long backlog is applied in steps. */
const MAX_CHANGED_RECORDS = 256;
/**
 * While cold records are unlikely, one small batch in so many milliseconds is looked at. So is each
 * one that follows a pause, or a batch that has waited for the disk that long.
 */
const LOOK_MS = 50;
const SMALL_BATCH_BYTES = 8 * 1024;
/** Such a look, and that at a larger batch, takes only one in so many records. */
const SAMPLED_RECORDS = 8;
/** One call looks at about so many bytes of entries. */
const MAX_LOOKED_BYTES = 8 * 1024 * 1024;
/** `delaysEntries` holds for a second after entries have waited so many milliseconds. */
const SLOW_LOAD_MS = 10;
const DELAYING_MS = 1_000;

export interface ColdReadsComponents {
  readonly clock: Clock;
  readonly index: KeyIndex;
  readonly loader: RecordLoader;
  readonly native: NativeIndex | undefined;
}

/** What `ColdReads.readyUpTo` has found. */
export interface Readiness {
  /** The entries up to this one can be applied without waiting for the disk. */
  readonly index: number;
  /** Resolves when another call gets further. Undefined if it can be made at once. */
  readonly loaded?: Promise<void> | undefined;
}

/**
 * Keeps the thread of a node from waiting for records that the page cache lacks: cold records. The
 * node lets a read fail instead, says which other keys it expects to need, has the missing records
 * loaded, and reads again.
 */
export class ColdReads {
  /** Whether a synchronous read of a cold record throws `NOT_IN_MEMORY`. It notes the record. */
  refuses = false;
  /** Called before the thread waits for a cold record. */
  onWait: (() => void) | undefined;
  readonly #components: ColdReadsComponents;
  #isOn = false;
  #missing = new Map<Position, boolean>();
  #likelyUntil = Number.NEGATIVE_INFINITY;
  /** Applying the entries up to this one reads only records that were just seen in memory. */
  #readyIndex = 0;
  #lookedAt = Number.NEGATIVE_INFINITY;
  #loading: Promise<void> | undefined;
  /** When entries last began to wait, and until when the last long wait counts. */
  #loadingSince = 0;
  #delaysUntil = Number.NEGATIVE_INFINITY;

  constructor(components: ColdReadsComponents) {
    this.#components = components;
  }

  /** Lets the synchronous reads look at the page cache. An embedded store saves that time. */
  turnOn(): void {
    this.#isOn = true;
    this.#components.native?.lookup.checkPageCache();
    if (this.#components.index.size > 0) this.#noteCold();
  }

  /** Whether it pays to look for cold records that only a later step will read. */
  get isLikely(): boolean {
    const { clock, native } = this.#components;
    if (native?.maps.isRandom) return true;
    if (this.#likelyUntil === Number.NEGATIVE_INFINITY) return false;
    if (quickNow(clock) < this.#likelyUntil) return true;
    this.#likelyUntil = Number.NEGATIVE_INFINITY;
    return false;
  }

  /** Whether entries wait for the disk so long that a read which waits for them would notice. */
  get delaysEntries(): boolean {
    if (this.#loading === undefined && this.#delaysUntil === Number.NEGATIVE_INFINITY) return false;
    const now = quickNow(this.#components.clock);
    if (this.#loading !== undefined && now - this.#loadingSince > SLOW_LOAD_MS) return true;
    return now < this.#delaysUntil;
  }

  /** To be called before a synchronous read of the record. @throws DleError `NOT_IN_MEMORY` */
  beforeRead(position: Position): void {
    if (!this.#isOn || this.#components.loader.isCached(position, true)) return;
    this.#noteCold();
    if (!this.refuses) {
      this.onWait?.();
      return;
    }
    this.#missing.set(position, true);
    throw NOT_IN_MEMORY;
  }

  /** Whether a read of `key`, or without `isWhole` a change of it, would wait for the disk. */
  isCold(key: Uint8Array, isWhole: boolean): boolean {
    return this.#find(key, isWhole, undefined);
  }

  /** Does the same as `isCold`, and adds the cold records to `missing`. */
  expect(key: Uint8Array, isWhole: boolean): boolean {
    return this.#find(key, isWhole, this.#missing);
  }

  /** The records that were noted. They must be taken in the same turn: compaction moves them. */
  get missing(): Wanted {
    return this.#missing;
  }

  takeMissing(): Wanted {
    const missing = this.#missing;
    if (missing.size === 0) return NONE;
    this.#missing = new Map();
    return missing;
  }

  /** Resolves when the records are in the page cache. It never rejects. */
  load(wanted: Wanted): Promise<void> {
    return this.#components.loader.load(wanted);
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
   * Looks at the entries after `appliedIndex` up to `index`, and loads the old records of their
   * keys. Throws `DLE_CORRUPT`, `DLE_IO`.
   */
  readyUpTo(entries: LogEntries, appliedIndex: number, index: number): Readiness {
    const from = Math.max(appliedIndex, this.#readyIndex) + 1;
    if (this.#loading !== undefined) return { index: from - 1, loaded: this.#loading };
    if (from > index) return { index };
    const bytes = entries.bytesFrom(from);
    if (!this.isLikely) {
      // A small batch cannot block for long, and a large step would be read twice.
      if (bytes <= SMALL_BATCH_BYTES && !this.#isSampled()) return { index };
      if (bytes - entries.bytesFrom(index + 1) > MAX_LOOKED_BYTES) return { index };
      if (this.#findChanged(entries, from, index, SAMPLED_RECORDS).wanted === undefined) {
        return { index };
      }
    }
    let to = index;
    while (
      bytes > MAX_LOOKED_BYTES &&
      to > from &&
      bytes - entries.bytesFrom(to + 1) > MAX_LOOKED_BYTES
    ) {
      to = Math.floor((from + to) / 2);
    }
    const { wanted, firstCold, last } = this.#findChanged(entries, from, to, 1);
    if (wanted === undefined) {
      this.#readyIndex = to;
      return { index: to };
    }
    this.#readyIndex = firstCold - 1;
    const { clock, loader } = this.#components;
    this.#loadingSince = quickNow(clock);
    this.#loading = loader.load(wanted, { isUrgent: true }).then(() => {
      const now = quickNow(clock);
      if (now - this.#loadingSince > SLOW_LOAD_MS) this.#delaysUntil = now + DELAYING_MS;
      this.#loading = undefined;
      this.#readyIndex = last;
    });
    return { index: firstCold - 1, loaded: this.#loading };
  }

  #isSampled(): boolean {
    const now = quickNow(this.#components.clock);
    if (now - this.#lookedAt < LOOK_MS) return false;
    this.#lookedAt = now;
    return true;
  }

  /** Finds the cold records that the entries from `from` up to `last` replace. */
  #findChanged(
    entries: LogEntries,
    from: number,
    to: number,
    stride: number,
  ): { wanted: Wanted | undefined; firstCold: number; last: number } {
    const lookup = this.#components.native?.lookup;
    let wanted: Map<Position, boolean> | undefined;
    let [firstCold, last] = [0, to];
    entries.visit(from, to, (batch, first, final) => {
      if (first > last) return;
      const { bytes } = batch;
      const end = batch.offsetAt(final + 1);
      let record: RecordView | undefined;
      for (let at = batch.offsetAt(first); at < end; at = record.end) {
        at = lookup?.findColdChange(bytes, at, end, stride) ?? at;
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
    return { wanted, firstCold, last };
  }

  #find(key: Uint8Array, isWhole: boolean, missing: Map<Position, boolean> | undefined): boolean {
    const { index, loader, native } = this.#components;
    if (native?.lookup.isKeyCached(key, isWhole) === 1) return false;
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

const NONE: Wanted = new Map();
