import type { KeySource } from './key-source.js';
import { AT_START, type Scan, type ScanOptions } from './scan.js';
import { SourceCursor } from './source-cursor.js';
import { runAll, type ScanTask, type ScanWait } from './task.js';

/** Number of sources that are started without a pause, which takes one or two milliseconds. */
const BEGUN_AT_ONCE = 256;
/**
 * Like `BEGUN_AT_ONCE`, for sources whose first block is not in memory. That many take three
 * milliseconds.
 */
const READ_AT_ONCE = 64;

/** Moves all sources of a new scan to its start. Calls `check`, which may throw, after each wait. */
export function* startScan(
  scan: Scan,
  sources: readonly KeySource[],
  { start, end, reverse }: ScanOptions,
  pause: ScanWait,
  check: () => void,
): ScanTask<SourceCursor[]> {
  const cursors = sources.map((blocks) => new SourceCursor(blocks, reverse));
  const [lower, upper] = reverse ? [end, start] : [start, end];
  for (let from = 0; from < cursors.length; from += BEGUN_AT_ONCE) {
    if (from > 0) {
      yield pause;
      check();
    }
    const waiting: number[] = [];
    for (let at = from; at < Math.min(from + BEGUN_AT_ONCE, cursors.length); at++) {
      if (sources[at]!.extent.isOutside(lower, upper)) continue;
      const block = cursors[at]!.startCached(start);
      if (block === undefined) waiting.push(at);
      else scan.fill(at, block, AT_START);
    }
    for (let first = 0; first < waiting.length; first += READ_AT_ONCE) {
      if (first > 0) {
        yield pause;
        check();
      }
      const some = waiting.slice(first, first + READ_AT_ONCE);
      const blocks = yield* runAll(some.map((at) => cursors[at]!.start(start)));
      check();
      for (const [place, at] of some.entries()) scan.fill(at, blocks[place]!, AT_START);
    }
  }
  return cursors;
}
