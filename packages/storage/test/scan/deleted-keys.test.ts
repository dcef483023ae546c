// @module-tag long
import { SeededRandom } from '@dle/common';
import { rounds, testSeeds } from '@dle/common/test-support';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { IteratorOptions, KeyRange, LogStore, Snapshot } from '../../src/index.js';
import { EmptySpans } from '../../src/scan/empty-spans.js';
import { NativeScan } from '../../src/scan/native-scan.js';
import { SpanList } from '../../src/scan/span-list.js';
import { TypescriptScan } from '../../src/scan/typescript-scan.js';
import { Machine } from '../support/logs.js';
import { crashStore, openStore } from '../support/stores.js';

const OPTIONS = { segmentSize: 256 * 1024, compaction: { automatic: false } };

const keyOf = (number: number, prefix = 'q/'): string => prefix + `${number}`.padStart(6, '0');
const keysOf = (from: number, to: number, prefix?: string): string[] =>
  Array.from({ length: to - from }, (_, at) => keyOf(from + at, prefix));
const text = (key: Uint8Array): string => Buffer.from(key).toString();

async function write(store: LogStore, type: 'put' | 'del', keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += 1_000) {
    const some = keys.slice(at, at + 1_000);
    await store.batch(
      some.map((key) => (type === 'put' ? { type, key, value: '' } : { type, key })),
    );
  }
}

async function read(store: LogStore, options: IteratorOptions): Promise<string[]> {
  return (await store.keys(options).all()).map(text);
}

async function callsOf(method: 'fill' | 'run', work: () => Promise<unknown>): Promise<number> {
  const spies = [NativeScan, TypescriptScan].map(({ prototype }) => vi.spyOn(prototype, method));
  await work();
  const calls = spies.reduce((sum, { mock }) => sum + mock.calls.length, 0);
  vi.restoreAllMocks();
  return calls;
}

/** Returns the number of blocks of keys that scans look at during `work`. */
async function blocksOf(work: () => Promise<unknown>): Promise<number> {
  // The addon takes the first block of a source by itself, if that is in memory.
  type Seeking = { cursors: { block: unknown }[]; seek(from: number, to: number): number[] };
  const prototype = NativeScan.prototype as unknown as Seeking;
  const { seek } = prototype;
  let taken = 0;
  vi.spyOn(prototype, 'seek').mockImplementation(function (this: Seeking, from, to) {
    const waiting = seek.call(this, from, to);
    taken += this.cursors.slice(from, to).filter(({ block }) => block !== undefined).length;
    return waiting;
  });
  return (await callsOf('fill', work)) + taken;
}

afterEach(() => {
  vi.restoreAllMocks();
});

describe('the work of a read that passes deleted keys again', () => {
  const COUNT = 30_000;
  /** Passing the deleted keys takes more than twice as many blocks. */
  const FEW = 16;

  async function storeWithout(from: number, to: number): Promise<LogStore> {
    const store = await openStore(new Machine(), OPTIONS);
    await write(store, 'put', keysOf(0, COUNT));
    await write(store, 'del', keysOf(from, to));
    await store.verify();
    return store;
  }

  it.each([
    ['at the start', 0, COUNT - 200, false],
    ['at the end, in reverse', 200, COUNT, true],
    ['in the middle', 50, COUNT - 50, false],
    ['in the middle, in reverse', 50, COUNT - 50, true],
    ['in the whole range', 0, COUNT, false],
  ])('is small if they are %s', async (_, from, to, reverse) => {
    await using store = await storeWithout(from, to);
    const live = [...keysOf(0, from), ...keysOf(to, COUNT)];
    const check = (range: KeyRange) => async () => {
      expect(await read(store, { ...range, limit: 100 })).toEqual(expectedOf(live, range, 100));
    };
    expect(await blocksOf(check({ prefix: 'q/', reverse }))).toBeGreaterThan(2 * FEW);
    const inside = { gt: keyOf(9_000), lte: keyOf(21_000) };
    for (const range of [{ prefix: 'q/' }, {}, { prefix: 'q/01' }, inside]) {
      await check({ ...range, reverse })();
      expect(await blocksOf(check({ ...range, reverse }))).toBeLessThan(FEW);
      expect(await blocksOf(check({ ...range, reverse: !reverse }))).toBeLessThan(FEW);
    }
  });

  it('stays small while keys come and go, also for a snapshot from before', async () => {
    await using store = await storeWithout(0, COUNT - 10);
    const first = { prefix: 'q/', limit: 1 };
    await read(store, first);
    using snapshot = store.snapshot();
    const turns = 200;
    const blocks = await blocksOf(async () => {
      for (let turn = 0; turn < turns; turn++) {
        const [head, urgent] = [keyOf(COUNT - 10 + turn), keyOf((turn * 7_919) % 20_000)];
        await write(store, 'put', [keyOf(COUNT + turn), urgent]);
        expect(await read(store, first)).toEqual([urgent]);
        await write(store, 'del', [urgent]);
        expect(await read(store, first)).toEqual([head]);
        await write(store, 'del', [head]);
      }
    });
    expect(blocks / (2 * turns)).toBeLessThan(FEW);
    const old = async () => {
      expect(await read(store, { ...first, snapshot })).toEqual([keyOf(COUNT - 10)]);
    };
    expect(await blocksOf(old)).toBeLessThan(FEW);
  });

  it('is small for a snapshot that is older than what other reads have found', async () => {
    await using store = await storeWithout(0, COUNT - 10);
    using snapshot = store.snapshot();
    await write(store, 'del', [keyOf(COUNT - 10)]);
    expect(await read(store, { limit: 1 })).toEqual([keyOf(COUNT - 9)]);
    const old = async () => {
      expect(await read(store, { limit: 1, snapshot })).toEqual([keyOf(COUNT - 10)]);
    };
    await old();
    expect(await blocksOf(old)).toBeLessThan(FEW);
  });

  it.each([false, true])('is small if each segment has a few (reverse: %s)', async (reverse) => {
    await using store = await openStore(new Machine(), { ...OPTIONS, segmentSize: 16 * 1024 });
    // Each segment has one block, which begins before the range and ends after it.
    for (let from = 0; from < 8_000; from += 100) {
      await write(store, 'del', ['a', ...keysOf(from, from + 100), 'z']);
    }
    await store.verify();
    const check = async () => expect(await read(store, { prefix: 'q/', reverse })).toEqual([]);
    expect(await callsOf('run', check)).toBeGreaterThan(7);
    expect(await callsOf('run', check)).toBe(0);
  });
});

it('hands down only the heaviest spans when one span replaces thousands', () => {
  const views = Array.from({ length: 100 }, () => ({ index: 1 }));
  const spans = new EmptySpans(views);
  for (let number = 0; number < 2_000; number++) {
    const weight = number === 1_234 ? 1_000_000 : 500;
    spans.add(views[0]!, { from: keyOf(number), to: `${keyOf(number)}z`, weight, reads: 0 });
  }
  const add = vi.spyOn(SpanList.prototype, 'add');
  spans.add({ index: 2 }, { from: 'q/', to: 'r', weight: 0, reads: 0 });
  expect(add.mock.calls.length).toBeLessThan(5_000);
  expect(spans.ahead(views[99]!, keyOf(1_234), false)?.from).toBe(keyOf(1_234));
});

it('drops the lightest spans when their memory is used up', () => {
  const spans = new SpanList(100_000);
  for (let number = 0; number < 5_000; number++) {
    const weight = number % 100 === 0 ? 1_000_000 : 500;
    spans.add({ from: keyOf(number), to: `${keyOf(number)}z`, index: 1, weight, reads: 0 });
    expect(spans.bytes).toBeLessThanOrEqual(100_000);
  }
  for (let number = 0; number < 5_000; number += 100) {
    expect(spans.ahead(keyOf(number), false)?.from).toBe(keyOf(number));
  }
});

/** `keys` must be sorted. */
function expectedOf(keys: readonly string[], range: KeyRange, limit: number): string[] {
  const { prefix = '', gt, gte, lt, lte } = range as Record<string, string | undefined>;
  const found = keys.filter((key) => {
    const isBelow = (gt !== undefined && key <= gt) || (gte !== undefined && key < gte);
    const isAbove = (lt !== undefined && key >= lt) || (lte !== undefined && key > lte);
    return key.startsWith(prefix) && !isBelow && !isAbove;
  });
  return (range.reverse === true ? found.reverse() : found).slice(0, limit);
}

/** Random writes, reads and restarts of a store with long gaps, and its expected keys. */
class Run {
  static readonly KEYS = 3_000;
  readonly #machine: Machine;
  readonly #random: SeededRandom;
  /** Long keys make many blocks. */
  readonly #prefix: string;
  readonly #keys = new Set<string>();
  #held: { readonly snapshot: Snapshot; readonly keys: readonly string[] }[] = [];
  /** The last keys that were read or written. Mistakes are likely next to them. */
  #edges: string[] = [];
  store!: LogStore;

  constructor(seed: number) {
    this.#machine = new Machine(seed);
    this.#random = new SeededRandom(seed);
    this.#prefix = 'q/'.repeat(seed % 2 === 0 ? 1 : 40);
  }

  async open(): Promise<void> {
    this.#held = [];
    this.store = await crashStore(this.#machine, OPTIONS);
  }

  async step(): Promise<void> {
    const { store } = this;
    const choice = this.#below(100);
    if (choice < 5) await this.#write('put', this.#many());
    else if (choice < 15) await this.#write('del', this.#many());
    else if (choice < 27) await this.#write('put', [this.#key()]);
    else if (choice < 35) await this.#write('del', [this.#key()]);
    else if (choice < 38) await this.#clear();
    else if (choice < 42) this.#held.push({ snapshot: store.snapshot(), keys: this.#sorted() });
    else if (choice < 44) this.#held.shift()?.snapshot.close();
    else if (choice < 46) await store.verify();
    else if (choice < 47) await store.compact();
    else if (choice < 48) await store.close().then(() => this.open());
    else await Promise.all([this.#read(), this.#read()]);
  }

  #below(limit: number): number {
    return this.#random.nextUint32() % limit;
  }

  #key(): string {
    const key = this.#edges[this.#below(16)] ?? keyOf(this.#below(Run.KEYS), this.#prefix);
    return [`${key}\0`, key.slice(0, -1)][this.#below(8)] ?? key;
  }

  #many(): string[] {
    const from = Math.max(0, this.#below(Run.KEYS) - 500);
    return keysOf(from, Math.min(Run.KEYS, from + this.#below(Run.KEYS)), this.#prefix);
  }

  #sorted(): string[] {
    return [...this.#keys].sort();
  }

  #noteEdges(keys: readonly string[]): void {
    this.#edges = [...keys.slice(0, 1), ...keys.slice(-1), ...this.#edges].slice(0, 8);
  }

  async #write(type: 'put' | 'del', keys: readonly string[]): Promise<void> {
    await write(this.store, type, keys);
    for (const key of keys) this.#keys[type === 'put' ? 'add' : 'delete'](key);
    this.#noteEdges(keys);
  }

  async #clear(): Promise<void> {
    const [gte, lt] = [this.#key(), this.#key()].sort();
    await this.store.clear({ gte, lt });
    for (const key of this.#keys) if (key >= gte! && key < lt!) this.#keys.delete(key);
  }

  /** Reads the beginning of a range, and sometimes goes on after a write or a seek. */
  async #read(): Promise<void> {
    const [lower, upper] = [this.#key(), this.#key()].sort();
    const reverse = this.#below(2) === 0;
    const range: KeyRange = {
      ...[{ gt: lower }, { gte: lower }][this.#below(4)],
      ...[{ lt: upper }, { lte: upper }][this.#below(4)],
      reverse,
    };
    const held = this.#held[this.#below(3 * this.#held.length + 1)];
    const all = expectedOf(held?.keys ?? this.#sorted(), range, Number.POSITIVE_INFINITY);
    await using iterator = this.store.entries({ ...range, snapshot: held?.snapshot });
    const expectNext = async (expected: readonly string[]): Promise<number> => {
      const count = [1, 3, 100][this.#below(4)] ?? 3 * Run.KEYS;
      const found = (await iterator.nextv(count)).map(({ key }) => text(key));
      expect(found.join()).toBe(expected.slice(0, count).join());
      this.#noteEdges(found);
      return found.length;
    };
    const taken = await expectNext(all);
    const target = this.#key();
    if (this.#below(8) === 0) {
      // The other read of this step has taken its view already.
      await this.#write('put', [target]);
      await expectNext(all.slice(taken));
    } else if (expectedOf([target], range, 1).length > 0) {
      iterator.seek(target);
      await expectNext(all.filter((key) => (reverse ? key <= target : key >= target)));
    }
  }
}

it('skips no key through writes, snapshots, clears, compactions and restarts', async () => {
  for (const seed of testSeeds(rounds(1))) {
    const run = new Run(seed);
    await run.open();
    for (let step = 0; step < 200; step++) {
      await run.step().catch((cause: unknown) => {
        throw new Error(`seed ${seed}, step ${step}`, { cause });
      });
    }
    await run.store.close();
  }
});

it('does not read segments whose keys were all written again, except for a snapshot', async () => {
  await using store = await openStore(new Machine(), { ...OPTIONS, segmentSize: 16 * 1024 });
  const keys = keysOf(0, 200);
  await write(store, 'put', keys);
  using snapshot = store.snapshot();
  await write(store, 'del', keys.slice(0, 1));
  for (let round = 0; round < 100; round++) await write(store, 'put', keys.slice(2));
  await store.verify();
  const check = async () => expect(await read(store, {})).toEqual(keys.slice(1));
  expect(store.stats().segments).toBeGreaterThan(40);
  expect(await blocksOf(check)).toBeLessThan(5);
  expect(await read(store, { snapshot })).toEqual(keys);
});

it('keeps a key that lies in a cleared range before a long gap', async () => {
  await using store = await openStore(new Machine(), OPTIONS);
  // The first segment ends before the clear.
  await write(store, 'put', keysOf(0, 12_000, 'a/'));
  await write(store, 'put', [...keysOf(0, 3_000, 'b/'), ...keysOf(0, 3_000)]);
  await write(store, 'del', keysOf(0, 3_000));
  await store.clear({ prefix: 'b/' });
  await write(store, 'put', ['b/new', 'z']);
  await store.verify();
  expect(await read(store, { gte: 'b/' })).toEqual(['b/new', 'z']);
  expect(await read(store, { gte: 'b/' })).toEqual(['b/new', 'z']);
});
