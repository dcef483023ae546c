import { equalBytes } from '@dle/common';
import type { RecordLoader } from '../files/record-loader.js';
import type { SegmentReader } from '../files/segment-reader.js';
import { compareEntry, type KeyBlock, KeyEntryView } from '../hint-files/key-block.js';
import { FOUND, KeyMerge, DONE as MERGE_DONE } from '../hint-files/key-merge.js';
import { type Position, positionOf } from '../key-index/position.js';
import type { ValuePool } from '../keyspace/value-pool.js';
import { RecordKind, type RecordView } from '../log/record.js';
import { corrupt } from '../shared/errors.js';
import { COLD, DONE, MORE, Scan, type ScanOptions, type ScanOutput } from './scan.js';
import { placeOf, SourceCursor } from './source-cursor.js';

/** Number of keys and size of values in one call of `run`. */
const KEYS_AT_ONCE = 128;
const BYTES_AT_ONCE = 256 * 1024;
/**
 * When a record is cold, it is loaded together with the next ones of its key block, up to this many
 * in all.
 */
const COLD_AT_ONCE = 32;

/** A scan without the addon. It reads each record separately. */
export class TypescriptScan extends Scan {
  readonly #segments: SegmentReader;
  readonly #loader: RecordLoader;
  readonly #merge: KeyMerge;
  readonly #pool: ValuePool;
  readonly stride: number = KEYS_AT_ONCE;

  constructor(
    segments: SegmentReader,
    loader: RecordLoader,
    pool: ValuePool,
    options: ScanOptions,
  ) {
    super(options);
    this.#loader = loader;
    this.#segments = segments;
    this.#pool = pool;
    this.#merge = new KeyMerge(options.reverse);
  }

  protected seek(from: number, to: number): number[] {
    const { list, start, reverse } = this.options;
    const waiting: number[] = [];
    for (let at = from; at < to; at++) {
      const source = list.sources[at]!;
      const edge = reverse ? source.count - 1 : 0;
      const number = start === undefined ? edge : source.findCached(start.key, reverse);
      this.cursors[at] = new SourceCursor(source, number, reverse);
      const { block } = this.cursors[at]!;
      const place = block === undefined ? -1 : placeOf(block, start, reverse);
      if (place < 0) waiting.push(at);
      else if (!this.#isBeyondEnd(block!, place)) this.fill(at, block!, place);
    }
    return waiting;
  }

  fill(source: number, block: KeyBlock, place: number): void {
    this.#merge.fill(source, block, place);
  }

  run(into: ScanOutput, count: number): number {
    const merge = this.#merge;
    const mostBytes = this.bytes + BYTES_AT_ONCE;
    for (let keys = 0; keys < KEYS_AT_ONCE && into.length < count; keys++) {
      const isLoaded = this.cold !== undefined;
      this.cold = undefined;
      const found = isLoaded ? FOUND : merge.next();
      if (found === MERGE_DONE) return DONE;
      if (found !== FOUND) return found;
      if (this.#isBeyondEnd(merge.block, merge.place)) return DONE;
      const { kind, keyStart, keyEnd, valueLength } = merge.entry;
      if (kind !== RecordKind.put) continue;
      if (!isLoaded && this.#isCold()) return COLD;
      into.push(this.#show());
      this.bytes += keyEnd - keyStart + valueLength;
      if (this.bytes > mostBytes) break;
    }
    return MORE;
  }

  close(): void {}

  #isBeyondEnd(block: KeyBlock, place: number): boolean {
    const { end, reverse } = this.options;
    if (end === undefined) return false;
    const order = compareEntry(block, place, end.key);
    if (order === 0) return !end.inclusive;
    return order > 0 !== reverse;
  }

  #isCold(): boolean {
    const { shape } = this.options;
    if (shape === 'keys' || shape === 'keyEntries') return false;
    const { block, entry } = this.#merge;
    const position = positionOf(block.slot, entry.recordOffset);
    if (this.#loader.isCached(position, true)) return false;
    const cold = new Map<Position, boolean>([[position, true]]);
    const next = new KeyEntryView(block.bytes);
    const end = this.options.reverse ? 0 : block.end;
    for (let at = entry.end; at < end && cold.size < COLD_AT_ONCE; at = next.end) {
      next.moveTo(at);
      const ahead = positionOf(block.slot, next.recordOffset);
      if (next.kind === RecordKind.put && !this.#loader.isCached(ahead, true))
        cold.set(ahead, true);
    }
    this.cold = cold;
    return true;
  }

  #show(): unknown {
    const { shape } = this.options;
    const { key } = this.#merge.entry;
    if (shape === 'keys') return this.#pool.copy(key);
    if (shape === 'keyEntries') return { key: this.#pool.copy(key), index: this.#merge.index };
    const record = this.#read(key);
    const value = this.#pool.copy(record.value);
    if (shape === 'values') return value;
    const ownKey = this.#pool.copy(key);
    return shape === 'entries' ? { key: ownKey, value, index: record.index } : [ownKey, value];
  }

  #read(key: Uint8Array): RecordView {
    const { block, entry } = this.#merge;
    return readEntry(this.#segments, {
      key,
      position: positionOf(block.slot, entry.recordOffset),
      index: this.#merge.index,
    });
  }
}

/**
 * Reads and verifies the put that a key source describes. The result is valid until the next read.
 */
export function readEntry(
  segments: SegmentReader,
  entry: { readonly key: Uint8Array; readonly position: number; readonly index: number },
): RecordView {
  const record = segments.readSync(entry.position);
  const isRight = record.kind === RecordKind.put && record.index === entry.index;
  if (isRight && equalBytes(record.key, entry.key)) return record;
  throw corrupt(segments.originOf(entry.position), 0, 'the record does not match its hint file');
}
