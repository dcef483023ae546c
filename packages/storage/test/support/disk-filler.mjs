// Writes to the store in the given directory until the disk is full. Prints the number of writes
// and the error, and waits to be killed.
import { LogStore } from '../../dist/index.js';
import { noise } from './contents.ts';

const contentOf = (n) => Buffer.concat([noise(n, 1_000 + (n % 1_000)), Buffer.alloc(750)]);

const store = await LogStore.open(process.argv[2], { segmentSize: 65_536 });
let n = store.stats().keys;
try {
  for (; ; n++) await store.put(`key ${n}`, contentOf(n));
} catch (thrown) {
  console.log(`${n} ${thrown.code} ${thrown.retryable} ${thrown.effect}`);
}
setInterval(() => {}, 1_000);
