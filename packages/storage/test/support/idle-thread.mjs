// Compacts a store twice, and prints 1 for each round that has started a thread.
// After each round it waits until the thread has ended, for which the idle time is shortened.
import { readdirSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { systemClock } from '@dle/common';
import { LogStore } from '../../dist/index.js';

const { setTimer } = systemClock;
systemClock.setTimer = (callback, ms) => setTimer(callback, ms === 10_000 ? 300 : ms);
const threads = () => readdirSync('/proc/self/task').length;
const store = await LogStore.open(process.argv[2]);
await store.put('key', 'first');
const before = threads();
const counts = [];
// On a busy machine, the thread can end before `compact` resolves, so its start counts.
process.on('worker', () => counts.splice(-1, 1, 1));
for (const value of ['second', 'third']) {
  counts.push(0);
  // A smaller store is compacted in the main thread.
  for (const key of ['a', 'b', 'c']) await store.put(key, new Uint8Array(6 * 1024 * 1024));
  await store.put('key', value);
  await store.compact();
  while (threads() > before) await setTimeout(10);
}
console.log(counts.join(), `${store.getSync('key')}`);
await store.close();
