import { takeLarge } from '@dle/common/internal';
import { expect, it, onTestFinished } from 'vitest';
import { EntryBatchBuilder, type Log, recordBytes } from '../../src/internal.js';
import { Machine } from '../support/logs.js';

const KEY = Buffer.from('key');
const BYTES = recordBytes(KEY.length, 100_000);
const valueAt = (index: number): Buffer => Buffer.alloc(100_000, index);

/** The cache has room for one entry. */
async function open(reuses = true): Promise<Log> {
  const log = await new Machine().open({ segmentSize: 2 ** 22, tailCacheBytes: BYTES });
  onTestFinished(() => log.close());
  if (reuses) log.entries.reuseMemory();
  return log;
}

function append(log: Log): Uint8Array {
  const builder = new EntryBatchBuilder(log.lastIndex + 1, 1, takeLarge(BYTES));
  builder.put(KEY, valueAt(log.lastIndex + 1));
  builder.endEntry();
  log.append(builder.finish());
  return builder.bytes;
}

/** Writes further entries, and returns whether one of them has got this memory. */
async function isReused(log: Log, { buffer }: Uint8Array): Promise<boolean> {
  for (let left = 5; left > 0; left--, await log.whenFlushed(log.accepted)) {
    if (append(log).buffer === buffer) return true;
  }
  return false;
}

it.each([true, false])('memory is reused only if the log owns it: %s', async (reuses) => {
  const log = await open(reuses);
  const bytes = append(log);
  log.entries.lend(1, 1, () => {});
  expect(await isReused(log, bytes)).toBe(reuses);
});

it.each<[string, (log: Log) => unknown]>([
  ['a visitor', (log) => log.entries.visit(2, 2, () => {})],
  ['the reader of a record', (log) => log.entries.recordAt({ index: 2, offset: 0, bytes: BYTES })],
  ['a read that waits for a file', (log) => log.read(1, 2)],
])('memory that %s has seen is never reused', async (_, read) => {
  const log = await open();
  const [, bytes] = [append(log), append(log)];
  await log.whenFlushed(log.accepted);
  await read(log);
  expect(await isReused(log, bytes)).toBe(false);
});

it('entries that wait for the disk keep their memory, even if the log forgets them', async () => {
  const log = await open();
  const buffers = Array.from({ length: 30 }, () => {
    const { buffer } = append(log);
    log.setCommit(log.lastIndex);
    log.entries.releaseBelow(log.lastIndex);
    return buffer;
  });
  expect(new Set(buffers).size).toBe(30);
});
