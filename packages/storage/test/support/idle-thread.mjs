// Compacts a store twice, and prints how many threads the process has more than at its start: after
// each job. In between it waits until the thread has ended, for which the idle time is shortened.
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
for (const value of ['second', 'third']) {
  // A smaller store is compacted in the main thread.
  for (const key of ['a', 'b', 'c']) await store.put(key, new Uint8Array(6 * 1024 * 1024));
  await store.put('key', value);
  await store.compact();
  counts.push(threads() - before);
  while (threads() > before) await setTimeout(10);
}
console.log(counts.join(), `${store.getSync('key')}`);
await store.close();
