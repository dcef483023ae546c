import { spawnSync } from 'node:child_process';
import { closeSync, openSync, statSync, symlinkSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { nativeStatus } from '../../src/index.js';
import { NodeVfs } from '../../src/internal.js';
import { nativeBinding } from '../../src/native/native.js';

const MIB = 1024 * 1024;
const vfs = new NodeVfs();

let directory: string;

beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
});

describe('preallocation', () => {
  it('allocates blocks on the disk', async () => {
    const path = join(directory, 'file');
    const file = vfs.createSync(path);
    const wasWritten = file.allocateSync(0, 2 * MIB);
    await file.datasync();
    const { size, blocks } = statSync(path);
    expect(size).toBe(2 * MIB);
    expect(blocks * 512).toBeGreaterThanOrEqual(2 * MIB);
    if (nativeStatus().loaded && process.platform === 'linux') expect(wasWritten).toBe(false);
    await file.close();
  });

  it('fails with DLE_DISK_FULL on a full disk, and works again with free space', async (test) => {
    const mount = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'none', directory]);
    if (mount.status !== 0) test.skip('needs root');
    try {
      const file = vfs.createSync(join(directory, 'file'));
      file.writeSync([Uint8Array.of(1)], 0);
      expect(() => file.allocateSync(1, 2 * MIB)).toThrow(
        expect.objectContaining({ code: 'DLE_DISK_FULL', retryable: true }),
      );
      file.allocateSync(1, 1_000);
      file.writeSync([new Uint8Array(1_000).fill(2)], 1);
      const target = new Uint8Array(3);
      file.readSync(target, 0);
      expect([...target]).toEqual([1, 2, 2]);
      await file.close();
    } finally {
      spawnSync('umount', [directory]);
    }
  });

  it('fails with the path of a file that is not writable', async () => {
    const path = join(directory, 'file');
    await vfs.createSync(path).close();
    const file = vfs.openSync(path, { readOnly: true });
    expect(() => file.allocateSync(0, 1)).toThrow(
      expect.objectContaining({
        code: 'DLE_IO',
        message: expect.stringContaining(path),
        cause: expect.objectContaining({ code: 'EBADF' }),
      }),
    );
    await file.close();
  });
});

describe.runIf(nativeStatus().loaded)(
  'the file functions of the addon (needs a C compiler)',
  () => {
    it('throw for arguments that are not numbers', () => {
      const native = nativeBinding()!;
      const wrong = 'x' as unknown as number;
      expect(() => native.preallocate(wrong, 0, 1)).toThrow(TypeError);
      expect(() => (native.preallocate as (fd: number) => number)(1)).toThrow(TypeError);
      expect(() => native.lockFile(wrong)).toThrow(TypeError);
    });

    it('return the errno of a failure', () => {
      const native = nativeBinding()!;
      expect(native.lockFile(-1)).toBeGreaterThan(0);
      const descriptor = openSync(join(directory, 'file'), 'w');
      expect(native.preallocate(descriptor, -1, 1)).toBeGreaterThan(0);
      closeSync(descriptor);
    });
  },
);

describe.runIf(nativeStatus().loaded && process.platform === 'linux')('leadsTo', () => {
  it('knows a directory by the numbers that Node gives it, also behind a link', () => {
    const { leadsTo } = nativeBinding()!;
    const { dev, ino } = statSync(directory, { bigint: true });
    const link = join(directory, 'größe 数');
    symlinkSync(directory, link);
    expect([leadsTo(directory, dev, ino), leadsTo(link, dev, ino)]).toEqual([1, 1]);
    expect([leadsTo(directory, dev + 1n, ino), leadsTo(tmpdir(), dev, ino)]).toEqual([0, 0]);
    expect(leadsTo(directory, dev, ino + 2n ** 32n)).toBe(0);
  });

  it('fails for a missing path, and does not cut a long one', () => {
    const { leadsTo } = nativeBinding()!;
    const { dev, ino } = statSync(directory, { bigint: true });
    const { ENOENT, ENAMETOOLONG } = constants.errno;
    expect(leadsTo(join(directory, 'missing'), dev, ino)).toBe(-ENOENT);
    expect(leadsTo(`${directory}${'/'.repeat(5_000)}missing`, dev, ino)).toBe(-ENAMETOOLONG);
  });
});
