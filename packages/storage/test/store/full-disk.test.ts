// @module-tag long

import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { LogStore } from '../../src/index.js';
import { Child } from '../support/child.js';
import { noise } from '../support/contents.js';
import { expectReads } from '../support/read-forms.js';
import { SmallDisk } from '../support/small-disk.js';

const MEBIBYTES = 2;
const OPTIONS = { segmentSize: 65_536 };
const FULL = expect.objectContaining({ code: 'DLE_DISK_FULL', retryable: true, effect: 'none' });

const probe = SmallDisk.mount(1);
probe?.unmount();

let disk: SmallDisk;
let directory: string;

beforeEach(() => {
  if (probe === undefined) return;
  disk = SmallDisk.mount(MEBIBYTES)!;
  directory = join(disk.directory, 'store');
});

afterEach(() => {
  if (probe !== undefined) disk.unmount();
});

const keyOf = (n: number) => Buffer.from(`key ${n}`);
const repetitive = (n: number) => Buffer.from(`value ${n} `.padEnd(1_500 + (n % 1_500), '.'));
/** Compression saves a third. With `repetitive` values, the disk would take tens of thousands. */
const contentOf = (n: number) => Buffer.concat([noise(n, 1_000 + (n % 1_000)), Buffer.alloc(750)]);

/** Writes until the disk is full. Returns the first key that was refused. */
async function fill(store: LogStore, valueOfKey = contentOf): Promise<number> {
  for (let n = store.stats().keys, isSettled = false; ;) {
    try {
      await store.put(keyOf(n), valueOfKey(n));
      n++;
      isSettled = false;
    } catch (thrown) {
      expect(thrown).toEqual(FULL);
      if (isSettled) return n;
      // Some space may have been reserved for hint files until these were written.
      await store.verify();
      isSettled = true;
    }
  }
}

async function expectAll(store: LogStore, count: number, valueOfKey = contentOf): Promise<void> {
  expect(store.stats().keys).toBe(count);
  for (let n = 0; n < count; n++) await expectReads(store, keyOf(n), valueOfKey(n));
}

describe.runIf(probe)('a store on a full disk (needs root)', () => {
  it('reports that, serves reads, and continues when there is space', async () => {
    const store = await LogStore.open(directory, OPTIONS);
    const count = await fill(store);
    expect(count).toBeGreaterThan(500);
    await expectAll(store, count);
    // The refused put has no effect, and is refused again.
    const large = new Uint8Array(MEBIBYTES * 2 ** 20);
    for (let times = 0; times < 3; times++) {
      await expect(store.put('large', large)).rejects.toEqual(FULL);
      await expect(store.put(keyOf(0), large)).rejects.toEqual(FULL);
    }
    await expectAll(store, count);
    expect(store.stats().poisoned).toBe(false);
    await store.flush();

    disk.resize(2 * MEBIBYTES);
    await store.put('large', new Uint8Array(100_000));
    await store.del('large');
    await expectAll(store, count);
    expect((await store.verify()).damage).toEqual([]);
    await store.close();
    await using again = await LogStore.open(directory, OPTIONS);
    await expectAll(again, count);
  });

  it('accepts small writes and deletes while they fit, each completely', async () => {
    const store = await LogStore.open(directory, OPTIONS);
    const count = await fill(store);
    disk.fill();
    const model = new Map<number, Buffer | undefined>();
    let refused = 0;
    for (let n = 0; refused < 3; n++) {
      try {
        if (n % 2 === 0) await store.del(keyOf(n));
        else await store.put(keyOf(n), 'small');
        model.set(n, n % 2 === 0 ? undefined : Buffer.from('small'));
      } catch (thrown) {
        expect(thrown).toEqual(FULL);
        refused++;
      }
    }
    const check = async (opened: LogStore): Promise<void> => {
      for (let n = 0; n < count; n++) {
        await expectReads(opened, keyOf(n), model.has(n) ? model.get(n) : contentOf(n));
      }
    };
    await check(store);
    await store.close();
    await using again = await LogStore.open(directory, OPTIONS);
    await check(again);
  });

  it.each([65_536, 16_384])(
    'frees space after deletes without help: segments of %i bytes',
    // CI has this on a disk in memory.
    { tags: 'release' },
    async (segmentSize) => {
      const store = await LogStore.open(directory, { segmentSize });
      const count = await fill(store);
      const deleteRetrying = async (key: Uint8Array): Promise<void> => {
        for (;;) {
          try {
            return await store.del(key);
          } catch (thrown) {
            // A write may be refused for a moment while compaction needs the space.
            expect(thrown).toEqual(FULL);
            await new Promise((resolve) => setTimeout(resolve, 5));
          }
        }
      };
      for (let n = 0; n < count; n += 2) await deleteRetrying(keyOf(n));
      const putRetrying = async (n: number): Promise<void> => {
        for (;;) {
          try {
            return await store.put(keyOf(n), contentOf(n));
          } catch (thrown) {
            expect(thrown).toEqual(FULL);
            await new Promise((resolve) => setTimeout(resolve, 5));
          }
        }
      };
      for (let n = 0; n < count / 2; n += 2) await putRetrying(n);
      expect(store.stats().compaction.bytesFreed).toBeGreaterThan(MEBIBYTES * 100_000);
      const check = async (opened: LogStore): Promise<void> => {
        for (let n = 0; n < count; n++) {
          const isThere = n % 2 === 1 || n < count / 2;
          await expectReads(opened, keyOf(n), isThere ? contentOf(n) : undefined);
        }
      };
      await check(store);
      await store.close();
      await using again = await LogStore.open(directory, OPTIONS);
      await check(again);
      expect((await again.verify()).damage).toEqual([]);
    },
  );

  it('accepts puts again if the disk is full of log segments that compress well', async () => {
    // The puts have outrun compaction. Nothing is deleted, so no record is dead.
    const outrun = await LogStore.open(directory, { ...OPTIONS, compaction: { automatic: false } });
    const count = await fill(outrun, repetitive);
    await outrun.close();
    await using store = await LogStore.open(directory, OPTIONS);
    for (let n = count; n < 2 * count; n++) {
      const put = () => store.put(keyOf(n), repetitive(n));
      await vi.waitFor(put, { timeout: 60_000, interval: 5 });
    }
    await expectAll(store, 2 * count, repetitive);
  });

  it.each([8, 100])(
    'accepts puts again if deletes need about as much space as they free: values of %i bytes',
    async (valueBytes) => {
      await using store = await LogStore.open(directory, OPTIONS);
      const value = new Uint8Array(valueBytes);
      let count = 0;
      for (let isFull = false; !isFull;) {
        const batch = Array.from({ length: 50 }, (_, n) => ({ key: keyOf(count + n), value }));
        await store.batch(batch.map((put) => ({ type: 'put', ...put }))).then(
          () => (count += batch.length),
          () => (isFull = true),
        );
      }
      // Deletes every other key, in an order that touches all files.
      const step = 2 * 7_919;
      for (let n = 0, at = 0; n < count / 2;) {
        const keys = Array.from({ length: 10 }, (_, i) => keyOf((at + i * step) % count));
        try {
          await store.batch(keys.map((key) => ({ type: 'del', key })));
          n += keys.length;
          at = (at + keys.length * step) % count;
        } catch (thrown) {
          expect(thrown).toEqual(FULL);
          await new Promise((resolve) => setTimeout(resolve, 5));
        }
      }
      for (let n = 0; n < count / 4;) {
        try {
          await store.put(keyOf(count + n), value);
          n++;
        } catch (thrown) {
          expect(thrown).toEqual(FULL);
          await new Promise((resolve) => setTimeout(resolve, 5));
        }
      }
      expect(store.stats().poisoned).toBe(false);
    },
  );

  it('can be opened after it was closed, and after its process was killed', async () => {
    const child = await Child.start('disk-filler.mjs', directory);
    const [said] = child.lines;
    await child.kill();
    expect(said).toMatch(/^\d+ DLE_DISK_FULL true none$/);
    disk.fill();
    const count = Number.parseInt(said!, 10);
    // The first opening follows a kill, the second a close that could not mark the log.
    for (let times = 0; times < 2; times++) {
      // Compaction would compress the values, and so make room for the put.
      const store = await LogStore.open(directory, {
        ...OPTIONS,
        compaction: { automatic: false },
      });
      await expectAll(store, count);
      // The kill may have interrupted a compaction, whose files the opening has deleted.
      disk.fill();
      await expect(store.put('large', new Uint8Array(100_000))).rejects.toEqual(FULL);
      await store.close();
    }
    const compacting = await LogStore.open(directory, OPTIONS);
    await expectAll(compacting, count);
    await compacting.close();
    disk.resize(2 * MEBIBYTES);
    await using store = await LogStore.open(directory, OPTIONS);
    await expectAll(store, count);
    await store.put(keyOf(count), contentOf(count));
    await expectAll(store, count + 1);
  });

  it('works without hint files that do not fit, and creates them when there is space', async () => {
    // Compaction would replace the segments whose hint files are counted.
    const options = { ...OPTIONS, compaction: { automatic: false } };
    const store = await LogStore.open(directory, options);
    const count = await fill(store);
    await store.close();
    const names = readdirSync(directory).filter((name) => name.endsWith('.directory'));
    expect(names.length).toBeGreaterThan(5);
    for (const name of names.slice(0, 3)) rmSync(join(directory, name));
    disk.fill();

    const without = await LogStore.open(directory, options);
    await expectAll(without, count);
    expect((await without.verify()).damage).toEqual([]);
    expect(without.stats().keyFiles.failed).toBeGreaterThanOrEqual(3);
    await without.close();
    expect(readdirSync(directory).filter((name) => name.endsWith('.tmp'))).toEqual([]);

    disk.resize(2 * MEBIBYTES);
    const healed = await LogStore.open(directory, options);
    await healed.verify();
    expect(healed.stats().keyFiles).toMatchObject({ damaged: 0, failed: 0 });
    expect(healed.stats().keyFiles.built).toBeGreaterThanOrEqual(3);
    await healed.close();
    await using last = await LogStore.open(directory, options);
    expect(last.stats().keyFiles.loaded).toBeGreaterThanOrEqual(names.length);
    await expectAll(last, count);
  });
});
