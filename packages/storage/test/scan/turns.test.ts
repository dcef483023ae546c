import { ManualClock } from '@dle/common/testing';
import { describe, expect, it } from 'vitest';
import { json, type LogStore } from '../../src/index.js';
import { Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const keyOf = (i: number) => `key ${`${i}`.padStart(6, '0')}`;

/**
 * A clock that advances by a millisecond in each call, so that the number of pauses does not depend
 * on the machine.
 */
class TickingClock extends ManualClock {
  ticking = false;

  override now(): number {
    if (this.ticking) this.pass(1);
    return super.now();
  }
}

class TickingMachine extends Machine {
  override readonly clock: TickingClock = new TickingClock();
}

async function fill(store: LogStore, count: number, value: string): Promise<void> {
  for (let from = 0; from < count; from += 5_000) {
    const size = Math.min(5_000, count - from);
    await store.batch(
      Array.from({ length: size }, (_, i) => ({ type: 'put', key: keyOf(from + i), value })),
    );
  }
}

/** Returns how often other work could run during `work`. */
async function turnsOf(work: () => Promise<unknown>): Promise<number> {
  let turns = 0;
  let isDone = false;
  const count = (): void => {
    turns++;
    if (!isDone) setImmediate(count);
  };
  setImmediate(count);
  try {
    await work();
  } finally {
    isDone = true;
  }
  return turns;
}

/** Creates a store with many segments of one record, and prevents the creation of hint files. */
async function withoutDirectories(machine: Machine, count: number): Promise<LogStore> {
  machine.vfs.unwritable = (path) => path.includes('.directory');
  const store = await openStore(machine, {
    durability: 'none',
    compaction: { automatic: false },
  });
  for (let i = 0; i < count; i++) await store.put(keyOf(i), 'x'.repeat(3_500));
  await store.verify();
  expect(store.stats().keyFiles.built).toBe(0);
  return store;
}

describe('an awaited loop lets the event loop turn', () => {
  type Call = (store: LogStore, machine: Machine) => Promise<unknown>;
  const refused = (call: Promise<unknown>) => expect(call).rejects.toThrow();
  /** Repeats a call on one iterator. */
  const ofIterator = (call: (keys: ReturnType<LogStore['keys']>) => Promise<unknown>): Call => {
    let keys: ReturnType<LogStore['keys']> | undefined;
    return (store) => {
      keys ??= store.keys();
      return call(keys);
    };
  };
  const calls: Record<string, Call> = {
    count: (store) => store.count(),
    'count with a limit': (store) => store.count({ limit: 1 }),
    'count of a space without a prefix': (store) => store.space('', json()).count(),
    'limit 0': (store) => store.keys({ limit: 0 }).all(),
    'limit 0 with a signal': (store) =>
      store.keys({ limit: 0, signal: new AbortController().signal }).all(),
    'next at the end': ofIterator((keys) => keys.next()),
    'nextv at the end': ofIterator((keys) => keys.nextv(9)),
    'all at the end': ofIterator((keys) => keys.all()),
    'close of an iterator': (store) => store.keys().close(),
    'getMany of no key in a snapshot': async (store) => {
      using snapshot = store.snapshot();
      await store.getMany([], { snapshot });
    },
    'an idle flush': (store) => store.flush(),
    'refresh of a writer': (store) => store.refresh(),
    'an empty clear': (store) => store.clear({ prefix: 'none' }),
    'clear of an impossible range': (store) => store.clear({ gt: 'b', lt: 'a' }),
    'an empty batch': (store) => store.batch([]),
    'an empty batch with a true condition': (store) =>
      store.batch([], { if: { key: 'none', absent: true } }),
    'a failed if': (store) =>
      store.batch([{ type: 'del', key: 'key' }], { if: { key: 'key', absent: true } }),
    'an update that changes nothing': (store) => store.update('none', (missing) => missing),
    'a refused put': (store) => refused(store.put('key', 1 as never)),
    'a refused del': (store) => refused(store.del(1 as never)),
    'a refused batch': (store) => refused(store.batch(1 as never)),
    'a refused update': (store) => refused(store.update('key', 1 as never)),
    'a refused get': (store) => refused(store.get(1 as never)),
    'a refused getMany': (store) => refused(store.getMany(1 as never)),
    'an aborted iterator': (store) => refused(store.keys({ signal: AbortSignal.abort() }).next()),
    'an aborted compact': (store) => refused(store.compact({ signal: AbortSignal.abort() })),
    'open and close of a shared store': async (_, machine) =>
      (await openStore(machine, { shared: true })).close(),
  };

  it.each(Object.entries(calls))('%s', async (_, call) => {
    const machine = new TickingMachine();
    await using store = await openStore(machine, { shared: true });
    await store.put('key', 'value');
    machine.clock.ticking = true;
    const turns = await turnsOf(async () => {
      for (let round = 0; round < 60; round++) await call(store, machine);
    });
    machine.clock.ticking = false;
    expect(turns).toBeGreaterThan(10);
  });

  it('slow work on results that were read ahead', async () => {
    const machine = new Machine();
    await using store = await openStore(machine, { segmentSize: 1024 * 1024 });
    await fill(store, 1_000, 'value');
    const turns = await turnsOf(async () => {
      for await (const _ of store.keys()) machine.clock.pass(5);
    });
    expect(turns).toBeGreaterThan(25);
  });
});

describe('other work of the thread runs', () => {
  const read = {
    'for await': async (store: LogStore) => {
      let count = 0;
      for await (const _ of store.keys()) count++;
      return count;
    },
    'all()': async (store: LogStore) => (await store.iterator().all()).length,
    'many short ranges': async (store: LogStore) => {
      let count = 0;
      for (let i = 0; i < 20_000; i += 50) {
        count += (await store.values({ gte: keyOf(i), limit: 50 }).all()).length;
      }
      return count;
    },
  };

  it.each(Object.entries(read))('while a program reads from memory: %s', async (_, readAll) => {
    const machine = new TickingMachine();
    const store = await openStore(machine, { segmentSize: 16 * 1024 * 1024 });
    await fill(store, 20_000, 'value');
    // Gather the keys of all segments first.
    await store.keys().nextv(1);
    machine.clock.ticking = true;
    let count = 0;
    const turns = await turnsOf(async () => {
      count = await readAll(store);
    });
    machine.clock.ticking = false;
    expect(count).toBe(20_000);
    // There are 40 pages of 512 keys or 400 ranges, and a pause after at most three of them.
    expect(turns).toBeGreaterThan(10);
    await store.close();
  });

  it('while a read skips many empty spans', async () => {
    const machine = new TickingMachine();
    await using store = await openStore(machine, { segmentSize: 16 * 1024 * 1024 });
    // Long keys make many blocks, so a read finds a span among few deleted keys.
    const keys = Array.from({ length: 10_000 }, (_, i) => keyOf(i).padEnd(400, '.'));
    await store.batch(keys.map((key) => ({ type: 'del', key })));
    for (let from = 0; from < keys.length; from += 250) {
      await store.count({ gte: keyOf(from), lt: keyOf(from + 250) });
    }
    machine.clock.ticking = true;
    const turns = await turnsOf(async () => expect(await store.keys().all()).toEqual([]));
    machine.clock.ticking = false;
    // There are 40 spans, and a pause after at most three of them.
    expect(turns).toBeGreaterThan(10);
  });

  it('while the keys of hundreds of segments are gathered and merged', async () => {
    const machine = new Machine();
    const store = await withoutDirectories(machine, 700);
    const first = async () => {
      const some = await store.keys().nextv(1);
      expect(some).toHaveLength(1);
    };
    // Each segment counts as 20 KiB, and there is a pause after at most a megabyte.
    expect(await turnsOf(first)).toBeGreaterThan(10);
    // All keys are in memory now, so 256 sources start between two pauses.
    expect(await turnsOf(first)).toBe(2);
    const snapshot = store.snapshot();
    await store.put(keyOf(0), 'new');
    const get = async () => {
      const value = await store.get(keyOf(0), { snapshot });
      expect(value).toHaveLength(3_500);
    };
    expect(await turnsOf(get)).toBeGreaterThanOrEqual(2);
    snapshot.close();
    await store.close();
  });
});
