import type { Wanted } from '../files/record-loader.js';
import { firstFrom, type KeyBlock } from '../key-files/key-block.js';
import type { Bound } from './range.js';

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
  /** Number of sources. */
  readonly sources: number;
  /** The bound at which the scan begins. Undefined if that side of the range is open. */
  readonly start: Bound | undefined;
  /** The bound at which the scan ends. Undefined if that side of the range is open. */
  readonly end: Bound | undefined;
}

/** A place for `Scan.fill`: the first entry of the range. */
export const AT_START = -1;

/** Receives the results of a scan: an array or packed entries. */
export interface ScanOutput {
  /** Number of results. */
  readonly length: number;
  push(found: unknown): unknown;
}

/** Merges the sources of a view and reads the records. */
export interface Scan {
  /** Size of all returned keys and values. */
  readonly bytes: number;
  /** If `run` returns `MORE` without a result, it has passed at least this many records. */
  readonly stride: number;
  /**
   * After `COLD`, the records that are not in the page cache. The next `run` reads them, whether or
   * not the caller has loaded them.
   */
  readonly cold: Wanted | undefined;
  /**
   * Continues `source` at the entry number `place` of `block`, or at the start of the range for
   * `AT_START`.
   */
  fill(source: number, block: KeyBlock, place: number): void;
  /**
   * Adds results to `into` until it holds `count`. Returns the number of a source that needs its
   * next block or is at its end, `DONE`, `MORE` or `COLD`. Throws `DLE_CORRUPT`, `DLE_FORMAT`,
   * `DLE_IO`.
   */
  run(into: ScanOutput, count: number): number;
  /** Releases the memory of the scan. */
  close(): void;
}

/**
 * Returns the place in `block` at which the range begins. It is -1 or `block.count` if the range
 * does not begin in this block.
 */
export function placeOf(
  block: KeyBlock,
  { start, reverse }: Pick<ScanOptions, 'start' | 'reverse'>,
): number {
  if (start === undefined) return reverse ? block.count - 1 : 0;
  const { key, inclusive } = start;
  return reverse ? firstFrom(block, key, inclusive) - 1 : firstFrom(block, key, !inclusive);
}
