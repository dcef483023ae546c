import { join } from 'node:path';
import { LogStore } from '@dle/storage';
import { VALUE_BYTES } from '../workload.js';
import { BATCH_PUTS } from './draws.js';
import { latencyOf } from './latency.js';
import type { LatencyResult, Subject, SubjectOptions } from './subject.js';

const VALUE = Buffer.alloc(VALUE_BYTES, 1);
/** Reads that get the code compiled before the first one that counts. */
const WARM_UP_READS = 1_000;
const READS_A_ROUND = 9;

type Change =
  | { readonly type: 'put'; readonly key: Buffer; readonly value: Buffer }
  | { readonly type: 'del'; readonly key: Buffer };

/** What a queue needs of a store. Writes are not flushed, because only reads are measured. */
interface OrderedStore {
  readonly write: (changes: readonly Change[]) => unknown;
  readonly first: (gte: Buffer, lt: Buffer) => Uint8Array | undefined;
  readonly get: (key: Buffer) => unknown;
}

/** The keys under a prefix. New ones are added at the end, and the first one is deleted. */
class Queue {
  readonly #store: OrderedStore;
  readonly #name: string;
  #head = 0;

  constructor(store: OrderedStore, name: string) {
    this.#store = store;
    this.#name = name;
  }

  /** Puts and deletes `count` keys, and leaves one key after them. */
  async advance(count: number): Promise<void> {
    for (const end = this.#head + count; this.#head < end;) {
      const length = Math.min(BATCH_PUTS, end - this.#head);
      const keys = Array.from({ length: length + 1 }, (_, at) => this.#key(this.#head + at));
      await this.#store.write(keys.slice(1).map((key) => ({ type: 'put', key, value: VALUE })));
      await this.#store.write(keys.slice(0, -1).map((key) => ({ type: 'del', key })));
      this.#head += length;
    }
  }

  /** Returns the time to find the first key, without knowing it. */
  timeFirst(): number {
    const [gte, lt] = [Buffer.from(`${this.#name}/`), Buffer.from(`${this.#name}0`)];
    const began = performance.now();
    const key = this.#store.first(gte, lt);
    const ms = performance.now() - began;
    if (key === undefined || !this.#key(this.#head).equals(key)) {
      throw new Error(`the first key of the queue ${this.#name} is wrong`);
    }
    return ms;
  }

  timeLookup(): number {
    const key = this.#key(this.#head);
    const began = performance.now();
    this.#store.get(key);
    return performance.now() - began;
  }

  #key(at: number): Buffer {
    return Buffer.from(`${this.#name}/${String(at).padStart(12, '0')}`);
  }
}

/** A queue in a store, which gets `keys` puts and deletes. */
export async function queuesSubject(
  { directory, keys }: SubjectOptions,
  product: 'dle' | 'lmdb',
): Promise<Subject> {
  const store = await (product === 'dle' ? openDle(directory) : openLmdb(directory));
  const long = new Queue(store, 'long');
  /** Takes one key after the other. Only finding it is timed. */
  const take = async (queue: Queue, count: number): Promise<LatencyResult> => {
    const timesMs = new Float64Array(count);
    for (let at = 0; at < count; at++) {
      await queue.advance(1);
      timesMs[at] = queue.timeFirst();
    }
    return latencyOf(timesMs);
  };
  return {
    fill: () => take(new Queue(store, 'short'), Math.min(WARM_UP_READS, keys >> 4)),
    /** No range scan has seen the deleted keys before. */
    'after-deletes': async () => {
      await long.advance(keys);
      return latencyOf(Float64Array.of(long.timeFirst()));
    },
    again: () => take(long, READS_A_ROUND),
    lookup: () => latencyOf(Float64Array.from({ length: BATCH_PUTS }, () => long.timeLookup())),
  };
}

async function openDle(directory: string): Promise<OrderedStore> {
  const store = await LogStore.open(directory);
  return {
    write: (changes) => store.batch(changes, { durability: 'none' }),
    first: (gte, lt) => {
      const iterator = store.keys({ gte, lt, limit: 1 });
      const [key] = iterator.nextvSync(1);
      void iterator.close();
      return key;
    },
    get: (key) => store.getSync(key),
  };
}

async function openLmdb(directory: string): Promise<OrderedStore> {
  const { open } = await import('lmdb');
  const database = open<Buffer, Buffer>({
    path: join(directory, 'data.mdb'),
    encoding: 'binary',
    keyEncoding: 'binary',
    noSync: true,
    overlappingSync: false,
  });
  return {
    write: (changes) =>
      database.transactionSync(() => {
        for (const { type, key } of changes) {
          void (type === 'put' ? database.put(key, VALUE) : database.remove(key));
        }
      }),
    first: (start, end) => {
      for (const key of database.getKeys({ start, end, limit: 1 })) return key;
      return undefined;
    },
    get: (key) => database.getBinaryFast(key),
  };
}
