// @module-tag long

import { SeededRandom } from '@dle/common';
import { coveringSeeds, rounds, turns } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { describe, expect, it } from 'vitest';
import { LogStore, type Snapshot } from '../../src/index.js';
import type { Vfs, VfsFile } from '../../src/internal.js';
import { boundMethods, overrideVfs } from '../../src/test-support/override-vfs.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { openStore, textOf } from '../support/stores.js';

type Content = ReadonlyMap<string, string>;

const MANUAL = { compaction: { automatic: false, bytesPerSecond: 0 } };

/** A read-only store that counts its work. */
class Reader {
  bytes = 0;
  listings = 0;
  store!: LogStore;
  /** Delays the result of a read of a hint file. */
  afterRead: (() => Promise<void>) | undefined;

  static async open(machine: Machine): Promise<Reader> {
    const reader = new Reader();
    const count = (bytes: number): number => {
      reader.bytes += bytes;
      return bytes;
    };
    const list = (directory: string): Promise<string[]> => {
      reader.listings++;
      return machine.vfs.list(directory);
    };
    const vfs = overrideVfs(machine.vfs, { list }, (file) =>
      withMethods(file, {
        read: async (target, position) => {
          const bytes = await file.read(target, position);
          if (file.path.endsWith('.directory')) await reader.afterRead?.();
          return count(bytes);
        },
        readSync: (target, position) => count(file.readSync(target, position)),
      }),
    );
    reader.store = await LogStore.open(DIRECTORY, { readOnly: true }, { ...machine, vfs });
    return reader;
  }

  /** Refreshes the store, and returns the bytes that this has read. */
  async refresh(): Promise<number> {
    const before = this.bytes;
    await this.store.refresh();
    return this.bytes - before;
  }
}

function withMethods(file: VfsFile, methods: Partial<VfsFile>): VfsFile {
  return Object.assign(Object.create(boundMethods(file)), methods);
}

async function contentOf(store: LogStore, snapshot?: Snapshot): Promise<Content> {
  const pairs = await store.iterator(snapshot && { snapshot }).all();
  return new Map(pairs.map(([key, value]) => [textOf(key)!, textOf(value)!]));
}

function fill(store: LogStore, from: number, count: number): Promise<unknown> {
  const keys = Array.from({ length: count }, (_, at) => `key ${from + at}`);
  return Promise.all(keys.map((key) => store.put(key, key.padEnd(200))));
}

describe('a refresh', () => {
  it('reads a few kilobytes if nothing has changed, and otherwise about what is new', async () => {
    const machine = new Machine();
    await using writer = await openStore(machine, { ...MANUAL, segmentSize: 512 * 1024 });
    await fill(writer, 0, 10_000);
    const reader = await Reader.open(machine);
    await using store = reader.store;
    expect(reader.bytes).toBeGreaterThan(400_000);
    expect(await reader.refresh()).toBeLessThan(10_000);
    await writer.put('one', 'more');
    expect(await reader.refresh()).toBeLessThan(10_000);
    expect(textOf(store.getSync('one'))).toBe('more');
    // 250 KB each time, which fill several segments.
    for (let round = 0; round < 6; round++) {
      await fill(writer, 10_000 + 1_000 * round, 1_000);
      expect(await reader.refresh()).toBeLessThan(1_000_000);
      expect(store.stats().keys).toBe(11_001 + 1_000 * round);
    }
    const { log } = store;
    await writer.close();
    await using next = await openStore(machine, MANUAL);
    await next.clear({ gte: 'key 1', lt: 'key 2' });
    await store.refresh();
    expect(store.log).toBe(log);
    const { keys, segments, bytes, lastIndex, liveBytes } = next.stats();
    expect(store.stats()).toMatchObject({ keys, segments, bytes, lastIndex, liveBytes });
    expect(await reader.refresh()).toBeLessThan(10_000);
  });

  it('uses the new hint files for range scans', async () => {
    const machine = new Machine();
    const writer = await openStore(machine, { ...MANUAL, segmentSize: 256 * 1024 });
    const reader = await Reader.open(machine);
    await using store = reader.store;
    await fill(writer, 0, 10_000);
    await writer.close();
    await store.refresh();
    reader.bytes = 0;
    expect(await store.keys().all()).toHaveLength(10_000);
    expect(reader.bytes).toBeLessThan(store.stats().bytes / 3);
  });

  it('is shared by concurrent calls, and each call sees the writes before it', async () => {
    const machine = new Machine();
    await using writer = await openStore(machine);
    const reader = await Reader.open(machine);
    await using store = reader.store;
    reader.listings = 0;
    await Promise.all(Array.from({ length: 100 }, () => store.refresh()));
    expect(reader.listings).toBe(1);
    // The first refresh has read the log when the write finishes, and still follows the compaction.
    await writer.put('early', 'write');
    await writer.compact();
    reader.listings = 0;
    let late: Promise<unknown> | undefined;
    reader.afterRead = async () => {
      reader.afterRead = undefined;
      await writer.put('late', 'write');
      late = Promise.all([store.refresh(), store.refresh()]);
    };
    await store.refresh();
    expect(store.has('late')).toBe(false);
    await late;
    expect(store.has('late')).toBe(true);
    // A compaction takes a second listing.
    expect(reader.listings).toBe(3);
  });

  it('moves its keys after compactions, and keeps its key index', async () => {
    const machine = new Machine();
    await using writer = await openStore(machine, { ...MANUAL, segmentSize: 256 * 1024 });
    await fill(writer, 0, 3_000);
    await using store = (await Reader.open(machine)).store;
    const { log } = store;
    for (let round = 0; round < 3; round++) {
      await writer.put('key 7', `round ${round}`);
      await writer.del(`key ${100 + round}`);
      await writer.compact();
      await writer.put('key 8', `after ${round}`);
      await store.refresh();
      expect(store.log).toBe(log);
      expect(await contentOf(store)).toEqual(await contentOf(writer));
      expect(store.getManySync(['key 7', 'key 8', 'key 100']).map(textOf)).toEqual([
        `round ${round}`,
        `after ${round}`,
        undefined,
      ]);
      const { keys, liveBytes } = writer.stats();
      expect(store.stats()).toMatchObject({ keys, liveBytes });
    }
  });

  it('lets go of the files that compaction has removed', async () => {
    const machine = new Machine();
    await using writer = await openStore(machine, MANUAL);
    await fill(writer, 0, 100);
    await using store = await openStore(machine, { readOnly: true });
    await fill(writer, 0, 100);
    await writer.compact();
    await store.refresh();
    await turns();
    const { openPaths, paths } = machine.vfs;
    expect(openPaths.filter((path) => !paths.includes(path))).toEqual([]);
  });

  it('reports damage in a new frame that was flushed', async () => {
    const machine = new Machine();
    await using writer = await openStore(machine);
    await using store = await openStore(machine, { readOnly: true });
    for (const key of ['first', 'second', 'third']) await writer.put(key, `value of ${key}`);
    const [path] = await machine.segments();
    const offset = Buffer.from(machine.vfs.contentOf(path!)).indexOf('value of second');
    machine.vfs.flipBit(path!, offset, 0);
    await expect(store.refresh()).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
    expect([...(await contentOf(store)).keys()]).toEqual(['first']);
    machine.vfs.flipBit(path!, offset, 0);
    await store.refresh();
    expect((await contentOf(store)).size).toBe(3);
  });

  it('shows an older state that was restored in place of the store', async () => {
    const machine = new Machine();
    const writer = await openStore(machine);
    await writer.put('key', 'old');
    await writer.backup('/backup');
    for (const value of ['newer', 'newest']) await writer.put('key', value);
    await writer.close();
    await using store = await openStore(machine, { readOnly: true });
    const { vfs } = machine;
    for (const name of await vfs.list(DIRECTORY)) await vfs.unlink(`${DIRECTORY}/${name}`);
    await LogStore.restore('/backup', DIRECTORY, {}, machine);
    await store.refresh();
    expect(textOf(store.getSync('key'))).toBe('old');
  });
});

/** The disk of a writer that can be killed in the middle of a write, while readers go on. */
class MortalDisk {
  readonly vfs: Vfs;
  /** Number of writes until the one that is torn. */
  writesLeft = Number.POSITIVE_INFINITY;

  constructor({ vfs }: Machine, dice: Dice) {
    const checkAlive = (): void => {
      if (this.writesLeft < 0) throw new Error('the writer was killed');
    };
    const guarded = <Args extends unknown[], Result>(call: (...args: Args) => Result) => {
      return (...args: Args): Result => {
        checkAlive();
        return call(...args);
      };
    };
    const mortal = (file: VfsFile): VfsFile =>
      withMethods(file, {
        allocateSync: guarded((position, length) => file.allocateSync(position, length)),
        writeSync: guarded((parts, position) => {
          const bytes = Buffer.concat(parts);
          const isTorn = --this.writesLeft < 0;
          file.writeSync(
            [bytes.subarray(0, isTorn ? dice.magnitude(bytes.length) : undefined)],
            position,
          );
          checkAlive();
        }),
      });
    const changes: Partial<Vfs> = {
      createSync: guarded((path) => mortal(vfs.createSync(path))),
      unlink: async (path) => guarded(() => vfs.unlink(path))(),
      rename: async (from, to) => guarded(() => vfs.rename(from, to))(),
    };
    this.vfs = overrideVfs(vfs, changes, mortal);
  }
}

/** Writes at random, and knows each state that its store has had. */
class RandomWriter {
  /** The last one may belong to a write that has not finished. */
  readonly states: Content[] = [new Map()];
  /** Number of the state after the last finished write. */
  finished = 0;
  readonly #machine: Machine;
  readonly #dice: Dice;
  #disk!: MortalDisk;
  #store!: LogStore;

  constructor(machine: Machine, dice: Dice) {
    this.#machine = machine;
    this.#dice = dice;
  }

  async open(): Promise<void> {
    this.#disk = new MortalDisk(this.#machine, this.#dice);
    const options = { ...MANUAL, segmentSize: 4_096 };
    this.#store = await LogStore.open(DIRECTORY, options, {
      ...this.#machine,
      vfs: this.#disk.vfs,
    });
  }

  async run(steps: number): Promise<void> {
    for (let step = 0; step < steps; step++) {
      try {
        await this.#step(step);
      } catch (thrown) {
        if (this.#disk.writesLeft >= 0) throw thrown;
        await this.#restart();
      }
    }
    await this.#restart();
    await this.#store.close();
  }

  async #restart(): Promise<void> {
    await this.#store.close().catch((thrown) => {
      if (this.#disk.writesLeft >= 0) throw thrown;
    });
    await turns(this.#dice.between(0, 20));
    await this.open();
    // A write that the kill has interrupted is there or not.
    const content = await contentOf(this.#store);
    if (this.finished < this.states.length - 1 && !isSame(content, this.states.at(-1)!)) {
      this.states[this.states.length - 1] = this.states.at(-2)!;
    }
    expect(content).toEqual(this.states.at(-1));
    this.finished = this.states.length - 1;
  }

  async #step(step: number): Promise<void> {
    const dice = this.#dice;
    const store = this.#store;
    if (dice.chance(0.06))
      this.#disk.writesLeft = Math.min(this.#disk.writesLeft, dice.between(0, 4));
    if (dice.chance(0.03)) return this.#restart();
    if (dice.chance(0.02)) return store.compact();
    const next = new Map(this.states.at(-1));
    const someKey = (): string => `k${dice.between(10, 69)}`;
    let written: Promise<void>;
    if (dice.chance(0.05)) {
      const [gte, lt] = dice.chance(0.3) ? ['', 'l'] : [someKey(), someKey()].sort();
      for (const key of next.keys()) if (key >= gte! && key < lt!) next.delete(key);
      written = store.clear(gte === '' ? {} : { gte: gte!, lt: lt! });
    } else {
      const operations = Array.from({ length: dice.magnitude(12) }, () => {
        const key = someKey();
        if (dice.chance(0.2)) {
          next.delete(key);
          return { type: 'del', key } as const;
        }
        const value = `${step}`.padEnd(dice.magnitude(1_500));
        next.set(key, value);
        return { type: 'put', key, value } as const;
      });
      written = store.batch(operations, { durability: dice.pick(['flush', 'none'] as const) });
    }
    this.states.push(next);
    await written;
    this.finished = this.states.length - 1;
  }
}

function isSame(one: Content, other: Content): boolean {
  return one.size === other.size && [...one].every(([key, value]) => other.get(key) === value);
}

it('a reader beside a random writer always shows a state since its last call', async () => {
  const seen = { followed: 0, reopened: 0 };
  const isCovered = () => seen.reopened > 0 && seen.followed > 5 * seen.reopened;
  for (const seed of coveringSeeds(rounds(3), 10, isCovered)) {
    const machine = new Machine(seed);
    const dice = new Dice(seed, 1);
    const writer = new RandomWriter(machine, new Dice(seed, 2));
    await writer.open();
    const components = { ...machine, random: new SeededRandom(seed) };
    const store = await LogStore.open(DIRECTORY, { readOnly: true }, components);
    let isWriting = true;
    const writing = writer.run(150).finally(() => {
      isWriting = false;
    });
    const check = async (): Promise<Content> => {
      const { finished } = writer;
      const { log } = store;
      await store.refresh();
      seen[store.log === log ? 'followed' : 'reopened']++;
      const keys = Array.from({ length: 60 }, (_, at) => `k${10 + at}`);
      const values = store.getManySync(keys);
      const content = await contentOf(store);
      const isKnown = writer.states.slice(finished).some((state) => isSame(state, content));
      expect(isKnown, `seed ${seed}, after state ${finished}`).toBe(true);
      expect(values.map(textOf), `seed ${seed}`).toEqual(keys.map((key) => content.get(key)));
      return content;
    };
    let pause: Promise<unknown> | undefined;
    const read = async (): Promise<void> => {
      while (isWriting) {
        await turns(dice.magnitude(40));
        // Meanwhile, compaction may remove segments that the reader has never seen.
        if (dice.chance(0.02)) pause = turns(1_000);
        await pause;
        await check();
      }
    };
    const hold = async (): Promise<void> => {
      while (isWriting) {
        using snapshot = store.snapshot();
        const before = await contentOf(store);
        await turns(dice.magnitude(200));
        expect(await contentOf(store, snapshot), `seed ${seed}`).toEqual(before);
        for (const [key, value] of before)
          expect(textOf(store.getSync(key, { snapshot }))).toBe(value);
        if (dice.chance(0.1)) expect((await store.verify()).damage, `seed ${seed}`).toEqual([]);
      }
    };
    await Promise.all([writing, read(), read(), hold()]);
    const content = await check();
    expect(store.stats().keys).toBe(content.size);
    await store.backup('/backup');
    await store.close();
    const copy = await LogStore.open('/backup', {}, machine);
    expect(await contentOf(copy)).toEqual(content);
    await copy.close();
    await turns();
    expect(machine.vfs.openPaths, `seed ${seed}`).toEqual([]);
  }
  expect(seen.reopened).toBeGreaterThan(0);
  expect(seen.followed).toBeGreaterThan(5 * seen.reopened);
}, 300_000);
