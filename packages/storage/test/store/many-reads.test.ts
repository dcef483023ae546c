// @module-tag long

import { rounds, temporaryFolder } from '@dle/common/test-support';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { json, LogStore } from '../../src/index.js';
import { boundMethods, overrideVfs } from '../../src/test-support/override-vfs.js';
import type { VfsFile } from '../../src/vfs/vfs.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { textOf } from '../support/stores.js';

type Key = string | Uint8Array;

const INVALID = expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' });

let directory: string;
let store: LogStore;

beforeEach(async () => {
  directory = temporaryFolder(onTestFinished);
  store = await LogStore.open(directory, { segmentSize: 65_536, durability: 'none' });
});

afterEach(async () => {
  await store.close();
});

const TARGET = new Uint8Array(8 * 1024 * 1024);

/** Reads with `getManyInto`, and checks that the values follow each other in the target. */
function readInto(keys: readonly Key[]): (Uint8Array | undefined)[] {
  const places = new Int32Array(2 * keys.length);
  const total = store.getManyInto(keys, TARGET, places);
  let end = 0;
  const values = keys.map((_, at) => {
    const [offset, length] = [places[2 * at]!, places[2 * at + 1]!];
    if (length === -1) return undefined;
    if (offset !== end) throw new Error(`value ${at} is at ${offset}, and not at ${end}`);
    end += length;
    return TARGET.slice(offset, end);
  });
  expect(total).toBe(end);
  return values;
}

const FORMS = {
  getMany: (keys: readonly Key[]) => store.getMany(keys),
  getManySync: async (keys: readonly Key[]) => store.getManySync(keys),
  getManyEntries: async (keys: readonly Key[]) => store.getManyEntries(keys).map((e) => e?.value),
  getManyInto: async (keys: readonly Key[]) => readInto(keys),
};

const numbered = (count: number): string[] => Array.from({ length: count }, (_, n) => `key ${n}`);
const putAll = (to: LogStore, keys: readonly string[], prefix: string) =>
  to.batch(keys.map((key) => ({ type: 'put', key, value: `${prefix} ${key}` })));

describe.each(Object.entries(FORMS))('%s', (_, read) => {
  it('returns what a map returns, for any mix of keys and sizes of values', async () => {
    const names = [...numbered(60), '', 'Zürich', '🔑', 'k'.repeat(4_096), 'é'.repeat(2_048)];
    const tooLong = [
      'k'.repeat(32_769),
      'k'.repeat(100_000),
      'é'.repeat(16_385),
      '🔑'.repeat(9_000),
    ];
    const length = fc.oneof(
      { weight: 12, arbitrary: fc.nat(300) },
      { weight: 3, arbitrary: fc.integer({ min: 2_040, max: 2_056 }) },
      { weight: 1, arbitrary: fc.nat(20_000) },
    );
    const changes = fc.array(fc.tuple(fc.constantFrom(...names), fc.option(length)), {
      maxLength: 40,
    });
    const asked = fc.array(fc.tuple(fc.constantFrom(...names, ...tooLong), fc.boolean()), {
      maxLength: 300,
      size: 'max',
    });
    const model = new Map<string, string>();
    let version = 0;
    await fc.assert(
      fc.property(changes, asked, async (changes, asked) => {
        for (const [key, length] of changes) {
          if (length === null) model.delete(key);
          else model.set(key, `${version++},`.repeat(length).slice(0, length));
          await (length === null ? store.del(key) : store.put(key, model.get(key)!));
        }
        const keys = asked.map(([key, isText]) => (isText ? key : Buffer.from(key)));
        const [first, second] = [await read(keys), await read(keys)];
        const expected = asked.map(([key]) => model.get(key));
        expect([first.map(textOf), second.map(textOf)]).toEqual([expected, expected]);
      }),
      { numRuns: rounds(8), endOnFailure: true },
    );
  });

  it('takes no keys, and very many', async () => {
    expect(await read([])).toEqual([]);
    const keys = numbered(50_000);
    await putAll(store, keys, 'of');
    const values = await read(keys.toReversed());
    expect(values.reverse().findIndex((value, at) => textOf(value) !== `of ${keys[at]}`)).toBe(-1);
  });

  it('refuses what is not a key', async () => {
    // biome-ignore lint/suspicious/noSparseArray: a hole is one of the mistakes
    for (const keys of [['a', 7], [undefined], ['a', , 'b'], ['half \ud83d']]) {
      await expect(read(keys as Key[])).rejects.toEqual(INVALID);
    }
  });
});

describe('getMany', () => {
  const keys = numbered(2_000);
  const old = keys.map((key) => `old ${key}`);

  it('shows the moment of the call, although the store changes and closes meanwhile', async () => {
    await putAll(store, keys, 'old');
    const reading = store.getMany(keys);
    const changes = Promise.all([putAll(store, keys, 'new'), store.del(keys[0]!)]);
    await store.close();
    await changes;
    expect((await reading).map(textOf)).toEqual(old);
  });

  it('returns values that share no memory', async () => {
    await putAll(store, keys, 'old');
    const values = await store.getMany(keys);
    expect(values.every((value) => value!.buffer.byteLength === value!.length)).toBe(true);
  });
});

describe('getManyInto', () => {
  it('copies nothing into a target that is too small, and says how much it needs', async () => {
    await putAll(store, ['a', 'b'], 'value');
    const places = new Int32Array(6);
    for (const _ of [1, 2]) {
      const target = new Uint8Array(13).fill(7);
      expect(() => store.getManyInto(['a', 'none', 'b'], target, places)).toThrow(
        expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT', details: { valuesLength: 14 } }),
      );
      expect(target).toEqual(new Uint8Array(13).fill(7));
    }
    const memory = new Uint8Array(16).fill(46);
    expect(store.getManyInto(['a', 'none', 'b'], memory.subarray(1, 15), places)).toBe(14);
    expect(textOf(memory)).toBe('.value avalue b.');
    expect([...places]).toEqual([0, 7, 7, -1, 7, 7]);
  });

  it('refuses targets and places of another type, too short, or transferred', async () => {
    await store.put('a', 'value');
    const gone = new Uint8Array(100);
    structuredClone(gone, { transfer: [gone.buffer] });
    for (const [target, places] of [
      [[], new Int32Array(2)],
      [gone, new Int32Array(2)],
      [TARGET, new Int32Array(1)],
      [TARGET, new Uint32Array(2)],
      [TARGET, undefined],
    ] as [Uint8Array, Int32Array][]) {
      expect(() => store.getManyInto(['a'], target, places)).toThrow(INVALID);
    }
  });
});

it('only synchronous reads have a limit for the number of keys', async () => {
  await store.put('last', 'value');
  const keys: string[] = new Array(500_001).fill('none').with(-1, 'last');
  const { getMany, ...synchronous } = FORMS;
  const values = await getMany(keys);
  expect([values.length, values[0], textOf(values.at(-1))]).toEqual([500_001, undefined, 'value']);
  for (const read of Object.values(synchronous)) {
    await expect(read(keys)).rejects.toThrow(/at most 500000/);
  }
});

it('getManyEntries gives the index of each write', async () => {
  for (const key of numbered(5)) await store.put(key, key);
  for (const _ of [1, 2]) {
    const entries = store.getManyEntries(['key 3', 'none', 'key 0']);
    expect(entries.map((entry) => entry?.index)).toEqual([4, undefined, 1]);
  }
});

it('hasMany says which keys exist, now or in a snapshot', async () => {
  await store.put('old', '');
  using snapshot = store.snapshot();
  await store.batch([
    { type: 'del', key: 'old' },
    { type: 'put', key: 'new', value: '' },
  ]);
  expect(await store.hasMany(['old', 'new'])).toEqual([false, true]);
  expect(await store.hasMany(['old', 'new'], { snapshot })).toEqual([true, false]);
  await expect(store.hasMany('old' as never)).rejects.toThrow('hasMany takes an array');
});

it('getManySync reads snapshots and spaces', async () => {
  const users = store.space('user/', json<number[]>());
  await users.put('anna', [1]);
  const snapshot = store.snapshot();
  await users.put('anna', [2]);
  expect(users.getManySync(['ben', 'anna'], { snapshot })).toEqual([undefined, [1]]);
  expect(users.getManySync(['anna'])).toEqual([[2]]);
  snapshot.close();
});

describe('without memory maps', () => {
  /** Opens a store in memory. `onRead` is called before each read, and can delay asynchronous ones. */
  function openWatched(onRead: () => Promise<void> | undefined): Promise<LogStore> {
    const machine = new Machine();
    const watched = (file: VfsFile): VfsFile =>
      Object.assign(Object.create(boundMethods(file)), {
        readSync: (target: Uint8Array, position: number) => {
          void onRead();
          return file.readSync(target, position);
        },
        read: async (target: Uint8Array, position: number) => {
          const [count] = await Promise.all([file.read(target, position), onRead()]);
          return count;
        },
      });
    const { clock, random } = machine;
    const vfs = overrideVfs(machine.vfs, {}, watched);
    return LogStore.open(DIRECTORY, { compaction: { automatic: false } }, { vfs, clock, random });
  }

  it('neighbouring records are read together, in whatever order their keys come', async () => {
    let reads = 0;
    const watched = await openWatched(() => void reads++);
    const keys = numbered(1_000);
    await putAll(watched, keys, 'of');
    keys.sort();
    const expected = keys.map((key) => `of ${key}`);
    reads = 0;
    expect(watched.getManySync(keys).map(textOf)).toEqual(expected);
    expect((await watched.getMany(keys)).map(textOf)).toEqual(expected);
    expect(reads).toBeLessThan(10);
    await watched.close();
  });

  it('a slow read does not return a key that was cleared before it began', async () => {
    let gate: Promise<void> | undefined;
    let open = (): void => {};
    const watched = await openWatched(() => gate);
    await putAll(watched, [...numbered(5_000), 'other'], 'of');
    let reading: Promise<unknown> | undefined;
    // The store applies the clear at its flush. The key is then hidden, and still in the index.
    watched.log.onFlushed(() => {
      if (reading !== undefined || watched.has('key 999')) return;
      gate = new Promise((resolve) => {
        open = resolve;
      });
      reading = Promise.all([watched.get('key 999'), watched.getMany(['key 999'])]);
      gate = undefined;
    });
    await watched.clear({ prefix: 'key ' });
    open();
    expect(await reading).toEqual([undefined, [undefined]]);
    await watched.close();
  });
});
