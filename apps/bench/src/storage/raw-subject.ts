import { RawDisk } from '../raw-disk.js';
import { Draws } from './draws.js';
import { RawBatches, RawLog } from './raw-log.js';
import { batchRound } from './rounds.js';
import type { RoundResult, Subject, SubjectOptions } from './subject.js';

/** Plain files: the limit for any store that uses the same system calls. */
export function rawSubject({ directory, keys }: SubjectOptions): Subject {
  const draws = new Draws(keys);
  let disk: RawDisk | undefined;
  let log: RawLog | undefined;
  let batches: RawBatches | undefined;

  return {
    fill: () => {
      disk = new RawDisk(directory, keys);
      log = new RawLog(directory);
      batches = new RawBatches(directory);
    },
    close: () => {
      disk?.close();
      log?.close();
      batches?.close();
    },
    /** Does `count` calls of `pread` that the page cache can answer. */
    read: (count): RoundResult => {
      const [file, { records }, first] = [disk!, draws, draws.take(count)];
      const began = performance.now();
      for (let at = first; at < first + count; at++) file.read(records[at]!);
      return { operations: count, elapsedMs: performance.now() - began };
    },
    batches: (maxMs) => batchRound(draws, maxMs, () => batches!.append()),
    'single-puts': async (count): Promise<Float64Array> => {
      const times = new Float64Array(count);
      for (let at = 0; at < count; at++) {
        const start = performance.now();
        await log!.put();
        times[at] = performance.now() - start;
      }
      return times;
    },
    'single-puts-sync': (count): Float64Array => {
      const times = new Float64Array(count);
      for (let at = 0; at < count; at++) {
        const start = performance.now();
        log!.putSync();
        times[at] = performance.now() - start;
      }
      return times;
    },
  };
}
