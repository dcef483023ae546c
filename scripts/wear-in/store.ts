/**
 * Writes 350 MB to an embedded store with default settings, and reads them in each way. Compacts,
 * backs up, and opens the store and the backup again. Usage: `node store.ts FOLDER`.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { check, contentOf, dle, forAllKeys, KEYS, ROUNDS } from './records.ts';

const [data, backup, restored] = ['data', 'backup', 'restored'].map((name) =>
  join(process.argv[2], name),
);
const target = new Uint8Array(8 * 1024 * 1024);

async function readAll(store: Awaited<ReturnType<typeof dle.LogStore.open>>, round: number) {
  const snapshot = store.snapshot();
  await forAllKeys(async (key) => {
    check(key, round, store.getView(key));
    check(key, round, store.getSync(key));
    check(key, round, store.getEntry(key)?.value);
    check(key, round, target.subarray(0, store.getInto(key, target)));
    check(key, round, store.getSync(key, { snapshot }));
    check(key, round, await store.get(key));
    assert(store.has(key));
  });
  snapshot.close();
  for (let first = 0; first < KEYS.length; first += 100) {
    const keys = KEYS.slice(first, first + 100);
    const places = new Int32Array(2 * keys.length);
    store.getManyInto(keys, target, places);
    for (const values of [
      keys.map((_, at) => target.subarray(places[2 * at], places[2 * at] + places[2 * at + 1])),
      store.getManySync(keys),
      store.getManyEntries(keys).map((entry) => entry?.value),
      await store.getMany(keys),
      await store.values({ gte: keys[0], limit: keys.length }).all(),
    ]) {
      for (const [at, key] of keys.entries()) check(key, round, values[at]);
    }
  }
  for await (const [key, value] of store.iterator()) check(String(key), round, value);
  for await (const { key, value } of store.entries({ reverse: true }))
    check(String(key), round, value);
  assert.deepEqual((await store.keys().all()).map(String), KEYS);
}

const store = await dle.LogStore.open(data);
for (let round = 1; round <= ROUNDS; round++) {
  await forAllKeys((key) => store.put(key, contentOf(key, round)));
  await Promise.all([readAll(store, round), round % 2 === 0 && store.compact()]);
}
await store.backup(backup);
await store.close();
await dle.LogStore.restore(backup, restored);
for (const directory of [data, restored]) {
  const again = await dle.LogStore.open(directory);
  await readAll(again, ROUNDS);
  await again.close();
}
