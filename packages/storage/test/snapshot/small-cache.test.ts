import { DleError, toBytes } from '@dle/common';
import { describe, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';
import { EntryBatchBuilder } from '../../src/internal.js';
import { overrideVfs } from '../../src/test-support/override-vfs.js';
import type { Vfs, VfsFile } from '../../src/vfs/vfs.js';
import { DIRECTORY, Machine } from '../support/logs.js';

const KEYS = 12_000;
const OPTIONS = { replicated: true, segmentSize: 256 * 1024, compaction: { automatic: false } };

/** Opens a store with keys in random order, whose page cache holds one segment. */
async function openStore(overrides: Partial<Vfs> = {}, onCopy: (file: VfsFile) => void = () => {}) {
  const machine = new Machine();
  const cache = { isSmall: false, misses: 0, copies: 0, openCopies: 0 };
  const loaded: string[] = [];
  const vfs = overrideVfs(machine.vfs, overrides, (file) => {
    const { path, read, readSync, close } = file;
    if (/\/0+\.directory\.tmp$/.test(path)) {
      cache.copies++;
      cache.openCopies++;
      file.close = () => close.call(file).then(() => void cache.openCopies--);
      onCopy(file);
    } else if (path.endsWith('.segment')) {
      file.isCached = () => !cache.isSmall || loaded.at(-1) === path;
      file.read = (target, position) => {
        loaded.push(path);
        return read.call(file, target, position);
      };
      file.readSync = (target, position) => {
        if (!file.isCached!(position)) cache.misses++;
        return readSync.call(file, target, position);
      };
    }
    return file;
  });
  const components = { vfs, clock: machine.clock, random: machine.random };
  const store = await LogStore.open(DIRECTORY, OPTIONS, components);
  onTestFinished(() => store.close());
  for (let at = 0; at < 1.5 * KEYS;) {
    const builder = new EntryBatchBuilder(store.log.lastIndex + 1, 1);
    for (const end = at + 100; at < end; at++) {
      const key = toBytes(`key ${(at * 7_919) % KEYS}`);
      if (at % 11 === 0) builder.delete(key);
      else builder.put(key, toBytes(`${at}`.repeat(at % 7)));
    }
    builder.endEntry();
    store.log.append(builder.finish());
    await store.flush();
    store.log.setCommit(store.log.lastIndex);
    store.apply(store.log.lastIndex);
  }
  await store.compact();
  const exportAll = async (afterChunk?: () => void): Promise<string> => {
    const snapshot = store.exportSnapshot(toBytes(''));
    const chunks = [await snapshot.read(undefined, 4_096)];
    while (chunks.at(-1)!.next) {
      chunks.push(await snapshot.read(chunks.at(-1)!.next, 4_096));
      afterChunk?.();
    }
    // A transfer that resumes reads an earlier chunk again.
    expect(await snapshot.read(chunks[3]!.after, 4_096)).toEqual(chunks[3]);
    snapshot.close();
    await expect.poll(() => cache.openCopies).toBe(0);
    return Buffer.concat(chunks.map(({ records }) => records)).toString('base64');
  };
  const warm = await exportAll();
  expect(cache.copies, 'copies with a large page cache').toBe(0);
  cache.isSmall = true;
  const isExportRight = async (afterChunk?: () => void) => (await exportAll(afterChunk)) === warm;
  return { store, machine, cache, isExportRight };
}

const failure = (code: 'DLE_IO' | 'DLE_DISK_FULL') => (): never => {
  throw new DleError(code, 'the test lets this fail');
};

describe('an export whose log segments do not fit into the page cache', () => {
  it('reads few records one by one, and leaves no file', async () => {
    const { machine, cache, isExportRight } = await openStore();
    const names = await machine.vfs.list(DIRECTORY);
    expect(await isExportRight()).toBe(true);
    expect(cache.misses).toBeLessThan(KEYS / 4);
    expect(await machine.vfs.list(DIRECTORY)).toEqual(names);
  });

  it('leaves scarce disk space to the log', async () => {
    let freeBytes = 1e9;
    const { cache, isExportRight } = await openStore({ freeBytes: () => freeBytes });
    freeBytes = 3 * OPTIONS.segmentSize;
    expect([await isExportRight(), cache.copies]).toEqual([true, 0]);
    expect(cache.misses).toBeGreaterThan(KEYS / 2);
  });

  it('gives its space back when the disk fills up', async () => {
    let freeBytes = 1e9;
    const { cache, isExportRight } = await openStore({ freeBytes: () => freeBytes });
    const open: number[] = [];
    const afterChunk = (): void => {
      open.push(cache.openCopies);
      if (open.length === 30) freeBytes = OPTIONS.segmentSize / 2;
    };
    expect(await isExportRight(afterChunk)).toBe(true);
    expect(open[29]).toBeGreaterThan(0);
    expect(new Set(open.slice(31))).toEqual(new Set([0]));
  });

  it('ends if the disk becomes full while nobody reads it', async () => {
    const { store, machine, cache } = await openStore();
    const snapshot = store.exportSnapshot(toBytes(''));
    let after: Uint8Array | undefined;
    while (cache.openCopies === 0) after = (await snapshot.read(after, 4_096)).next;
    machine.vfs.capacityBytes = machine.vfs.usedBytes;
    expect(() => store.reserve(OPTIONS.segmentSize, 'ordinary')).toThrow();
    machine.clock.pass(2_000);
    await expect.poll(() => cache.openCopies).toBe(0);
    await expect(snapshot.read(after, 4_096)).rejects.toMatchObject({ code: 'DLE_CURSOR_LOST' });
  });

  it.each<[string, Partial<VfsFile>]>([
    ['cannot be written', { writeSync: failure('DLE_DISK_FULL') }],
    ['cannot be read', { readSync: failure('DLE_IO') }],
    ['is damaged', { readSync: (target) => target.fill(7).length }],
  ])('is whole if a sorted copy %s', async (_, fault) => {
    const { cache, isExportRight } = await openStore({}, (file) => Object.assign(file, fault));
    expect(await isExportRight()).toBe(true);
    expect(cache.copies).toBeGreaterThan(0);
  });

  it('leaves a copy that it could not delete to the next start', async () => {
    const { store, machine, isExportRight } = await openStore({ unlinkSync: failure('DLE_IO') });
    const drafts = async () => (await machine.vfs.list(DIRECTORY)).filter((n) => /tmp$/.test(n));
    expect(await isExportRight()).toBe(true);
    expect(await drafts()).toHaveLength(1);
    await store.close();
    await (await LogStore.open(DIRECTORY, OPTIONS, machine)).close();
    expect(await drafts()).toEqual([]);
  });
});
