// Reads views of many megabytes, and lets the garbage collector take them. Then it ends while it
// holds other views. With the argument `worker`, all that happens in a worker thread.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isMainThread, Worker } from 'node:worker_threads';
import { LogStore } from '../../dist/index.js';

const [, , directory, thread] = process.argv;

if (thread === 'worker' && isMainThread) {
  new Worker(new URL(import.meta.url), { argv: [directory] });
} else {
  const store = await LogStore.open(directory);
  const keys = Array.from({ length: 80 }, (_, at) => `photo/${at}`);
  for (let round = 0; round < 3; round++) {
    for (const key of keys) await store.put(key, Buffer.alloc(500_000, round));
    for (const key of keys) store.getView(key);
    await store.compact();
    globalThis.gc();
    await nextTurn();
  }
  globalThis.held = keys.map((key) => store.getView(key));
  await store.close();
  console.log('alive');
}
