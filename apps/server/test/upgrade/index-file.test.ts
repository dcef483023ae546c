// @module-tag release

import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { LogStore } from '@dle/storage';
import { afterAll, beforeAll, expect, it } from 'vitest';

/** The index of so many keys has more than one slab. */
const KEYS = 450_000;
const TIMEOUT_MS = 300_000;
const CURRENT = join(import.meta.dirname, '../../../..');
let folder: string;
let directory: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'dle-index-file-'));
  directory = join(folder, 'store');
  const store = await LogStore.open(directory);
  for (let next = 0; next < KEYS;) {
    const put = () => ({ type: 'put' as const, key: `k${next++}`, value: 'first' });
    await store.batch(Array.from({ length: 10_000 }, put));
  }
  // This leaves no work to `dle-store`.
  await store.compact();
  await store.close();
}, TIMEOUT_MS);
afterAll(() => rm(folder, { recursive: true, force: true }));

async function run(words: string[], env = {}): Promise<string> {
  const all = [join(CURRENT, 'packages/storage/bin/dle-store.js'), directory, ...words];
  const options = { env: { ...process.env, ...env } };
  return (await promisify(execFile)(process.execPath, all, options)).stdout.trim();
}

/** The header has the checksums of the rest. After a write, only a loaded file stays the same. */
const header = async () => (await readFile(join(directory, 'key-index'))).toString('hex', 0, 64);

async function expectValues(changed: Record<string, string | undefined>): Promise<void> {
  const store = await LogStore.open(directory);
  const keys = Array.from({ length: KEYS }, (_, at) => `k${at}`);
  const wrong = keys.filter((key) => {
    const value = store.getSync(key);
    return (value && Buffer.from(value).toString()) !== (key in changed ? changed[key] : 'first');
  });
  await store.close();
  expect(wrong).toEqual([]);
}

it('a saved index serves with and without the addon, in either order', {
  timeout: TIMEOUT_MS,
}, async () => {
  const modes = [{}, { DLE_NATIVE: '0' }];
  for (const [saves, loads] of [modes, modes.toReversed()]) {
    await rm(join(directory, 'key-index'));
    await run(['put', 'k1', 'second'], saves);
    const saved = await header();
    expect(await run(['get', 'k1'], loads)).toBe('second');
    await run(['put', 'k1', 'first'], loads);
    expect(await header()).toBe(saved);
  }
  await expectValues({});
});
