// @module-tag long

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';
import { Child } from '../support/child.js';
import { expectReads } from '../support/read-forms.js';
import { canTrace } from '../support/traced.js';

const hasViews = nativeStatus().loaded && process.platform === 'linux';

let directory: string;

beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
});

describe('a view of a value', () => {
  it('stays valid after its key is deleted and its store is closed and garbage-collected', async () => {
    const child = await Child.start('view-keeper.mjs', directory);
    expect(child.lines).toEqual(['unchanged']);
    expect(await child.ends()).toBe(0);
  });

  it.runIf(nativeStatus().loaded && canTrace())('lets another thread free its deleted file', () => {
    const script = join(import.meta.dirname, '../support/view-dropper.mjs');
    const trace = join(directory, 'trace');
    const node = [process.execPath, '--expose-gc', script, join(directory, 'store')];
    const words = ['-f', '-o', trace, '-s', '64', '-e', 'trace=munmap,write', ...node];
    const [main, address] = String(execFileSync('strace', words, { timeout: 60_000 })).split(/\s/);
    // Other memory may have had the same address before.
    const later = readFileSync(trace, 'utf8').split(`${main} ${address}`)[1]!.split('\n');
    const call = later.find((line) => line.includes(`munmap(${address},`))!;
    expect(call.split(' ')[0]).not.toBe(main);
  });

  it('is a part of the memory map with the addon on Linux, and otherwise a copy', async () => {
    const store = await LogStore.open(directory);
    await store.put('key', 'value');
    store.getSync('key');
    const [one, two] = [store.getView('key')!, store.getView('key')!];
    if (hasViews) {
      expect(one.buffer).toBe(two.buffer);
      expect(one.byteOffset).toBe(two.byteOffset);
    } else {
      one.fill(0);
    }
    expect(Buffer.from(two).toString()).toBe('value');
    await store.close();
  });

  it('makes its map writable; other maps do not count as used memory', async () => {
    const mapsOf = () =>
      readFileSync('/proc/self/maps', 'utf8')
        .split('\n')
        .filter((line) => line.includes(directory))
        .map((line) => line.split(' ')[1]);
    const store = await LogStore.open(directory);
    await store.put('key', 'value');
    store.getSync('key');
    if (hasViews) expect(mapsOf()).toEqual(['r--p']);
    const view = store.getView('key')!;
    if (hasViews) expect(mapsOf()).toEqual(['rw-p']);
    view.fill(0);
    await store.close();
    const again = await LogStore.open(directory);
    expect(Buffer.from(again.getSync('key')!).toString()).toBe('value');
    await again.close();
  });
});

it.runIf(hasViews)(
  'other systems than Linux get a shared map, which shows later writes and stays read-only (needs a C compiler)',
  { tags: 'long' },
  () => {
    const program = join(directory, 'shared-map');
    const sources = ['test/support/shared-map.c', 'native/map.c', 'native/cache-probe.c'];
    const cwd = join(import.meta.dirname, '../..');
    execFileSync('cc', ['-U__linux__', '-Wall', '-Werror', '-o', program, ...sources], { cwd });
    const file = join(directory, 'file');
    writeFileSync(file, 'bytes');
    expect(String(execFileSync(program, [file]))).toBe('r--s 0');
  },
);

/** What a program may overwrite by mistake through a view, in a store with three keys. */
const PLACES = ['the value', 'the header', 'the value before', 'the value behind', 'everything'];

describe.runIf(hasViews)('an accidental write through a view (needs a C compiler)', () => {
  const KEYS = ['before', 'key', 'behind'].map((key) => Buffer.from(key));
  const contentOf = (key: Uint8Array) => Buffer.from(`value of ${Buffer.from(key)}`.repeat(20));

  function spoil(view: Uint8Array, place: string): void {
    const memory = new Uint8Array(view.buffer);
    const { byteOffset, length } = view;
    const stride = length + 64 + 8;
    if (place === 'the value') view[5]! ^= 1;
    else if (place === 'the header') memory[byteOffset - 30]! ^= 1;
    else if (place === 'the value before') memory[byteOffset - stride]! ^= 1;
    else if (place === 'the value behind') memory[byteOffset + stride]! ^= 1;
    else memory.fill(0xff, 0, 4_096);
  }

  it.each(PLACES)('changes neither later reads nor the file: %s', async (place) => {
    // No idle frame may change the file before the comparison.
    const store = await LogStore.open(directory, { idleFlushMs: 60_000 });
    for (const key of KEYS) await store.put(key, contentOf(key));
    for (const key of KEYS) await expectReads(store, key, contentOf(key));
    const file = join(directory, (await readdir(directory)).find((name) => /segment$/.test(name))!);
    const before = await readFile(file);
    const view = store.getView(KEYS[1]!)!;
    spoil(view, place);
    for (let times = 0; times < 2; times++) {
      for (const key of KEYS) await expectReads(store, key, contentOf(key));
    }
    expect(Buffer.compare(await readFile(file), before)).toBe(0);
    expect((await store.verify()).damage).toEqual([]);
    // Later records are correct, even if they are in the pages that were overwritten.
    for (let n = 0; n < 40; n++) await store.put(`later ${n}`, `value ${n}`);
    for (let n = 0; n < 40; n++) {
      await expectReads(store, Buffer.from(`later ${n}`), Buffer.from(`value ${n}`));
    }
    await store.close();
    const reopened = await LogStore.open(directory);
    for (const key of KEYS) await expectReads(reopened, key, contentOf(key));
    await reopened.close();
  });
});
