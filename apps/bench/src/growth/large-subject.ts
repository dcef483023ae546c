import { randomBelow } from '@dle/common/internal';
import { LogStore } from '@dle/storage';
import { BATCH_PUTS, KEYS_A_CALL } from '../storage/draws.js';
import { anonymousBytes } from '../storage/process-memory.js';
import { StallMeter, type Stalls } from '../storage/stall-meter.js';
import type { RoundResult, Subject, SubjectOptions } from '../storage/subject.js';
import { KEY_BYTES, seededRandom } from '../workload.js';
import { recordOf, Scattered, SMALL_VALUE_BYTES } from './scattered.js';

/** One batch is prepared while the other is flushed. */
const IN_FLIGHT = 2;
/** Reads in a round. */
const READS = 200_000;
/** Entries of one `nextv` call. */
const PAGE_ENTRIES = 1_000;

export interface Phase extends RoundResult {
  readonly stalls: Stalls;
}

export interface Memory {
  readonly indexBytes: number;
  /** After a garbage collection. Undefined if the system does not report it. */
  readonly anonymousBytes: number | undefined;
}

/** A store with many small records, which are written in random order of their keys. */
export function largeSubject({ directory, keys }: SubjectOptions): Subject {
  const random = seededRandom();
  let store: LogStore;
  /** Returns new random records, and their keys in the order of use. */
  const draw = (): [Uint32Array, Buffer[]] => {
    const length = Math.min(READS, keys - (keys % KEYS_A_CALL));
    const records = Uint32Array.from({ length }, () => randomBelow(random, keys));
    const [one, memory] = [new Scattered(), Buffer.allocUnsafeSlow(length * KEY_BYTES)];
    const drawn = Array.from(records, (record, at) => {
      memory.set(one.set(record).key, at * KEY_BYTES);
      return memory.subarray(at * KEY_BYTES, (at + 1) * KEY_BYTES);
    });
    return [records, drawn];
  };

  return {
    fill: async () => {
      store = await LogStore.open(directory);
    },
    open: () =>
      phase(async () => {
        store = await LogStore.open(directory);
        if (store.stats().keys !== keys) throw new Error('keys are missing in the store');
        return keys;
      }),
    close: () => store.close(),
    /** Writes the first `count` records. */
    write: (count) => phase(() => write(store, count)),
    read: () => read(store, ...draw()),
    'read-many': () => readMany(store, ...draw()),
    /** Reads the first `count` entries in order. */
    scan: (count) => phase(() => scan(store, count)),
    compact: () => phase(() => store.compact().then(() => keys)),
    memory: (): Memory => ({
      indexBytes: store.stats().indexBytes,
      anonymousBytes: anonymousBytes(),
    }),
  };
}

/** `work` returns the number of its operations. */
async function phase(work: () => Promise<number>): Promise<Phase> {
  const meter = new StallMeter();
  meter.start();
  const began = performance.now();
  const operations = await work();
  const elapsedMs = performance.now() - began;
  return { operations, elapsedMs, stalls: meter.stop() };
}

async function write(store: LogStore, count: number): Promise<number> {
  let next = 0;
  const writer = async (): Promise<void> => {
    const batch = Array.from({ length: BATCH_PUTS }, () => new Scattered());
    while (next < count) {
      batch.length = Math.min(batch.length, count - next);
      for (const put of batch) put.set(next++);
      await store.batch(batch, { durability: 'flush' });
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, writer));
  return count;
}

function read(store: LogStore, records: Uint32Array, keys: readonly Buffer[]): RoundResult {
  const value = new Uint8Array(SMALL_VALUE_BYTES);
  const began = performance.now();
  for (let at = 0; at < keys.length; at++) {
    const length = store.getInto(keys[at]!, value);
    if (length < 0 || recordOf(value) !== records[at]) throw new Error('a read is wrong');
  }
  return { operations: keys.length, elapsedMs: performance.now() - began };
}

function readMany(store: LogStore, records: Uint32Array, keys: readonly Buffer[]): RoundResult {
  const values = Buffer.alloc(KEYS_A_CALL * SMALL_VALUE_BYTES);
  const places = new Int32Array(2 * KEYS_A_CALL);
  const began = performance.now();
  for (let first = 0; first < keys.length; first += KEYS_A_CALL) {
    store.getManyInto(keys.slice(first, first + KEYS_A_CALL), values, places);
    for (let at = 0; at < KEYS_A_CALL; at++) {
      const record = places[2 * at + 1]! < 0 ? -1 : values.readUInt32LE(places[2 * at]);
      if (record !== records[first + at]) throw new Error('a read is wrong');
    }
  }
  return { operations: keys.length, elapsedMs: performance.now() - began };
}

async function scan(store: LogStore, count: number): Promise<number> {
  const iterator = store.iterator({ limit: count });
  const expected = new Scattered();
  let entries = 0;
  for (;;) {
    const page = await iterator.nextv(PAGE_ENTRIES);
    if (page.length === 0) break;
    const [key, value] = page[0]!;
    if (!expected.set(recordOf(value)).key.equals(key)) throw new Error('an entry is wrong');
    entries += page.length;
  }
  await iterator.close();
  if (entries !== count) throw new Error(`a scan has ${entries} entries instead of ${count}`);
  return entries;
}
