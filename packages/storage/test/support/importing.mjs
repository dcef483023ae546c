// Imports the snapshot of one store into another, and kills itself during a write after `chunks`.
import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { LogStore } from '../../dist/index.js';

const [source, target, chunks] = process.argv.slice(2);
const store = await LogStore.open(source, { replicated: true, compaction: { automatic: false } });
const snapshot = store.exportSnapshot(new Uint8Array(0));
const { index, term, state } = snapshot;
const options = { storeId: store.log.storeId, floor: { index, term, state }, segmentSize: 70_000 };
const importer = await LogStore.beginImport(target, options);
writeSync(1, `after ${importer.after}`);
for (let count = 0; !importer.isComplete; count++) {
  const writing = importer.write(await snapshot.read(importer.after, 100_000));
  if (count === Number(chunks)) {
    await sleep(1);
    process.kill(process.pid, 'SIGKILL');
  }
  await writing;
}
await importer.finish(new Map());
await store.close();
