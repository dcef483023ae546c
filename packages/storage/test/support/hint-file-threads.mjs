// Fills three segments of 6 MiB, each after so many seconds. Prints how many threads have started.
import { readdirSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { systemClock } from '@dle/common';
import { LogStore } from '../../dist/index.js';

const [directory, seconds] = process.argv.slice(2);
let threads = 0;
process.on('worker', () => threads++);

let skippedMs = 0;
const clock = { ...systemClock, now: () => skippedMs };
const options = { segmentSize: 6 * 1024 ** 2, compaction: { automatic: false } };
const store = await LogStore.open(directory, options, { clock });
const hintFiles = () => readdirSync(directory).filter((name) => name.endsWith('.directory')).length;
const value = Buffer.alloc(5 * 1024 ** 2);
for (let full = 1; full <= 3; full++) {
  skippedMs += 1_000 * seconds;
  await store.put('key', value);
  while (hintFiles() < full) await setTimeout(5);
}
console.log(`${threads} threads`);
await store.close();
