import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';
import { DISK } from '../support/disk.js';

const COUNTERS = '/proc/thread-self/io';
const PUTS = 500;

function dirtiedBytes(): number {
  return Number(/^write_bytes: (\d+)/m.exec(readFileSync(COUNTERS, 'latin1'))![1]);
}

// Other processors may have pages of 64 KiB.
it.runIf(existsSync(COUNTERS) && process.arch === 'x64')(
  'a small flushed put dirties about one page',
  async () => {
    const directory = mkdtempSync(join(DISK, 'dle-lone-'));
    const store = await LogStore.open(directory);
    onTestFinished(async () => {
      await store.close();
      rmSync(directory, { recursive: true });
    });
    await store.put('first', 'value');
    const before = dirtiedBytes();
    for (let at = 0; at < PUTS; at++) await store.put(`key ${at}`, 'x'.repeat(200));
    expect((dirtiedBytes() - before) / PUTS).toBeLessThan(2 * 4_096);
  },
);
