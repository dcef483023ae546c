/** Drops buffers that have become old, as a job does. Prints the most MiB that they have taken. */
import { setTimeout } from 'node:timers/promises';
import { limitGarbage } from '../../dist/background/limit-garbage.js';

const MIB = 1024 * 1024;
let most = 0;
for (let step = 0; step < 100; step++) {
  const buffer = new Uint8Array(MIB);
  globalThis.gc({ type: 'minor' });
  globalThis.gc({ type: 'minor' });
  buffer.fill(1);
  limitGarbage();
  await setTimeout(5);
  most = Math.max(most, process.memoryUsage().arrayBuffers / MIB);
}
console.log(most);
