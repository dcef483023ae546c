// @module-tag long

import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { assert, expect, test } from 'vitest';
import { Collection, type CollectionType } from '../src/collections/collection.js';
import type { Subtree } from '../src/collections/pages.js';
import type { Tree } from '../src/collections/tree.js';
import { buildSortedSet, putMember } from '../src/commands/sorted-sets/members.js';

/** A collection that is encoded and decoded between its steps. */
class Stored {
  readonly pages = new Map<number, Uint8Array>();
  /** The numbers that have a page or a patch. */
  readonly #numbers = new Set<number>();
  collection: Collection;
  reads = 0;
  #isEstimated = false;
  readonly host;

  constructor(type: CollectionType, pageBytes: number) {
    const page = (number: number) => {
      if (number > 0) this.reads++;
      return this.pages.get(number);
    };
    const idle = () => {};
    this.host = {
      pageBytes,
      sweeps: true,
      takesPatches: true,
      page,
      spend: idle,
      changing: idle,
    };
    this.collection = Collection.create(type, this.host);
  }

  get tree(): Tree {
    return this.collection.items;
  }

  /** Returns the sizes of the records that were written, beginning with the head. */
  commit(): number[] {
    const head = this.collection.head();
    const sizes = [head.length];
    this.collection.writePages((number, page) => {
      if (page === undefined) assert(this.pages.delete(number));
      else sizes.push(this.pages.set(number, page).get(number)!.length);
      if (this.pages.has(number) || this.pages.has(-number)) this.#numbers.add(Math.abs(number));
      else this.#numbers.delete(Math.abs(number));
    });
    for (const subtree of this.collection.abandoned ?? []) this.#sweep(subtree);
    // A patch needs its page.
    if (!this.#isEstimated) assert.equal(this.#numbers.size, this.collection.pageCount);
    this.collection = Collection.open(head, this.host);
    return sizes;
  }

  park(): void {
    const parked = this.collection.park();
    if (parked !== undefined) this.collection = Collection.unpark(parked, this.host);
  }

  replaceByCopy(): void {
    const copy = Collection.create(this.collection.type, this.host);
    this.collection.copyTo(copy);
    this.collection = copy;
    this.pages.clear();
    this.#numbers.clear();
    this.#isEstimated = false;
    this.commit();
  }

  #sweep({ number, height }: Subtree): void {
    this.#isEstimated = true;
    const patch = this.pages.get(-number);
    for (const below of Collection.subtreesOf(this.pages.get(number)!, height, patch)) {
      this.#sweep(below);
    }
    this.pages.delete(number);
    this.pages.delete(-number);
  }
}

function itemsOf(tree: Tree): [string, string][] {
  const items: [string, string][] = [];
  for (const at = tree.first(); at.isItem; at.next()) items.push([at.key, at.value]);
  const backwards: [string, string][] = [];
  for (const at = tree.last(); at.isItem; at.previous()) backwards.push([at.key, at.value]);
  expect(backwards.reverse()).toEqual(items);
  expect(tree.size).toBe(items.length);
  return items;
}

function randomValue(dice: Dice): string {
  return `${dice.below(1_000)}\xff`.repeat(dice.chance(0.05) ? 40 : 1);
}

const SEEDS = testSeeds(rounds(6), 0);

test.each(SEEDS)('a tree with keys behaves like a sorted array (seed %i)', (seed) => {
  const dice = new Dice(seed);
  const stored = new Stored('zset', dice.pick([16, 64, 512]));
  const model: [string, string][] = [];
  let [low, high] = [5_000, 5_000];
  for (let step = 0; step < 1_500; step++) {
    const { tree } = stored;
    const number = dice.pick([() => --low, () => ++high, () => dice.between(low, high)])();
    const key = `${number}${'k'.repeat(number % 23 === 0 ? 90 : 0)}`;
    const rank = model.filter(([other]) => other < key).length;
    const old = model[rank]?.[0] === key ? model[rank]![1] : undefined;
    expect([tree.get(key), tree.rankOf(key), tree.seek(key).key]).toEqual([
      old,
      rank,
      model[rank]?.[0],
    ]);
    if (dice.chance(step < 900 ? 0.8 : 0.2)) {
      const value = randomValue(dice);
      expect(tree.set(key, value)).toBe(old);
      model.splice(rank, old === undefined ? 0 : 1, [key, value]);
    } else if (dice.chance(0.5)) {
      expect(tree.delete(key)).toBe(old);
      if (old !== undefined) model.splice(rank, 1);
    } else {
      const count = Math.min(dice.below(4), model.length);
      const from = dice.pick([0, model.length - count, dice.below(model.length - count + 1)]);
      tree.removeAt(from, count);
      model.splice(from, count);
    }
    if (dice.chance(0.7)) stored.commit();
    else if (dice.chance(0.5)) stored.park();
    if (step % 150 === 0) expect(itemsOf(stored.tree)).toEqual(model);
  }
  expect(itemsOf(stored.tree)).toEqual(model);
  expect(stored.collection.bytes).toBe(model.flat().join('').length + 2 * model.length);
  stored.tree.removeAt(0, model.length);
  stored.commit();
  expect(stored.pages.size).toBe(0);
});

test.each(SEEDS)('a tree without keys behaves like an array (seed %i)', (seed) => {
  const dice = new Dice(seed);
  const stored = new Stored('list', dice.pick([16, 64, 512]));
  const model: string[] = [];
  for (let step = 0; step < 2_000; step++) {
    const { tree } = stored;
    const grows = model.length === 0 || dice.chance(step < 1_100 ? 0.75 : 0.2);
    const last = model.length - (grows ? 0 : 1);
    const rank = dice.pick([0, 0, last, last, dice.below(last + 1)]);
    const value = randomValue(dice);
    expect(tree.seekRank(rank).value).toBe(model[rank]);
    if (grows) {
      tree.insertAt(rank, value);
      model.splice(rank, 0, value);
    } else if (dice.chance(0.2)) {
      tree.replace(tree.seekRank(rank), value);
      model[rank] = value;
    } else {
      tree.removeAt(rank, 1);
      model.splice(rank, 1);
    }
    if (dice.chance(0.7)) stored.commit();
  }
  expect(itemsOf(stored.tree).map(([, value]) => value)).toEqual(model);
});

test.each(SEEDS)('bulk changes of a tree are like those of an array (seed %i)', (seed) => {
  const dice = new Dice(seed);
  const stored = new Stored('list', dice.pick([16, 16, 64]));
  const values = (): string[] =>
    Array.from({ length: dice.magnitude(6_000) }, () => randomValue(dice));
  let model = values();
  stored.tree.build((builder) => {
    for (const value of model) builder.add('', value);
  });
  for (let step = 0; step < 30; step++) {
    const { tree } = stored;
    const count = dice.pick([1, dice.below(model.length + 1), Math.max(model.length - 2, 0)]);
    const from = dice.pick([0, model.length - count, dice.below(model.length - count + 1)]);
    if (model.length < 100 || dice.chance(0.3)) {
      const [more, isInFront] = [values(), dice.chance(0.5)];
      tree.push(more, isInFront);
      model = isInFront ? [...more.toReversed(), ...model] : [...model, ...more];
    } else if (dice.chance(0.35)) {
      const least = `${dice.below(10)}`;
      tree.removeAt(from, count, (_key, value) => value >= least);
      model = model.filter((value, at) => at < from || at >= from + count || value < least);
    } else {
      tree.removeAt(from, count);
      model.splice(from, count);
    }
    if (dice.chance(0.6)) stored.commit();
    else if (dice.chance(0.3)) stored.replaceByCopy();
    for (const rank of [0, dice.below(model.length + 1), Math.max(model.length - 1, 0)]) {
      const at = stored.tree.seekRank(rank);
      expect([at.value, at.rank]).toEqual([model[rank], rank]);
    }
  }
  expect(itemsOf(stored.tree).map(([, value]) => value)).toEqual(model);
  stored.tree.removeAt(0, model.length);
  stored.commit();
  expect(stored.pages.size).toBe(0);
});

test('one step changes more pages than stay decoded', () => {
  const stored = new Stored('zset', 16);
  const keys = Array.from({ length: 50_000 }, (_, at) => `${(at * 7_919) % 50_000}`.padEnd(12));
  for (const key of keys) stored.tree.set(key, 'v');
  for (const key of keys.splice(0, 5_000)) stored.tree.delete(key);
  expect(stored.collection.pageCount).toBeGreaterThan(40_000);
  stored.commit();
  keys.sort();
  for (let rank = 0; rank < keys.length; rank += 7) {
    if (stored.tree.rankOf(keys[rank]!) !== rank) expect.fail(`the rank ${rank} is wrong`);
  }
  expect(stored.tree.size).toBe(keys.length);
});

test('a push or pop writes one leaf and the head, and a lookup reads few pages', () => {
  const stored = new Stored('list', 512);
  for (let at = 0; at < 100_000; at++) stored.tree.insertAt(at, `${at}`.padEnd(20));
  stored.commit();
  expect(stored.pages.size).toBeLessThan((100_000 * 22) / 480);
  let bytes = 0;
  for (let at = 0; at < 1_000; at++) {
    if (at % 2 === 0) stored.tree.insertAt(stored.tree.size, 'x'.repeat(20));
    else stored.tree.removeAt(0, 1);
    for (const size of stored.commit()) bytes += size;
  }
  expect(bytes / 1_000).toBeLessThan(400);
  stored.reads = 0;
  expect(stored.tree.seekRank(50_000).value).toBe('50500'.padEnd(20));
  expect(stored.reads).toBeLessThanOrEqual(3);
});

test('a new item does not write a large neighbour again', () => {
  const stored = new Stored('hash', 512);
  for (const key of ['m', 'c', 'x', 'n', 'l', 'a']) {
    stored.tree.set(key, key.repeat(key === 'n' ? 5 : 1_000));
    expect(stored.commit().filter((size) => size > 1_000).length).toBeLessThanOrEqual(1);
  }
});

test('a missing page is an error, and not an absent member', () => {
  const stored = new Stored('set', 16);
  for (let at = 0; at < 50; at++) stored.tree.set(`${at}`, '');
  stored.commit();
  stored.pages.clear();
  expect(() => stored.tree.get('7')).toThrow(expect.objectContaining({ code: 'DLE_INTERNAL' }));
});

/** The size in the log of records with these values. */
function logBytes(sizes: readonly number[]): number {
  return sizes.reduce((sum, size) => sum + size + 56, 0);
}

test('a new score in a large sorted set writes patches, and not pages', () => {
  const dice = new Dice(1);
  const stored = new Stored('zset', 512);
  const members = Array.from({ length: 100_000 }, (_, at) => `member:${at}`);
  const scores = members.map(() => dice.below(1e9));
  buildSortedSet(stored.collection, members, scores);
  stored.commit();
  let bytes = 0;
  for (let done = 0; done < 5_000; done++) {
    const [set, member] = [stored.collection, dice.pick(members)];
    putMember(set, set.index.find(member), member, dice.below(1e9));
    bytes += logBytes(stored.commit());
  }
  expect(bytes / 5_000).toBeLessThan(1_300);
});

test('a new count does not repeat the new children of its page', () => {
  const stored = new Stored('zset', 512);
  let bytes = 0;
  // Ten queues in one tree, like the pending entries of consumers.
  for (let done = 0; done < 5_000; done++) {
    stored.tree.set(`consumer:${done % 10}:${`${done}`.padStart(24, '0')}`, '');
    bytes += logBytes(stored.commit());
  }
  expect(bytes / 5_000).toBeLessThan(560);
});

test('a store that takes no patches gets whole pages, and loses the patches of these', () => {
  const stored = new Stored('hash', 512);
  const keys = Array.from({ length: 200 }, (_, at) => `field:${at}`);
  for (const key of keys) stored.tree.set(key, 'value');
  stored.commit();
  const patches = (): number => [...stored.pages.keys()].filter((number) => number < 0).length;
  stored.tree.set('field:7', 'other');
  stored.commit();
  expect(patches()).toBe(1);
  stored.host.takesPatches = false;
  stored.tree.delete('field:70');
  stored.commit();
  expect([patches(), stored.tree.get('field:7')]).toEqual([0, 'other']);
});

test('a patch that does not fit its page is an error', () => {
  const stored = new Stored('set', 512);
  for (let at = 0; at < 200; at++) stored.tree.set(`member:${at}`, '');
  stored.commit();
  stored.tree.delete('member:7');
  stored.commit();
  const [number, patch] = [...stored.pages].find(([one]) => one < 0)!;
  for (const wrong of [
    patch.subarray(0, 1),
    patch.subarray(0, -1),
    Uint8Array.of(2, 255, 127, 0),
  ]) {
    stored.pages.set(number, wrong);
    stored.commit();
    expect(() => stored.tree.get('member:7')).toThrow(/damaged/);
  }
});
