import { mkdir, readdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';

let root: string;
beforeEach(() => {
  root = temporaryFolder(onTestFinished);
});

it('the root of a new ext4 volume can hold a store, a backup and a restored store', async () => {
  const volume = async (name: string): Promise<string> => {
    await mkdir(join(root, name, 'lost+found'), { recursive: true });
    return join(root, name);
  };
  await using store = await LogStore.open(await volume('data'));
  await store.put('a', '1');
  const backup = await volume('backup');
  for (let times = 0; times < 2; times++) await store.backup(backup);
  await LogStore.restore(backup, await volume('restored'));
  await using restored = await LogStore.open(join(root, 'restored'));
  expect(restored.has('a')).toBe(true);
  expect(await readdir(backup)).toContain('lost+found');
});

it('a link to a disk that is not mounted is reported, and no empty store takes its place', async () => {
  const link = join(root, 'data');
  await symlink(join(root, 'disk'), link);
  const gone = { message: expect.stringMatching(/data is a link to .*disk, which does not exist/) };
  for (const use of [
    () => LogStore.open(link),
    () => LogStore.open(join(link, 'shop')),
    () => LogStore.open(link, { readOnly: true }),
    () => LogStore.repair(link),
    () => LogStore.restore(link, join(root, 'restored')),
  ]) {
    await expect(use()).rejects.toMatchObject(gone);
  }
  expect(await readdir(root)).toEqual(['data']);
});
