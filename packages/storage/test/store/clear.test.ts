// @module-tag long

import { rounds, testSeeds, turns } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import { type ClearOptions, LogStore } from '../../src/index.js';
import { MANY_CLEARS, MAX_ENTRY_RECORDS } from '../../src/shared/limits.js';
import { keyOf } from '../support/compacting.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { crashStore, openStore, textOf } from '../support/stores.js';

const KEYS = 300;
const RANGE = { gte: keyOf(100), lt: keyOf(250) };
const COMPACTION = { automatic: false, bytesPerSecond: 0 };

const contentOf = (n: number): string => `value ${n}`.padEnd(40, '.');

async function fill(store: LogStore, from = 0, to = KEYS): Promise<void> {
  for (let n = from; n < to; n++) await store.put(keyOf(n), contentOf(n), { durability: 'none' });
  await store.flush();
}

/** Returns the numbers of all keys, and checks their values through each kind of read. */
async function numbersIn(store: LogStore): Promise<number[]> {
  const found: number[] = [];
  for (let n = 0; n < KEYS; n++) {
    const value = store.getSync(keyOf(n));
    // A call of `expect` for each key would take most of the time.
    if (store.has(keyOf(n)) !== (value !== undefined)) expect.fail(`has is wrong for ${keyOf(n)}`);
    if (value === undefined) continue;
    if (textOf(value) !== contentOf(n)) expect(textOf(value)).toBe(contentOf(n));
    found.push(n);
  }
  expect((await store.keys().all()).map(textOf)).toEqual(found.map(keyOf));
  const back = (await store.keys({ reverse: true }).all()).map(textOf);
  expect(back.reverse()).toEqual(found.map(keyOf));
  expect(store.stats().keys).toBe(found.length);
  return found;
}

const without = (from: number, to: number): number[] =>
  Array.from({ length: KEYS }, (_, n) => n).filter((n) => n < from || n >= to);

/** Returns the versions of the headers of all log segments. */
async function versions(machine: Machine): Promise<number[]> {
  return (await machine.segments()).map((path) => machine.vfs.contentOf(path)[8]!);
}

describe.each([
  { what: 'all keys', options: {}, left: without(0, KEYS) },
  { what: 'a range that holds all keys', options: { prefix: 'key ' }, left: without(0, KEYS) },
  { what: 'a range', options: RANGE, left: without(100, 250) },
  {
    what: 'a range with other bounds',
    options: { gt: keyOf(99), lte: keyOf(249) },
    left: without(100, 250),
  },
])('clear of $what', ({ options, left }: { options: ClearOptions; left: number[] }) => {
  it('deletes all of them or none if it is interrupted by a crash', async () => {
    const outcomes = new Set<boolean>();
    for (let operation = 1, isDone = false; !isDone; operation++) {
      const machine = new Machine(operation);
      const store = await openStore(machine, { compaction: COMPACTION });
      await fill(store);
      const counts = (what: string): boolean => !what.startsWith('read');
      machine.vfs.plan({ crashAtOperation: operation, counts });
      isDone = await store.clear(options).then(
        () => true,
        () => false,
      );
      const again = await crashStore(machine);
      const { keys } = again.stats();
      const isCleared = keys !== KEYS;
      if (isDone) expect(isCleared).toBe(true);
      expect(await numbersIn(again)).toEqual(isCleared ? left : without(0, 0));
      outcomes.add(isCleared);
      await again.close();
    }
    expect(outcomes).toEqual(new Set([true, false]));
  });

  it.each([false, true])(
    'writes one small record, and stays after restarts and compactions (compression: %s)',
    async (compression) => {
      const machine = new Machine();
      let store = await openStore(machine, { compaction: COMPACTION, compression });
      await fill(store);
      const { lastIndex } = store.log;
      await store.clear(options);
      expect(store.log.lastIndex).toBe(lastIndex + 1);
      expect(await versions(machine)).toContain(3);
      for (const step of ['close', 'crash', 'compact', 'close', 'compact', 'crash']) {
        expect(await numbersIn(store)).toEqual(left);
        const lengths = (await store.keys().all()).map((key) => 36 + key.length + 40);
        const bytes = lengths.reduce((sum, length) => sum + Math.ceil(length / 8) * 8, 0);
        const isCompressed = store.stats().compression!.bytes > 0;
        if (isCompressed) expect(store.stats().liveBytes).toBeLessThan(bytes);
        else expect(store.stats().liveBytes).toBe(bytes);
        if (step === 'compact') {
          await store.compact();
          // Without compression, an earlier release can open the store again.
          expect(await versions(machine)).not.toContain(3);
          const version = compression && left.length > 0 ? 4 : 1;
          expect(machine.vfs.contentOf(`${DIRECTORY}/manifest`)[8]).toBe(version);
        } else {
          if (step === 'close') await store.close();
          const open = step === 'close' ? openStore : crashStore;
          store = await open(machine, { compaction: COMPACTION, compression });
        }
      }
      expect((await store.verify()).damage).toEqual([]);
      await store.close();
    },
  );

  it('leaves snapshots and iterators as they were, and keeps later writes', async () => {
    const store = await openStore(new Machine());
    await fill(store);
    const snapshot = store.snapshot();
    const iterator = store.keys();
    expect(textOf((await iterator.next()).value)).toBe(keyOf(0));
    await store.clear(options);
    await store.put(keyOf(150), contentOf(150));
    await store.compact();
    expect(await store.keys({ snapshot }).all()).toHaveLength(KEYS);
    expect(await iterator.all()).toHaveLength(KEYS - 1);
    for (const n of [0, 100, 150, 249, 250]) {
      expect(textOf(store.getSync(keyOf(n), { snapshot }))).toBe(contentOf(n));
      expect(textOf(await store.get(keyOf(n), { snapshot }))).toBe(contentOf(n));
    }
    snapshot.close();
    expect(await numbersIn(store)).toEqual([...left, 150].sort((a, b) => a - b));
    await store.close();
  });

  it('comes before the writes that follow it, and after those before it', async () => {
    const store = await openStore(new Machine());
    await fill(store);
    const before = store.put(keyOf(120), 'too early');
    const clearing = store.clear(options);
    await before;
    const counts: (string | undefined)[] = [];
    while (store.has(keyOf(130))) {
      await new Promise((resolve) => setImmediate(resolve));
    }
    // The keys may still be in the key index. No read must find them there.
    await store.update(keyOf(130), (value) => {
      counts.push(textOf(value));
      return 'new';
    });
    expect(await store.count()).toBe(new Set([...left, 130]).size);
    expect(store.has(keyOf(120))).toBe(false);
    expect(await store.get(keyOf(121))).toBeUndefined();
    await clearing;
    expect(counts).toEqual([undefined]);
    expect(textOf(store.getSync(keyOf(130)))).toBe('new');
    await store.close();
  });
});

it.each([
  ['opens', async () => {}],
  [
    'has nothing to repair',
    async (machine: Machine) => {
      const report = await LogStore.repair(DIRECTORY, {}, machine);
      expect(report).toMatchObject({ damage: [], lost: [] });
    },
  ],
  [
    'is valid for a reader',
    async (machine: Machine) => {
      const reader = await openStore(machine, { readOnly: true });
      expect(await reader.verify()).toMatchObject({ damage: [] });
      await reader.close();
    },
  ],
])('%s after a crash that tears a clear and keeps the segments after it', async (_, first) => {
  for (const seed of testSeeds(rounds(16))) {
    const machine = new Machine(seed);
    const store = await openStore(machine, { compaction: COMPACTION });
    await fill(store);
    const later = [0, 1, 2, 3].map((n) => ({ key: keyOf(KEYS + n), value: 'x'.repeat(3_000) }));
    const calls = [store.clear(RANGE), ...later.map(({ key, value }) => store.put(key, value))];
    void Promise.allSettled(calls);
    await turns(1 + (seed % 4));
    machine.vfs.restart();
    await first(machine);
    const again = await openStore(machine, { compaction: COMPACTION });
    const hasLater = again.has(keyOf(KEYS));
    await again.clear({ gte: keyOf(KEYS) });
    const allowed = [without(100, 250), ...(hasLater ? [] : [without(0, 0)])];
    expect(allowed, `seed ${seed}`).toContainEqual(await numbersIn(again));
    await again.close();
  }
});

it.each([
  ['a close', (store: LogStore) => store.close()],
  ['a crash', (store: LogStore) => store.flush()],
])('refuses a flushed clear that is damaged, after %s', async (_, end) => {
  const machine = new Machine();
  const store = await openStore(machine, { compaction: COMPACTION });
  await fill(store);
  await store.clear(RANGE);
  await fill(store, 0, 100);
  await end(store);
  const clearing = (await machine.segments())[(await versions(machine)).indexOf(3)]!;
  // In the record of the clear, after the segment header and two frame headers.
  machine.vfs.flipBit(clearing, 3 * 64 + 33, 1);
  await expect(crashStore(machine)).rejects.toMatchObject({
    code: 'DLE_CORRUPT',
    details: { file: clearing },
  });
});

it('clear gives the disk space back without rewriting files', async () => {
  const machine = new Machine();
  const store = await openStore(machine, { compaction: { bytesPerSecond: 0 } });
  await fill(store);
  const { bytes } = store.stats();
  await store.clear();
  for (let round = 0; round < 10; round++) {
    machine.clock.pass(1_000);
    await turns();
  }
  const { compaction, ...stats } = store.stats();
  expect(compaction.bytesWritten).toBe(0);
  expect(stats.liveBytes).toBe(0);
  expect(stats.bytes).toBeLessThan(bytes / 4);
  await store.close();
});

it('clear deletes few keys one by one, so that earlier releases can open the store', async () => {
  const machine = new Machine();
  const store = await openStore(machine, { segmentSize: 1024 * 1024 });
  await fill(store);
  await store.clear(RANGE);
  await store.clear();
  expect(store.stats().keys).toBe(0);
  expect(await versions(machine)).not.toContain(3);
  await store.close();
});

it('more clears than the store can remember delete their keys all the same', async () => {
  const machine = new Machine();
  const store = await openStore(machine, { compaction: COMPACTION });
  await fill(store);
  for (let n = 0; n < 4 * (MANY_CLEARS + 5); n += 4) {
    await store.clear({ gte: keyOf(n), lt: keyOf(n + 3) });
  }
  const left = without(0, 0).filter((n) => n >= 4 * (MANY_CLEARS + 5) || n % 4 === 3);
  expect(await numbersIn(store)).toEqual(left);
  const again = await crashStore(machine, { compaction: COMPACTION });
  expect(await numbersIn(again)).toEqual(left);
  await again.compact();
  expect(await numbersIn(again)).toEqual(left);
  await again.close();
});

it.each([2_000, MAX_ENTRY_RECORDS + 1])(
  'a clear of %i keys is one entry, however many clears came before',
  async (count) => {
    const machine = new Machine();
    let store = await openStore(machine, { compaction: COMPACTION });
    await fill(store);
    for (let n = 0; n < 4 * MANY_CLEARS; n += 4) {
      await store.clear({ gte: keyOf(n), lt: keyOf(n + 3) });
    }
    await store.close();
    const options = { compaction: COMPACTION, segmentSize: 4 * 1024 ** 2 };
    store = await openStore(machine, options);
    const { keys } = store.stats();
    await Promise.all(Array.from({ length: count }, (_, n) => store.put(`last/${n}`, '')));
    const { lastIndex } = store.log;
    await store.clear({ prefix: 'last/' });
    expect(store.log.lastIndex).toBe(lastIndex + 1);
    store = await crashStore(machine, options);
    expect(await numbersIn(store)).toHaveLength(keys);
    await store.close();
  },
);

it.each([
  { what: 'everything', range: {} },
  { what: 'a range', range: { gte: keyOf(10) } },
  { what: 'the first keys', range: { limit: KEYS - 10 } },
])('a clear of $what has freed the disk when the store is closed', async ({ range }) => {
  const machine = new Machine();
  const bytesOnDisk = async (): Promise<number> => {
    const segments = await machine.segments();
    return segments.reduce((sum, path) => sum + machine.vfs.contentOf(path).length, 0);
  };
  let store = await openStore(machine);
  await fill(store);
  const before = await bytesOnDisk();
  await store.clear(range);
  await store.close();
  expect(await bytesOnDisk()).toBeLessThan(before / 2);
  store = await openStore(machine);
  expect(store.stats().keys).toBe(Object.keys(range).length === 0 ? 0 : 10);
  await store.close();
});

it('a write that depends on the value of a key sees a clear that is not flushed yet', async () => {
  const store = await openStore(new Machine());
  await fill(store);
  const { lastIndex } = store.log;
  const clearing = store.clear();
  while (store.log.lastIndex === lastIndex) await undefined;
  expect(store.has(keyOf(1))).toBe(true);
  const seen: (string | undefined)[] = [];
  const change = (value?: Uint8Array): string => {
    seen.push(textOf(value));
    return contentOf(1);
  };
  await store.update(keyOf(1), change);
  await clearing;
  expect(seen).toEqual([undefined]);
  expect(await numbersIn(store)).toEqual([1]);
  await store.close();
});

it('a store that is closed during a clear has cleared the keys when it is opened again', async () => {
  for (let turn = 0; turn < 12; turn++) {
    const machine = new Machine();
    const store = await openStore(machine);
    await fill(store);
    const { lastIndex } = store.log;
    const clearing = store.clear(RANGE).then(
      () => true,
      () => false,
    );
    while (store.log.lastIndex === lastIndex) await turns(1);
    await turns(turn);
    await store.close();
    await clearing;
    const again = await openStore(machine);
    expect(await numbersIn(again)).toEqual(without(100, 250));
    await again.close();
  }
});

it('a repair does not bring cleared keys back', async () => {
  for (const isCompacted of [false, true]) {
    const machine = new Machine();
    const store = await openStore(machine, { compaction: COMPACTION });
    await fill(store);
    await store.clear(RANGE);
    await store.put(keyOf(150), contentOf(150));
    const snapshot = store.snapshot();
    if (isCompacted) await store.compact();
    else await store.verify();
    snapshot.close();
    await store.close();
    // Damages a record of a key that was not cleared.
    const kind = isCompacted ? '.sorted' : '.segment';
    const [path] = machine.vfs.paths.filter((each) => each.endsWith(kind)).sort();
    machine.vfs.flipBit(path!, 400, 1);
    const report = await LogStore.repair(DIRECTORY, {}, machine);
    expect(report.damage).not.toEqual([]);
    const again = await openStore(machine);
    const left = without(100, 250).filter((n) => again.has(keyOf(n)));
    expect(left.length).toBeGreaterThan(140);
    expect(await numbersIn(again)).toEqual([...left, 150].sort((a, b) => a - b));
    await again.close();
  }
});

it('a backup that begins during a clear has all of the keys or none', async () => {
  const states = new Set<number>();
  for (let turn = 0; turn < 12; turn++) {
    const machine = new Machine();
    const store = await openStore(machine);
    await fill(store);
    const clearing = store.clear();
    await turns(turn);
    await store.backup('/backup');
    await clearing;
    await store.close();
    const backup = await LogStore.open('/backup', {}, machine);
    const { keys } = backup.stats();
    expect(await numbersIn(backup)).toEqual(keys === 0 ? [] : without(0, 0));
    // What is written to the backup must not be taken for the clear.
    await backup.put(keyOf(0), contentOf(0));
    await backup.close();
    const again = await LogStore.open('/backup', {}, machine);
    expect(await numbersIn(again)).toEqual(keys === 0 ? [0] : without(0, 0));
    await again.close();
    states.add(keys);
  }
  expect(states).toEqual(new Set([0, KEYS]));
});

it('a reader beside the writer sees the clear at its next refresh', async () => {
  const machine = new Machine();
  const store = await openStore(machine);
  await fill(store);
  const reader = await openStore(machine, { readOnly: true });
  for (const [range, left] of [
    [RANGE, without(100, 250)],
    [{}, []],
  ] as const) {
    const before = reader.stats().keys;
    await store.clear(range);
    expect(await reader.keys().all()).toHaveLength(before);
    await reader.refresh();
    expect(await numbersIn(reader)).toEqual(left);
  }
  await reader.close();
  await store.close();
});
