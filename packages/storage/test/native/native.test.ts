import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 as zlibCrc32 } from 'node:zlib';
import { crc32Between } from '@dle/common/internal';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { nativeStatus } from '../../src/index.js';
import { NativeLoading, nativeBinding } from '../../src/native/native.js';
import { NATIVE_VERSION } from '../../src/native/native-binding.js';
import { nativePath } from '../../src/native/native-path.js';
import { Child } from '../support/child.js';

const MODE = process.env.DLE_NATIVE;

let directory: string;

beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
});

/** Why a binary is not loaded from `directory`, and what to do. */
function missing(): string {
  return (
    `there is no native addon for ${process.platform}-${process.arch} in this package; to build it, ` +
    `install a C compiler and run: node ${join(directory, 'native/build.mjs')}`
  );
}

describe('loading the addon', () => {
  it('is skipped with DLE_NATIVE=0', () => {
    const loading = NativeLoading.of('0', nativePath());
    expect(loading.binding).toBeUndefined();
    expect(loading.status).toEqual({ loaded: false, mode: '0', reason: 'DLE_NATIVE is 0' });
  });

  it('refuses an unknown mode, and lists the valid ones', () => {
    for (const wanted of ['1', 'yes', 'AUTO', ' 0']) {
      expect(() => NativeLoading.of(wanted, nativePath())).toThrow(
        expect.objectContaining({
          code: 'DLE_INVALID_ARGUMENT',
          message: `DLE_NATIVE must be 0, auto or require, not "${wanted}"`,
        }),
      );
    }
  });

  it('continues without a missing binary by default', () => {
    const path = join(directory, 'prebuilds/other/dle-storage.node');
    for (const wanted of [undefined, '', 'auto']) {
      const loading = NativeLoading.of(wanted, path);
      expect(loading.status).toEqual({ loaded: false, mode: 'auto', path, reason: missing() });
      expect(loading.binding).toBeUndefined();
    }
  });

  it('fails if a required binary is missing, and says what to do', () => {
    const path = join(directory, 'prebuilds/other/dle-storage.node');
    const loading = NativeLoading.of('require', path);
    expect(loading.status.loaded).toBe(false);
    expect(() => loading.binding).toThrow(
      expect.objectContaining({
        code: 'DLE_NATIVE_UNAVAILABLE',
        message:
          `DLE_NATIVE is "require", but ${path} cannot be loaded; ` +
          `set DLE_NATIVE to auto to continue without it. Reason: ${missing()}`,
      }),
    );
  });

  it('does not accept a file that is not an addon', async () => {
    const path = join(directory, 'dle-storage.node');
    await writeFile(path, 'not a library');
    const loading = NativeLoading.of('auto', path);
    expect(loading.binding).toBeUndefined();
    expect(loading.status.reason).toMatch(/dle-storage\.node/);
    expect(() => NativeLoading.of('require', path).binding).toThrow(/cannot be loaded; /);
  });

  it.runIf(existsSync(nativePath()))(
    'does not accept an addon of another version (needs a C compiler)',
    () => {
      const loading = NativeLoading.of('auto', nativePath(), NATIVE_VERSION + 1);
      expect(loading.binding).toBeUndefined();
      expect(loading.status.reason).toBe(
        `its version is ${NATIVE_VERSION} instead of ${NATIVE_VERSION + 1}; ` +
          `it belongs to another @dle/storage`,
      );
    },
  );
});

describe('building the addon', () => {
  it('says what to install if there is no compiler, and fails only if the addon is required', async () => {
    const sources = join(import.meta.dirname, '../../native');
    await cp(sources, join(directory, 'native'), { recursive: true });
    const build = (...flags: string[]) =>
      spawnSync(process.execPath, [join(directory, 'native/build.mjs'), ...flags], {
        env: { ...process.env, CC: 'no-such-compiler' },
        encoding: 'utf8',
      });
    const { status, stdout } = build();
    expect(stdout).toMatch(
      /^no native addon for \S+: no-such-compiler is missing .*; install a C com/,
    );
    expect(status).toBe(1);
    expect(build('--if-possible')).toMatchObject({ status: 0, stdout, stderr: '' });
  });

  it.runIf(existsSync(nativePath())).each([
    ['an error', '#include <no-such-header.h>', false],
    ['an unknown function', 'int one(void) { return unknown(); }', false],
    ['a warning', 'int one(void) { int unused; return 1; }', true],
  ])('fails at %s only in a strict build (needs a C compiler)', async (_, source, isBuilt) => {
    const script = join(directory, 'native/build.mjs');
    await cp(join(import.meta.dirname, '../../native/build.mjs'), script);
    await writeFile(join(directory, 'native/one.c'), `${source}\n`);
    const NODE_PATH = join(import.meta.dirname, '../../../../node_modules');
    const build = (DLE_STRICT_BUILD: string) =>
      spawnSync(process.execPath, [script, '--if-possible'], {
        env: { ...process.env, CI: 'true', NODE_PATH, DLE_STRICT_BUILD },
        encoding: 'utf8',
      });
    expect(build('1').status).toBe(1);
    const stdout = expect.stringMatching(isBuilt ? /^built / : /^no native addon .* not compile/);
    expect(build('')).toMatchObject({ status: 0, stdout });
    expect(readdirSync(join(directory, 'prebuilds'))).toHaveLength(isBuilt ? 1 : 0);
  });
});

describe('the status of the addon', () => {
  it('has the mode in which these tests run', () => {
    expect(nativeStatus()).toMatchObject({ loaded: MODE === 'require', mode: MODE });
    expect(nativeBinding() !== undefined).toBe(MODE === 'require');
  });

  it('is inherited by child processes, and can be set for them', async () => {
    const child = await Child.start('native-status.mjs');
    expect(JSON.parse(child.lines[0]!)).toEqual(nativeStatus());
    const other = await Child.startIn({ DLE_NATIVE: '0' }, 'native-status.mjs');
    expect(JSON.parse(other.lines[0]!)).toMatchObject({ loaded: false, mode: '0' });
  });
});

it('leaves the checksums of @dle/common as those of zlib', () => {
  nativeBinding();
  const bytes = Uint8Array.from({ length: 70_000 }, (_, at) => (at * at) >> 3);
  for (const length of [255, 256, 257, 271, 272, 319, 4_096, 65_537]) {
    for (const [start, seed] of [
      [0, 0],
      [3, 0xfedc_ba98],
    ] as const) {
      const expected = zlibCrc32(bytes.subarray(start, start + length), seed);
      expect(crc32Between(bytes, start, start + length, seed)).toBe(expected);
    }
  }
});
