// Creates the hint file of a segment of 7 MiB as a node or a store does, and prints one aspect.
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '@dle/common';
import { Background } from '../../dist/background/background.js';
import { hintFileName, readHintFileHeader } from '../../dist/hint-files/hint-file-format.js';
import { LogStore } from '../../dist/index.js';
import { segmentName } from '../../dist/log/segment-header.js';
import { NodeVfs } from '../../dist/vfs/node-vfs.js';

const [directory, kind, aspect] = process.argv.slice(2);
const MIB = 1024 ** 2;
const priority = getPriority();

const store = await LogStore.open(directory, { compaction: { automatic: false } });
const value = Buffer.alloc(700);
for (const round of [1, 2]) {
  const write = (_, n) => ({ type: 'put', key: `key ${round} ${n}`, value });
  await store.batch(Array.from({ length: 10_000 }, write));
}
await store.close();
// A batch that does not fit into a segment gets one of its own size.
let id = 1;
while (statSync(join(directory, segmentName(id))).size < 7 * MIB) id++;
const hintFile = join(directory, hintFileName(id));
const { lastSequence } = readHintFileHeader(readFileSync(hintFile), id, {
  name: hintFile,
  offset: 0,
});

let [now, timers, threads] = [0, 0, 0];
process.on('worker', () => threads++);
const clock = {
  ...systemClock,
  // Each step seems to take a millisecond.
  now: () => now++,
  setTimer(callback, ms) {
    if (ms > 0) timers++;
    return systemClock.setTimer(callback, ms);
  },
};
const background = new Background({ vfs: new NodeVfs(), clock }, directory, kind === 'node');
const alive = setInterval(() => undefined, 1_000);
const build = () => {
  rmSync(hintFile);
  return background.build({ id, lastSequence });
};

if (aspect === 'rests') {
  now += 60_000;
  await build();
  const alone = timers;
  now += 60_000;
  await background.hold(build());
  console.log(`rests: ${alone > 0}, and while a caller waits: ${timers > alone}`);
} else if (aspect === 'threads') {
  now += 60_000;
  for (let job = 0; job < 3; job++) await build();
  const forJobs = threads;
  now += 60_000;
  // The order is invalid, so the job fails once it has its place.
  const job = background.openChunkJob({}, 2 * MIB);
  await job.call().catch(() => undefined);
  console.log(`${forJobs} threads for three jobs of 7 MiB, ${threads} for a snapshot of 2 MiB`);
} else {
  await build();
  const nicer = readdirSync('/proc/self/task').map((task) => getPriority(Number(task)) - priority);
  console.log(`nicer threads: [${nicer.filter((steps) => steps !== 0)}]`);
}
await background.close();
clearInterval(alive);
