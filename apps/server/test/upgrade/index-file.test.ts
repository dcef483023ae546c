// @module-tag long

import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { buildCommit } from '@dle/harness';
import { LogStore } from '@dle/storage';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';
import { untilKnown } from './unknown-outcome.js';

/** The index of so many keys has more than one slab. */
const KEYS = 450_000;
const TIMEOUT_MS = 300_000;
const CURRENT = join(import.meta.dirname, '../../../..');
/** 0.5.0 cannot open a compressed store. */
const PLAIN = { compression: false };
let folder: string;
let directory: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'dle-index-file-'));
  directory = join(folder, 'store');
  const store = await LogStore.open(directory, PLAIN);
  for (let next = 0; next < KEYS; ) {
    const put = () => ({ type: 'put' as const, key: `k${next++}`, value: 'first' });
    await store.batch(Array.from({ length: 10_000 }, put));
  }
  // This leaves no work to `dle-store`, which would compress.
  await store.compact();
  await store.close();
}, TIMEOUT_MS);
afterAll(() => rm(folder, { recursive: true, force: true }));

async function run(checkout: string, words: string[], env = {}): Promise<string> {
  const all = [join(checkout, 'packages/storage/bin/dle-store.js'), directory, ...words];
  const options = { env: { ...process.env, ...env } };
  return (await promisify(execFile)(process.execPath, all, options)).stdout.trim();
}

/** The header has the checksums of the rest. After a write, only a loaded file stays the same. */
const header = async () => (await readFile(join(directory, 'key-index'))).toString('hex', 0, 64);

async function expectValues(changed: Record<string, string | undefined>): Promise<void> {
  const store = await LogStore.open(directory, PLAIN);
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
    await run(CURRENT, ['put', 'k1', 'second'], saves);
    const saved = await header();
    expect(await run(CURRENT, ['get', 'k1'], loads)).toBe('second');
    await run(CURRENT, ['put', 'k1', 'first'], loads);
    expect(await header()).toBe(saved);
  }
  await expectValues({});
});

it('0.5.0 can write, compact and check a store between two opens', {
  timeout: TIMEOUT_MS,
}, async () => {
  const old = await buildCommit('cbb4cdce82fcc6b3950003709304e5fd280068b7');
  const saved = await header();
  await run(old, ['put', 'k2', 'old']);
  await run(old, ['del', 'k3']);
  await run(old, ['verify']);
  await run(old, ['repair']);
  await run(old, ['backup', join(folder, 'backup')]);
  await expectValues({ k2: 'old', k3: undefined });
  expect(await header()).toBe(saved);
  await run(old, ['put', 'k3', 'old']);
  await run(old, ['compact']);
  await expectValues({ k2: 'old', k3: 'old' });
  expect(await header()).not.toBe(saved);
});

it('a node of 0.5.0 can write and install a snapshot beside a saved index', {
  timeout: 2 * TIMEOUT_MS,
}, async () => {
  const mixed = await MixedCluster.start({ release: 'cbb4cdc', segmentSize: '1MB' });
  onTestFinished(() => mixed.destroy());
  const { client, cluster } = mixed;
  const keys = Array.from({ length: 101_000 }, (_, at) => `k${at}`);
  const putFrom = (first: number, value: string) =>
    Promise.all(
      keys.slice(first, first + 1_000).map((key) => untilKnown(() => client.put(key, value))),
    );
  for (let first = 0; first < keys.length; first += 1_000) await putFrom(first, 'first');
  await mixed.restart(3, 'new');
  for (const way of ['log', 'snapshot']) {
    await mixed.restart(3, 'old', () => readFile(join(cluster.dataDir, 'node-3/key-index')));
    if (way === 'snapshot') await mixed.replenish(3, 'old', 1);
    await putFrom(0, way);
    await mixed.restart(3, 'new');
    await cluster.converged(START_TIMEOUT_MS);
    await using local = cluster.client([cluster.server(3).address]);
    const values = await local.getMany(keys.slice(500, 1_500), { level: 'stale' });
    expect(values.map((entry) => `${entry?.value}`)).toEqual([
      ...Array(500).fill(way),
      ...Array(500).fill('first'),
    ]);
  }
});
