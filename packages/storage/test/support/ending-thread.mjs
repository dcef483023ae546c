// Compacts the store in the given directory, and ends the background thread at its first message
// of the given kind. Prints how many keys are missing then.
import { pbkdf2 } from 'node:crypto';
import { Worker } from 'node:worker_threads';
import { systemClock } from '@dle/common';
import { LogStore } from '../../dist/index.js';

const KEYS = 30_000;
const keyOf = (n) => `key ${n}`;
const textOf = (n) => `value ${n}`.padEnd(200, '.');

let ended = false;
const { emit } = Worker.prototype;
Worker.prototype.emit = function (name, message) {
  const ends =
    name === 'message' && (message.question?.about ?? message.type) === process.argv[3] && !ended;
  if (ends) {
    ended = true;
    // Keeps the thread pool busy, because the main thread needs it for that output.
    for (let job = 0; job < 8; job++) pbkdf2('', '', 100_000, 64, 'sha512', () => {});
  }
  const heard = emit.call(this, name, message);
  if (ends) void this.terminate();
  return heard;
};

const directory = process.argv[2];
const compaction = { automatic: false, bytesPerSecond: 0 };
const options = { segmentSize: 64 * 1024 * 1024, compaction };
// The clock stands still, because a store that is written slowly compacts in the main thread.
const store = await LogStore.open(directory, options, { clock: { ...systemClock, now: () => 0 } });
for (const time of [1, 2]) {
  for (let first = 0; first < KEYS; first += 1_000) {
    const puts = Array.from({ length: 1_000 }, (_, at) => {
      const n = first + at;
      return { type: 'put', key: keyOf(n), value: time === 2 ? textOf(n) : 'old' };
    });
    await store.batch(puts, { durability: 'none' });
  }
}
await store.compact();

const missing = (opened) => {
  let count = 0;
  for (let n = 0; n < KEYS; n++) {
    if (Buffer.from(opened.getSync(keyOf(n)) ?? []).toString() !== textOf(n)) count++;
  }
  return count;
};
const before = missing(store);
await store.close();
const again = await LogStore.open(directory, options);
console.log(`ended: ${ended}, missing: ${before}, after a start: ${missing(again)}`);
await again.close();
