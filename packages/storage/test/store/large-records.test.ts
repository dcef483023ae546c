// @module-tag long

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { LogStore } from '../../src/index.js';
import { EntryBatch, EntryBatchBuilder } from '../../src/internal.js';
import { STORE_LIMITS } from '../../src/shared/limits.js';
import { Desk, keyOf } from '../support/compacting.js';
import { noise, rowOf } from '../support/contents.js';

const MIB = 1024 * 1024;
const desk = new Desk();
const OPTIONS = { segmentSize: 4 * MIB };
type Pairs = (readonly [Buffer, Buffer])[];

const named = (end: string): string[] =>
  readdirSync(desk.directory)
    .filter((name) => name.endsWith(end))
    .map((name) => join(desk.directory, name));

async function expectPairs(store: LogStore, pairs: Pairs): Promise<void> {
  const isAt = (at: number, part: 0 | 1, found: Uint8Array | undefined): boolean =>
    found !== undefined && pairs[at]![part].equals(found);
  const all = await store.iterator().all();
  expect([all.length, await store.count()]).toEqual([pairs.length, pairs.length]);
  expect(all.every(([key, value], at) => isAt(at, 0, key) && isAt(at, 1, value))).toBe(true);
  const many = store.getManySync(pairs.map(([key]) => key));
  expect(many.every((value, at) => isAt(at, 1, value))).toBe(true);
  for (const [at, [key]] of pairs.entries()) {
    const [before] = await store.keys({ lte: key, reverse: true, limit: 1 }).all();
    const reads = [store.getSync(key), store.getView(key), await store.get(key)];
    expect([isAt(at, 0, before), ...reads.map((value) => isAt(at, 1, value))]).not.toContain(false);
  }
}

/** Checks the records in the log, in tables, without hint files, and after a repair. */
async function expectEverywhere(pairs: Pairs): Promise<void> {
  pairs.sort(([a], [b]) => Buffer.compare(a, b));
  await desk.open(OPTIONS);
  await Promise.all(pairs.toReversed().map(([key, value]) => desk.store.put(key, value)));
  await expectPairs(desk.store, pairs);
  await expectPairs(await desk.open(OPTIONS), pairs);
  await desk.store.compact();
  await expectPairs(desk.store, pairs);
  expect((await desk.store.verify()).damage).toEqual([]);
  await desk.store.close();
  const hintFiles = named('.directory').map((path) => [path, readFileSync(path)] as const);
  for (const [path] of hintFiles) rmSync(path);
  await expectPairs(await desk.open(OPTIONS), pairs);
  await desk.store.close();
  expect(hintFiles.every(([path, bytes]) => bytes.equals(readFileSync(path)))).toBe(true);
  const [table] = named('.sorted') as [string];
  writeFileSync(table, readFileSync(table).fill(0, 0, 8));
  expect(await LogStore.repair(desk.directory)).toMatchObject({ records: pairs.length, lost: [] });
  await expectPairs(await desk.open(OPTIONS), pairs);
}

const small = (count: number): Pairs =>
  Array.from({ length: count }, (_, n) => [noise(n, 9), Buffer.from(rowOf(0, n))]);

it('keys of up to 32 KiB work beside short ones, also with a long common prefix', async () => {
  const lengths = [4_096, 4_097, 8_192, 16_400, 32_767, 32_768];
  const keys = lengths.flatMap((length) => [
    noise(length, length),
    noise(-length, length),
    Buffer.alloc(length, 'k'),
    Buffer.alloc(length, 0xff),
  ]);
  await expectEverywhere([...small(300), ...keys.map((key, n) => [key, noise(n, n)] as const)]);
  const longest = Buffer.alloc(32_768, 'k');
  await desk.store.clear({ gt: longest.subarray(0, 5_000), lte: longest });
  await desk.store.clear({ gt: noise(32_768, 32_768) });
  expect((await desk.open(OPTIONS)).has(longest)).toBe(false);
});

it('values around 8 and 16 MiB work beside small ones', async () => {
  const lengths = [8 * MIB + 1, 16 * MIB - 40, 16 * MIB, 17 * MIB + 3];
  const large = lengths.map(
    (length) => [noise(length, 9), Buffer.alloc(length, `${length}`)] as const,
  );
  await expectEverywhere([...small(50), ...large]);
  await desk.store.compact();
  const { jobs } = desk.store.stats().compaction;
  await desk.store.compact();
  expect(desk.store.stats().compaction.jobs).toBe(jobs);
});

it('a value of 128 MiB is read back from the log and from a table', {
  tags: 'release',
}, async () => {
  const value = Buffer.alloc(128 * MIB, 'a long value');
  await (await desk.open(OPTIONS)).put('large', value);
  expect(value.equals((await desk.open(OPTIONS)).getSync('large')!)).toBe(true);
  await desk.store.compact();
  expect(value.equals((await (await desk.open(OPTIONS)).values().all())[0]!)).toBe(true);
});

it('only a batch beyond the limits of a node gets a frame that earlier releases refuse', async () => {
  const versions: number[] = [];
  for (const length of [65_536, 65_537]) {
    const store = await desk.open({ segmentSize: 64 * MIB });
    await store.batch(
      Array.from({ length }, (_, n) => ({ type: 'put', key: keyOf(n), value: '' })),
    );
    // The frame of the batch follows the header of its segment, and an empty frame.
    versions.push(readFileSync(named('.segment').sort().at(-1)!)[128 + 4]!);
    expect(await (await desk.open(OPTIONS)).count({ prefix: 'key' })).toBe(length);
  }
  expect(versions).toEqual([1, 2]);
});

it('a node refuses the entries that only a standalone store takes', () => {
  const builder = new EntryBatchBuilder(1, 1, 0, STORE_LIMITS);
  builder.put(noise(1, 4_097), noise(1, 1));
  builder.endEntry();
  const { bytes } = builder.finish();
  expect(() => EntryBatch.decode(bytes)).toThrow(expect.objectContaining({ code: 'DLE_FORMAT' }));
});
