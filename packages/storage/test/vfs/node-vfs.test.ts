import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { NodeVfs } from '../../src/internal.js';
import { nativeBinding } from '../../src/native/native.js';
import { freeBytesOf } from '../../src/vfs/file-system.js';

const vfs = new NodeVfs();

afterEach(() => vi.restoreAllMocks());

const failure = (code: string) => Object.assign(new Error(code), { code });

it.runIf(process.platform === 'linux').each([
  ['2770', '2770', '660'],
  ['2775', '2770', '660'],
  ['2755', '700', '600'],
  ['777', '700', '600'],
])('below a directory of mode %s, directories get %s and files %s', async (parent, ...modes) => {
  const folder = temporaryFolder(onTestFinished);
  fs.chmodSync(folder, parent);
  const directory = join(folder, 'data', 'node-1');
  await vfs.makeDirectory(directory);
  await vfs.createSync(join(directory, 'file')).close();
  const modeOf = (path: string) => (fs.statSync(path).mode & 0o7777).toString(8);
  expect([directory, join(directory, 'file')].map(modeOf)).toEqual(modes);
});

describe('the flush of a directory', () => {
  it.each(['EINVAL', 'ENOTSUP', 'EPERM', 'EISDIR', 'EBADF'])(
    'succeeds if the file system does not support it: %s',
    async (code) => {
      const open = vi.spyOn(fs.promises, 'open').mockRejectedValue(failure(code));
      await vfs.syncDirectory(tmpdir());
      const close = vi.fn();
      const sync = vi.fn().mockRejectedValue(failure(code));
      open.mockResolvedValue({ sync, close } as unknown as fs.promises.FileHandle);
      await vfs.syncDirectory(tmpdir());
      expect(sync).toHaveBeenCalledOnce();
      expect(close).toHaveBeenCalledOnce();
    },
  );

  it.each(['EIO', 'ENOSPC', 'ENOENT', 'EACCES'])('fails with %s', async (code) => {
    vi.spyOn(fs.promises, 'open').mockRejectedValue(failure(code));
    await expect(vfs.syncDirectory(tmpdir())).rejects.toMatchObject({ cause: { code } });
  });
});

it('free space is counted in fragments if blocks are larger', (test) => {
  if (process.platform !== 'linux') test.skip('needs Linux');
  const { bavail, bsize } = fs.statfsSync('/dev/shm');
  expect(freeBytesOf('/dev/shm')).toBeLessThanOrEqual(bavail * bsize * 1.01);
  expect(freeBytesOf('/dev/shm')).toBeGreaterThan(0);
  expect(() => vfs.freeBytes('/none/such')).toThrow(expect.objectContaining({ code: 'DLE_IO' }));
  if (nativeBinding() !== undefined) return;
  // The values of a folder that Docker Desktop shares with a Mac.
  const shared = { type: 0x65735546, bsize: 1024 * 1024, bavail: 1_000 };
  vi.spyOn(fs, 'statfsSync').mockReturnValue(shared as fs.StatsFs);
  syncBuiltinESMExports();
  expect(vfs.freeBytes(tmpdir())).toBe(1_000 * 4_096);
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});
