// Writes, reads, compacts and verifies a store in the given directory, with the package at the
// given path. Prints the results, and keeps the store open until it is killed.
import { createHash } from 'node:crypto';
import { Server } from 'node:net';
import { changesOf } from './writes.mjs';

const [entry, directory] = process.argv.slice(2);
const { LogStore, nativeStatus } = await import(entry);
const options = { segmentSize: 64 * 1024, durability: 'none', compaction: { automatic: false } };

if (process.versions.bun !== undefined) {
  // Bun refuses the longest socket names that Linux allows.
  const { listen } = Server.prototype;
  Server.prototype.listen = function (where, ...rest) {
    return listen.call(this, { ...where, path: where.path.slice(0, 107) }, ...rest);
  };
}

async function write(store, from, to) {
  for (let n = from; n < to; n++) await store.batch(changesOf(n));
  await store.put(`large ${from}`, new Uint8Array(300_000).fill(from));
}

/** Returns a hash of the results of all kinds of reads. */
async function read(store) {
  const target = new Uint8Array(512 * 1024);
  const keys = Array.from({ length: 70 }, (_, n) => `key ${n}`).concat('large 0', 'large 300');
  const found = {
    getSync: keys.map((key) => store.getSync(key)),
    getView: keys.map((key) => store.getView(key)?.slice()),
    getInto: keys.map((key) => {
      const length = store.getInto(key, target);
      return length < 0 ? undefined : target.slice(0, length);
    }),
    getMany: await store.getMany(keys),
    forwards: (await store.iterator().all()).flat(),
    backwards: (await store.iterator({ gte: 'key 2', lt: 'key 5', reverse: true }).all()).flat(),
  };
  return Object.entries(found).map(
    ([name, values]) => `${name} ${values.length} ${hashOf(values)}`,
  );
}

function hashOf(values) {
  const hash = createHash('sha256');
  for (const value of values) hash.update(`${value?.length} `).update(value ?? '');
  return hash.digest('hex').slice(0, 16);
}

// This call uses functions that only glibc has.
const { nativeBinding } = await import(entry.replace(/index\.js$/, 'internal.js'));
nativeBinding()?.returnFreeMemory();

console.log(nativeStatus().loaded ? 'with the addon' : 'without the addon');
let store = await LogStore.open(directory, options);
await write(store, 0, 300);
console.log('written', ...(await read(store)));
await store.compact();
await write(store, 300, 600);
await store.compact();
console.log('compacted', ...(await read(store)));
await store.close();
store = await LogStore.open(directory, options);
await write(store, 600, 900);
const { damage, records } = await store.verify();
console.log('opened again', ...(await read(store)), JSON.stringify({ damage, records }));
await store.flush();
console.log('open');
setInterval(() => {}, 1_000);
