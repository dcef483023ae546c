import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';
import { MappedValue, readersOf } from '../../src/internal.js';

/** These lengths lie around the sizes of pooled values and of the pool. */
const VALUES = [0, 1, 2_048, 2_049, 9_000, 9_001, 16_384, 16_385, 300_000].map((n) =>
  randomBytes(n),
);
const KEYS = VALUES.map((_, at) => Buffer.from(`key ${at}`));

async function filledStore() {
  const directory = await mkdtemp(join(tmpdir(), 'dle-copies-'));
  const store = await LogStore.open(directory);
  onTestFinished(() => store.close().then(() => rm(directory, { recursive: true })));
  for (const [at, key] of KEYS.entries()) await store.put(key, VALUES[at]!);
  // The first read maps the segment.
  store.getSync(KEYS[0]!);
  return { directory, store };
}

it.runIf(existsSync('/proc/self/maps'))('entries that a program keeps hold no file', async () => {
  const { directory, store } = await filledStore();
  const kept = [KEYS.map((key) => store.getEntry(key)), store.getManyEntries(KEYS)];
  await store.close();
  expect(readFileSync('/proc/self/maps', 'utf8').includes(directory)).toBe(false);
  const expected = VALUES.map((value, at) => ({ value: new Uint8Array(value), index: at + 1 }));
  expect(kept).toEqual([expected, expected]);
});

it.runIf(nativeStatus().loaded)(
  'a located value copies ranges, and refuses to once its map is gone (needs a C compiler)',
  async () => {
    const { store } = await filledStore();
    const { reader, many } = readersOf(store);
    const located = [reader.locate(KEYS.at(-1)!, 16_384)!, many.locate(KEYS, 16_384).at(-1)!];
    for (const { value, index } of located) {
      expect([value instanceof MappedValue, value.length, index]).toEqual([true, 300_000, 9]);
      for (const start of [0, 7, 299_999, 300_000, 400_000]) {
        const expected = VALUES.at(-1)!.subarray(start, start + 100);
        expect(expected.equals(value.subarray(start, start + 100))).toBe(true);
      }
    }
    await store.close();
    for (const { value } of located) expect(() => value.subarray(0, 1)).toThrow('memory map');
  },
);
