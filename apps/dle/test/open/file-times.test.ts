// @module-tag long

/** Since Linux 6.13, a read of the times of a file can add a disk write to its next flush. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { nativeStatus } from '@dle/storage';
import { expect, it } from 'vitest';
import { newDirectory, OBEY, Program } from './support.js';

const PUTS = 200;
const canTrace = spawnSync('strace', ['--output=/dev/null', 'true']).status === 0;

async function traced(directory: string, name: string) {
  const output = `${directory}.${name}`;
  const flags = [
    '--daemonize',
    '--decode-fds=path',
    '--trace=%%stat,pread64',
    `--output=${output}`,
  ];
  const program = await Program.start(directory, OBEY, {}, ['strace', ...flags]);
  const count = (call: RegExp): number =>
    readFileSync(output, 'utf8')
      .split('\n')
      .filter((line) => line.includes('.segment') && call.test(line)).length;
  return { ask: program.asker(), count };
}

it.runIf(canTrace && nativeStatus().loaded)(
  'neither the holder nor a reader asks for the times of the log at each write (needs strace)',
  async () => {
    const directory = newDirectory();
    const holder = await traced(directory, 'holder');
    await holder.ask(`db.put('key', '')`);
    const reader = await traced(directory, 'reader');
    const pass = async (length: number): Promise<void> => {
      await holder.ask(`db.put('key', 'x'.repeat(${length}))`);
      expect(await reader.ask(`db.get('key').then(({ length }) => length)`)).toBe(length);
    };
    const counts = () => ({
      times: holder.count(/stx_mtime|st_mtime|STATX_ALL|st_size/) + reader.count(/^\w*stat/),
      reads: reader.count(/^pread/),
    });
    while (counts().reads < PUTS / 10) await pass(1);

    const before = counts();
    for (let length = 0; length < PUTS; length++) await pass(length);
    expect(counts().reads - before.reads).toBeGreaterThan(PUTS / 2);
    expect(counts().times - before.times).toBeLessThan(PUTS / 4);
    // These values end beyond the size of the segment that the reader knows.
    for (let length = 300_000; length < 300_020; length++) await pass(length);
  },
);
