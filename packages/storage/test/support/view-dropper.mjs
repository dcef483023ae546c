// Drops the last view of a deleted segment, and waits until the segment is unmapped. Prints the id
// of the main thread and the address of the map.
import { readFileSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { LogStore } from '../../dist/index.js';

const [, , directory] = process.argv;
const findMap = () =>
  readFileSync('/proc/self/maps', 'utf8')
    .split('\n')
    .find((line) => line.includes(directory));

const store = await LogStore.open(directory);
await store.put('key', 'value');
store.getSync('key');
const views = [store.getView('key')];
await store.close();
rmSync(directory, { recursive: true });
console.log(`${process.pid} 0x${findMap().split('-')[0]}`);
views.length = 0;
for (; findMap() !== undefined; await sleep(10)) globalThis.gc();
