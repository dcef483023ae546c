// @module-tag release

import { cp, mkdir, mkdtemp, rm, symlink } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';
import { Child } from '../support/child.js';
import {
  ARM64_COMPILER,
  canRunOthers,
  MUSL,
  otherRuntimes,
  type Runtime,
  run,
} from '../support/other-runtimes.js';

/** The oldest glibc that Node 26 supports. */
const OLDEST_GLIBC = 28;
/** The functions of Node-API 8, the version in native/dle.h. */
const NODE_API = Object.values<string>(
  createRequire(import.meta.url)('node-api-headers').symbols.v8,
).flat();
const PACKAGE = join(import.meta.dirname, '../..');
const MINUTES = 60_000;

const possible = nativeStatus().loaded && canRunOthers();

/** A copy of the packed package with the binaries for all systems. */
let root: string;
let runtimes: Runtime[];

beforeAll(async () => {
  if (!possible) return;
  root = await mkdtemp(join(tmpdir(), 'dle-other-systems-'));
  for (const folder of ['dist', 'native', 'prebuilds']) {
    const options = { recursive: true, preserveTimestamps: true };
    await cp(join(PACKAGE, folder), join(root, folder), options);
  }
  await symlink(join(PACKAGE, 'node_modules'), join(root, 'node_modules'));
  await run(process.execPath, [join(root, 'native/build.mjs'), '--all']);
  await mkdir(join(root, 'libraries'));
  runtimes = await otherRuntimes(join(root, 'libraries'));
}, 5 * MINUTES);

afterAll(() => (possible ? rm(root, { recursive: true }) : undefined));

interface DynamicSymbol {
  readonly name: string;
  readonly version: string | undefined;
  readonly address: string;
  readonly isDefined: boolean;
  /** The loader sets a weak symbol to NULL if no library has it. */
  readonly isWeak: boolean;
}

async function symbolsOf(library: string): Promise<DynamicSymbol[]> {
  const { stdout } = await run('readelf', ['--wide', '--dyn-syms', library]);
  return stdout.split('\n').flatMap((line) => {
    // The columns of readelf: Num, Value, Size, Type, Bind, Vis, Ndx, Name@@Version.
    const [number, address, , , binding, , section, symbol] = line.trim().split(/\s+/);
    if (symbol === undefined || !/^\d+:$/.test(number!)) return [];
    const [name, version] = symbol.split(/@+/);
    const [isDefined, isWeak] = [section !== 'UND', binding === 'WEAK'];
    return { name: name!, version, address: address!, isDefined, isWeak };
  });
}

/**
 * Returns the functions of glibc whose versions all are the same code. The addon gets the oldest
 * version of a function, and that of the others behaves differently.
 */
async function functionsOfGlibc(compiler: string): Promise<Set<string>> {
  const { stdout } = await run(compiler, ['-print-file-name=libc.so.6']);
  const versions = new Map<string, DynamicSymbol[]>();
  for (const symbol of await symbolsOf(stdout.trim())) {
    versions.set(symbol.name, [...(versions.get(symbol.name) ?? []), symbol]);
  }
  const isOld = ({ version = '' }: DynamicSymbol) =>
    Number(/^GLIBC_2\.(\d+)/.exec(version)?.[1]) <= OLDEST_GLIBC;
  const found = [...versions].filter(
    ([, all]) => all.some(isOld) && all.every(({ address }) => address === all[0]!.address),
  );
  return new Set(found.map(([name]) => name));
}

describe.runIf(possible)(
  'the native addon for other systems (needs gcc-aarch64-linux-gnu, qemu-user, musl)',
  () => {
    it.each([
      ['linux-x64', 'cc'],
      ['linux-arm64', ARM64_COMPILER],
    ])('needs only functions that all C libraries have: %s', async (target, compiler) => {
      const glibc = await functionsOfGlibc(compiler);
      const musl = (await symbolsOf(MUSL)).filter(({ isDefined }) => isDefined);
      const both = musl.filter(({ name }) => glibc.has(name)).map(({ name }) => name);
      const known = new Set([...both, ...NODE_API]);
      const binary = join(root, 'prebuilds', target, 'dle-storage.node');
      const wanted = (await symbolsOf(binary)).filter(({ isDefined }) => !isDefined);
      expect(wanted.length).toBeGreaterThan(10);
      const unknown = wanted.filter(({ name }) => name !== '' && !known.has(name));
      expect(unknown.filter(({ isWeak }) => !isWeak)).toEqual([]);
      // native/allocator.c tests these for NULL before it calls them.
      expect(unknown.map(({ name }) => name).sort()).toEqual([
        'mallinfo2',
        'malloc_trim',
        'mallopt',
      ]);
      const { stdout } = await run('readelf', ['--dynamic', binary]);
      expect(stdout).not.toContain('(NEEDED)');
    });

    it(
      'reads, locks and writes a store as TypeScript does',
      async () => {
        const entry = join(root, 'dist/index.js');
        const plain = { name: 'typescript', program: [process.execPath], environment: {} };
        const seen = new Map<string, string[]>();
        for (const { name, program, environment } of [plain, ...runtimes]) {
          const directory = join(root, name);
          const mode = { DLE_NATIVE: name === plain.name ? '0' : 'require' };
          const child = await Child.startBy(
            program,
            { ...environment, ...mode },
            'whole-store.mjs',
            entry,
            directory,
          );
          await child.saysMoreThan(4);
          await expect(LogStore.open(directory)).rejects.toMatchObject({ code: 'DLE_LOCKED' });
          await child.kill();
          seen.set(name, child.lines);
          await using store = await LogStore.open(directory);
          expect((await store.verify()).damage).toEqual([]);
        }
        const [first, ...others] = [...seen.values()];
        expect(first![0]).toBe('without the addon');
        for (const lines of others) expect(lines).toEqual(['with the addon', ...first!.slice(1)]);
      },
      4 * MINUTES,
    );
  },
);
