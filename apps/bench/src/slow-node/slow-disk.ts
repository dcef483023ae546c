/* A node imports this before its start. After SIGUSR2, its fsyncs take as long as the query says. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const query = new URL(import.meta.url).searchParams;
const delayMs = Number(query.get('delayMs'));
/** If this is set, the disk hangs only at the beginning of each such interval. */
const everyMs = Number(query.get('everyMs'));
const { fdatasync } = fs;
let isSlow = false;
process.once('SIGUSR2', () => {
  isSlow = true;
});

function delayed(descriptor: number, done: fs.NoParamCallback): void {
  const leftMs = isSlow ? delayMs - (everyMs > 0 ? performance.now() % everyMs : 0) : 0;
  if (leftMs > 0) setTimeout(fdatasync, leftMs, descriptor, done);
  else fdatasync(descriptor, done);
}

// The function is replaced at once, because the bundle keeps the one that it finds at its start.
Object.assign(fs, { fdatasync: delayed });
syncBuiltinESMExports();
