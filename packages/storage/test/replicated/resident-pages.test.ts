import { readFile } from 'node:fs/promises';
import { systemClock, toBytes } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';
import { EntryBatchBuilder } from '../../src/internal.js';

const MIB = 1024 * 1024;
const KEYS = 64;

/** Returns the bytes of the files in `directory` that count as memory of this process. */
async function residentBytes(directory: string): Promise<number> {
  const maps = (await readFile('/proc/self/smaps', 'utf8')).split(/^(?=[0-9a-f]+-[0-9a-f]+ )/m);
  return maps
    .filter((map) => map.includes(directory))
    .reduce((sum, map) => sum + Number(/^Rss: +(\d+) kB/m.exec(map)?.[1]) * 1024, 0);
}

it.runIf(process.platform === 'linux' && nativeStatus().loaded)(
  'the overwritten part of the log does not count as memory (needs the native addon)',
  async () => {
    const directory = temporaryFolder(onTestFinished);
    await using store = await LogStore.open(directory, { replicated: true, segmentSize: 2 * MIB });
    const write = async (index: number, keys: readonly string[]): Promise<void> => {
      const builder = new EntryBatchBuilder(index, 1);
      for (const key of keys) builder.put(toBytes(key), new Uint8Array(4_096).fill(index));
      builder.endEntry();
      store.log.append(builder.finish());
      store.log.setCommit(index);
      await store.flush();
      store.apply(index);
      // Waits for the hint files. Without a floor, nothing is rewritten.
      await store.compact();
    };
    await write(1, ['old']);
    const { value } = store.getEntry(toBytes('old'))!;
    const keys = Array.from({ length: KEYS }, (_, at) => `key ${at}`);
    for (let index = 2; index <= 80; index++) await write(index, keys);
    expect(store.stats().bytes).toBeGreaterThan(20 * MIB);
    expect(await residentBytes(directory)).toBeLessThan(6 * MIB);
    expect(value.every((byte) => byte === 1)).toBe(true);
  },
);

it.runIf(process.platform === 'linux' && nativeStatus().loaded)(
  'what a small store has read some seconds ago does not count as memory (needs the native addon)',
  async () => {
    const directory = temporaryFolder(onTestFinished);
    let now = 0;
    const clock = { ...systemClock, now: () => now };
    await using store = await LogStore.open(directory, { replicated: true }, { clock });
    const keysOf = (index: number) => Array.from({ length: 256 }, (_, at) => `key ${index} ${at}`);
    const write = async (index: number): Promise<void> => {
      const builder = new EntryBatchBuilder(index, 1);
      for (const key of keysOf(index)) builder.put(toBytes(key), new Uint8Array(4_096).fill(index));
      builder.endEntry();
      store.log.append(builder.finish());
      store.log.setCommit(index);
      await store.flush();
      store.apply(index);
    };
    const isRight = (index: number) =>
      keysOf(index).every((key) => store.getSync(key)!.every((byte) => byte === index));
    await write(1);
    expect(isRight(1)).toBe(true);
    expect(await residentBytes(directory)).toBeGreaterThanOrEqual(MIB);
    now += 5_000;
    await write(2);
    expect(await residentBytes(directory)).toBeLessThan(MIB / 2);
    expect([isRight(1), isRight(2)]).toEqual([true, true]);
  },
);
