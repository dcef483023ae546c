/** The load of `bench compare`. It uses the store and the client of the build that it measures. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Subject, SubjectOptions } from '../storage/subject.js';
import { CLUSTER_RECORDS, Operations, Records, seededRandom } from '../workload.js';
import { redisWaves } from './redis-waves.js';
import { type ClientRow, SETUP_VARIABLE, type Setup, type StoreRow, type Waves } from './rows.js';

const STORE_RECORDS = 100_000;
const IN_FLIGHT = 256;
const READERS = 32;
const BATCH = 1_000;
const FLUSHED = { durability: 'flush' } as const;

const setup: Setup = JSON.parse(process.env[SETUP_VARIABLE]!);

function load(name: string) {
  return import(pathToFileURL(join(setup.build, 'packages', name, 'dist/index.js')).href);
}

export async function storeSubject({ directory }: SubjectOptions): Promise<Subject> {
  const { LogStore }: typeof import('@dle/storage') = await load('storage');
  const store = await LogStore.open(directory);
  const { records, nextKey } = draw(STORE_RECORDS);
  const putAll = (keyOf: (at: number) => Uint8Array, length: number) =>
    store.batch(
      Array.from({ length }, (_, at) => ({
        type: 'put' as const,
        key: keyOf(at),
        value: records.value(at),
      })),
      FLUSHED,
    );
  for (let first = 0; first < STORE_RECORDS; first += BATCH) {
    await putAll((at) => records.key(first + at), BATCH);
  }
  return {
    'store-get': wavesOf(BATCH, () => {
      for (let at = 0; at < BATCH; at++) found(store.getSync(nextKey()));
    }),
    'store-await-get': together(READERS, () => store.get(nextKey()).then(found)),
    'store-range': together(READERS, async () => {
      found((await store.values({ gte: nextKey(), limit: 5 }).all())[0]);
    }),
    'store-put': together(IN_FLIGHT, (at) => store.put(nextKey(), records.value(at), FLUSHED)),
    'store-batch': wavesOf(BATCH, () => putAll(nextKey, BATCH)),
  } satisfies Record<StoreRow, Waves>;
}

export async function clientSubject(): Promise<Subject> {
  const { Client }: typeof import('@dle/client') = await load('client');
  const client = new Client({}, { endpoints: setup.endpoints!, ...setup.credentials });
  const { records, nextKey } = draw(CLUSTER_RECORDS);
  for (let first = 0; first < CLUSTER_RECORDS; first += BATCH) {
    await together(BATCH, (at) => client.put(records.key(first + at), records.value(at)))(1);
  }
  const put = (at: number) => client.put(nextKey(), records.value(at));
  return {
    put: together(IN_FLIGHT, put),
    get: together(IN_FLIGHT, () => client.get(nextKey()).then(found)),
    'put-single': together(1, put),
    'put-secured': together(IN_FLIGHT, put),
  } satisfies Record<ClientRow, Waves>;
}

export function redisSubject(): Promise<Subject> {
  return redisWaves(setup.redisPort!);
}

/** Returns records, and their keys in a random order that is the same for each build. */
function draw(count: number) {
  const records = new Records(seededRandom(), count);
  const shape = { count, records: count, order: 'uniform', writes: 0 } as const;
  const order = new Operations(seededRandom(), shape);
  // Copies lie in memory in the order of their use, so fetching them adds no cache misses.
  const keys = Array.from({ length: count }, (_, at) => Buffer.from(records.key(order.record(at))));
  let drawn = 0;
  return { records, nextKey: () => keys[drawn++ % count]! };
}

function found(value: unknown): void {
  if (value === undefined) throw new Error('a record is missing');
}

function together(length: number, operate: (at: number) => Promise<unknown>): Waves {
  return wavesOf(length, () => Promise.all(Array.from({ length }, (_, at) => operate(at))));
}

function wavesOf(operations: number, wave: () => unknown): Waves {
  return async (waves) => {
    for (let done = 0; done < waves; done++) await wave();
    return waves * operations;
  };
}
