import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { LogStore } from '../../src/index.js';
import { pairsOf } from '../support/pairs.js';

/** Stores written by released versions, with their content: keys and values as JSON. */
const FORMATS = ['format-1', 'format-2', 'format-3', 'format-4', 'format-5', 'release-0.8.0'];

let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'dle-released-'));
});
afterEach(() => rmSync(root, { recursive: true }));

const sample = (name: string): string => join(import.meta.dirname, name);

it.each(FORMATS)(
  'a store of %s opens completely, can be written, and then detects a lost end',
  async (format) => {
    execFileSync('tar', ['xzf', sample(`${format}.tar.gz`), '-C', root]);
    const directory = join(root, 'store');
    const lines = gunzipSync(readFileSync(sample(`${format}.jsonl.gz`)))
      .toString()
      .trim()
      .split('\n');
    const expected = new Map(
      lines.map((line) => JSON.parse(line)).map(({ key, value }) => [key, value]),
    );
    const store = await LogStore.open(directory);
    expect(await pairsOf(store)).toEqual(expected);
    expect((await store.verify()).damage).toEqual([]);
    await store.put('new', 'value');
    await store.close();
    const again = await LogStore.open(directory);
    expect(await pairsOf(again)).toEqual(expected.set('new', 'value'));
    await again.close();
    const last = readdirSync(directory)
      .filter((name) => name.endsWith('.segment'))
      .sort()
      .at(-1)!;
    truncateSync(join(directory, last), 300);
    await expect(LogStore.open(directory)).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
  },
);

it('a store of 0.8.0 with a long key and a large value opens completely', async () => {
  execFileSync('tar', ['xzf', sample('large-records.tar.gz'), '-C', root]);
  await using store = await LogStore.open(join(root, 'large'));
  expect(await Array.fromAsync(store.keys(), ({ length }) => length)).toEqual([30_000, 5]);
  expect(`${await store.get('k'.repeat(30_000))}`).toBe('long key');
  expect(Buffer.alloc(12 * 1024 * 1024, 'ab').equals((await store.get('large'))!)).toBe(true);
  expect((await store.verify()).damage).toEqual([]);
});
