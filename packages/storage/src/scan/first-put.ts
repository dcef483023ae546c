import type { KeyBlock } from '../hint-files/key-block.js';
import type { SourceList } from './key-source.js';
import type { Bound } from './range.js';
import { DONE, MORE, type Scan, type ScanOptions } from './scan.js';
import { placeOf } from './source-cursor.js';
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
 * Finds the first key whose newest record in `list` is a put. Calls `check`, which may throw,
 * after each wait.
 */
export function* findFirstPut(
  host: ScanHost,
  list: SourceList,
  { start, end, reverse }: Pick<ScanOptions, 'start' | 'end' | 'reverse'>,
  check: () => void,
): ScanTask<FirstPut> {
  let passed = 0;
  if (list.sources.length === 0) return { key: undefined, passed };
  const { slices } = host;
  const options: ScanOptions = { shape: 'keys', reverse, list, start, end };
  const scan = host.scan(options);
  try {
    yield* scan.start(slices.pause, check);
    const found: Uint8Array[] = [];
    for (;;) {
      const stop = scan.run(found, 1);
      if (stop === DONE || found.length > 0) return { key: found[0], passed };
      if (stop !== MORE) {
        passed += countFrom(scan.blockOf(stop), start, reverse);
        yield* scan.advance(stop, check);
      }
      if (slices.isUsedUp()) {
        yield slices.nextTurn;
        check();
      }
    }
  } finally {
    scan.close();
  }
}

/** Returns the number of entries of a block from `start` on, in reading direction. */
export function countFrom(block: KeyBlock, start: Bound | undefined, reverse: boolean): number {
  const place = placeOf(block, start, reverse);
  if (place < 0) return 0;
  return reverse ? place + 1 : block.count - place;
}
