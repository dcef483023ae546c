import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isDleError } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';
import { stride } from '../support/stride.js';

const LONG = { tags: 'long' };

/** Distance between the places at which a file is truncated or changed. */
const STRIDE = stride(5);

let root: string;

beforeEach(() => {
  root = temporaryFolder(onTestFinished);
});

const text = (value: Uint8Array | undefined) => value && Buffer.from(value).toString();
const segmentsOf = (directory: string) =>
  readdirSync(directory)
    .filter((name) => name.endsWith('.segment'))
    .sort();

describe('LogStore', () => {
  it('keeps puts, deletes and batches when it is closed and opened', async () => {
    for (let round = 0; round < 3; round++) {
      const store = await LogStore.open(root, { segmentSize: 4_096 });
      if (round > 0) expect(text(store.getSync(`k${round - 1}`))).toBe('v');
      await store.put(`k${round}`, 'v');
      await store.batch([
        { type: 'put', key: 'a', value: String(round) },
        { type: 'put', key: 'b', value: 'x'.repeat(3_000) },
        { type: 'del', key: 'gone' },
      ]);
      await store.put('gone', 'soon');
      await store.del('gone');
      expect(text(await store.get('a'))).toBe(String(round));
      expect(store.has('gone')).toBe(false);
      expect((await store.getMany(['a', 'none'])).map(text)).toEqual([String(round), undefined]);
      await store.close();
    }
    expect(segmentsOf(root).at(-1)).not.toMatch(/01\.segment$/);
  });

  it('accepts keys and values with all bytes, from empty to the largest', async () => {
    const every = Uint8Array.from({ length: 256 }, (_, byte) => byte);
    const store = await LogStore.open(root);
    const pairs: [Uint8Array, Uint8Array][] = [
      [every, every],
      [new Uint8Array(0), new Uint8Array(0)],
      [new Uint8Array(4_096).fill(7), new Uint8Array(8 * 1024 ** 2).fill(9)],
    ];
    for (const [key, value] of pairs) await store.put(key, value);
    for (const [key, value] of pairs) {
      expect(Buffer.compare(store.getSync(key)!, value)).toBe(0);
    }
    await expect(store.put(new Uint8Array(32_769), '')).rejects.toMatchObject({
      code: 'DLE_KEY_TOO_LARGE',
      effect: 'none',
    });
    await expect(store.put('k', new Uint8Array(2 ** 27 + 1))).rejects.toMatchObject({
      code: 'DLE_VALUE_TOO_LARGE',
    });
    await store.close();
  });

  it('can be opened once at a time, and refuses calls after it was closed', async () => {
    const store = await LogStore.open(root);
    await expect(LogStore.open(root)).rejects.toMatchObject({ code: 'DLE_LOCKED' });
    await store.close();
    await expect(store.put('k', 'v')).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    const again = await LogStore.open(root);
    await again.close();
  });

  it('returns a snapshot of one moment while writes continue', async () => {
    const store = await LogStore.open(root);
    await Promise.all(Array.from({ length: 50 }, (_, i) => store.put(`k${i}`, 'old')));
    const snapshot = store.snapshotKeys();
    await Promise.all(Array.from({ length: 60 }, (_, i) => store.put(`k${i}`, 'new')));
    await store.del('k7');
    const seen = new Map<string, string>();
    for (let pairs = snapshot.next(50); pairs.length > 0; pairs = snapshot.next(50)) {
      for (const { key, value } of pairs) seen.set(text(key)!, text(value)!);
    }
    expect(seen.size).toBe(50);
    expect(new Set(seen.values())).toEqual(new Set(['old']));
    await store.close();
  });
});

describe('a log that was cut or damaged', () => {
  /**
   * Returns a copy of the files of an open store with some puts. The flush mark is as old as it can
   * be after a power failure.
   */
  async function stopped(): Promise<{ directory: string; file: string; count: number }> {
    const live = join(root, 'live');
    const directory = join(root, 'stopped');
    const store = await LogStore.open(live, { idleFlushMs: 60_000 });
    const mark = readFileSync(join(live, 'flushed'));
    const count = 20;
    for (let i = 0; i < count; i++) await store.put(`k${i}`, `value ${i}`);
    const filter = (path: string): boolean => !basename(path).startsWith('lock');
    cpSync(live, directory, { recursive: true, filter });
    writeFileSync(join(directory, 'flushed'), mark);
    await store.close();
    return { directory, file: join(directory, segmentsOf(directory)[0]!), count };
  }

  /**
   * Opens the store, checks that it holds the first writes without a gap, and returns their number.
   */
  async function prefixIn(directory: string, count: number): Promise<number> {
    const store = await LogStore.open(directory);
    const held = Array.from({ length: count }, (_, i) => store.getSync(`k${i}`));
    await store.close();
    const length = held.filter((value) => value !== undefined).length;
    for (const [i, value] of held.entries()) {
      expect(text(value)).toBe(i < length ? `value ${i}` : undefined);
    }
    return length;
  }

  it('opens with a prefix of the writes, wherever its last bytes are cut off', LONG, async () => {
    const { directory, file, count } = await stopped();
    const pristine = join(root, 'pristine');
    cpSync(directory, pristine, { recursive: true });
    const end = readFileSync(file).findLastIndex((byte) => byte !== 0) + 1;
    for (let cut = 1; cut <= 300; cut += STRIDE) {
      rmSync(directory, { recursive: true });
      cpSync(pristine, directory, { recursive: true });
      truncateSync(file, end - cut);
      const length = await prefixIn(directory, count);
      // Each put has its own frame of about 144 bytes. All but the last are known to be flushed.
      expect(length).toBeGreaterThanOrEqual(count - 1 - Math.ceil(cut / 100));
    }
  });

  it(
    'never returns wrong data if a byte is flipped, and names the damaged place',
    LONG,
    async () => {
      const { directory, file, count } = await stopped();
      const pristine = readFileSync(file);
      const end = pristine.findLastIndex((byte) => byte !== 0) + 1;
      let corrupt = 0;
      for (let position = 0; position < end; position += 3 * STRIDE) {
        for (const name of segmentsOf(directory)) rmSync(join(directory, name));
        const damaged = Buffer.from(pristine.subarray(0, end + 4_096));
        damaged[position]! ^= 0x10;
        writeFileSync(file, damaged);
        try {
          // If no flushed frame follows the damage, it can only be in the last write.
          expect(await prefixIn(directory, count)).toBeGreaterThanOrEqual(count - 1);
        } catch (thrown) {
          if (!isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')) throw thrown;
          expect(thrown.message).toContain('.segment');
          corrupt++;
        }
      }
      expect(corrupt).toBeGreaterThan(end / 6 / STRIDE);
    },
  );
});
