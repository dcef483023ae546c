// Compacts the store in the given directory. Prints how many jobs were completed, and how many
// sorted segments the worker thread has reported.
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
    // The same thread creates key files, which do not count here.
    if (type === 'ask' && question.about === 'finished') written++;
  });
});

const store = await LogStore.open(process.argv[2], { compaction: { automatic: false } });
for (const value of ['old', 'new']) {
  await Promise.all(Array.from({ length: 50_000 }, (_, n) => store.put(`key ${n}`, value)));
}
await store.compact();
console.log(
  `${store.stats().compaction.jobs} jobs, ${written} written by a thread, ${transferred} buffers transferred`,
);
await store.close();
