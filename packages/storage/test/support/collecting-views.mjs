// Reads views of many megabytes, and lets the garbage collector take them. Then it ends while it
// holds other views. With the argument `worker`, all that happens in a worker thread.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isMainThread, Worker } from 'node:worker_threads';
import { LogStore } from '../../dist/index.js';

const [, , directory, thread] = process.argv;

if (thread === 'worker' && isMainThread) {
  new Worker(new URL(import.meta.url), { argv: [directory] });
} else {
  const keys = Array.from({ length: 24 }, (_, at) => `photo/${at}`);
  for (let round = 0; round < 3; round++) {
    const store = await LogStore.open(directory);
    if (round === 0) await Promise.all(keys.map((key) => store.put(key, Buffer.alloc(2 ** 20))));
    globalThis.held = keys.map((key) => store.getView(key));
    await store.close();
    globalThis.gc();
    await nextTurn();
  }
  console.log('alive');
}
