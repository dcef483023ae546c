import { EMPTY_BYTES } from '@dle/common/internal';
import type { NativeIndex } from '../files/segment-maps.js';
import { BLOCK_HEADER_BYTES } from '../hint-files/key-block.js';
import type { Lookup } from '../native/lookup.js';
import { allocate } from '../shared/bytes.js';
import { findStarts, mostRecords, type RecordPiece } from './find-starts.js';
import { type Gathered, type KeyGatherer, typescriptGatherer } from './gather-keys.js';
import { MemoryRun, RUN_BLOCK_BYTES } from './memory-run.js';
import type { ScanTask, ScanWait } from './task.js';

/** Size of a piece, which takes one or two milliseconds. */
const PIECE_BYTES = 1024 * 1024;
const MAX_RECORDS: number = mostRecords(PIECE_BYTES);

/** Number of keys that are merged without a pause, which takes up to a millisecond. */
const MERGED_AT_ONCE = 4_096;
/** Size of the buffer that small merges reuse for their output. */
const TARGET_BYTES: number = 1024 * 1024;

type NativeCalls = Pick<NativeIndex, 'lookup' | 'results'>;

/** A `KeyGatherer` that uses the addon. */
export function nativeGatherer(native: NativeCalls, pieceBytes: number = PIECE_BYTES): KeyGatherer {
  const { lookup } = native;
  const memory = new Memory();
  return {
    pieceBytes,
    // The addon sorts only records of the log. A sorted table seldom lacks its hint file.
    gather: (piece) =>
      piece.dictionaries ? typescriptGatherer.gather(piece) : gather(native, piece, memory),
    merge: (runs, slot, pause) => merge(lookup, runs, { slot, pause, memory }),
    readCached(file, length, position) {
      const { descriptor } = file;
      if (descriptor === undefined) return typescriptGatherer.readCached(file, length, position);
      const bytes = memory.pieceOf(length);
      return lookup.readCached(descriptor, bytes, position) === length ? bytes : undefined;
    },
  };
}

/**
 * Memory that pieces and merges reuse. New memory would have to be zeroed, and V8 would collect
 * garbage more often because of it.
 */
class Memory {
  #piece: Uint8Array = EMPTY_BYTES;
  #starts: Uint32Array = new Uint32Array(0);
  #target: Uint8Array = EMPTY_BYTES;

  pieceOf(length: number): Uint8Array {
    if (length > PIECE_BYTES) return allocate(length);
    if (this.#piece.length === 0) this.#piece = allocate(PIECE_BYTES);
    return this.#piece.subarray(0, length);
  }

  /** Returns an array for the offsets of all records in `bytes` bytes. */
  startsFor(bytes: number): Uint32Array {
    const most = mostRecords(bytes);
    if (most > MAX_RECORDS) return new Uint32Array(most);
    if (this.#starts.length === 0) this.#starts = new Uint32Array(MAX_RECORDS);
    return this.#starts;
  }

  /**
   * Takes the output buffer for a merge, which the caller gives back at its end. A concurrent merge
   * gets a new buffer.
   */
  takeTarget(length: number): Uint8Array {
    const target = this.#target;
    if (target.length < length) return allocate(Math.max(length, TARGET_BYTES));
    this.#target = EMPTY_BYTES;
    return target;
  }

  /** Returns the first `length` bytes for good. A large buffer is neither copied nor reused. */
  giveTarget(target: Uint8Array, length: number): Uint8Array {
    if (target.length > TARGET_BYTES) return target.subarray(0, length);
    this.#target = target;
    return target.slice(0, length);
  }
}

function gather({ lookup, results }: NativeCalls, piece: RecordPiece, memory: Memory): Gathered {
  const starts = memory.startsFor(piece.bytes.length);
  const found = findStarts(piece, starts, (bytes, from, to, into, count) => {
    const at = lookup.findRecords(bytes, from, to, into, count);
    return { at, count: results[0]! };
  });
  return { ...found, run: runOf(lookup, piece, starts, found.count) };
}

function runOf(
  lookup: Lookup,
  { bytes, offset, slot }: RecordPiece,
  starts: Uint32Array,
  count: number,
): MemoryRun | undefined {
  if (count === 0) return undefined;
  return new MemoryRun(new Uint8Array(lookup.gatherRun(bytes, starts, count, offset)), slot);
}

function* merge(
  lookup: Lookup,
  runs: readonly MemoryRun[],
  { slot, pause, memory }: { slot: number; pause: ScanWait; memory: Memory },
): ScanTask<MemoryRun> {
  const sources = runs.map(({ bytes }) => bytes);
  const used = sources.reduce((sum, { length }) => sum + length, 0);
  // Any two consecutive blocks hold more than fits into one.
  const blocks = 2 * Math.ceil(used / (RUN_BLOCK_BYTES - BLOCK_HEADER_BYTES));
  const target = memory.takeTarget(blocks * RUN_BLOCK_BYTES);
  const state = new Uint8Array(lookup.runMergeBytes(runs.length));
  lookup.beginRunMerge(state, sources, target);
  let length = lookup.stepRunMerge(state, MERGED_AT_ONCE);
  while (length === 0) {
    yield pause;
    length = lookup.stepRunMerge(state, MERGED_AT_ONCE);
  }
  return new MemoryRun(memory.giveTarget(target, length), slot);
}
