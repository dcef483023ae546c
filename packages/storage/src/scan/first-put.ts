import { compareEntry, type KeyBlock } from '../key-files/key-block.js';
import type { KeySource } from './key-source.js';
import type { Bound } from './range.js';
import { DONE, MORE, placeOf, type Scan, type ScanOptions } from './scan.js';
import { startScan } from './start-scan.js';
import type { ScanTask, TimeSlices } from './task.js';

export interface ScanHost {
  readonly slices: TimeSlices;
  scan(options: ScanOptions): Scan;
}

export interface FirstPut {
  /** The key of the first live put. Undefined if there is none. */
  readonly key: Uint8Array | undefined;
  /**
   * The number of records that the search has passed, without those in the last block of each
   * source.
   */
  readonly passed: number;
}

/**
 * Finds the first key whose newest record in `sources` is a put. Calls `check`, which may throw,
 * after each wait.
 */
export function* findFirstPut(
  host: ScanHost,
  sources: readonly KeySource[],
  { start, end, reverse }: Pick<ScanOptions, 'start' | 'end' | 'reverse'>,
  check: () => void,
): ScanTask<FirstPut> {
  let passed = 0;
  if (sources.length === 0) return { key: undefined, passed };
  const { slices } = host;
  const options: ScanOptions = { shape: 'keys', reverse, sources: sources.length, start, end };
  const scan = host.scan(options);
  try {
    let since = slices.now();
    const cursors = yield* startScan(scan, sources, options, slices.pause, check);
    const found: Uint8Array[] = [];
    for (;;) {
      const stop = scan.run(found, 1);
      if (stop === DONE || found.length > 0) return { key: found[0], passed };
      if (stop !== MORE) {
        const cursor = cursors[stop]!;
        passed += countFrom(cursor.block, start, reverse);
        const block = yield* cursor.next();
        check();
        if (block !== undefined) scan.fill(stop, block, cursor.firstPlace(block));
      }
      const now = slices.now();
      if (slices.isUsedUp(since, now)) {
        yield slices.pause;
        check();
        since = slices.now();
      } else since = now;
    }
  } finally {
    scan.close();
  }
}

/** Returns the number of entries of a block from `start` on, in reading direction. */
export function countFrom(block: KeyBlock, start: Bound | undefined, reverse: boolean): number {
  if (start === undefined) return block.count;
  // Most often, the whole block is before the start.
  const order = compareEntry(block, reverse ? 0 : block.count - 1, start.key);
  if (reverse ? order > 0 : order < 0) return 0;
  const place = placeOf(block, { start, reverse });
  return reverse ? place + 1 : block.count - place;
}
