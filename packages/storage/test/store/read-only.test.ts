// @module-tag long

import { spawnSync } from 'node:child_process';
import { chmodSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from '@dle/common';
import { rounds, temporaryFolder, testSeeds } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';
import { Child } from '../support/child.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';
import { WriteModel } from '../support/write-model.js';

let root: string;

beforeEach(() => {
  root = temporaryFolder(onTestFinished);
});

/** Returns all names in the directory with the content and time of each file. */
function contentOf(directory: string): object[] {
  return readdirSync(directory).map((name) => {
    const path = join(directory, name);
    return { name, changed: statSync(path).ctimeMs, bytes: readFileSync(path) };
  });
}

const textOf = (value: Uint8Array): string => Buffer.from(value).toString().trim();

async function fill(directory: string): Promise<void> {
  const store = await LogStore.open(directory, { segmentSize: 65_536 });
  for (let i = 0; i < 300; i++) await store.put(`k${i % 100}`, 'x'.repeat(1_000));
  await store.close();
}

describe('a read-only store', () => {
  it('can be read by several processes at once, and writes nothing', async () => {
    await fill(root);
    const before = contentOf(root);
    const stores = await Promise.all([1, 2].map(() => LogStore.open(root, { readOnly: true })));
    for (const store of stores) {
      expect(store.getSync('k7')).toHaveLength(1_000);
      expect(store.getView('k8')).toHaveLength(1_000);
      expect(await store.get('k9')).toHaveLength(1_000);
      expect(await store.keys().all()).toHaveLength(100);
      expect(store.stats()).toMatchObject({ keys: 100, poisoned: false });
      expect((await store.verify()).damage).toEqual([]);
      const refused = { code: 'DLE_READ_ONLY', effect: 'none' };
      await expect(store.put('a', 'b')).rejects.toMatchObject(refused);
      await expect(store.del('k1')).rejects.toMatchObject(refused);
      await expect(store.batch([{ type: 'del', key: 'k1' }])).rejects.toMatchObject(refused);
      await expect(store.clear()).rejects.toMatchObject(refused);
      await expect(store.compact()).rejects.toMatchObject(refused);
      await store.flush();
      await store.close();
    }
    expect(contentOf(root)).toEqual(before);
  });

  it.each([
    ['writing', []],
    ['compacting', ['compacting']],
  ])('shows the writes of another process that is %s', async (_, how) => {
    const writer = () => Child.start('writer.mjs', root, '65536', 'flush', ...how);
    const model = new WriteModel();
    let child = await writer();
    await child.saysMoreThan(50);
    await using store = await LogStore.open(root, { readOnly: true });
    for (let round = 1; round <= 8; round++) {
      if (round % 4 === 0) {
        await child.kill();
        // The reader does not keep the next writer out.
        child = await writer();
        await child.saysMoreThan(2);
      }
      const acknowledged = child.lines.findLast((line) => /^\d+$/.test(line));
      await store.refresh();
      model.check(store, Number(acknowledged ?? 0));
      const { damage, harmless } = await store.verify();
      expect(damage).toEqual([]);
      // A kill can cut a write short, which leaves harmless remains.
      expect(harmless.length).toBeLessThanOrEqual(Math.floor(round / 4));
    }
    const copy = join(root, 'copy');
    await store.backup(copy);
    await using restored = await LogStore.open(copy);
    model.check(restored, store.stats().lastIndex);
    await child.kill();
  });

  it('keeps the state of open snapshots and iterators when it is refreshed', async () => {
    await using writer = await LogStore.open(root, { segmentSize: 4_096 });
    const put = async (value: string) => {
      for (let key = 0; key < 100; key++) await writer.put(`k${key}`, value.padEnd(500));
    };
    await put('1');
    await using store = await LogStore.open(root, { readOnly: true });
    const snapshot = store.snapshot();
    const values = store.values();
    await put('2');
    await writer.compact();
    expect(textOf(store.getSync('k1')!)).toBe('1');
    await store.refresh();
    expect(textOf(store.getSync('k1')!)).toBe('2');
    expect(textOf((await store.get('k1', { snapshot }))!)).toBe('1');
    expect(textOf(store.getSync('k1', { snapshot })!)).toBe('1');
    expect(store.has('k1', { snapshot })).toBe(true);
    expect(await store.keys({ snapshot }).all()).toHaveLength(100);
    expect(new Set((await values.all()).map(textOf))).toEqual(new Set(['1']));
    snapshot.close();
    // Nothing holds the earlier state any more.
    expect(() => store.getSync('k1', { snapshot })).toThrow('the snapshot is closed');
  });

  it('can be opened after its process was killed, also during a compaction', async () => {
    for (const seed of testSeeds(rounds(20))) {
      const machine = new Machine(seed);
      const store = await openStore(machine);
      const acknowledged = new Map<string, string>();
      machine.vfs.plan({ killAtOperation: 150 + (1 + (seed % 40)) * 40 });
      try {
        for (let i = 0; ; i++) {
          await store.put(`k${i % 20}`, `${i}`.padEnd(300));
          acknowledged.set(`k${i % 20}`, `${i}`.padEnd(300));
          if (i % 50 === 49) await store.compact();
        }
      } catch {
        // Its pending work ends while the machine is down.
        await store.close().catch(() => undefined);
        machine.vfs.restart();
      }
      const { vfs } = machine;
      const content = () => vfs.paths.map((path) => [path, crc32(vfs.contentOf(path))]);
      const before = content();
      const read = await openStore(machine, { readOnly: true });
      for (const key of acknowledged.keys()) expect(read.has(key)).toBe(true);
      expect((await read.verify()).damage).toEqual([]);
      await read.close();
      expect(content()).toEqual(before);
    }
  });

  it('must exist and be complete', async () => {
    const missing = LogStore.open(join(root, 'none'), { readOnly: true });
    await expect(missing).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
    expect(readdirSync(root)).toEqual([]);
    const machine = new Machine(1);
    const store = await openStore(machine, { compaction: { automatic: false } });
    for (let i = 0; i < 30; i++) await store.put(`k${i}`, 'x'.repeat(1_000));
    await store.close();
    await machine.vfs.unlink(join(DIRECTORY, '0000000000000002.segment'));
    await expect(openStore(machine, { readOnly: true })).rejects.toMatchObject({
      code: 'DLE_CORRUPT',
      message: expect.stringContaining('repair'),
    });
  });

  it('can be on a read-only disk, also for the commands that read', async () => {
    await fill(root);
    const program = join(import.meta.dirname, '../../bin/dle-store.js');
    const within = `mount --bind "$0" "$0" && mount -o remount,ro,bind "$0" && exec "$@"`;
    const words = [process.execPath, program, root, 'scan', '--show', 'count'];
    const { stdout, stderr } = spawnSync('unshare', [
      '--mount',
      'bash',
      '-c',
      within,
      root,
      ...words,
    ]);
    // Only root can mount such a disk.
    if (process.getuid?.() === 0) expect(`${stderr}${stdout}`).toBe('100\n');
  });
});

it('new files are accessible only to their owner, with any umask, and existing modes stay', async () => {
  const modes = (directory: string) =>
    readdirSync(directory).map((name) =>
      (statSync(join(directory, name)).mode & 0o777).toString(8),
    );
  for (const umask of ['0', '777']) {
    const directory = join(root, umask, 'data');
    const child = await Child.start('masked.mjs', umask, directory);
    expect((statSync(directory).mode & 0o777).toString(8)).toBe('700');
    expect(new Set(modes(directory))).toEqual(new Set(['600']));
    await child.kill();
    // The group may read this directory.
    chmodSync(directory, 0o750);
    for (const name of readdirSync(directory)) chmodSync(join(directory, name), 0o640);
    await fill(directory);
    expect((statSync(directory).mode & 0o777).toString(8)).toBe('750');
    expect(new Set(modes(directory))).toEqual(new Set(['640']));
  }
});
