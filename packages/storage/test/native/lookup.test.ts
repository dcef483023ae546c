// @module-tag long

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Random, SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import { rounds } from '@dle/common/test-support';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type BatchOperation, LogStore, nativeStatus } from '../../src/index.js';
import { recordBytes } from '../../src/log/record.js';
import { NodeFile } from '../../src/vfs/node-file.js';
import { confusedKeys, crowdedKeys, SEED } from '../support/index-pages.js';
import { expectReads } from '../support/read-forms.js';

let directory: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'dle-lookup-'));
});

afterEach(() => rm(directory, { recursive: true }));

/** Few keys, so that they are overwritten. Their lengths are around the limits of the code. */
const KEY_LENGTHS = [0, 1, 2, 3, 4, 5, 7, 8, 9, 31, 32, 63, 64, 100, 447, 448, 449, 1_000, 4_096];
const KEYS = KEY_LENGTHS.flatMap((length, place) =>
  [0, 1].map((other) => new Uint8Array(length).fill(place * 2 + other)),
);
const KEYS_OF_THREE = Array.from({ length: 40 }, (_, n) => Uint8Array.of(n, 0, n * 7));

const key = fc.constantFrom(...KEYS, ...KEYS_OF_THREE);
const length = fc.oneof(
  { weight: 6, arbitrary: fc.nat(300) },
  { weight: 3, arbitrary: fc.nat(5_000) },
  { weight: 1, arbitrary: fc.nat(100_000) },
);
const step = fc.oneof(
  {
    weight: 20,
    arbitrary: fc.record({ kind: fc.constant('put' as const), key, length, fill: fc.nat(255) }),
  },
  { weight: 5, arbitrary: fc.record({ kind: fc.constant('del' as const), key }) },
  { weight: 10, arbitrary: fc.record({ kind: fc.constant('read' as const), key }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('reopen' as const) }) },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

/** A store, and a map with the same content. */
class Subject {
  readonly #directory: string;
  readonly #segmentSize: number;
  readonly #model = new Map<string, Uint8Array>();
  #store!: LogStore;

  constructor(directory: string, segmentSize: number) {
    this.#directory = directory;
    this.#segmentSize = segmentSize;
  }

  async open(): Promise<void> {
    const options = { segmentSize: this.#segmentSize, durability: 'none' } as const;
    this.#store = await LogStore.open(this.#directory, options);
  }

  close(): Promise<void> {
    return this.#store.close();
  }

  async take(step: Step): Promise<void> {
    if (step.kind === 'put') {
      const value = Uint8Array.from({ length: step.length }, (_, at) => step.fill + at * 31);
      this.#model.set(hex(step.key), value);
      await this.#store.put(step.key, value);
    } else if (step.kind === 'del') {
      this.#model.delete(hex(step.key));
      await this.#store.del(step.key);
    } else if (step.kind === 'reopen') {
      await this.close();
      await this.open();
    } else await this.#check(step.key);
  }

  async checkAll(): Promise<void> {
    for (const key of [...KEYS, ...KEYS_OF_THREE]) await this.#check(key);
    expect(this.#store.stats().keys).toBe(this.#model.size);
    const values = await this.#store.getMany(KEYS);
    expect(values.map((value) => value && Buffer.from(value))).toEqual(
      KEYS.map((key) => this.#model.get(hex(key))).map((value) => value && Buffer.from(value)),
    );
  }

  async #check(key: Uint8Array): Promise<void> {
    await expectReads(this.#store, key, this.#model.get(hex(key)));
  }
}

/** Returns the seed of the index for which the keys collide, and random numbers afterwards. */
function seedFirst(): Random {
  const words = [SEED.low, SEED.high];
  const rest = new SeededRandom(1);
  return { nextUint32: () => words.shift() ?? rest.nextUint32() };
}

const hex = (key: Uint8Array): string => Buffer.from(key).toString('hex');

describe('a store on a disk', () => {
  it('returns what was written', async () => {
    let run = 0;
    await fc.assert(
      fc.property(
        fc.array(step, { maxLength: 150, size: 'max' }),
        fc.constantFrom(4_096, 8_192, 65_536),
        async (steps, segmentSize) => {
          const place = join(directory, `${run++}`);
          const subject = new Subject(place, segmentSize);
          await subject.open();
          try {
            for (const step of steps) await subject.take(step);
            await subject.checkAll();
          } finally {
            await subject.close();
            await rm(place, { recursive: true });
          }
        },
      ),
      { numRuns: rounds(5) },
    );
  });

  it('finds all keys, and no others, after index pages were split', async () => {
    const COUNT = 30_000;
    let store = await LogStore.open(directory, { segmentSize: 1024 * 1024, durability: 'none' });
    for (let round = 0; round < 2; round++) {
      const writes: Promise<void>[] = [];
      for (let n = 0; n < COUNT; n += 1 + round) writes.push(store.put(`${n}`, `${round} ${n}`));
      await Promise.all(writes);
    }
    for (let times = 0; times < 2; times++) {
      expect(store.stats().keys).toBe(COUNT);
      for (let n = 0; n < COUNT + 1_000; n++) {
        const value = store.getSync(`${n}`);
        const expected = n < COUNT ? `${n % 2 === 0 ? 1 : 0} ${n}` : undefined;
        const found = value && Buffer.from(value).toString();
        if (found !== expected) expect(found, `key ${n}`).toBe(expected);
      }
      await store.close();
      store = await LogStore.open(directory);
    }
    await store.close();
  });

  it('matches a map after puts and deletes in nearly full pages, also after a start', async () => {
    const random = new SeededRandom(rounds(1));
    // Recovery reads a longer key in two steps.
    const keyOf = (n: number): string => `${n}`.padEnd(n % 50 === 0 ? 150 + (n % 13) : 0);
    const keys = Array.from({ length: 9_000 }, (_, n) => keyOf(n));
    const model = new Map<string, string>();
    // The model knows only the sizes of uncompressed records.
    const options = { segmentSize: 1024 * 1024, durability: 'none', compression: false } as const;
    let store = await LogStore.open(directory, options, { random: seedFirst() });
    const expectModel = (): void => {
      expect(keys.map((key) => store.getSync(key)?.toString())).toEqual(
        keys.map((key) => model.get(key)),
      );
      const bytes = [...model].map(([key, value]) => recordBytes(key.length, value.length));
      const liveBytes = bytes.reduce((sum, one) => sum + one, 0);
      expect(store.stats()).toMatchObject({ keys: model.size, liveBytes });
    };
    // Two thirds of the keys nearly fill one page. The last batch has only deletes.
    for (const putPercent of [66, 66, 66, 66, 66, 66, 66, 66, 66, 66, 0]) {
      const operations = Array.from({ length: 5_000 }, (_, at): BatchOperation => {
        const key = keys[randomBelow(random, keys.length)]!;
        if (randomBelow(random, 100) < putPercent) {
          model.set(key, `${at}`);
          return { type: 'put', key, value: `${at}` };
        }
        model.delete(key);
        return { type: 'del', key };
      });
      await store.batch(operations);
      expectModel();
    }
    await store.close();
    store = await LogStore.open(directory, options);
    expectModel();
    await store.close();
  });

  it.runIf(nativeStatus().loaded)(
    'deletes keys without a system call for each (needs a C compiler)',
    async () => {
      const store = await LogStore.open(directory, { durability: 'none' });
      const keys = Array.from({ length: 3_000 }, (_, n) => `${n}`);
      await store.batch(keys.map((key) => ({ type: 'put', key, value: key })));
      const reads = vi.spyOn(NodeFile.prototype, 'readSync');
      onTestFinished(() => reads.mockRestore());
      await store.batch(keys.map((key) => ({ type: 'del', key })));
      expect(store.stats().keys).toBe(0);
      expect(reads.mock.calls.length).toBeLessThan(10);
      await store.close();
    },
  );

  it('keeps the size of its index while keys come and go', async () => {
    const store = await LogStore.open(directory, { durability: 'none' }, { random: seedFirst() });
    const [count, step] = [24_000, 1_000];
    const keysFrom = (from: number) => Array.from({ length: step }, (_, n) => `key ${from + n}`);
    for (let from = 0; from < 5 * count; from += step) {
      if (from >= count) await Promise.all(keysFrom(from - count).map((key) => store.del(key)));
      await Promise.all(keysFrom(from).map((key) => store.put(key, key)));
    }
    // Four pages of 66 KB hold the keys, and are 73 % full.
    expect(store.stats().indexBytes).toBeLessThan(300_000);
    const textOf = (value?: Uint8Array) => value && Buffer.from(value).toString();
    const isRight = (n: number) =>
      textOf(store.getSync(`key ${n}`)) === (n < 4 * count ? undefined : `key ${n}`);
    expect(Array.from({ length: 5 * count }, (_, n) => n).filter((n) => !isRight(n))).toEqual([]);
    await store.close();
  });

  it('distinguishes keys with equal index entries in full buckets', async () => {
    const groups = confusedKeys(2_000_000, 3);
    const keys = [...groups.flat(), ...crowdedKeys(200, 1_022, 2)];
    const missing = groups.map((group) => group[0]!);
    const options = { segmentSize: 65_536, durability: 'none' } as const;
    const store = await LogStore.open(directory, options, { random: seedFirst() });
    for (let round = 0; round < 3; round++) {
      await Promise.all(keys.map((key) => store.put(key, `${round} ${hex(key)}`)));
      // Deletes move entries back into their home buckets.
      await Promise.all(missing.map((key) => store.del(key)));
      for (const key of keys) {
        const expected = missing.includes(key) ? undefined : `${round} ${hex(key)}`;
        await expectReads(store, key, expected === undefined ? undefined : Buffer.from(expected));
      }
      expect(store.stats().keys).toBe(keys.length - missing.length);
    }
    await store.close();
  });

  it.runIf(nativeStatus().loaded)(
    'handles keys with equal index entries in C, because large stores have many (needs a C compiler)',
    async () => {
      const groups = confusedKeys(400_000, 2);
      expect(groups.length).toBeGreaterThan(50);
      const [old, added] = [groups.map((keys) => keys[0]!), groups.map((keys) => keys[1]!)];
      const store = await LogStore.open(directory, { durability: 'none' }, { random: seedFirst() });
      const putAll = (keys: Uint8Array[]) => Promise.all(keys.map((key) => store.put(key, key)));
      await putAll(old);
      const reads = vi.spyOn(NodeFile.prototype, 'readSync');
      onTestFinished(() => reads.mockRestore());
      await putAll(added.slice(10));
      const expected = [...old, ...added.map((key, at) => (at < 10 ? undefined : key))];
      const found = store.getManySync([...old, ...added]);
      expect(found.map((value) => value && hex(value))).toEqual(expected.map((k) => k && hex(k)));
      // The first put finds the segment without a map.
      expect(reads.mock.calls.length).toBeLessThan(5);
      await store.close();
    },
  );

  it('verifies values of each length', async () => {
    const lengths = Array.from({ length: 301 }, (_, length) => length);
    const store = await LogStore.open(directory, { durability: 'none' });
    const content = Uint8Array.from({ length: 400 }, (_, at) => at * at + 3);
    const contentOf = (length: number) => content.subarray(length % 7, (length % 7) + length);
    await Promise.all(lengths.map((length) => store.put(`${length}`, contentOf(length))));
    for (const length of lengths) {
      await expectReads(store, Buffer.from(`${length}`), contentOf(length));
      if (!nativeStatus().loaded) continue;
      // A large buffer is the memory map, so C has verified the value.
      expect(store.getView(`${length}`)!.buffer.byteLength).toBeGreaterThan(4_096 * 16);
    }
    await store.close();
  });
});
