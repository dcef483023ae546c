import type { Wanted } from '../files/record-loader.js';
import type { KeyBlock } from '../hint-files/key-block.js';
import type { SourceList } from './key-source.js';
import type { Bound } from './range.js';
import type { SourceCursor } from './source-cursor.js';
import { runAll, type ScanTask, type ScanWait } from './task.js';

/** Number of sources that are searched without a pause. */
const SOUGHT_AT_ONCE = 256;

/**
 * The results of `Scan.run` other than the number of a source are negative. `DONE`: all sources are
 * at their end.
 */
export const DONE = -1;
/** The scan has enough keys, or has worked long enough for one call. */
export const MORE = -2;
/** The next records are not in the page cache. */
export const COLD = -4;

/** What a scan returns for each key. */
export type Shape = 'pairs' | 'keys' | 'values' | 'entries' | 'keyEntries';

export interface ScanOptions {
  readonly shape: Shape;
  readonly reverse: boolean;
  readonly list: SourceList;
  /** The bound at which the scan begins. Undefined if that side of the range is open. */
  readonly start: Bound | undefined;
  /** The bound at which the scan ends. Undefined if that side of the range is open. */
  readonly end: Bound | undefined;
}

/** Receives the results of a scan: an array or packed entries. */
export interface ScanOutput {
  /** Number of results. */
  readonly length: number;
  push(found: unknown): unknown;
}

/** Merges the sources of a view and reads the records. */
export abstract class Scan {
  /** Size of all returned keys and values. */
  bytes = 0;
  /** If `run` returns `MORE` without a result, it has passed at least this many records. */
  abstract readonly stride: number;
  /**
   * After `COLD`, the records that are not in the page cache. The next `run` reads them, whether or
   * not the caller has loaded them.
   */
  cold: Wanted | undefined;
  protected readonly options: ScanOptions;
  /** By source, for those that may have keys in the range. */
  protected readonly cursors: SourceCursor[];

  constructor(options: ScanOptions) {
    this.options = options;
    this.cursors = new Array(options.list.sources.length);
  }

  /** Moves all sources to the start. Calls `check`, which may throw, after each wait. */
  *start(pause: ScanWait, check: () => void): ScanTask<void> {
    const { length } = this.cursors;
    for (let from = 0; from < length; from += SOUGHT_AT_ONCE) {
      if (from > 0) {
        yield pause;
        check();
      }
      const waiting = this.seek(from, Math.min(from + SOUGHT_AT_ONCE, length));
      if (waiting.length === 0) continue;
      yield* runAll(
        waiting.map((source) => this.#enter(source, this.options.start, check)),
        pause,
      );
    }
  }

  /** Returns the current block of a source that `run` has returned. */
  blockOf(source: number): KeyBlock {
    return this.cursors[source]!.block!;
  }

  /** Continues a source that `run` has returned with its next block, if it has one. */
  advance(source: number, check: () => void): ScanTask<void> {
    this.cursors[source]!.leave();
    return this.#enter(source, undefined, check);
  }

  *#enter(source: number, start: Bound | undefined, check: () => void): ScanTask<void> {
    const place = yield* this.cursors[source]!.enter(start);
    check();
    if (place >= 0) this.fill(source, this.blockOf(source), place);
  }

  /**
   * Creates the cursors of the sources from `from` to `to` (exclusive). Returns the sources that
   * need another block to begin.
   */
  protected abstract seek(from: number, to: number): number[];

  /** Continues `source` at the entry number `place` of `block`. */
  abstract fill(source: number, block: KeyBlock, place: number): void;
  /**
   * Adds results to `into` until it holds `count`. Returns the number of a source that needs its
   * next block or is at its end, `DONE`, `MORE` or `COLD`. Throws `DLE_CORRUPT`, `DLE_FORMAT`,
   * `DLE_IO`.
   */
  abstract run(into: ScanOutput, count: number): number;
  /** Releases the memory of the scan. */
  abstract close(): void;
}
