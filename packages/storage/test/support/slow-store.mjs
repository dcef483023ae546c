// Writes and compacts, and prints how many threads that has started. The second argument is the
// time that passes between two looks at the clock.
import { readdirSync } from 'node:fs';
import { systemClock } from '@dle/common';
import { LogStore } from '../../dist/index.js';

let now = 0;
systemClock.now = () => (now += Number(process.argv[3]));
const threads = () => readdirSync('/proc/self/task').length;
const store = await LogStore.open(process.argv[2]);
await store.put('key', 'first');
const before = threads();
for (const value of ['second', 'third']) {
  await store.put('large', new Uint8Array(5_000_000));
  await store.put('key', value);
  await store.compact();
}
console.log(threads() - before, `${store.getSync('key')}`);
await store.close();
