import type { Durability, LogStore } from '@dle/storage';
import { drive, type Operate, type Round } from './drive.js';
import { type BenchComponents, inTurns, type Outcome } from './in-turns.js';
import type { RawDisk } from './raw-disk.js';
import { byteKeys } from './storage/draws.js';
import { clockCostMs } from './storage/latency.js';
import { readRound } from './storage/rounds.js';
import { Operations, type Records, seededRandom } from './workload.js';

export const ROUNDS = 5;
export const WRITES_IN_FLIGHT = 256;
const WARM_UP_OPERATIONS = 20_000;

export interface StoreBenchComponents extends BenchComponents {
  readonly store: LogStore;
  readonly disk: RawDisk;
  readonly records: Records;
}

/**
 * Compares a store in this process with a plain file. A round has as many operations as records.
 * The keys lie in memory in the order of their use, like keys that an application has just created.
 * Fetching each from a random place of a large array would add waits for memory to each read.
 */
export class StoreBench {
  readonly #components: StoreBenchComponents;

  constructor(components: StoreBenchComponents) {
    this.#components = components;
  }

  /** Writes all records in their order, and verifies them. */
  async fill(): Promise<void> {
    const { store, records, progress } = this.#components;
    progress('filling the store');
    await this.#driveStore(this.#draw('sequential', 100), 'none', records.count);
    await store.flush();
    for (let at = 0; at < records.count; at++) {
      const value = store.getSync(records.key(at));
      if (value === undefined || Buffer.compare(value, records.value(at)) !== 0) {
        throw new Error(`record ${at} in the store has a wrong value`);
      }
    }
  }

  async reads(order: 'sequential' | 'uniform'): Promise<Outcome<Round>> {
    const { store, disk } = this.#components;
    const operations = this.#draw(order, 0);
    const records = recordsOf(operations);
    const keys = byteKeys(records);
    return inTurns(this.#components, {
      name: `${order} reads`,
      subject: async (count: number) => ({
        elapsedMs: readStore(store, keys, count),
        latenciesMs: timeEach((at) => store.getSync(keys[at]!), count),
      }),
      limit: async (count: number) => ({
        elapsedMs: readDisk(disk, records, count),
        latenciesMs: timeEach((at) => disk.read(records[at]!), count),
      }),
      ...this.#sizes(),
    });
  }

  /**
   * Measures a mix with `writes` percent of writes. The groups of the plain file are as large as
   * those of the store.
   */
  async writes(writes: number, durability: Durability): Promise<Outcome<Split>> {
    const { store, disk } = this.#components;
    const operations = this.#draw('uniform', writes);
    const flushes = durability === 'flush';
    let group = 1;
    return inTurns(this.#components, {
      name: `${writes} % writes, durability ${durability}`,
      subject: async (count: number) => {
        const before = store.stats();
        const round = await this.#driveStore(operations, durability, count);
        const after = store.stats();
        const groups = flushes ? after.flushes - before.flushes : after.frames - before.frames;
        const both = split(operations, round);
        group = Math.max(1, Math.round(both.writes.latenciesMs.length / Math.max(1, groups)));
        await store.flush();
        return both;
      },
      limit: async (count: number) => {
        const round = disk.run(operations, { count, group, flushes });
        disk.flush();
        return split(operations, round);
      },
      ...this.#sizes(),
    });
  }

  #driveStore(operations: Operations, durability: Durability, count: number): Promise<Round> {
    const { signal } = this.#components;
    const operate = this.#onStore(operations, durability);
    return drive(operate, { inFlight: WRITES_IN_FLIGHT, count, signal });
  }

  #onStore(operations: Operations, durability: Durability): Operate {
    const { store, records } = this.#components;
    const options = { durability };
    const keys = byteKeys(recordsOf(operations));
    return (at) => {
      const key = keys[at]!;
      if (operations.isWrite(at)) return store.put(key, records.value(at), options);
      if (store.getSync(key) === undefined) throw new Error('a record is missing in the store');
      return undefined;
    };
  }

  #draw(order: 'sequential' | 'uniform', writes: number): Operations {
    const { count } = this.#components.records;
    return new Operations(seededRandom(), { count, records: count, order, writes });
  }

  #sizes() {
    const { count } = this.#components.records;
    return { warmUp: Math.min(WARM_UP_OPERATIONS, count), round: count, rounds: ROUNDS };
  }
}

function recordsOf(operations: Operations): Uint32Array {
  return Uint32Array.from({ length: operations.count }, (_, at) => operations.record(at));
}

/** Returns the milliseconds of `count` reads. It does not read the clock between them. */
function readStore(store: LogStore, keys: readonly Uint8Array[], count: number): number {
  let bytes = 0;
  const began = performance.now();
  for (let at = 0; at < count; at++) bytes += store.getSync(keys[at]!)!.length;
  return readRound(count, began, bytes).elapsedMs;
}

function readDisk(disk: RawDisk, records: Uint32Array, count: number): number {
  const began = performance.now();
  for (let at = 0; at < count; at++) disk.read(records[at]!);
  return performance.now() - began;
}

/** Returns the time of each read, without the time that reading the clock takes. */
function timeEach(read: (at: number) => unknown, count: number): Float64Array {
  const timesMs = new Float64Array(count);
  for (let at = 0; at < count; at++) {
    const start = performance.now();
    read(at);
    timesMs[at] = performance.now() - start;
  }
  const clockMs = clockCostMs();
  return timesMs.map((time) => Math.max(0, time - clockMs));
}

/** The result of a round, and those of its reads and its writes. */
export interface Split {
  readonly all: Round;
  readonly reads: Round;
  readonly writes: Round;
}

function split(operations: Operations, all: Round): Split {
  const pick = (writes: boolean): Round => ({
    elapsedMs: all.elapsedMs,
    latenciesMs: all.latenciesMs.filter((_, at) => operations.isWrite(at) === writes),
  });
  return { all, reads: pick(false), writes: pick(true) };
}
