import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32, SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';

const OPTIONS = {
  segmentSize: 64 * 1024,
  durability: 'none',
  compaction: { automatic: false },
} as const;

let directory: string;

beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
});

/**
 * Writes and deletes few keys again and again. Some values are larger than a read of the
 * compaction.
 */
async function write(store: LogStore, seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const below = (limit: number) => randomBelow(random, limit);
  for (let n = 0; n < 700; n++) {
    const key = `key ${below(200)}`.padEnd(below(20) === 0 ? 4_000 : 9, '.');
    const length = below(100) === 0 ? 1_400_000 : below(900);
    if (below(6) === 0) await store.del(key);
    else await store.put(key, new Uint8Array(length).fill(n % 251));
  }
}

/** Returns all keys with the checksums of their values. */
async function contentOf(store: LogStore): Promise<string[]> {
  const pairs = await store.iterator().all();
  return pairs.map(([key, value]) => `${Buffer.from(key)} ${value.length} ${crc32(value)}`);
}

/** Creates log segments and sorted tables. */
async function fill(store: LogStore): Promise<void> {
  await write(store, 1);
  await store.compact();
  await write(store, 2);
}

async function flip(path: string, at: number): Promise<void> {
  const file = await open(path, 'r+');
  const byte = new Uint8Array(1);
  await file.read(byte, 0, 1, at);
  byte[0]! ^= 4;
  await file.write(byte, 0, 1, at);
  await file.close();
}

describe('a compaction of files on a disk', () => {
  it('keeps all keys and values', async () => {
    const store = await LogStore.open(directory, OPTIONS);
    await fill(store);
    const before = await contentOf(store);
    await store.compact();
    expect(await contentOf(store)).toEqual(before);
    expect((await store.verify()).damage).toEqual([]);
    const { dropped } = store.stats().compaction;
    expect(dropped).toBeGreaterThan(500);
    await store.close();
  });

  it.each([
    ['segment', 64 + 64 + 70],
    ['segment', 64 + 64 + 5],
    ['sorted', 64 + 70],
    ['sorted', 64 + 20],
  ])('fails with the position of damage: a %s at %i', async (kind, at) => {
    const store = await LogStore.open(directory, OPTIONS);
    await fill(store);
    const names = (await readdir(directory)).filter((each) => each.endsWith(kind)).sort();
    // The last file may be the active segment, which the compaction reads to seal it.
    for (const name of names.slice(0, -1)) {
      for (let n = 0; n < 12; n++) await flip(join(directory, name), at + n * 4_096);
    }
    await expect(store.compact()).rejects.toMatchObject({
      code: 'DLE_CORRUPT',
      message: expect.stringMatching(/at byte \d+/),
    });
    await store.close();
  });
});
