// Compacts the store in the given directory. Prints how many jobs were completed, and how many
// sorted tables the worker thread has reported.
import { systemClock } from '@dle/common';
import { LogStore } from '../../dist/index.js';

let written = 0;
let transferred = 0;
process.on('worker', (worker) => {
  const { postMessage } = worker;
  worker.postMessage = (message, buffers = []) => {
    transferred += buffers.length;
    postMessage.call(worker, message, buffers);
  };
  worker.on('message', ({ type, question }) => {
    // The same thread creates hint files, which do not count here.
    if (type === 'ask' && question.about === 'finished') written++;
  });
});

// The clock stands still, because a store that is written slowly compacts in the main thread.
const clock = { ...systemClock, now: () => 0 };
const compaction = { automatic: false, bytesPerSecond: 0 };
const store = await LogStore.open(process.argv[2], { compaction }, { clock });
for (const value of ['old', 'new']) {
  const put = (_, n) => ({ type: 'put', key: `key ${n}`, value });
  await store.batch(Array.from({ length: 50_000 }, put));
}
await store.compact();
console.log(
  `${store.stats().compaction.jobs} jobs, ${written} written by a thread, ${transferred} buffers transferred`,
);
await store.close();
