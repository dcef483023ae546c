// @module-tag long

import { existsSync, statSync } from 'node:fs';
import { link, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { isDleError } from '@dle/common';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore, type LogStoreOptions } from '../../src/index.js';
import { NodeVfs } from '../../src/vfs/node-vfs.js';
import { OPTIONS } from '../support/compacting.js';
import { DISK } from '../support/disk.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { pairsOf } from '../support/pairs.js';

/** A directory on another disk than the temporary directory. Undefined if there is none. */
const OTHER_DISK = [DISK, '/dev/shm'].find(
  (path) => existsSync(path) && statSync(path).dev !== statSync(tmpdir()).dev,
);

let root = '';
let model: Map<string, string>;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'dle-backup-'));
  model = new Map();
});
afterEach(() => rm(root, { recursive: true }));

const place = (name: string): string => join(root, name);

function open(name: string, options: LogStoreOptions = {}): Promise<LogStore> {
  const quiet = { ...OPTIONS, idleFlushMs: 60_000 };
  return LogStore.open(place(name), { ...quiet, ...options });
}

/** Does the writes `from` to `to` and notes each in `model` when it is acknowledged. */
async function write(store: LogStore, from: number, to: number): Promise<void> {
  for (let n = from; n < to; n++) {
    const key = `key ${(n * 7_919) % 211}`;
    if (n % 5 === 4) {
      await store.del(key);
      model.delete(key);
    } else {
      const value = `${n}`.padEnd(60 + (n % 90), '.');
      await store.put(key, value);
      model.set(key, value);
    }
  }
}

/** Opens and verifies a store or a backup. Returns its pairs. */
async function contentOf(name: string): Promise<Map<string, string>> {
  const store = await open(name);
  try {
    expect((await store.verify()).damage).toEqual([]);
    return await pairsOf(store);
  } finally {
    await store.close();
  }
}

describe('a backup', () => {
  it('has the state at the call, during writes and compaction', async () => {
    const store = await open('store');
    await write(store, 0, 900);
    const compacting = store.compact();
    for (let round = 0; round < 6; round++) {
      const expected = new Map(model);
      const index = store.appliedIndex;
      const making = store.backup(place(`backup ${round}`));
      await write(store, 900 + round * 200, 1_100 + round * 200);
      if (round === 2) await compacting;
      if (round > 2) await store.compact();
      const report = await making;
      expect(report.index).toBe(index);
      expect(report.keptFiles).toBe(0);
      expect(report.copiedFiles).toBe(report.files);
      expect(await contentOf(`backup ${round}`)).toEqual(expected);
    }
    await store.close();
  });

  it('keeps the sealed files at the next backup', async () => {
    const store = await open('store');
    await write(store, 0, 400);
    await store.compact();
    await write(store, 400, 800);
    // Wait for the hint files.
    await store.verify();
    const first = await store.backup(place('backup'));
    const { copiedFiles, files } = first;
    expect(copiedFiles).toBe(files);
    expect(await new NodeVfs().list(place('backup'))).toHaveLength(files);
    const again = await store.backup(place('backup'));
    expect(again).toMatchObject({ files, copiedFiles: 0, keptFiles: files });
    await write(store, 800, 1_000);
    const expected = new Map(model);
    const third = await store.backup(place('backup'));
    expect(third.keptFiles).toBeGreaterThan(5);
    expect(third.copiedFiles).toBeGreaterThan(1);
    await store.compact();
    expect(await contentOf('backup')).toEqual(expected);
    // Opening the backup has created new files in it. The next backup deletes them.
    const last = await store.backup(place('backup'));
    expect(await new NodeVfs().list(place('backup'))).toHaveLength(last.files);
    await store.close();
    expect(await contentOf('backup')).toEqual(model);
    expect(await contentOf('store')).toEqual(model);
  });

  /** Backs up a store with a sorted table, and returns the name of that table. */
  async function backedUp(store: LogStore): Promise<string> {
    await write(store, 0, 400);
    await store.compact();
    await store.backup(place('backup'));
    return (await readdir(place('backup'))).find((name) => name.endsWith('.sorted'))!;
  }

  async function damage(path: string): Promise<void> {
    const bytes = await readFile(path);
    await writeFile(path, bytes.fill(0xa5, 100, 300), { flag: 'r+' });
  }

  it.each([
    ['its own files', undefined],
    ['hard links', link],
    ['symbolic links', symlink],
  ])('that had %s is not damaged together with its store', async (_, makeLink) => {
    const store = await open('store');
    const table = await backedUp(store);
    if (makeLink !== undefined) {
      await rm(join(place('backup'), table));
      await makeLink(join(place('store'), table), join(place('backup'), table));
      expect((await store.backup(place('backup'))).copiedFiles).toBeGreaterThan(0);
    }
    await store.close();
    await damage(join(place('store'), table));
    await LogStore.restore(place('backup'), place('restored'));
    expect(await contentOf('restored')).toEqual(model);
  });

  it('is not overwritten with the damage of its store', async () => {
    const store = await open('store');
    const table = await backedUp(store);
    await damage(join(place('store'), table));
    await expect(store.backup(place('backup'))).rejects.toMatchObject({
      code: 'DLE_CORRUPT',
      details: { file: join(place('store'), table) },
    });
    await store.close();
    await LogStore.restore(place('backup'), place('restored'));
    expect(await contentOf('restored')).toEqual(model);
  });

  it.skipIf(OTHER_DISK === undefined)(
    'copies all files to another disk (needs a second disk)',
    async () => {
      const other = await mkdtemp(join(OTHER_DISK!, 'dle-backup-'));
      onTestFinished(() => rm(other, { recursive: true }));
      const backup = join(other, 'backup');
      const store = await open('store');
      await write(store, 0, 600);
      await store.compact();
      await write(store, 600, 900);
      await store.verify();
      const first = await store.backup(backup);
      expect(first).toMatchObject({ keptFiles: 0, copiedFiles: first.files });
      const names = await new NodeVfs().list(backup);
      expect(names).toHaveLength(first.files);
      // The next backup copies only the changed files.
      await write(store, 900, 910);
      const again = await store.backup(backup);
      expect(again.keptFiles).toBeGreaterThan(first.files - 4);
      await store.close();
      await LogStore.restore(backup, place('restored'));
      expect(await contentOf('restored')).toEqual(model);
    },
  );

  it('can be repeated after the disk was full at any step', async () => {
    const machine = new Machine();
    const options = { ...OPTIONS, idleFlushMs: 60_000 };
    const store = await LogStore.open(DIRECTORY, options, machine);
    await write(store, 0, 60);
    await store.compact();
    await write(store, 60, 120);
    await store.verify();
    let refused = 0;
    for (let room = 0; ; room += 500) {
      machine.vfs.capacityBytes = machine.vfs.usedBytes + room;
      const made = await store.backup('/backup').catch((thrown: unknown) => thrown);
      machine.vfs.capacityBytes = Number.POSITIVE_INFINITY;
      await write(store, 120 + room, 121 + room);
      if (!isDleError(made, 'DLE_DISK_FULL')) {
        expect(made).toMatchObject({ files: expect.any(Number) });
        break;
      }
      refused++;
      // The disk had no space even for the marker.
      if ((await machine.vfs.list('/backup')).length === 0) continue;
      await expect(LogStore.open('/backup', options, machine)).rejects.toThrow(/unfinished backup/);
    }
    expect(refused).toBeGreaterThan(2);
    await store.backup('/backup');
    await store.close();
    const copy = await LogStore.open('/backup', options, machine);
    expect((await copy.verify()).damage).toEqual([]);
    expect(await pairsOf(copy)).toEqual(model);
    await copy.close();
  });

  it('is complete if some hint files are missing', async () => {
    const machine = new Machine();
    const options = { ...OPTIONS, idleFlushMs: 60_000 };
    const store = await LogStore.open(DIRECTORY, options, machine);
    await write(store, 0, 100);
    await store.verify();
    await store.close();
    const segments = (await machine.segments()).map((path) => basename(path, '.segment'));
    expect(segments.length).toBeGreaterThan(4);
    for (const missing of [[0], [1, 3], [0, 2, 3]]) {
      const names = missing.map((place) => `${segments[place]}.directory`);
      for (const name of names) machine.vfs.unlinkSync(join(DIRECTORY, name));
      machine.vfs.unwritable = (path) => names.some((name) => path.includes(name));
      const damaged = await LogStore.open(DIRECTORY, options, machine);
      expect((await damaged.verify()).damage).toEqual([]);
      await damaged.backup('/backup');
      machine.vfs.unwritable = undefined;
      await damaged.close();
      const copy = await LogStore.open('/backup', options, machine);
      expect(await pairsOf(copy)).toEqual(model);
      await copy.close();
      // Rebuild the hint files.
      const whole = await LogStore.open(DIRECTORY, options, machine);
      await whole.verify();
      await whole.close();
    }
  });

  it('cannot be opened after an abort, and continues at the next call', async () => {
    const store = await open('store');
    await write(store, 0, 900);
    const controller = new AbortController();
    const onProgress = ({ doneBytes, totalBytes }: { doneBytes: number; totalBytes: number }) => {
      if (doneBytes > totalBytes / 2) controller.abort(new Error('enough'));
    };
    const { signal } = controller;
    const making = store.backup(place('backup'), { signal, onProgress });
    await expect(making).rejects.toThrow('enough');
    await expect(open('backup')).rejects.toThrow(/unfinished backup: run the backup again/);
    await expect(open('backup', { replicated: true })).rejects.toThrow(/unfinished backup/);
    const report = await store.backup(place('backup'));
    expect(report.keptFiles).toBeGreaterThan(5);
    expect(report.copiedFiles).toBeGreaterThan(5);
    await store.close();
    await expect(store.backup(place('backup'))).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    expect(await contentOf('backup')).toEqual(model);
  });

  it('is aborted when the store is closed', async () => {
    const store = await open('store');
    await write(store, 0, 400);
    const making = store.backup(place('backup'));
    const outcome = expect(making).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    await store.close();
    await outcome;
  });

  it('refuses a directory with other files, and names the first of them', async () => {
    const store = await open('store');
    const other = await open('other');
    await write(store, 0, 50);
    await other.put('key', 'value');
    await expect(store.backup(place('store'))).rejects.toThrow(/of the store itself/);
    await expect(store.backup(place('other'))).rejects.toMatchObject({ code: 'DLE_LOCKED' });
    await other.close();
    const refused = await store.backup(place('other')).catch((thrown: unknown) => thrown);
    expect(isDleError(refused, 'DLE_INVALID_ARGUMENT')).toBe(true);
    expect(`${refused}`).toContain('0000000000000001.segment belongs to store');
    await store.backup(place('backup'));
    await writeFile(join(place('backup'), 'letter'), 'dear');
    await expect(store.backup(place('backup'))).rejects.toThrow(/letter is not part of a backup/);
    await store.close();
    const again = await open('other');
    expect(await pairsOf(again)).toEqual(new Map([['key', 'value']]));
    await again.close();
    const replicated = await open('member', { replicated: true });
    await expect(replicated.backup(place('backup of member'))).rejects.toMatchObject({
      code: 'DLE_INVALID_ARGUMENT',
    });
    await replicated.close();
  });

  it('cannot be opened if its last writes are damaged', async () => {
    const store = await open('store');
    await write(store, 0, 20);
    await store.backup(place('backup'));
    await store.close();
    const vfs = new NodeVfs();
    const names = await vfs.list(place('backup'));
    const last = names
      .filter((name) => name.endsWith('.segment'))
      .sort()
      .at(-1)!;
    const file = vfs.openSync(join(place('backup'), last));
    const at = file.size() - 100;
    const byte = new Uint8Array(1);
    file.readSync(byte, at);
    file.writeSync([Uint8Array.of(byte[0]! ^ 1)], at);
    await file.close();
    await expect(open('backup')).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
  });
});
