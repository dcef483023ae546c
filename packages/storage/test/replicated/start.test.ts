import { toBytes } from '@dle/common';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { LogStore } from '../../src/index.js';
import { EntryBatch, EntryBatchBuilder, Namespace } from '../../src/internal.js';
import { KeyApplier } from '../../src/keyspace/key-applier.js';
import { LEAST_LISTED } from '../../src/store/entry-files.js';
import { Machine } from '../support/logs.js';
import { crashStore, openStore, textOf } from '../support/stores.js';

const REPLICATED = { replicated: true };
const FLOOR = { index: 1, term: 1, state: new Uint8Array(0) };

/** Appends an entry that puts `key`. Three of them fill a segment. */
function append(store: LogStore, index: number, term: number, key = `key ${index}`): void {
  const builder = new EntryBatchBuilder(index, term);
  builder.put(toBytes(key), toBytes(`${index}`.padEnd(1_000)));
  builder.endEntry();
  store.log.append(builder.finish(), { replaces: true });
}

async function write(store: LogStore, from: number, to: number, term = 1): Promise<void> {
  for (let index = from; index <= to; index++) {
    append(store, index, term);
    store.log.setCommit(index);
    await store.flush();
    store.apply(index);
  }
}

it.each([60, 5, 0])(
  'a start applies only the entries that the hint files cannot give it, with a manifest of %d entries',
  async (floorAt) => {
    const machine = new Machine();
    const store = await openStore(machine, REPLICATED);
    await write(store, 1, floorAt);
    if (floorAt > 0) await store.setFloor(FLOOR);
    await write(store, floorAt + 1, 60);
    await store.close();
    const apply = vi.spyOn(KeyApplier.prototype, 'apply');
    onTestFinished(() => apply.mockRestore());
    await using again = await crashStore(machine, REPLICATED);
    expect(apply.mock.calls.reduce((sum, [, batch]) => sum + batch.count, 0)).toBeLessThan(7);
    expect(again.stats()).toMatchObject({ keys: 60, appliedIndex: 60 });
    expect((await again.log.read(2, 60)).count).toBe(59);
    expect(await again.keys().all()).toHaveLength(60);
  },
);

it('a start finds damage above the floor in a segment that has a hint file, but no entry file', async () => {
  const machine = new Machine();
  const store = await openStore(machine, REPLICATED);
  await write(store, 1, 30);
  await store.setFloor(FLOOR);
  await store.close();
  machine.vfs.flipBit((await machine.segments())[3]!, 700, 1);
  await expect(crashStore(machine, REPLICATED)).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
});

it('an entry that was replaced after the last manifest stays out if its hint file is damaged', async () => {
  const machine = new Machine();
  const store = await openStore(machine, REPLICATED);
  await write(store, 1, 5);
  append(store, 6, 1, 'replaced');
  await store.setFloor(FLOOR);
  await write(store, 6, 12, 2);
  await store.close();
  for (const path of machine.vfs.paths.filter((name) => name.endsWith('.directory'))) {
    machine.vfs.flipBit(path, 300, 3);
  }
  await using again = await crashStore(machine, REPLICATED);
  expect(again.has('replaced')).toBe(false);
  expect(textOf(again.getSync('key 6'))?.trim()).toBe('6');
  expect(again.stats().keys).toBe(12);
});

it('a start is not ahead of its commit index if a hint file is', async () => {
  const machine = new Machine();
  const store = await openStore(machine, REPLICATED);
  for (let index = 1; index <= 9; index++) append(store, index, 1);
  await store.flush();
  // The crash comes before a frame has stored the commit index.
  store.apply(9);
  await vi.waitFor(() => expect(store.stats().keyFiles.built).toBe(2));
  await using again = await crashStore(machine, REPLICATED);
  expect([again.log.commit, again.appliedIndex, again.stats().keys]).toEqual([0, 0, 0]);
  again.apply(9);
  expect(await again.keys().all()).toHaveLength(9);
});

it('a start decodes many small frames together', async () => {
  const machine = new Machine();
  const options = { ...REPLICATED, segmentSize: 1024 * 1024 };
  const store = await openStore(machine, options);
  await write(store, 1, 200);
  await store.close();
  const decode = vi.spyOn(EntryBatch, 'decode');
  onTestFinished(() => decode.mockRestore());
  await using again = await crashStore(machine, options);
  expect(decode.mock.calls.length).toBeLessThan(10);
  for (let index = 1; index <= 200; index++) {
    expect(textOf(again.getSync(`key ${index}`))?.trim()).toBe(`${index}`);
  }
});

describe('with entry files', () => {
  let machine: Machine;
  const entryFiles = () => machine.vfs.paths.filter((path) => path.endsWith('.entries')).sort();

  /** Opens the store, checks its log, and returns how many entries the start has read. */
  async function entriesRead(): Promise<number> {
    const decode = vi.spyOn(EntryBatch, 'decode');
    onTestFinished(() => decode.mockRestore());
    await using store = await openStore(machine, REPLICATED);
    const count = decode.mock.results.reduce((sum, { value }) => sum + (value.count ?? 0), 0);
    decode.mockRestore();
    expect((await store.log.read(1, 60)).count).toBe(60);
    expect([1, 32, 33, 60].map((index) => store.log.termAt(index))).toEqual([1, 1, 2, 2]);
    expect(store.log.entries.opaqueIndexes).toEqual([1]);
    return count;
  }

  beforeEach(async () => {
    const usual = { ...LEAST_LISTED };
    LEAST_LISTED.segmentBytes = 0;
    machine = new Machine();
    await using store = await openStore(machine, REPLICATED);
    const builder = new EntryBatchBuilder(1, 1);
    builder.opaque(Namespace.consensus, toBytes('configuration'), new Uint8Array(1_000));
    builder.endEntry();
    store.log.append(builder.finish());
    await write(store, 2, 32);
    await write(store, 33, 60, 2);
    return () => Object.assign(LEAST_LISTED, usual);
  });

  it('a start reads no sealed segment, and replaces entry files that it cannot use', async () => {
    const least = await entriesRead();
    expect(least).toBeLessThan(5);
    const paths = entryFiles();
    machine.vfs.flipBit(paths[2]!, 20, 1);
    machine.vfs.flipBit(paths[4]!, 70, 1);
    await machine.vfs.rename(paths[6]!, paths[8]!);
    expect(await entriesRead()).toBe(least + 4 * 3);
    expect(await entriesRead()).toBe(least);
  });

  it('reads and the scrub find the damage that a start has passed', async () => {
    const file = (await machine.segments())[3]!;
    machine.vfs.flipBit(file, 700, 1);
    await using store = await openStore(machine, REPLICATED);
    expect(() => store.getSync('key 10')).toThrow(file);
    await expect(store.log.read(1, 60)).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
    expect((await store.scrub()).damage).toMatchObject([{ file }]);
  });

  it('a start finds damage in the entries of Raft itself', async () => {
    machine.vfs.flipBit((await machine.segments())[0]!, 700, 1);
    await expect(openStore(machine, REPLICATED)).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
  });

  it('only segments above the floor keep theirs', async () => {
    const paths = entryFiles();
    const store = await openStore(machine, REPLICATED);
    await store.setFloor({ ...FLOOR, index: 31 });
    await store.close();
    await (await openStore(machine, REPLICATED)).close();
    expect(entryFiles()).toEqual(paths.slice(10));
  });
});
