import { isDleError, SeededRandom } from '@dle/common';
import { rounds, testSeeds, turns } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import type { LogStore, LogStoreOptions } from '../../src/index.js';
import { keyOf } from '../support/compacting.js';
import { noise, rowOf } from '../support/contents.js';
import { Machine } from '../support/logs.js';
import { pairsOf } from '../support/pairs.js';
import { crashStore, openStore } from '../support/stores.js';

const KIB = 1024;
const OPTIONS = { segmentSize: 64 * KIB, durability: 'none' } as const satisfies LogStoreOptions;
const MANUAL = { ...OPTIONS, compaction: { automatic: false, bytesPerSecond: 0 } };
const FULL = { code: 'DLE_DISK_FULL' };

type Model = Map<string, string>;

async function putAll(store: LogStore, model: Model, pairs: [string, string][]): Promise<void> {
  await store.batch(pairs.map(([key, value]) => ({ type: 'put', key, value })));
  for (const [key, value] of pairs) model.set(key, value);
}

async function expectModel(store: LogStore, model: Model): Promise<void> {
  expect(await pairsOf(store)).toEqual(model);
  expect(await store.count()).toBe(model.size);
  expect(store.getManySync([...model.keys()]).map(String)).toEqual([...model.values()]);
}

/** Repeats `write` while time passes. Returns false if the disk stays full. */
async function retried(machine: Machine, store: LogStore, write: () => Promise<void>) {
  for (let tries = 0; tries < 6; tries++) {
    try {
      await write();
      return true;
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
    }
    machine.clock.pass(600);
    do await turns();
    while (store.stats().isCompacting);
  }
  return false;
}

/** A store with interleaved keys in several files, a third of which are dead. */
async function withGarbage(machine: Machine, model: Model): Promise<LogStore> {
  const store = await openStore(machine, MANUAL);
  const put = (n: number) =>
    putAll(store, model, [[keyOf((n * 7) % 2_000), noise(n, 150).toString('hex')]]);
  await Promise.all(Array.from({ length: 3_000 }, (_, n) => put(n)));
  await store.flush();
  return store;
}

it('compact() that runs out of space leaves no less of it, and frees that of dead records', async () => {
  const [machine, model] = [new Machine(), new Map()];
  const store = await withGarbage(machine, model);
  await store.verify();
  const before = machine.vfs.usedBytes;
  machine.vfs.capacityBytes = before + 200 * KIB;
  await expect(store.compact()).rejects.toMatchObject(FULL);
  expect(machine.vfs.usedBytes).toBeLessThan(before - 200 * KIB);
  await expectModel(store, model);
  machine.vfs.capacityBytes = Number.POSITIVE_INFINITY;
  await store.compact();
  await expectModel(await crashStore(machine, MANUAL), model);
});

it('the outputs of a job that runs out of space go, and the store is as it was', async () => {
  const [machine, model] = [new Machine(), new Map()];
  let store = await withGarbage(machine, model);
  await store.compact();
  store = await crashStore(machine, { ...MANUAL, compression: false });
  await store.flush();
  await turns();
  const sorted = () => machine.vfs.paths.filter((path) => path.endsWith('.sorted'));
  const [before, { liveBytes }] = [sorted(), store.stats()];
  machine.vfs.capacityBytes = machine.vfs.usedBytes + 400 * KIB;
  await expect(store.compact()).rejects.toMatchObject(FULL);
  expect([sorted(), store.stats().liveBytes]).toEqual([before, liveBytes]);
  await expectModel(store, model);
  await expectModel(await crashStore(machine, MANUAL), model);
});

it('a table that begins in the middle of a file keeps its compression', async () => {
  const [machine, model] = [new Machine(), new Map()];
  const store = await openStore(machine, { ...MANUAL, segmentSize: 512 * KIB });
  const rows = Array.from({ length: 8_000 }, (_, n): [string, string] => {
    return [keyOf(n), rowOf(Math.floor(n / 1_100), n)];
  });
  await putAll(store, model, rows);
  await store.compact();
  const { bytes, uncompressedBytes } = store.stats().compression!;
  expect(bytes).toBeLessThan(uncompressedBytes / 5);
  await expectModel(store, model);
});

/** Kinds of values, from those that shrink to nothing to those that do not shrink. */
const KINDS: readonly ((table: number, n: number) => string)[] = [
  rowOf,
  (table, n) => rowOf(table * 10 + (n % 9), n),
  (_, n) => noise(n, 200).toString('base64'),
  (table, n) => (n % 2 === 0 ? rowOf(table, n) : noise(n, 200).toString('base64')),
  (_, n) => `${n}`.padEnd(900, '.'),
  (_, n) => `${n % 10}`,
];

/** With the fixed seeds, a recovery ended while puts still failed, and a manifest did not fit. */
it.each([376_800_001, 9_058, ...testSeeds(rounds(1))])(
  'deletes free a full disk, however well each part of the data compresses: seed %i',
  { tags: 'long' },
  async (seed) => {
    const random = new SeededRandom(seed);
    const below = (end: number): number => random.nextUint32() % end;
    const machine = new Machine(seed, { capacityBytes: (900 + below(400)) * KIB });
    const model: Model = new Map();
    let store = await openStore(machine, OPTIONS);
    let [next, table, kind, place] = [0, 0, 0, 0];
    const putSome = (): Promise<void> => {
      if (below(5) === 0) [table, kind, place] = [table + 1, below(KINDS.length), below(4)];
      const pairs = Array.from({ length: 40 }, (): [string, string] => {
        return [`${place}/${keyOf(++next)}`, KINDS[kind]!(table, next)];
      });
      return putAll(store, model, pairs);
    };
    for (let round = 0; round < 4; round++) {
      const before = model.size;
      while (await retried(machine, store, putSome));
      expect(model.size, `puts in round ${round}`).toBeGreaterThan(before);
      const leaving = [...model.keys()].filter(() => below(3) === 0);
      for (let at = leaving.length - 1; at > 0; at--) {
        leaving.push(...leaving.splice(below(at), 1));
      }
      while (leaving.length > 0) {
        const keys = leaving.splice(-40);
        const remove = () => store.batch(keys.map((key) => ({ type: 'del', key })));
        expect(await retried(machine, store, remove), `deletes in round ${round}`).toBe(true);
        for (const key of keys) model.delete(key);
      }
      if (below(2) === 0) continue;
      await store.close();
      store = await openStore(machine, OPTIONS);
    }
    await expectModel(store, model);
    await store.close();
    await expectModel(await crashStore(machine, OPTIONS), model);
  },
);
