/* A node imports this before its start. After SIGUSR2, its fsyncs take as long as the query says. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const query = new URL(import.meta.url).searchParams;
const delayMs = Number(query.get('delayMs'));
/** If this is set, the disk hangs only at the beginning of each such interval. */
const everyMs = Number(query.get('everyMs'));
const { fdatasync } = fs;

process.once('SIGUSR2', () => {
  const slow = (descriptor: number, done: fs.NoParamCallback): void => {
    const leftMs = delayMs - (everyMs > 0 ? performance.now() % everyMs : 0);
    if (leftMs > 0) setTimeout(fdatasync, leftMs, descriptor, done);
    else fdatasync(descriptor, done);
  };
  Object.assign(fs, { fdatasync: slow });
  syncBuiltinESMExports();
});
