import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { EntryBatchBuilder } from '../../src/internal.js';
import { Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const KEY_CACHE_BYTES = 2 * 1024 * 1024;
const OPTIONS = { replicated: true, segmentSize: 1024 * 1024, keyCacheBytes: KEY_CACHE_BYTES };
const keyOf = (n: number): Buffer =>
  createHash('shake128', { outputLength: 200 }).update(`${n}`).digest();

it('passes over all keys do not fill the key cache of a node, and random ranges do', async () => {
  const machine = new Machine();
  const written = await openStore(machine, OPTIONS);
  for (let index = 1; index <= 100; index++) {
    const builder = new EntryBatchBuilder(index, 1);
    for (let at = 0; at < 100; at++) builder.put(keyOf(100 * index + at), new Uint8Array(0));
    builder.endEntry();
    written.log.append(builder.finish());
  }
  await written.flush();
  written.log.setCommit(100);
  written.apply(100);
  await written.close();
  await using store = await openStore(machine, OPTIONS);
  await store.keys({ limit: 1 }).all();
  const before = store.stats().sortedKeyBytes;
  const grown = (): number => store.stats().sortedKeyBytes - before;

  for (const reverse of [false, true])
    expect(await store.keys({ reverse }).all()).toHaveLength(10_000);
  for (let gt: Uint8Array | undefined = new Uint8Array(1); gt !== undefined;) {
    gt = (await store.keys({ gt, limit: 20 }).all()).at(-1);
  }
  expect(grown()).toBeLessThan(KEY_CACHE_BYTES / 3);
  for (let n = 0; n < 300; n++) await store.keys({ gte: keyOf(n), limit: 1 }).all();
  expect(grown()).toBeGreaterThan(KEY_CACHE_BYTES / 2);
});
