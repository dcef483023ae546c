// @module-tag long

import { execFileSync } from 'node:child_process';
import { pbkdf2 } from 'node:crypto';
import fs, { closeSync, existsSync, openSync } from 'node:fs';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { nativeStatus } from '../../src/index.js';
import { holderOf, NodeVfs, startTime } from '../../src/internal.js';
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
  const busy = Array.from({ length: 8 }, () => promisify(pbkdf2)('a', 'b', 50_000, 64, 'sha512'));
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

/** Replaces a function of `node:fs` until the test ends. */
function pretend<Name extends 'statfsSync' | 'writeFileSync'>(
  name: Name,
  fake: () => unknown,
): void {
  vi.spyOn(fs, name as 'statfsSync').mockImplementation(fake as never);
  syncBuiltinESMExports();
  onTestFinished(stopPretending);
}

function stopPretending(): void {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
}

const onNfs = () => pretend('statfsSync', () => ({ type: 0x6969 }));
const onFullDisk = () =>
  pretend('writeFileSync', () => {
    throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  });

async function expectRefusedWithFile(): Promise<void> {
  const before = await readFile(lockFile(), 'utf8');
  for (const shared of [false, true]) {
    await expect(vfs.lock(directory, { shared })).rejects.toMatchObject({
      code: 'DLE_LOCKED',
      message: expect.stringContaining(`remove ${lockFile()}`),
    });
  }
  expect(await readFile(lockFile(), 'utf8')).toBe(before);
}

describe.runIf(process.platform === 'linux')('a folder that several kernels share', () => {
  const other = { bootId: 'another', since: 1 };
  const elsewhere = { ...other, host: 'elsewhere', hostname: 'elsewhere' };

  it.each<[string, object, boolean]>([
    ['the host from its virtual machine', { ...elsewhere, isLocal: false }, true],
    ['the host from a virtual machine of its name', { ...other, isLocal: false }, true],
    ['a virtual machine from a host of its name', { ...other, isLocal: true }, false],
    ['one machine from another', { ...elsewhere, isLocal: false }, false],
    ['a machine from another of its name', { ...other, isLocal: false, machine: 1 }, false],
    ['a machine from its clone', { ...other, isLocal: false, since: Date.now() }, false],
    ['a machine from one without boot ids', { ...elsewhere, isLocal: false, bootId: '' }, false],
    ['a container through another mount', { pidNamespace: 'pid:[1]', isLocal: false }, true],
  ])('is not taken by %s', async (_, holder, isLocal) => {
    await writeHolder(holder);
    if (!isLocal) onNfs();
    await expectRefusedWithFile();
  });

  it('is not taken from another container because its socket was removed', async () => {
    await writeHolder({ pidNamespace: 'pid:[1]', guards: [], socket: 'lock.1.socket' });
    await expectRefusedWithFile();
  });

  it('is not taken from another machine because the disk is full', async () => {
    await writeHolder({ ...elsewhere, isLocal: false });
    onFullDisk();
    await expectRefusedWithFile();
  });

  it('is taken over from an earlier boot of the same machine', async () => {
    await writeHolder({ ...other, isLocal: false });
    onNfs();
    await expectLockable();
  });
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

  it('of a copy is not held by the process of the original', async () => {
    await writeHolder({ pid: process.ppid, startTime: startTime(process.ppid), inode: '1' });
    await expectLockable();
    // On a shared file system, the same directory may have another inode for each client.
    await writeHolder({
      pid: process.ppid,
      startTime: startTime(process.ppid),
      inode: '1',
      isLocal: false,
    });
    onNfs();
    await expect(vfs.lock(directory)).rejects.toThrow('or this is a copy');
  });

  it('is free for a container without the addon when a holder with it is killed', async () => {
    if (!hasContainers() || modes.length < 2) return;
    const takeOver = async (holder: Child): Promise<void> => {
      await holder.kill();
      await (await Child.startInContainer({ DLE_NATIVE: '0' }, 'holder.mjs', directory)).kill();
    };
    const addon = { DLE_NATIVE: 'require' };
    await takeOver(await Child.startInContainer(addon, 'holder.mjs', directory));
    await mkdir(join(directory, 'open'));
    await takeOver(await Child.startIn(addon, 'holder.mjs', directory));
  });

  it('excludes other containers although a full disk has refused the lock file', async () => {
    if (!hasContainers()) return;
    onFullDisk();
    const lock = await vfs.lock(directory);
    stopPretending();
    const other = Child.startInContainer({ DLE_NATIVE: '0' }, 'holder.mjs', directory);
    await expect(other).rejects.toThrow('in use by another process');
    await lock.release();
    expect(await readdir(directory)).toEqual([]);
  });

  it('leaves neither its file nor its socket after process.exit()', async () => {
    await mkdir(join(directory, 'open'));
    const program = `
      import { NodeVfs } from '${new URL('../../dist/vfs/node-vfs.js', import.meta.url)}';
      await new NodeVfs().lock(process.argv[1]);
      process.exit();`;
    execFileSync(process.execPath, ['--input-type=module', '-e', program, directory]);
    expect(await readdir(directory)).toEqual(['open']);
  });
});
