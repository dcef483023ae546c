import { types } from 'node:util';
import { DleError, StoredBytes } from '@dle/common';
import { bytesOf, isBytes } from '@dle/common/internal';
import { type ClearList, unlessCleared } from '../files/clear-list.js';
import type { RecordLoader, Wanted } from '../files/record-loader.js';
import type { NativeIndex } from '../files/segment-maps.js';
import type { SegmentReader } from '../files/segment-reader.js';
import type { KeyIndex } from '../key-index/key-index.js';
import { NO_POSITION } from '../key-index/position.js';
import type { RecordView } from '../log/record.js';
import { ABSENT, ASK, COMPRESSED } from '../native/lookup.js';
import { allEnded } from '../shared/all-ended.js';
import { copyOf } from '../shared/bytes.js';
import type { BytesLike, StoredValue } from '../shared/types.js';
import type { ColdReads } from './cold-reads.js';
import type { KeyReader } from './key-reader.js';
import { CANDIDATE, KeyTable, MAX_KEYS, READ } from './key-table.js';
import { type LocatedValue, MappedValue } from './mapped-value.js';
import { MAX_POOLED_BYTES, unpooled, ValuePool } from './value-pool.js';

/** A larger table is not kept for the next call. */
const MAX_KEPT_BYTES = 1024 * 1024;

/** `getMany` checks for every 32nd record whether the page cache has it. */
const SAMPLE_STEP = 32;

/** `getMany` reads up to this many cached records, of this size together, in the main thread. */
const MAX_READ_AT_ONCE = 256;
const MAX_BYTES_AT_ONCE = 1024 * 1024;

type Entries = (StoredValue<StoredBytes> | undefined)[];
type Values = (StoredBytes | undefined)[];

interface ManyReaderComponents {
  readonly index: KeyIndex;
  readonly segments: SegmentReader;
  readonly native: NativeIndex | undefined;
  readonly clears: ClearList;
  readonly reader: KeyReader;
  readonly loader: RecordLoader;
  readonly cold: ColdReads;
}

/**
 * Reads many keys together, all as of the moment of the call:
 *
 * 1. The index gives each key its candidate.
 * 2. The addon verifies the records of the candidates in the memory maps.
 * 3. TypeScript reads the other candidates from the files, in the order of their positions.
 *
 * `KeyReader` reads the rare keys with several candidates.
 */
export class ManyReader {
  readonly #index: KeyIndex;
  readonly #segments: SegmentReader;
  readonly #native: NativeIndex | undefined;
  readonly #clears: ClearList;
  readonly #reader: KeyReader;
  readonly #loader: RecordLoader;
  readonly #cold: ColdReads;
  readonly #pool = new ValuePool();
  /** The table of synchronous reads. */
  #table = new KeyTable();
  readonly #pending = new Set<Promise<unknown>>();

  constructor({ index, segments, native, clears, reader, loader, cold }: ManyReaderComponents) {
    this.#loader = loader;
    this.#cold = cold;
    this.#index = index;
    this.#segments = segments;
    this.#native = native;
    this.#clears = clears;
    this.#reader = reader;
  }

  /** As `LogStore.getManySync`. */
  getSync(keys: readonly BytesLike[]): Values {
    return this.#valuesOf(this.#tableOf(keys));
  }

  /** As `get`, at once, if the keys are few and their records are certainly in the page cache. */
  getCached(keys: readonly BytesLike[]): Values | undefined {
    if (this.#native === undefined || keys.length > MAX_READ_AT_ONCE) return undefined;
    const table = this.#tableOf(keys);
    for (let at = 0, bytes = 0; at < table.count; at++) {
      const cached = this.#native.lookup.isKeyCached(table.keyAt(at), true);
      bytes += cached;
      if (cached === 0 || bytes > MAX_BYTES_AT_ONCE) return undefined;
    }
    return this.#valuesOf(table).map(unpooled);
  }

  #valuesOf(table: KeyTable): Values {
    const pool = this.#pool;
    const values: Values = new Array(table.count).fill(undefined);
    this.#verifySync(table, (at, record) => {
      values[at] = pool.copy(record.value);
    });
    this.#copyMapped(table, values);
    return values;
  }

  /** Copies the values that the addon has verified in the memory maps. */
  #copyMapped(table: KeyTable, values: Values): void {
    const pool = this.#pool;
    const { count } = table;
    // The values from this row on have a place in the pool, and are not copied yet.
    let from = 0;
    for (let at = 0; at < count; at++) {
      const length = table.lengthAt(at);
      if (length < 0) continue;
      const { bytes } = pool;
      if (length > MAX_POOLED_BYTES) {
        values[at] = this.#ownValue(table, at);
        continue;
      }
      table.setTargetOffset(at, pool.at);
      values[at] = pool.take(length);
      if (pool.bytes === bytes) continue;
      this.#copyValues(table, from, at + 1, bytes);
      from = at + 1;
    }
    this.#copyValues(table, from, count, pool.bytes);
  }

  /** Copies the values of the rows `from` to `to`, and verifies the compressed ones. */
  #copyValues(table: KeyTable, from: number, to: number, target: Uint8Array): void {
    for (let at = from; this.#native !== undefined && at < to; at++) {
      at = this.#native.lookup.copyValues(table.rows, to, at, target);
      if (at === to) return;
      // This throws, unless the second copy of the dictionary helps.
      target.set(this.#segments.readSync(table.positionAt(at)).value, table.targetOffsetAt(at));
    }
  }

  /** As `LogStore.getManyInto`. */
  getInto(keys: readonly BytesLike[], target: Uint8Array, places: Int32Array): number {
    checkTargets(keys.length, target, places);
    const table = this.#tableOf(keys);
    const read = new Map<number, Uint8Array>();
    this.#verifySync(table, (at, record) => read.set(at, this.#pool.copy(record.value)));
    const { count } = table;
    let end = 0;
    for (let at = 0; at < count; at++) {
      const state = table.lengthAt(at);
      const length = state === READ ? read.get(at)!.length : state;
      table.setTargetOffset(at, end);
      places[2 * at] = end;
      places[2 * at + 1] = length;
      if (length > 0) end += length;
    }
    checkRoom(target, end);
    this.#copyValues(table, 0, count, target);
    for (const [at, value] of read) {
      if (value.length > 0) target.set(value, table.targetOffsetAt(at));
    }
    return end;
  }

  /** As `LogStore.getManyEntries`. */
  getEntries(keys: readonly BytesLike[]): Entries {
    return this.locate(keys, Number.POSITIVE_INFINITY) as Entries;
  }

  /** As `getEntries`, but values above `maxCopied` bytes may stay in their memory maps. */
  locate(keys: readonly BytesLike[], maxCopied: number): (LocatedValue | undefined)[] {
    const { scan } = this.#reader;
    if (scan !== undefined) return keys.map((key) => scan(bytesOf(key, 'key')));
    const table = this.#tableOf(keys);
    const entries: (LocatedValue | undefined)[] = new Array(table.count).fill(undefined);
    this.#verifySync(table, (at, { value, index }) => {
      entries[at] = { value: this.#pool.copy(value), index };
    });
    for (let at = 0; at < table.count; at++) {
      const length = table.lengthAt(at);
      if (length <= maxCopied || table.valueOffsetAt(at) === COMPRESSED) continue;
      const value = new MappedValue(
        this.#native!,
        table.slotAt(at),
        table.valueOffsetAt(at),
        length,
      );
      entries[at] = { value, index: table.indexAt(at) };
      table.setLength(at, READ);
    }
    const values: Values = new Array(table.count).fill(undefined);
    this.#copyMapped(table, values);
    for (let at = 0; at < table.count; at++) {
      const value = values[at];
      if (value !== undefined) entries[at] = { value, index: table.indexAt(at) };
    }
    return entries;
  }

  /** As `LogStore.getMany`. The caller holds the files until the promise settles. */
  async get(keys: readonly BytesLike[]): Promise<Values> {
    if (keys.length > MAX_KEYS) {
      // Both parts look up their keys before this call returns, so they show the same moment.
      const parts = [this.get(keys.slice(0, MAX_KEYS)), this.get(keys.slice(MAX_KEYS))];
      await allEnded(parts);
      return (await Promise.all(parts)).flat();
    }
    const table = new KeyTable().fill(keys);
    const native = this.#findCandidates(table);
    const values: Values = new Array(table.count).fill(undefined);
    const reads = table.where(ASK).map(async (at) => {
      values[at] = await this.#reader.get(table.keyAt(at));
    });
    const all = allEnded([...reads, this.#readCandidates(table, native, values)]);
    this.#pending.add(all);
    await all.finally(() => this.#pending.delete(all));
    return values;
  }

  /** Resolves when the asynchronous reads of this moment have ended. */
  async idle(): Promise<void> {
    await Promise.allSettled(this.#pending);
  }

  async #readCandidates(
    table: KeyTable,
    native: NativeIndex | undefined,
    values: Values,
  ): Promise<void> {
    const { pending } = this.#clears;
    const candidates = table.where(CANDIDATE);
    const cold = this.#coldOf(table, candidates);
    if (cold !== undefined) {
      await this.#loader.load(cold);
      this.#reader.checkOpen();
    }
    if (native !== undefined) {
      for (const at of candidates) native.maps.cover(table.positionAt(at));
      await native.lookup.verifyCandidatesInPool(table.bytes, table.rows, table.count);
      this.#reader.checkOpen();
      for (let at = 0; at < table.count; at++) {
        if (table.lengthAt(at) >= 0) values[at] = this.#ownValue(table, at);
      }
    }
    const { rest, positions } = candidatesOf(table);
    await this.#segments.readAll(positions, (place, record) => {
      const at = rest[place]!;
      const isOfKey = this.#reader.isOf(table.keyAt(at), record, positions[place]!);
      if (isOfKey && unlessCleared(record, pending)) values[at] = copyOf(record.value);
    });
  }

  /**
   * Returns the candidates that the page cache lacks. Checks a sample first, because checking each
   * candidate would double the time of a read from memory.
   */
  #coldOf(table: KeyTable, candidates: readonly number[]): Wanted | undefined {
    const isCold = (at: number): boolean => !this.#loader.isCached(table.positionAt(at), true);
    for (let place = 0; place < candidates.length; place += SAMPLE_STEP) {
      if (!isCold(candidates[place]!)) continue;
      return new Map(candidates.filter(isCold).map((at) => [table.positionAt(at), true]));
    }
    return undefined;
  }

  #tableOf(keys: readonly BytesLike[]): KeyTable {
    const table = this.#table;
    try {
      return table.fill(keys);
    } finally {
      if (table.byteLength > MAX_KEPT_BYTES) this.#table = new KeyTable();
    }
  }

  /** Sets each row to `ABSENT`, `CANDIDATE` or `ASK`. Returns the addon if it may verify them. */
  #findCandidates(table: KeyTable): NativeIndex | undefined {
    this.#reader.checkOpen();
    const native = this.#reader.usableNative();
    if (native !== undefined) {
      native.lookup.findCandidates(table.bytes, table.rows, table.count);
      return native;
    }
    for (let at = 0; at < table.count; at++) {
      const position = this.#index.firstCandidate(table.keyAt(at));
      if (position === NO_POSITION) table.setLength(at, ABSENT);
      else if (this.#index.nextCandidate() === NO_POSITION) table.setCandidate(at, position);
    }
    return undefined;
  }

  /**
   * Sets each row to `ABSENT`, to the length of a value in a memory map, or to `READ`. In the last
   * case `onRead` gets the record, which is valid during that call.
   */
  #verifySync(table: KeyTable, onRead: (at: number, record: RecordView) => void): void {
    const native = this.#findCandidates(table);
    if (native?.lookup.verifyCandidates(table.bytes, table.rows, table.count) === 0) return;
    const settle = (at: number, record: RecordView | undefined): void => {
      table.setLength(at, record === undefined ? ABSENT : READ);
      if (record !== undefined) onRead(at, record);
    };
    for (const at of table.where(ASK)) settle(at, this.#reader.find(table.keyAt(at)));
    const { rest, positions } = candidatesOf(table);
    // Map the segments, so that C can read there next time.
    for (const position of positions) {
      native?.maps.cover(position);
      this.#cold.beforeRead(position);
    }
    this.#segments.readAllSync(positions, (place, record) => {
      const at = rest[place]!;
      const isOfKey = this.#reader.isOf(table.keyAt(at), record, positions[place]!);
      settle(at, isOfKey ? unlessCleared(record, this.#clears.pending) : undefined);
    });
  }

  /** Copies a verified value into memory of its own. Later calls of `copyValues` skip its row. */
  #ownValue(table: KeyTable, at: number): StoredBytes {
    const value = new StoredBytes(table.lengthAt(at));
    table.setTargetOffset(at, 0);
    this.#copyValues(table, at, at + 1, value);
    table.setLength(at, READ);
    return value;
  }
}

/** Returns the rows that are still candidates, and their positions, in the order of the files. */
function candidatesOf(table: KeyTable): { rest: number[]; positions: number[] } {
  const rest = table.where(CANDIDATE).sort((a, b) => table.positionAt(a) - table.positionAt(b));
  return { rest, positions: rest.map((at) => table.positionAt(at)) };
}

function checkTargets(keys: number, target: Uint8Array, places: Int32Array): void {
  if (!isBytes(target)) {
    throw new DleError('DLE_INVALID_ARGUMENT', 'the target must be a Uint8Array');
  }
  if (!types.isInt32Array(places) || (keys > 0 && places[2 * keys - 1] === undefined)) {
    const message = `places needs two numbers for each key: pass new Int32Array(${2 * keys})`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
}

/** The offsets in `places` are signed numbers of 32 bits. */
const MAX_TARGET_BYTES = 2 ** 31 - 1;

function checkRoom(target: Uint8Array, valuesLength: number): void {
  const room = Math.min(target.length, MAX_TARGET_BYTES);
  if (valuesLength <= room) return;
  const message = `the target is too small: ${valuesLength} bytes needed, ${room} available`;
  throw new DleError('DLE_INVALID_ARGUMENT', message, { details: { valuesLength } });
}
