// Fills a segment in the time that the second argument gives, compacts, and prints how many threads
// that has started.
import { readdirSync } from 'node:fs';
import { systemClock } from '@dle/common';
import { LogStore } from '../../dist/index.js';

let now = 0;
systemClock.now = () => now;
const threads = () => readdirSync('/proc/self/task').length;
const store = await LogStore.open(process.argv[2]);
await store.put('key', 'first');
const before = threads();
for (const value of ['second', 'third']) {
  now += Number(process.argv[3]);
  await store.put('key', value);
  await store.compact();
}
console.log(threads() - before, `${store.getSync('key')}`);
await store.close();
