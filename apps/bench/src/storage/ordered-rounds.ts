import type { Draws } from './draws.js';
import type { RoundResult, Subject } from './subject.js';
import { Tally } from './tally.js';

/** Number of entries in a range. */
export const RANGE_ENTRIES = 100;

/** Range scans of a subject. They add the read entries to `tally`. */
export interface RangeScans {
  /** Reads all entries. */
  readonly scan: (tally: Tally) => unknown;
  /** Reads up to `RANGE_ENTRIES` entries from the existing key `key` on. */
  readonly range: (key: Buffer, tally: Tally) => unknown;
}

/** Returns the actions for range scans. They verify the entries. */
export function orderedActions(draws: Draws, { scan, range }: RangeScans): Subject {
  let all: Tally | undefined;

  return {
    scan: async (): Promise<RoundResult> => {
      all ??= tallyOf(draws, [0], draws.keys);
      const tally = new Tally();
      const began = performance.now();
      await scan(tally);
      const elapsedMs = performance.now() - began;
      tally.mustBe(all);
      return { operations: tally.count, elapsedMs };
    },
    /** Reads `count` ranges. */
    ranges: async (count): Promise<RoundResult> => {
      const [keys, first] = [draws.byteKeys, draws.take(count)];
      const tally = new Tally();
      const began = performance.now();
      for (let at = first; at < first + count; at++) await range(keys[at]!, tally);
      const elapsedMs = performance.now() - began;
      tally.mustBe(tallyOf(draws, draws.records.subarray(first, first + count), RANGE_ENTRIES));
      return { operations: count, elapsedMs };
    },
  };
}

function tallyOf(draws: Draws, starts: Iterable<number>, length: number): Tally {
  const tally = new Tally();
  for (const first of starts) tally.addRecords(draws, first, Math.min(first + length, draws.keys));
  return tally;
}
