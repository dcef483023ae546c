import { equalBytes } from '@dle/common';
import type { RecordLoader, Wanted } from '../files/record-loader.js';
import type { SegmentReader } from '../files/segment-reader.js';
import { compareRanges, type KeyBlock, KeyEntryView } from '../key-files/key-block.js';
import { FOUND, KeyMerge, DONE as MERGE_DONE } from '../key-files/key-merge.js';
import { type Position, positionOf } from '../key-index/position.js';
import { ValuePool } from '../keyspace/value-pool.js';
import { RecordKind, type RecordView } from '../log/record.js';
import { corrupt } from '../shared/errors.js';
import {
  AT_START,
  COLD,
  DONE,
  MORE,
  placeOf,
  type Scan,
  type ScanOptions,
  type ScanOutput,
} from './scan.js';

/** Number of keys and size of values in one call of `run`. */
const KEYS_AT_ONCE = 128;
const BYTES_AT_ONCE = 256 * 1024;
/**
 * When a record is cold, it is loaded together with the next ones of its key block, up to this many
 * in all.
 */
const COLD_AT_ONCE = 32;

/** A scan without the addon. It reads each record separately. */
export class TypescriptScan implements Scan {
  readonly #segments: SegmentReader;
  readonly #loader: RecordLoader;
  readonly #options: ScanOptions;
  readonly #merge: KeyMerge;
  readonly #pool = new ValuePool();
  /** Sources that need another block to find the start of the range. */
  readonly #unfilled: number[] = [];
  readonly stride: number = KEYS_AT_ONCE;
  bytes = 0;
  cold: Wanted | undefined;

  constructor(segments: SegmentReader, loader: RecordLoader, options: ScanOptions) {
    this.#loader = loader;
    this.#segments = segments;
    this.#options = options;
    this.#merge = new KeyMerge(options.reverse);
  }

  fill(source: number, block: KeyBlock, place: number): void {
    const first = place === AT_START ? placeOf(block, this.#options) : place;
    if (first < 0 || first === block.count) this.#unfilled.push(source);
    else this.#merge.fill(source, block, first);
  }

  run(into: ScanOutput, count: number): number {
    const unfilled = this.#unfilled.pop();
    if (unfilled !== undefined) return unfilled;
    const merge = this.#merge;
    const mostBytes = this.bytes + BYTES_AT_ONCE;
    for (let keys = 0; keys < KEYS_AT_ONCE && into.length < count; keys++) {
      const isLoaded = this.cold !== undefined;
      this.cold = undefined;
      const found = isLoaded ? FOUND : merge.next();
      if (found === MERGE_DONE) return DONE;
      if (found !== FOUND) return found;
      if (this.#isBeyondEnd()) return DONE;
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

  #isBeyondEnd(): boolean {
    const { end, reverse } = this.#options;
    if (end === undefined) return false;
    const { bytes, keyStart, keyEnd } = this.#merge.entry;
    const order = compareRanges(bytes, keyStart, keyEnd - keyStart, end.key, 0, end.key.length);
    if (order === 0) return !end.inclusive;
    return order > 0 !== reverse;
  }

  #isCold(): boolean {
    const { shape } = this.#options;
    if (shape === 'keys' || shape === 'keyEntries') return false;
    const { block, entry } = this.#merge;
    const position = positionOf(block.slot, entry.recordOffset);
    if (this.#loader.isCached(position, true)) return false;
    const cold = new Map<Position, boolean>([[position, true]]);
    const next = new KeyEntryView(block.bytes);
    const end = this.#options.reverse ? 0 : block.end;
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
    const { shape } = this.#options;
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
  checkEntry(segments, entry, record);
  return record;
}

/** Throws `DLE_CORRUPT` if `record` does not match its description in a key source. */
export function checkEntry(
  segments: SegmentReader,
  entry: { readonly key: Uint8Array; readonly position: number; readonly index: number },
  record: RecordView,
): void {
  const isRight = record.kind === RecordKind.put && record.index === entry.index;
  if (isRight && equalBytes(record.key, entry.key)) return;
  throw corrupt(segments.originOf(entry.position), 0, 'the record does not match its key file');
}
