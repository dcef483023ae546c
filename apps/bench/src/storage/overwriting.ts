import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { randomBelow } from '@dle/common/internal';
import { LogStore } from '@dle/storage';
import { KEY_BYTES, keyText, seededRandom } from '../workload.js';

const BATCH_PUTS = 1_000;
/** Number of times that all values are overwritten, in random order. */
const TIMES = 5;
const SAMPLES = 40;
/** `stat` counts blocks of this size. */
const BLOCK_BYTES = 512;

export interface Overwritten {
  /** Puts per second without a limit, and in the measured run. */
  readonly fullRate: number;
  readonly rate: number;
  /** Bytes on the disk for each live byte: of keys and values alone, and including headers. */
  readonly ofUserAtEnd: number;
  readonly ofRecordsAtEnd: number;
  readonly ofUserAtMost: number;
  /** Bytes written for each byte of keys and values, as reported by the store and by the system. */
  readonly written: number;
  readonly writtenBySystem: number | undefined;
  readonly sortedRuns: number;
}

/**
 * Overwrites all values of a store five times in random order: one store at full rate, and another
 * one at half of that rate.
 */
export async function overwrite(
  directory: string,
  { keys, valueBytes }: { readonly keys: number; readonly valueBytes: number },
): Promise<Overwritten> {
  const random = seededRandom();
  const values = Array.from({ length: 64 }, () =>
    Buffer.from(Uint8Array.from({ length: valueBytes }, () => randomBelow(random, 256))),
  );
  const putsOf = (recordAt: (at: number) => number, count: number) =>
    Array.from({ length: count }, (_, at) => {
      const record = recordAt(at);
      const key = Buffer.from(keyText(record), 'latin1');
      return { type: 'put' as const, key, value: values[(record + at) % values.length]! };
    });
  const atRandom = () => putsOf(() => randomBelow(random, keys), BATCH_PUTS);

  const fill = async (place: string): Promise<LogStore> => {
    const store = await LogStore.open(place);
    for (let first = 0; first < keys; first += BATCH_PUTS) {
      await store.batch(putsOf((at) => first + at, Math.min(BATCH_PUTS, keys - first)));
    }
    return store;
  };
  const total = keys * TIMES;

  const full = await fill(join(directory, 'full'));
  const began = performance.now();
  for (let done = 0; done < total; done += BATCH_PUTS) await full.batch(atRandom());
  const fullRate = (total / (performance.now() - began)) * 1_000;
  await full.close();

  const place = join(directory, 'overwritten');
  const store = await fill(place);
  const userBytes = keys * (KEY_BYTES + valueBytes);
  const before = writtenBy(store);
  const systemBefore = systemWritten();
  const start = performance.now();
  let ofUserAtMost = 0;
  let sampleAt = 0;
  for (let done = 0; done < total; done += BATCH_PUTS) {
    const late = start + (done / (fullRate / 2)) * 1_000 - performance.now();
    if (late > 1) await setTimeout(late);
    await store.batch(atRandom());
    if (done < sampleAt) continue;
    sampleAt += total / SAMPLES;
    ofUserAtMost = Math.max(ofUserAtMost, bytesOf(place) / userBytes);
  }
  const rate = (total / (performance.now() - start)) * 1_000;
  const bytes = bytesOf(place);
  const { liveBytes, sortedRuns } = store.stats();
  const overwrittenBytes = TIMES * userBytes;
  const bySystem = systemBefore === undefined ? undefined : systemWritten()! - systemBefore;
  const written = writtenBy(store) - before;
  await store.close();
  return {
    fullRate,
    rate,
    ofUserAtEnd: bytes / userBytes,
    ofRecordsAtEnd: bytes / liveBytes,
    ofUserAtMost: Math.max(ofUserAtMost, bytes / userBytes),
    written: written / overwrittenBytes,
    writtenBySystem: bySystem === undefined ? undefined : bySystem / overwrittenBytes,
    sortedRuns,
  };
}

/** Returns the bytes written to the log and by compaction, without hint files. */
function writtenBy(store: LogStore): number {
  const { compaction, bytes } = store.stats();
  // The written bytes are the present ones and the reclaimed ones.
  return bytes + compaction.bytesFreed;
}

/**
 * Returns the bytes that this process has written to disks. Undefined if the system does not report
 * it.
 */
function systemWritten(): number | undefined {
  try {
    const match = /^write_bytes: (\d+)$/m.exec(readFileSync('/proc/self/io', 'utf8'));
    return match === null ? undefined : Number(match[1]);
  } catch {
    return undefined;
  }
}

/** Returns the size of all files on the disk. */
function bytesOf(directory: string): number {
  let bytes = 0;
  for (const name of readdirSync(directory)) {
    // The store may remove a file at this moment.
    bytes +=
      (statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0) * BLOCK_BYTES;
  }
  return bytes;
}
