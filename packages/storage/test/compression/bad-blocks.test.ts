import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { dictionariesIn, encodeDictionary } from '../../src/compression/dictionary.js';
import { LogStore } from '../../src/index.js';
import { Desk, keyOf } from '../support/compacting.js';
import { noise, rowOf } from '../support/contents.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const desk = new Desk();
const SEGMENT = { segmentSize: 2 * 1024 * 1024 };
const BLOCK = 4_096;
const row = (n: number): string => rowOf(n % 3, n);

/** Returns the path of the only sorted table. */
async function compacted(keys: number): Promise<string> {
  await desk.open(SEGMENT);
  await desk.put(0, keys, row);
  await desk.store.compact();
  await desk.store.close();
  return join(desk.directory, readdirSync(desk.directory).find((name) => /sorted$/.test(name))!);
}

function unreadable(store: LogStore, keys: number): number[] {
  return Array.from({ length: keys }, (_, n) => n).filter((n) => {
    try {
      if (String(store.getSync(keyOf(n))) === row(n)) return false;
    } catch (thrown) {
      if ((thrown as { code?: string }).code === 'DLE_CORRUPT') return true;
    }
    throw new Error(`a wrong answer for key ${n}`);
  });
}

it.each([200, 2_500])(
  'each zeroed block of a file with %i records costs only those in it',
  { tags: 'long' },
  async (keys) => {
    const path = await compacted(keys);
    const whole = readFileSync(path);
    // No record takes less than 40 bytes.
    expect(whole.length).toBeLessThan(keys * 150);
    for (let at = 0; at < whole.length; at += BLOCK) {
      writeFileSync(path, Buffer.from(whole).fill(0, at, Math.min(at + BLOCK, whole.length)));
      await using store = await LogStore.open(desk.directory, { readOnly: true });
      expect(unreadable(store, keys).length, `block at ${at}`).toBeLessThan(BLOCK / 40 + 2);
    }
  },
);

it.each([
  [600, 512],
  [4_096, 4_096],
  [20_001, 4_096],
  [32_768, 16_384],
])('adjacent copies of %i bytes give a dictionary without any block of %i', (bytes, block) => {
  const dictionary = noise(bytes, bytes);
  const whole = Buffer.concat([Buffer.alloc(64), encodeDictionary(dictionary)]);
  for (let at = 0; at < whole.length; at += block) {
    const start = Buffer.from(whole).fill(0, at, Math.min(at + block, whole.length));
    expect(dictionariesIn(start).map((copy) => dictionary.equals(copy))).toEqual([true]);
  }
});

describe.each<[string, (bytes: Buffer, key: number) => void]>([
  ['a flipped bit in a key', (bytes, key) => void bytes.writeUint8(bytes[key]! ^ 1, key)],
  [
    'a flipped bit in a header',
    (bytes, key) => void bytes.writeUint8(bytes[key - 4]! ^ 1, key - 4),
  ],
  ['a zeroed block', (bytes, key) => void bytes.fill(0, key, key + BLOCK)],
])('after %s', (_, harm) => {
  const KEYS = 2_000;

  it.each([false, true])('new writes leave count() and compact() right: %s', async (isTried) => {
    const path = await compacted(KEYS);
    const bytes = readFileSync(path);
    harm(bytes, bytes.indexOf(keyOf(1_000)));
    writeFileSync(path, bytes);
    let store = await desk.open(SEGMENT);
    if (isTried) await expect(store.compact()).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
    const [deleted, ...others] = unreadable(store, KEYS);
    await store.del(keyOf(deleted!));
    for (const n of others) await store.put(keyOf(n), row(n));
    expect([await store.count(), store.has(keyOf(deleted!))]).toEqual([KEYS - 1, false]);
    if (!isTried) store = await desk.open(SEGMENT);
    await store.put(keyOf(deleted!), row(deleted!));
    expect(await store.count()).toBe(KEYS);
    await store.compact();
    expect([(await store.verify()).damage, unreadable(store, KEYS)]).toEqual([[], []]);
  });
});

it('count() is not wrong after an overwrite of a damaged key in the active segment', async () => {
  const machine = new Machine();
  const store = await openStore(machine);
  await store.put('damaged', 'old');
  const [path] = await machine.segments();
  machine.vfs.flipBit(path!, Buffer.from(machine.vfs.contentOf(path!)).indexOf('damaged'), 0);
  await store.put('damaged', 'new');
  await expect(store.count()).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
});

it('a repair needs the space of the compressed records and their hint files', async () => {
  const machine = new Machine();
  const store = await openStore(machine, { ...SEGMENT, compaction: { bytesPerSecond: 0 } });
  await Promise.all(Array.from({ length: 5_000 }, (_, n) => store.put(keyOf(n), row(n))));
  await store.compact();
  const { liveBytes } = store.stats();
  await store.close();
  machine.vfs.flipBit(machine.vfs.paths.find((path) => path.endsWith('.sorted'))!, 200_000, 0);
  machine.vfs.capacityBytes = machine.vfs.usedBytes + 1.6 * liveBytes;
  expect(await LogStore.repair(DIRECTORY, {}, machine)).toMatchObject({ records: 4_999 });
});
