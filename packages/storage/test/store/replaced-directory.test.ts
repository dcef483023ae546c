// @module-tag long

import { cp, mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';

let root: string;
let data: string;
beforeEach(() => {
  root = temporaryFolder(onTestFinished);
  data = join(root, 'data');
});

const GONE = { message: expect.stringMatching(/data was renamed, deleted or replaced while/) };
const page = 'x'.repeat(10_000);

/** Writes until the store has sealed segments, so that compaction has work to do. */
async function overwrite(store: LogStore, value: string, turns = 6): Promise<void> {
  for (let turn = 0; turn < turns; turn++) {
    await Promise.all(Array.from({ length: 20 }, (_, id) => store.put(`job/${id}`, value + page)));
  }
}

/** Deletes a directory whose store may be creating files in it. */
async function remove(directory: string): Promise<void> {
  const doomed = join(root, 'doomed');
  await rename(directory, doomed);
  await rm(doomed, { recursive: true, maxRetries: 10 });
}

async function contentOf(directory: string): Promise<Map<string, string>> {
  const names = (await readdir(directory)).filter((name) => !name.startsWith('lock')).sort();
  const content = new Map<string, string>();
  for (const name of names) content.set(name, await readFile(join(directory, name), 'latin1'));
  return content;
}

/** Everything that a store does by itself or when asked to, which changes files by name. */
async function doEverything(store: LogStore): Promise<void> {
  const calls = [
    () => overwrite(store, 'new'),
    () => store.del('job/1'),
    () => store.put('job/2', 'new', { durability: 'none' }),
    () => store.compact(),
    () => store.verify(),
    () => store.clear(),
    () => store.close(),
  ];
  for (const call of calls) await call().catch(() => undefined);
}

describe('a directory that has taken the place of an open store stays as it is', () => {
  it.each(['renamed', 'deleted'])('after the old one was %s', async (how) => {
    const backup = join(root, 'backup');
    const options = { segmentSize: 65_536, compaction: { automatic: false } };
    const store = await LogStore.open(data, options);
    await overwrite(store, 'old');
    await store.backup(backup);
    await overwrite(store, 'newer');
    if (how === 'renamed') await rename(data, join(root, 'moved'));
    else await remove(data);
    await LogStore.restore(backup, data);
    const before = await contentOf(data);
    await doEverything(store);
    expect(await contentOf(data)).toEqual(before);
    await using restored = await LogStore.open(data);
    expect(Buffer.from(restored.getSync('job/3')!).toString()).toBe(`old${page}`);
    expect((await restored.verify()).damage).toEqual([]);
  });

  it('while a thread compacts the old one', async () => {
    // Only the built package has a thread.
    const built = new URL('../../dist/index.js', import.meta.url).href;
    const { LogStore } = (await import(built)) as typeof import('../../src/index.js');
    const store = await LogStore.open(data, { segmentSize: 65_536 });
    const copy = join(root, 'copy');
    await overwrite(store, 'old', 20);
    await store.backup(copy);
    await overwrite(store, 'newer', 20);
    const before = await contentOf(copy);
    const compacted = store.compact().catch(() => undefined);
    await rename(data, join(root, 'moved'));
    await rename(copy, data);
    await compacted;
    await doEverything(store);
    expect(await contentOf(data)).toEqual(before);
  });

  it('if a test forgets to close its store, and the next one begins anew', async () => {
    const forgotten = await LogStore.open(data, { segmentSize: 65_536 });
    await overwrite(forgotten, 'old');
    await remove(data);
    await using next = await LogStore.open(data, { segmentSize: 65_536 });
    await overwrite(next, 'next');
    await doEverything(forgotten);
    expect(next.stats().keys).toBe(20);
    expect((await next.verify()).damage).toEqual([]);
    await next.compact();
    expect(Buffer.from(next.getSync('job/1')!).toString()).toBe(`next${page}`);
  });
});

describe('a write into a directory that is gone fails at once, and says so', () => {
  it.each(['flush', 'none'] as const)('with durability %s', async (durability) => {
    const store = await LogStore.open(data, { durability });
    await store.put('a', '1');
    await rename(data, join(root, 'moved'));
    // Writes that do not wait for the disk notice it within 10 ms.
    const since = performance.now();
    const write = () => store.put('a', '2');
    while (durability === 'none' && performance.now() - since < 11) await write().catch(() => {});
    await expect(write()).rejects.toMatchObject(GONE);
    await expect(store.update('a', () => '3')).rejects.toMatchObject(GONE);
    expect(Buffer.from(store.getSync('a')!).toString()).toMatch(/1|2/);
    await store.close();
    expect(await readdir(root)).toEqual(['moved']);
    await using moved = await LogStore.open(join(root, 'moved'));
    expect(moved.stats().keys).toBe(1);
  });

  it('also if an empty directory, or a copy, has its name', async () => {
    for (const replace of [
      () => mkdir(data),
      () => cp(join(root, '1'), data, { recursive: true }),
    ]) {
      const store = await LogStore.open(data);
      await store.put('a', '1');
      await rename(data, join(root, `${(await readdir(root)).length}`));
      await replace();
      await expect(store.put('a', '2')).rejects.toMatchObject(GONE);
      await store.close();
    }
  });
});

describe.each(['flush', 'none'] as const)('with durability %s, writes fail', (durability) => {
  // Without flushes, the lookup of the key can miss the file before the next check does.
  const LOST = { message: expect.stringMatching(/\.segment( was renamed, deleted or|: ENOENT)/) };
  const replace = async (path: string): Promise<void> => {
    await cp(path, join(root, 'copy'));
    await rename(join(root, 'copy'), path);
  };

  it.each([
    ['all files are deleted', '', rm],
    ['the segment is deleted', '.segment', rm],
    ['copies replace the files, as rsync does it', '', replace],
  ])('if the directory stays and %s', async (_name, ending, change) => {
    await using store = await LogStore.open(data, { durability });
    await store.put('a', '1');
    await store.flush();
    const names = (await readdir(data)).filter((name) => name.endsWith(ending));
    for (const name of names) await change(join(data, name));
    const since = performance.now();
    const write = () => store.put('a', '2');
    while (durability === 'none' && performance.now() - since < 11) await write().catch(() => {});
    await Promise.all(
      Array.from({ length: 50 }, () => expect(write()).rejects.toMatchObject(LOST)),
    );
  });
});

it('reads go on in the directory that the store has opened, whatever its name is', async () => {
  // More files than are kept open.
  const keys = Array.from({ length: 200 }, (_, id) => `key ${id}`);
  const fill = async (value: string): Promise<LogStore> => {
    const store = await LogStore.open(data, { segmentSize: 4_096 });
    await Promise.all(keys.map((key) => store.put(key, value.padEnd(3_000))));
    return store;
  };
  const store = await fill('old');
  await rename(data, join(root, 'moved'));
  const other = await fill('new');
  for (const key of keys) expect(Buffer.from(store.getSync(key)!).toString().trim()).toBe('old');
  await store.close();
  await other.close();
});
