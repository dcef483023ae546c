import { StoredBytes } from '@dle/common';
import { EMPTY_BYTES, PackedEntries, PackedReader, untransferable } from '@dle/common/internal';
import type { Wanted } from '../files/record-loader.js';
import type { NativeIndex } from '../files/segment-maps.js';
import type { SegmentReader } from '../files/segment-reader.js';
import type { KeyBlock } from '../hint-files/key-block.js';
import { type Position, positionOf } from '../key-index/position.js';
import type { ValuePool } from '../keyspace/value-pool.js';
import { SCAN_ASK, SCAN_COLD, SCAN_FLAGS, SCAN_PAGE, SCAN_RESUME } from '../native/lookup.js';
import { allocate, copyOf } from '../shared/bytes.js';
import { COLD, Scan, type ScanOptions, type ScanOutput } from './scan.js';
import { SourceCursor } from './source-cursor.js';
import { readEntry } from './typescript-scan.js';

const { entries: ENTRIES, stop: STOP, slot: SLOT, offset: OFFSET, index: INDEX } = SCAN_PAGE;
const { bytes: BYTES, lengths: LENGTHS } = SCAN_PAGE;

/** An upper limit for the number of entries in a page. */
const MAX_PAGE_ENTRIES = 65_536;

/** Shared by all scans, because `run` is synchronous. */
const PAGE: Uint32Array = new Uint32Array(SCAN_PAGE.words);

/**
 * Memory of closed scans for reuse, because applications often do many short scans. The minimum
 * size is enough for some dozen sources.
 */
const SPARE: Uint8Array[] = [];
const MAX_SPARE = 64;
const FIRST_MEMORY: number = 52 * 1024;

/**
 * Merges the sources and reads the records in C, through memory maps. The keys and values of a page
 * share its memory. TypeScript reads damaged records and records that are not mapped.
 */
export class NativeScan extends Scan {
  readonly #segments: SegmentReader;
  readonly #native: NativeIndex;
  /** The state of the scan in C. It contains pointers to the bounds and the blocks. */
  #memory: Uint8Array;
  readonly #pool: ValuePool;
  /** `MAX_STEPS` in `native/scan.c`. */
  readonly stride: number = 1_024;

  constructor(segments: SegmentReader, native: NativeIndex, pool: ValuePool, options: ScanOptions) {
    super(options);
    const { list, start, end } = options;
    const { length } = list.sources;
    const { lookup } = native;
    this.#segments = segments;
    this.#native = native;
    this.#pool = pool;
    list.tables ??= lookup.listTables(list.sources.map((source) => source.table(lookup)));
    this.#memory = takeMemory(lookup.scanBytes(length));
    lookup.beginScan(this.#memory, length, flagsOf(options), start?.key, end?.key);
  }

  protected seek(from: number, to: number): number[] {
    const { list, reverse } = this.options;
    const words = this.#native.lookup.seekScan(this.#memory, list.tables!, from, to, PAGE);
    const waiting: number[] = [];
    for (let at = 0; at < words; at += 2) {
      const source = PAGE[at]!;
      const cursor = new SourceCursor(list.sources[source]!, PAGE[at + 1]!, reverse);
      this.cursors[source] = cursor;
      if (cursor.block === undefined) waiting.push(source);
    }
    return waiting;
  }

  fill(source: number, block: KeyBlock, place: number): void {
    const { bytes, count, slot, firstIndex, stripped } = block;
    const { lookup } = this.#native;
    lookup.fillScan(this.#memory, source, bytes, count, slot, firstIndex, place, stripped);
  }

  run(into: ScanOutput, count: number): number {
    const { lookup, maps } = this.#native;
    let resume = this.cold === undefined ? SCAN_RESUME.plain : SCAN_RESUME.loaded;
    this.cold = undefined;
    for (;;) {
      const most = Math.min(count - into.length, MAX_PAGE_ENTRIES);
      const page = lookup.runScan(
        this.#memory,
        most,
        PAGE,
        resume,
        this.#pool.bytes,
        this.#pool.at,
      );
      if (PAGE[ENTRIES]! > 0) this.#show(into, page);
      const stop = PAGE[STOP]! | 0;
      if (stop === SCAN_COLD) {
        this.cold = coldRecords();
        return COLD;
      }
      if (stop !== SCAN_ASK) return stop;
      const position = positionOf(PAGE[SLOT]!, PAGE[OFFSET]! * 8);
      resume = maps.cover(position) ? SCAN_RESUME.plain : SCAN_RESUME.skip;
      if (resume === SCAN_RESUME.skip) this.#showOne(into, new StoredBytes(page!), position);
    }
  }

  close(): void {
    if (SPARE.length < MAX_SPARE) SPARE.push(this.#memory);
    this.#memory = EMPTY_BYTES;
  }

  /** Adds the content of a page to `into`. Without a buffer of its own, it is in the pool. */
  #show(into: ScanOutput, own: ArrayBuffer | undefined): void {
    const pool = this.#pool;
    const page = own === undefined ? pool.buffer : untransferable(own);
    const start = own === undefined ? pool.at : 0;
    if (own === undefined) pool.skip(PAGE[BYTES]!);
    this.bytes += PAGE[BYTES]!;
    const { shape } = this.options;
    if (shape === 'pairs') showPairs(into, page, start);
    else if (shape === 'entries' || shape === 'keyEntries') showPacked(into, page, start);
    else showParts(into, page, start);
  }

  /** Reads a record that C cannot read. */
  #showOne(into: ScanOutput, key: Uint8Array, position: Position): void {
    const index = PAGE[INDEX]! + PAGE[INDEX + 1]! * 2 ** 32;
    const value = copyOf(readEntry(this.#segments, { key, position, index }).value);
    const { shape } = this.options;
    if (shape === 'entries') into.push({ key, value, index });
    else into.push(shape === 'values' ? value : [key, value]);
    this.bytes += key.length + value.length;
  }
}

function coldRecords(): Wanted {
  const wanted = new Map<Position, boolean>();
  const end = LENGTHS + 2 * PAGE[SCAN_PAGE.cold]!;
  for (let at = LENGTHS; at < end; at += 2)
    wanted.set(positionOf(PAGE[at]!, PAGE[at + 1]! * 8), true);
  return wanted;
}

/** V8 puts all arrays of a literal among its old objects once the first ones have waited a turn. */
const pairOf = (...pair: [StoredBytes, StoredBytes]): StoredBytes[] => pair;

function showPairs(into: ScanOutput, page: ArrayBufferLike, start: number): void {
  const end = LENGTHS + 2 * PAGE[ENTRIES]!;
  let at = start;
  for (let length = LENGTHS; length < end; length += 2) {
    const keyEnd = at + PAGE[length]!;
    const valueLength = PAGE[length + 1]!;
    const key = new StoredBytes(page, at, keyEnd - at);
    into.push(pairOf(key, new StoredBytes(page, keyEnd, valueLength)));
    at = keyEnd + valueLength;
  }
}

/** Adds keys or values. The page contains only one of them. */
function showParts(into: ScanOutput, page: ArrayBufferLike, start: number): void {
  const end = LENGTHS + 2 * PAGE[ENTRIES]!;
  let at = start;
  for (let length = LENGTHS; length < end; length += 2) {
    const bytes = PAGE[length]! + PAGE[length + 1]!;
    into.push(new StoredBytes(page, at, bytes));
    at += bytes;
  }
}

function showPacked(into: ScanOutput, page: ArrayBufferLike, start: number): void {
  const bytes = new Uint8Array(page, start, PAGE[LENGTHS]!);
  if (into instanceof PackedEntries) {
    into.add({ bytes, count: PAGE[ENTRIES]! });
    return;
  }
  const reader = new PackedReader(bytes);
  while (reader.next()) {
    const { keyStart, valueStart, end, hasValue, index } = reader;
    const key = new StoredBytes(page, start + keyStart, valueStart - keyStart);
    if (hasValue)
      into.push({ key, value: new StoredBytes(page, start + valueStart, end - valueStart), index });
    else into.push({ key, index });
  }
}

function takeMemory(bytes: number): Uint8Array {
  const spare = SPARE.pop();
  if (spare !== undefined && spare.length >= bytes) return spare;
  return allocate(Math.max(bytes, FIRST_MEMORY));
}

function flagsOf({ shape, reverse, start, end }: ScanOptions): number {
  let flags = reverse ? SCAN_FLAGS.reverse : 0;
  if (shape === 'keys' || shape === 'keyEntries') flags |= SCAN_FLAGS.keys;
  if (shape === 'entries' || shape === 'keyEntries') flags |= SCAN_FLAGS.packed;
  if (shape === 'values') flags |= SCAN_FLAGS.values;
  if (start !== undefined) flags |= SCAN_FLAGS.fromStart;
  if (start?.inclusive === true) flags |= SCAN_FLAGS.startInclusive;
  if (end !== undefined) flags |= SCAN_FLAGS.toEnd;
  if (end?.inclusive === true) flags |= SCAN_FLAGS.endInclusive;
  return flags;
}
