import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { LogStore } from '../../src/index.js';
import { Machine } from '../support/logs.js';
import { openStore, textOf } from '../support/stores.js';

let machine: Machine;
let store: LogStore;

const keyOf = (i: number) => `key ${`${i}`.padStart(4, '0')}`;
const texts = (keys: readonly Uint8Array[]) => keys.map(textOf);

async function fill(count: number, value = 'value'): Promise<void> {
  await store.batch(
    Array.from({ length: count }, (_, i) => ({ type: 'put', key: keyOf(i), value }) as const),
  );
}

beforeEach(async () => {
  machine = new Machine();
  store = await openStore(machine, { segmentSize: 64 * 1024 });
});

afterEach(() => store.close());

it('gte and lte do not override a stricter gt and lt', async () => {
  await fill(9);
  const range = { gte: keyOf(1), gt: keyOf(2), lt: keyOf(5), lte: keyOf(7) };
  expect(texts(await store.keys(range).all())).toEqual([3, 4].map(keyOf));
  expect(await store.count({ gte: keyOf(2), gt: keyOf(2), lt: keyOf(5), lte: keyOf(5) })).toBe(2);
  await store.clear(range);
  expect(texts(await store.keys().all())).toEqual([0, 1, 2, 5, 6, 7, 8].map(keyOf));
});

describe('an iterator', () => {
  it('does not see later writes', async () => {
    await fill(100, 'old');
    const iterator = store.iterator();
    await fill(200, 'new');
    await store.del(keyOf(7));
    const first = await iterator.nextv(40);
    await store.clear({ gte: keyOf(50) });
    await store.compact();
    const all = [...first, ...(await iterator.nextv(1_000))];
    expect(all.map(([key, value]) => [textOf(key), textOf(value)])).toEqual(
      Array.from({ length: 100 }, (_, i) => [keyOf(i), 'old']),
    );
    expect(await iterator.nextv(1)).toEqual([]);
    expect(await iterator.next()).toEqual({ done: true, value: undefined });
    await iterator.close();
  });

  it('does not see a write that was pending when the iterator was created', async () => {
    await store.put('a', '1');
    const written = store.put('b', '2');
    const keys = store.keys();
    await written;
    expect(texts(await keys.all())).toEqual(['a']);
    expect(texts(await store.keys().all())).toEqual(['a', 'b']);
  });

  it('runs concurrent calls one after the other', async () => {
    await fill(2_000);
    const iterator = store.keys();
    const calls = [iterator.nextv(300), iterator.next(), iterator.nextv(2), iterator.nextv(1_900)];
    expect(() => iterator.seek(keyOf(3))).toThrow(
      expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' }),
    );
    const [many, one, two, rest] = (await Promise.all(calls)) as [
      Uint8Array[],
      IteratorResult<Uint8Array>,
      Uint8Array[],
      Uint8Array[],
    ];
    const all = [...many, one.value, ...two, ...rest];
    expect(texts(all)).toEqual(Array.from({ length: 2_000 }, (_, i) => keyOf(i)));
    await iterator.close();
  });

  it('counts only returned results towards its limit', async () => {
    await fill(100);
    const iterator = store.keys({ limit: 5 });
    expect(textOf((await iterator.next()).value)).toBe(keyOf(0));
    iterator.seek(keyOf(90));
    expect(texts(await iterator.nextv(3))).toEqual([90, 91, 92].map(keyOf));
    iterator.seek(keyOf(10));
    expect(texts(await iterator.nextv(3))).toEqual([keyOf(10)]);
    expect(await iterator.nextv(3)).toEqual([]);
    await iterator.close();
  });

  it('returns fewer large values per call, and all of them', async () => {
    for (let i = 0; i < 12; i++) await store.put(keyOf(i), Buffer.alloc(4 * 1024 * 1024, i));
    const iterator = store.iterator();
    const sizes: number[] = [];
    for (let some = await iterator.nextv(100); some.length > 0; some = await iterator.nextv(100)) {
      sizes.push(some.length);
    }
    expect(Math.max(...sizes)).toBeLessThan(8);
    expect(sizes.reduce((sum, size) => sum + size, 0)).toBe(12);
    await iterator.close();
  });

  it('copies its bounds', async () => {
    await fill(10);
    const gte = Buffer.from(keyOf(3));
    const lt = Buffer.from(keyOf(6));
    const iterator = store.keys({ gte, lt });
    gte.fill(0);
    lt.fill(255);
    expect(texts(await iterator.nextv(100))).toEqual([3, 4, 5].map(keyOf));
    const target = Buffer.from(keyOf(4));
    iterator.seek(target);
    target.fill(255);
    expect(texts(await iterator.nextv(100))).toEqual([4, 5].map(keyOf));
    await iterator.close();
  });

  it('returns bytes that do not overlap', async () => {
    await fill(500);
    const iterator = store.iterator();
    const all = [];
    for (let some = await iterator.nextv(7); some.length > 0; some = await iterator.nextv(7)) {
      all.push(...some);
    }
    for (const [, value] of all.slice(0, 250)) value.fill(0);
    for (const [place, [key, value]] of all.slice(250).entries()) {
      expect([textOf(key), textOf(value)]).toEqual([keyOf(250 + place), 'value']);
    }
    await iterator.close();
  });

  it('is closed at the end of a loop and by a break', async () => {
    await fill(20);
    const whole = store.keys();
    let count = 0;
    for await (const _ of whole) count++;
    expect(count).toBe(20);
    await expect(whole.nextv(1)).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    const left = store.keys();
    for await (const _ of left) break;
    await expect(left.nextv(1)).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    expect(() => left.seek('a')).toThrow(expect.objectContaining({ code: 'DLE_CLOSED' }));
  });

  it('rejects pending and later calls after its signal is aborted', async () => {
    await fill(100);
    const controller = new AbortController();
    const iterator = store.iterator({ signal: controller.signal });
    expect(await iterator.nextv(3)).toHaveLength(3);
    const pending = Promise.allSettled([iterator.next(), iterator.nextv(10), iterator.all()]);
    const reason = new Error('enough');
    controller.abort(reason);
    expect(await pending).toEqual(Array(3).fill({ status: 'rejected', reason }));
    await expect(iterator.next()).rejects.toBe(reason);
    await expect(store.keys({ signal: AbortSignal.abort(reason) }).all()).rejects.toBe(reason);
    await iterator.close();
  });

  it('throws for invalid arguments', async () => {
    const refused = expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' });
    for (const limit of [-2, 1.5, Number.NaN, '3']) {
      expect(() => store.iterator({ limit: limit as number })).toThrow(refused);
    }
    expect(() => store.keys({ gt: 7 as never })).toThrow(refused);
    expect(() => store.keys({ reverse: 1 as never })).toThrow(refused);
    expect(() => store.keys({ snapshot: {} as never })).toThrow(refused);
    for (const count of [0, -1, 1.5, undefined]) {
      await expect(store.keys().nextv(count as number)).rejects.toEqual(refused);
    }
  });

  it('does not block the thread while it gathers keys', async () => {
    const size = 2_000;
    await store.close();
    store = await openStore(machine, { segmentSize: 64 * 1024 * 1024 });
    for (let i = 0; i < 20; i++) {
      await store.batch(
        Array.from({ length: size }, (_, at) => ({
          type: 'put',
          key: keyOf((at * 7_919 + i) % (20 * size)),
          value: 'x'.repeat(200),
        })),
      );
    }
    let turns = 0;
    let isDone = false;
    const count = (): void => {
      turns++;
      if (!isDone) setImmediate(count);
    };
    setImmediate(count);
    const keys = store.keys();
    const some = await keys.nextv(1);
    isDone = true;
    expect(some).toHaveLength(1);
    // The segments hold some megabytes of records, and the iterator reads at most one megabyte at a
    // time.
    expect(turns).toBeGreaterThan(4);
    await keys.close();
  });
});

describe('closing a store', () => {
  it('closes its iterators and snapshots, also during a call', async () => {
    await fill(1_000);
    const begun = store.iterator();
    await begun.nextv(3);
    const fresh = store.keys();
    const snapshot = store.snapshot();
    const pending = fresh.nextv(10).catch((thrown) => thrown);
    await store.close();
    const closed = { code: 'DLE_CLOSED' };
    expect([10, closed.code]).toContain((await pending).code ?? (await pending).length);
    await expect(begun.next()).rejects.toMatchObject(closed);
    await expect(begun.all()).rejects.toMatchObject(closed);
    await expect(store.get(keyOf(0), { snapshot })).rejects.toMatchObject(closed);
    expect(() => store.getSync(keyOf(0), { snapshot })).toThrow(expect.objectContaining(closed));
    expect(() => store.iterator()).toThrow(expect.objectContaining(closed));
    expect(() => store.snapshot()).toThrow(expect.objectContaining(closed));
    await expect(store.clear()).rejects.toMatchObject(closed);
    await begun.close();
    expect(store.stats().snapshots).toEqual({ count: 0, oldestAgeMs: 0, pinnedBytes: 0 });
    snapshot.close();
  });

  it('finishes a clear that was called before', async () => {
    await fill(3_500);
    await Promise.all([store.clear({ limit: 3_000 }), store.close()]);
    store = await openStore(machine, { segmentSize: 64 * 1024 });
    expect(await store.keys().all()).toHaveLength(500);
  });
});
