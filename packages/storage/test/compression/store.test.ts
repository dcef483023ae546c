import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { LogStore } from '../../src/index.js';
import { decodeManifest, readersOf } from '../../src/internal.js';
import { Desk, keyOf } from '../support/compacting.js';
import { expectReads } from '../support/read-forms.js';

const desk = new Desk();
const SEGMENT = { segmentSize: 1024 * 1024 };
const KEYS = 600;

const noise = (n: number, bytes: number): Buffer =>
  createHash('shake128', { outputLength: bytes }).update(`${n}`).digest();
/** Only a dictionary makes such a value smaller. */
const order = (n: number): string =>
  JSON.stringify({ n, state: 'paid', city: 'Bern', street: 'Station Road', id: `${n * 7919}` });
const named = (end: string): string[] =>
  readdirSync(desk.directory)
    .filter((name) => name.endsWith(end))
    .map((name) => join(desk.directory, name));
const sortedBytes = (): number => named('.sorted').reduce((sum, at) => sum + statSync(at).size, 0);
const manifestVersion = (): number => readFileSync(join(desk.directory, 'manifest'))[8]!;

async function compacted(value: (n: number) => string = order): Promise<LogStore> {
  const store = await desk.open(SEGMENT);
  await desk.put(0, KEYS, value);
  await store.compact();
  return store;
}

function damage(path: string, ...ranges: (readonly [number, number])[]): void {
  const bytes = readFileSync(path);
  for (const [from, to] of ranges) for (let at = from; at < to; at++) bytes[at]! ^= 0x55;
  writeFileSync(path, bytes);
}

/** Returns where the second copy of the dictionary begins, and where the records do. */
function copiesIn(path: string): [number, number] {
  const bytes = (10 + readFileSync(path).readUint16LE(66) + 7) & ~7;
  return [64 + bytes, 64 + 2 * bytes];
}

async function expectOrders(store: LogStore): Promise<void> {
  const all = Array.from({ length: KEYS }, (_, n) => order(n));
  expect((await store.values().all()).map(String)).toEqual(all);
  expect(store.getManySync(all.map((_, n) => keyOf(n))).map(String)).toEqual(all);
  for (let n = 0; n < KEYS; n += 50) {
    await expectReads(store, Buffer.from(keyOf(n)), Buffer.from(order(n)));
  }
}

it('every read returns compressed values of each size, also after an overwrite', async () => {
  const sizes = [0, 1, 15, 16, 100, 2_047, 2_049, 16_385, 65_535, 65_536, 250_000];
  const values = sizes.flatMap((size) => [Buffer.alloc(size, order(size)), noise(size, size)]);
  const keys = values.map((_, n) => Buffer.from(keyOf(n).padEnd(n % 3 === 0 ? 300 : 0)));
  let store = await desk.open(SEGMENT);
  await Promise.all(values.map((value, n) => store.put(keys[n]!, value)));
  await store.compact();
  for (const _ of ['running', 'reopened']) {
    for (const [n, value] of values.entries()) {
      await expectReads(store, keys[n]!, value);
      const { reader, many } = readersOf(store);
      for (const found of [reader.locate(keys[n]!, 100), many.locate([keys[n]!], 100)[0]]) {
        expect(Buffer.compare(found!.value.subarray(), value)).toBe(0);
      }
    }
    const pairs = await store.iterator({ reverse: true }).all();
    expect(pairs.reverse().every(([, value], n) => values[n]!.equals(value))).toBe(true);
    store = await desk.open(SEGMENT);
  }
  await Promise.all(keys.map((key) => store.del(key)));
  expect(store.stats()).toMatchObject({ keys: 0, liveBytes: 0 });
});

it('a dictionary halves small documents, and the statistics say so', async () => {
  const { compression, liveBytes, bytes } = (await compacted()).stats();
  expect(compression!.bytes).toBe(sortedBytes());
  expect(compression!.bytes).toBeLessThan(compression!.uncompressedBytes / 2);
  expect(liveBytes).toBeLessThan(Math.min(bytes, sortedBytes()));
  expect((await desk.open(SEGMENT)).stats().liveBytes).toBe(liveBytes);
});

it('random values get no dictionary, and take less space than in the log', async () => {
  const store = await desk.open(SEGMENT);
  await Promise.all(Array.from({ length: KEYS }, (_, n) => store.put(keyOf(n), noise(n, 302))));
  await store.compact();
  expect(sortedBytes()).toBe(64 + KEYS * 328);
});

it('after compact, no file has a deleted value, although it was in a dictionary', async () => {
  const secret = noise(1, 40).toString('hex');
  const store = await compacted((n) => (n < KEYS / 2 ? secret : order(n)));
  const holders = (): string[] => named('').filter((path) => readFileSync(path).includes(secret));
  expect(holders()).toEqual(named('.sorted'));
  await desk.delete(0, KEYS / 2);
  await store.compact();
  expect(holders()).toEqual([]);
});

it('compact with compression: false writes the formats of earlier releases', async () => {
  await compacted();
  expect(manifestVersion()).toBe(4);
  const store = await desk.open({ ...SEGMENT, compression: false });
  await expectOrders(store);
  await store.compact();
  await expectOrders(store);
  expect([manifestVersion(), ...named('.sorted').map((at) => readFileSync(at)[8])]).toEqual([1, 1]);
  expect((await store.verify()).damage).toEqual([]);
});

it('a backup says that it is compressed, and opens', async () => {
  const backup = join(desk.directory, '../', `${Date.now()}-${process.pid}-dle-backup`);
  try {
    await (await compacted()).backup(backup);
    const origin = { name: 'manifest', offset: 0 };
    const { sorted } = decodeManifest(readFileSync(join(backup, 'manifest')), origin);
    expect(sorted).toMatchObject([{ isCompressed: true }]);
    await using copy = await LogStore.open(backup);
    await expectOrders(copy);
  } finally {
    rmSync(backup, { recursive: true, force: true });
  }
});

it('refuses another value of the option', async () => {
  const opening = LogStore.open(desk.directory, { compression: 'false' as never });
  await expect(opening).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
});

describe('a compressed segment', () => {
  async function damaged(ranges: (copies: [number, number]) => [number, number][]) {
    await (await compacted()).close();
    const [path] = named('.sorted') as [string];
    damage(path, ...ranges(copiesIn(path)));
    return desk.open(SEGMENT);
  }

  it.each<[string, (copies: [number, number]) => [number, number][]]>([
    ['the first copy of its dictionary', ([second]) => [[80, second]]],
    ['that copy and its length', ([second]) => [[64, second]]],
    ['the second copy', ([second, end]) => [[second, end]]],
  ])('loses nothing with damage in %s', async (_, ranges) => {
    const store = await damaged(ranges);
    await expectOrders(store);
    expect((await store.verify()).damage).toMatchObject([{ file: named('.sorted')[0] }]);
    await store.close();
    // Without its hint file, the segment alone must show that no record is missing.
    rmSync(named('.sorted')[0]!.replace('.sorted', '.directory'));
    expect((await LogStore.repair(desk.directory)).lost).toEqual([]);
    await expectOrders(await desk.open(SEGMENT));
  });

  it('without a copy of its dictionary fails reads, and a repair names the lost keys', async () => {
    const store = await damaged(([, end]) => [[64, end]]);
    const corrupt = expect.objectContaining({ code: 'DLE_CORRUPT' });
    expect(() => store.getSync(keyOf(7))).toThrow(corrupt);
    expect(() => store.has(keyOf(7))).toThrow(corrupt);
    expect(() => store.getManySync([keyOf(7)])).toThrow(corrupt);
    await expect(store.getMany([keyOf(7)])).rejects.toEqual(corrupt);
    await expect(store.values().all()).rejects.toEqual(corrupt);
    await store.put(keyOf(7), 'new');
    await store.close();
    const { lost } = await LogStore.repair(desk.directory);
    expect(lost.flatMap(({ keys }) => keys!)).toHaveLength(KEYS - 1);
    expect(String((await desk.open(SEGMENT)).getSync(keyOf(7)))).toBe('new');
  });

  it('loses only the record with a damaged length', async () => {
    const store = await damaged(([, end]) => [[end + 4, end + 5]]);
    expect(() => store.getSync(keyOf(0))).toThrow(expect.objectContaining({ code: 'DLE_CORRUPT' }));
    await store.close();
    rmSync(named('.sorted')[0]!.replace('.sorted', '.directory'));
    expect((await LogStore.repair(desk.directory)).lost).toHaveLength(1);
    expect((await desk.open(SEGMENT)).stats().keys).toBe(KEYS - 1);
  });

  it('gives the same hint file again, and serves ranges without one', async () => {
    const store = await compacted();
    const path = named('.sorted')[0]!.replace('.sorted', '.directory');
    const before = readFileSync(path);
    damage(path, [200, 210]);
    await expectOrders(store);
    await (await desk.open(SEGMENT)).close();
    expect(readFileSync(path).equals(before)).toBe(true);
  });
});
