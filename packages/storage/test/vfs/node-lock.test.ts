// @module-tag long

import { execFileSync } from 'node:child_process';
import { pbkdf2 } from 'node:crypto';
import fs, { closeSync, existsSync, openSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { nativeStatus } from '../../src/index.js';
import { holderOf, NodeVfs } from '../../src/internal.js';
import { nativeBinding } from '../../src/native/native.js';
import { nativePath } from '../../src/native/native-path.js';
import { Child, hasContainers } from '../support/child.js';

let directory: string;
const vfs = new NodeVfs();

beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
});

const lockFile = () => join(directory, 'lock');

async function writeHolder(changes: object): Promise<void> {
  const lock = await vfs.lock(directory);
  const mine = JSON.parse(await readFile(lockFile(), 'utf8'));
  await lock.release();
  await writeFile(lockFile(), JSON.stringify({ ...mine, ...changes }));
}

async function expectLockable(): Promise<void> {
  const lock = await vfs.lock(directory);
  expect(JSON.parse(await readFile(lockFile(), 'utf8')).pid).toBe(process.pid);
  await lock.release();
  expect(await readdir(directory)).toEqual([]);
}

it('lets a call in progress finish before the directory is closed', async () => {
  await writeFile(join(directory, 'old'), '');
  const lock = await vfs.lock(directory);
  // The rename waits until a thread of the pool is free.
  const busy = Array.from({ length: 16 }, () => promisify(pbkdf2)('a', 'b', 100_000, 64, 'sha512'));
  const renamed = vfs.rename(join(directory, 'old'), join(directory, 'new'));
  await Promise.all([lock.release(), renamed, ...busy]);
  expect(await readdir(directory)).toEqual(['new']);
});

describe.skipIf(process.platform === 'win32')(
  'something else in the place of the lock file',
  () => {
    it.each<[string, () => unknown]>([
      ['a link without a target', () => fs.symlinkSync(join(directory, 'gone/lock'), lockFile())],
      ['a link to itself', () => fs.symlinkSync('lock', lockFile())],
      ['a named pipe', () => execFileSync('mkfifo', [lockFile()])],
    ])('is replaced: %s', async (_, create) => {
      create();
      expect(await holderOf(directory)).toBeUndefined();
      await expectLockable();
    });
  },
);

it.skipIf(process.platform === 'win32')('refuses to wait for a named pipe', () => {
  const path = join(directory, 'manifest');
  execFileSync('mkfifo', [path]);
  expect(() => vfs.openSync(path, { readOnly: true })).toThrow(`${path}: it is a named pipe`);
});

/** Without and with the addon. The tests themselves run in both modes. */
const modes = existsSync(nativePath()) ? ['0', 'require'] : ['0'];

describe('the lock of a directory', () => {
  it.each(modes)(
    'excludes a process with another DLE_NATIVE, if the holder has the mode %s',
    async (mode) => {
      const environment = { DLE_NATIVE: mode };
      const child = await Child.startIn(environment, 'holder.mjs', directory);
      const refused = {
        code: 'DLE_LOCKED',
        message: expect.stringContaining(`process ${child.pid} on ${hostname()}`),
      };
      await expect(vfs.lock(directory)).rejects.toMatchObject(refused);
      await child.kill();
      const lock = await vfs.lock(directory);
      await expect(vfs.lock(directory)).rejects.toMatchObject({ code: 'DLE_LOCKED' });
      const other = Child.startIn(environment, 'holder.mjs', directory);
      await expect(other).rejects.toThrow(`process ${process.pid} on`);
      await lock.release();
      await (await Child.startIn(environment, 'holder.mjs', directory)).kill();
    },
  );

  it.runIf(nativeStatus().loaded)(
    'is a kernel lock on the directory (needs a C compiler)',
    async () => {
      const native = nativeBinding()!;
      const descriptor = openSync(directory, 'r');
      expect(native.lockFile(descriptor)).toBe(0);
      await expect(vfs.lock(directory)).rejects.toMatchObject({
        code: 'DLE_LOCKED',
        message: expect.stringContaining('in use by another process'),
      });
      expect(await readdir(directory)).toEqual([]);
      closeSync(descriptor);
      const lock = await vfs.lock(directory);
      const another = openSync(directory, 'r');
      expect(native.lockFile(another)).not.toBe(0);
      await lock.release();
      expect(native.lockFile(another)).toBe(0);
      closeSync(another);
      await expectLockable();
    },
  );

  it('excludes other processes, names the holder, and is free when the holder is killed', async () => {
    const child = await Child.start('holder.mjs', directory);
    await expect(vfs.lock(directory)).rejects.toMatchObject({
      code: 'DLE_LOCKED',
      retryable: true,
      message: expect.stringContaining(`process ${child.pid} on ${hostname()}`),
    });
    expect(await holderOf(directory)).toMatchObject({ pid: child.pid });
    await child.kill();
    expect(await holderOf(directory)).toBeUndefined();
    const lock = await vfs.lock(directory);
    await expect(Child.start('holder.mjs', directory)).rejects.toThrow(
      new RegExp(`DLE_LOCKED|process ${process.pid} on`),
    );
    await lock.release();
  });

  it('is free after its release, and leaves no file', async () => {
    await expectLockable();
    await expectLockable();
  });

  it('is taken over if the holder has ended, is from an earlier boot, or its pid was reused', async () => {
    // Higher than all pids on Linux.
    await writeHolder({ pid: 2 ** 22 + 1 });
    await expectLockable();
    await writeHolder({ pid: process.ppid, bootId: 'another' });
    await expectLockable();
    await writeHolder({ pid: process.ppid, startTime: '1' });
    await expectLockable();
    // A file without a pid namespace, also that of another container.
    const told = { hostname: undefined, pidNamespace: undefined, inode: undefined };
    const old = { ...told, guards: undefined, id: undefined, host: hostname() };
    await writeHolder({ ...old, pid: 2 ** 22 + 1 });
    await expectLockable();
    await writeHolder({ ...old, host: 'elsewhere', pid: 1 });
    await expectLockable();
  });

  it('is taken over if the lock file is invalid', async () => {
    for (const content of ['', 'null', '{}', '{"pid":1', '{"pid":"x","host":"y"}']) {
      await writeFile(lockFile(), content);
      await expectLockable();
    }
  });

  it('is taken over from another host name, because each container has its own', async () => {
    await writeHolder({ host: 'elsewhere', hostname: 'elsewhere' });
    await expectLockable();
    // The machine was restarted as well.
    await writeHolder({ host: 'elsewhere', hostname: 'elsewhere', bootId: 'another' });
    await expectLockable();
  });

  it('is not taken over from a process of another machine, because that may be running', async () => {
    await writeHolder({ host: 'elsewhere', hostname: 'elsewhere', bootId: 'another' });
    const real = fs.statfsSync(directory);
    vi.spyOn(fs, 'statfsSync').mockReturnValue(Object.assign(real, { type: 0x6969 }));
    syncBuiltinESMExports();
    try {
      await expect(vfs.lock(directory)).rejects.toMatchObject({
        code: 'DLE_LOCKED',
        message: expect.stringMatching(/on elsewhere; .*remove .*lock$/),
      });
      expect(JSON.parse(await readFile(lockFile(), 'utf8')).host).toBe('elsewhere');
    } finally {
      vi.restoreAllMocks();
      syncBuiltinESMExports();
    }
  });

  it.each(modes)(
    'excludes other containers, and is free for them when its own is killed, in mode %s',
    async (mode) => {
      if (!hasContainers()) return;
      const environment = { DLE_NATIVE: mode };
      const open = () => Child.startInContainer(environment, 'holder.mjs', directory);
      const first = await open();
      await expect(open()).rejects.toThrow(/DLE_LOCKED|in use by process \d+ on container-/);
      await expect(vfs.lock(directory)).rejects.toMatchObject({ code: 'DLE_LOCKED' });
      await first.kill();
      await (await open()).kill();
    },
  );

  it('is taken over by exactly one of many containers', async () => {
    if (!hasContainers()) return;
    const open = () => Child.startInContainer({ DLE_NATIVE: '0' }, 'holder.mjs', directory);
    await (await open()).kill();
    const tries = await Promise.allSettled([open(), open(), open()]);
    const holders = tries.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
    expect(holders).toHaveLength(1);
    await holders[0]!.kill();
  });

  it('reports that this process holds it, also before the lock file exists', async () => {
    const self = {
      code: 'DLE_LOCKED',
      message: expect.stringMatching(/open already in this process .*close it/),
    };
    const tries = await Promise.allSettled([vfs.lock(directory), vfs.lock(directory)]);
    expect(tries).toContainEqual({ status: 'rejected', reason: expect.objectContaining(self) });
    await expect(vfs.lock(directory)).rejects.toMatchObject(self);
    for (const each of tries) if (each.status === 'fulfilled') await each.value.release();
  });

  it('allows many readers, and no writer beside them', async () => {
    const readers = await Promise.all([1, 2].map(() => vfs.lock(directory, { shared: true })));
    for (const reader of readers) {
      await expect(vfs.lock(directory)).rejects.toMatchObject({ code: 'DLE_LOCKED' });
      await reader.release();
    }
    const writer = await vfs.lock(directory);
    const refused = vfs.lock(directory, { shared: true });
    await expect(refused).rejects.toMatchObject({ code: 'DLE_LOCKED' });
    await writer.release();
    expect(await readdir(directory)).toEqual([]);
  });

  it('works with the lock file alone if sockets are not available', async () => {
    const child = await Child.start('holder.mjs', directory);
    // Another directory with the same lock file. Its socket name is free.
    const copy = await mkdtemp(join(tmpdir(), 'dle-lock-'));
    await writeFile(join(copy, 'lock'), await readFile(lockFile()));
    await expect(vfs.lock(copy)).rejects.toMatchObject({
      code: 'DLE_LOCKED',
      message: expect.stringContaining(`process ${child.pid}`),
    });
    await child.kill();
    await (await vfs.lock(copy)).release();
    await rm(copy, { recursive: true });
  });
});
