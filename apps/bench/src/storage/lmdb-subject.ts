import { join } from 'node:path';
import { type Database, open, type RootDatabase } from 'lmdb';
import { Draws, KEYS_A_CALL, type Put } from './draws.js';
import { latencyOf } from './latency.js';
import { batchRound, readRound } from './rounds.js';
import type { Subject, SubjectOptions } from './subject.js';

const FILL_PUTS = 10_000;

export type Lmdb = RootDatabase<Buffer, Buffer>;

export function lmdbSubject({ directory, keys }: SubjectOptions): Subject {
  const draws = new Draws(keys);
  let root: Lmdb | undefined;
  /** The same database for string keys. */
  let byText: Database<Buffer, string> | undefined;
  const opened = (): Lmdb => root!;

  return {
    fill: async () => {
      root = await openFilled(directory, draws.inOrder(FILL_PUTS));
      byText = root.openDB<Buffer, string>({
        encoding: 'binary',
        name: null as unknown as string,
      });
      draws.verify((key) => opened().get(key));
    },
    close: () => opened().close(),
    ...reads(opened, () => byText!, draws),
    'batches-sync': (maxMs) =>
      batchRound(draws, maxMs, (batch) => opened().transactionSync(() => putAll(opened(), batch))),
    'batches-flushed': (maxMs) =>
      batchRound(draws, maxMs, async (batch) => {
        await opened().transaction(() => putAll(opened(), batch));
        await opened().flushed;
      }),
    /** The thread of lmdb writes these puts while this thread queues them. */
    'batches-queued': (maxMs) =>
      batchRound(draws, maxMs, async (batch) => {
        await opened().batch(() => putAll(opened(), batch));
        await opened().flushed;
      }),
  };
}

/**
 * Opens lmdb with its fastest options for this workload: values without an encoder (`binary`) and
 * defaults for the rest. A map size, `noMemInit` and disabling `overlappingSync` did not make it
 * faster. `useWritemap` made it slower.
 */
export async function openFilled(directory: string, batches: Iterable<Put[]>): Promise<Lmdb> {
  const path = join(directory, 'data.mdb');
  const options = { path, encoding: 'binary', keyEncoding: 'binary' } as const;
  // One flush at the end is enough for the fill. lmdb flushes when it is closed.
  const filled = open<Buffer, Buffer>({ ...options, noSync: true, overlappingSync: false });
  for (const batch of batches) filled.transactionSync(() => putAll(filled, batch));
  await filled.close();
  return open<Buffer, Buffer>(options);
}

function putAll(database: Lmdb, batch: readonly Put[]): void {
  for (const { key, value } of batch) void database.put(key, value);
}

/** Copies the value into the pool of `Buffer`. `get` allocates memory for each, which is slower. */
function copied(database: Lmdb, key: Buffer): Buffer {
  const borrowed = database.getBinaryFast(key)!;
  const copy = Buffer.allocUnsafe(borrowed.length);
  // lmdb returns a larger buffer with an overridden `length`, which `set` would ignore.
  copy.set(borrowed.subarray(0, copy.length));
  return copy;
}

/** Each action does `count` reads in its own loop, like those of dle. */
function reads(
  opened: () => RootDatabase<Buffer, Buffer>,
  openedByText: () => Database<Buffer, string>,
  draws: Draws,
): Subject {
  return {
    'get-fast': (count) => {
      const [database, keys, first] = [opened(), draws.byteKeys, draws.take(count)];
      let bytes = 0;
      const began = performance.now();
      for (let at = first; at < first + count; at++) {
        bytes += database.getBinaryFast(keys[at]!)!.length;
      }
      return readRound(count, began, bytes);
    },
    'get-fast-text': (count) => {
      const [database, keys, first] = [openedByText(), draws.drawnTextKeys, draws.take(count)];
      let bytes = 0;
      const began = performance.now();
      for (let at = first; at < first + count; at++) {
        bytes += database.getBinaryFast(keys[at]!)!.length;
      }
      return readRound(count, began, bytes);
    },
    get: (count) => {
      const [database, keys, first] = [opened(), draws.byteKeys, draws.take(count)];
      let bytes = 0;
      const began = performance.now();
      for (let at = first; at < first + count; at++) bytes += database.get(keys[at]!)!.length;
      return readRound(count, began, bytes);
    },
    'get-text': (count) => {
      const [database, keys, first] = [openedByText(), draws.drawnTextKeys, draws.take(count)];
      let bytes = 0;
      const began = performance.now();
      for (let at = first; at < first + count; at++) bytes += database.get(keys[at]!)!.length;
      return readRound(count, began, bytes);
    },
    'get-copied': (count) => {
      const [database, keys, first] = [opened(), draws.byteKeys, draws.take(count)];
      let bytes = 0;
      const began = performance.now();
      for (let at = first; at < first + count; at++) bytes += copied(database, keys[at]!).length;
      return readRound(count, began, bytes);
    },
    'get-many': async (count) => {
      const [database, calls] = [opened(), draws.takeCalls(count)];
      let bytes = 0;
      const began = performance.now();
      for (const keys of calls) {
        for (const value of await database.getMany(keys)) bytes += value!.length;
      }
      return readRound(calls.length * KEYS_A_CALL, began, bytes);
    },
    latency: (count) => {
      const [database, keys, first] = [opened(), draws.byteKeys, draws.take(count)];
      const times = new Float64Array(count);
      for (let at = 0; at < count; at++) {
        const key = keys[first + at]!;
        const start = performance.now();
        database.getBinaryFast(key);
        times[at] = performance.now() - start;
      }
      return latencyOf(times);
    },
  };
}
