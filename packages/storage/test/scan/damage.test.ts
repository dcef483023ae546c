import { describe, expect, it } from 'vitest';
import { LogStore } from '../../src/index.js';
import { RECORD_HEADER_BYTES } from '../../src/internal.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { openStore, textOf } from '../support/stores.js';

/** Long and different keys, so that a segment has several blocks and fences. */
const keyOf = (i: number) => `${i}`.padStart(2, '0').padEnd(2_000, '0');
const KEYS = 60;

/** Creates two sealed log segments, or a sorted table. Writes some keys twice. */
async function filled(machine: Machine, sorted: boolean): Promise<LogStore> {
  const store = await openStore(machine, { segmentSize: 64 * 1024 });
  for (let i = 0; i < KEYS; i++) await store.put(keyOf((i * 7) % KEYS), `value ${(i * 7) % KEYS}`);
  await store.verify();
  if (sorted) await store.compact();
  return store;
}

async function hintFiles({ vfs }: Machine): Promise<string[]> {
  const names = await vfs.list(DIRECTORY);
  const found = names.filter((name) => name.endsWith('.directory')).sort();
  return found.map((name) => `${DIRECTORY}/${name}`);
}

async function expectWhole(store: LogStore): Promise<void> {
  const all = Array.from({ length: KEYS }, (_, i) => [keyOf(i), `value ${i}`]);
  const text = ([key, value]: [Uint8Array, Uint8Array]) => [textOf(key), textOf(value)];
  expect((await store.iterator().all()).map(text)).toEqual(all);
  expect((await store.iterator({ reverse: true }).all()).map(text)).toEqual(all.reverse());
  for (let i = 0; i < KEYS; i += 7) {
    const [first] = await store.keys({ gte: keyOf(i), limit: 1 }).all();
    expect(textOf(first)).toBe(keyOf(i));
  }
}

describe.each([
  ['log', false],
  ['sorted', true],
])('a %s segment with a hint file that is damaged while the store is open', (_, sorted) => {
  it.each([
    ['its first block', 200],
    ['another block', 128 + 8_192 + 300],
    ['its fences', -40],
  ])('is read instead of the hint file: damage in %s', async (_, at) => {
    const machine = new Machine();
    const store = await filled(machine, sorted);
    const paths = await hintFiles(machine);
    expect(paths.length).toBeGreaterThan(0);
    for (const path of paths) {
      const { length } = machine.vfs.contentOf(path);
      expect(length).toBeGreaterThan(128 + 3 * 8_192);
      machine.vfs.flipBit(path, at < 0 ? length + at : at, 3);
    }
    await expectWhole(store);
    await store.close();
  });

  it('is read instead of a missing hint file', async () => {
    const machine = new Machine();
    const store = await filled(machine, sorted);
    for (const path of await hintFiles(machine)) await machine.vfs.unlink(path);
    await expectWhole(store);
    await store.close();
  });

  it('is read for a snapshot, synchronously and in the thread pool', async () => {
    const machine = new Machine();
    const store = await filled(machine, sorted);
    const snapshot = store.snapshot();
    for (let i = 0; i < KEYS; i += 2) await store.del(keyOf(i));
    for (const path of await hintFiles(machine)) machine.vfs.flipBit(path, 200, 0);
    for (let i = 0; i < KEYS; i++) {
      expect(textOf(store.getSync(keyOf(i), { snapshot }))).toBe(`value ${i}`);
      expect(textOf(await store.get(keyOf(i), { snapshot }))).toBe(`value ${i}`);
      expect(store.has(keyOf(i), { snapshot })).toBe(true);
    }
    await store.close();
  });
});

describe('a record that is damaged while the store is open', () => {
  async function rotten(): Promise<{ store: LogStore; path: string; offset: number }> {
    const machine = new Machine();
    const store = await openStore(machine, { segmentSize: 64 * 1024 });
    for (let i = 10; i < 60; i++) await store.put(`key ${i}`, `value ${i}`.repeat(200));
    await store.verify();
    const [path] = await machine.segments();
    const at = Buffer.from(machine.vfs.contentOf(path!)).indexOf('key 25');
    machine.vfs.flipBit(path!, at + 50, 0);
    return { store, path: path!, offset: at - RECORD_HEADER_BYTES };
  }

  it('is not skipped: an iterator returns the keys before it and then the error', async () => {
    const { store, path, offset } = await rotten();
    const iterator = store.iterator();
    const before = await iterator.nextv(100);
    expect(before.map(([key]) => textOf(key)).at(-1)).toBe('key 24');
    for (let time = 0; time < 2; time++) {
      await expect(iterator.nextv(100)).rejects.toMatchObject({
        code: 'DLE_CORRUPT',
        details: { file: path, offset },
      });
      await expect(iterator.next()).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
    }
    // A program can continue after the damaged record.
    iterator.seek('key 26');
    expect(textOf((await iterator.next()).value![0])).toBe('key 26');
    await iterator.close();
    await store.close();
  });

  it('does not affect older snapshots', async () => {
    const machine = new Machine();
    const store = await openStore(machine, { segmentSize: 64 * 1024 });
    await store.put('key', 'the old value');
    const snapshot = store.snapshot();
    await store.put('key', 'the new value');
    await store.put('other', 'value');
    const [path] = await machine.segments();
    const at = Buffer.from(machine.vfs.contentOf(path!)).indexOf('the new value');
    const newer = store.snapshot();
    machine.vfs.flipBit(path!, at, 0);
    const text = 'the old value';
    expect(textOf(store.getSync('key', { snapshot }))).toBe(text);
    expect(textOf(await store.get('key', { snapshot }))).toBe(text);
    expect(store.has('key', { snapshot })).toBe(true);
    expect((await store.values({ snapshot }).all()).map(textOf)).toEqual([text]);
    const damaged = expect.objectContaining({
      code: 'DLE_CORRUPT',
      details: expect.objectContaining({ file: path }),
    });
    expect(() => store.getSync('key', { snapshot: newer })).toThrow(damaged);
    await expect(store.get('key', { snapshot: newer })).rejects.toEqual(damaged);
    await store.close();
  });

  it('does not hide its key, which is in the hint file', async () => {
    const { store } = await rotten();
    expect(await store.keys().all()).toHaveLength(50);
    await store.close();
  });
});

it('a read in key order fails if the active segment is damaged', async () => {
  const machine = new Machine();
  const store = await openStore(machine, { segmentSize: 64 * 1024 });
  await store.put('key', 'value');
  const [path] = await machine.segments();
  machine.vfs.flipBit(path!, Buffer.from(machine.vfs.contentOf(path!)).indexOf('value'), 0);
  await expect(store.keys().all()).rejects.toMatchObject({
    code: 'DLE_CORRUPT',
    details: { file: path },
  });
  await store.close();
});

it('an iterator returns the results that it has read ahead before an error', async () => {
  const machine = new Machine();
  const store = await openStore(machine, { segmentSize: 64 * 1024 });
  for (let i = 0; i < 8; i++) await store.put(`k${i}`, `value ${i}`.padEnd(300));
  await store.keys().all();
  const [path] = (await machine.segments()) as [string];
  const at = Buffer.from(machine.vfs.contentOf(path)).indexOf('value 6');
  machine.vfs.flipBit(path, at, 0);
  const iterator = store.iterator();
  const first = await iterator.next();
  const some = await iterator.nextv(100);
  expect([first.value!, ...some].map(([key]) => textOf(key)).join(' ')).toBe('k0 k1 k2 k3 k4 k5');
  await expect(iterator.nextv(100)).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
  await iterator.close();
  await store.close();
});

it('a store with an unreadable hint file can be opened and repaired', async () => {
  const machine = new Machine();
  await (await filled(machine, false)).close();
  const [path] = await hintFiles(machine);
  machine.vfs.restart();
  machine.vfs.unreadable = (one) => one === path;
  const store = await openStore(machine, { segmentSize: 64 * 1024 });
  await expectWhole(store);
  await store.close();
  machine.vfs.restart();
  machine.vfs.unreadable = (one) => one === path;
  expect(await LogStore.repair(DIRECTORY, {}, machine)).toMatchObject({ lost: [] });
});
