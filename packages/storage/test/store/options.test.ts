import { describe, expect, it } from 'vitest';
import { type KeyRange, LogStore } from '../../src/index.js';
import { Machine } from '../support/logs.js';
import { openStore, textOf } from '../support/stores.js';

/** Simulates a program without types. */
const anything = (value: unknown): never => value as never;

const refusing = (name: string) =>
  expect.objectContaining({
    code: 'DLE_INVALID_ARGUMENT',
    message: expect.stringContaining(name),
  });

const KEYS = ['session/1', 'session/2', 'user/1'];

async function opened(): Promise<LogStore> {
  const store = await openStore(new Machine());
  await store.batch(KEYS.map((key) => ({ type: 'put', key, value: `of ${key}` })));
  return store;
}

async function keysOf(store: LogStore, range: KeyRange = {}): Promise<(string | undefined)[]> {
  return (await store.keys(range).all()).map(textOf);
}

describe('an option that does not exist', () => {
  it('is refused by every call on a store, without effect', async () => {
    const store = await opened();
    const { lastIndex } = store.stats();
    const wrong = anything({ sesion: 'x' });
    const calls: Record<string, () => unknown> = {
      put: () => store.put('a', '1', wrong),
      del: () => store.del('user/1', wrong),
      batch: () => store.batch([], wrong),
      get: () => store.get('user/1', wrong),
      getSync: () => store.getSync('user/1', wrong),
      getMany: () => store.getMany([], wrong),
      has: () => store.has('user/1', wrong),
      iterator: () => store.iterator(wrong),
      keys: () => store.keys(wrong),
      values: () => store.values(wrong),
      clear: () => store.clear(wrong),
      verify: () => store.verify(wrong),
      scrub: () => store.scrub(wrong),
      compact: () => store.compact(wrong),
      backup: () => store.backup('/backup', wrong),
    };
    for (const [name, call] of Object.entries(calls)) {
      // Some calls throw, others reject.
      await expect((async () => call())(), name).rejects.toEqual(refusing(`${name}: `));
      await expect((async () => call())(), name).rejects.toEqual(refusing('"sesion"'));
    }
    expect(await keysOf(store)).toEqual(KEYS);
    expect(store.stats().lastIndex).toBe(lastIndex);
    await store.close();
  });

  it('is refused before a store is opened, also within another option', async () => {
    const machine = new Machine();
    const wrong: Record<string, unknown> = {
      'did you mean "segmentSize"?': { segmentsize: 4_096 },
      'did you mean "readOnly"?': { readonly: true },
      interval: { scrub: { interval: 5 } },
      auto: { compaction: { auto: false } },
      'compaction: options must be an object': { compaction: false },
    };
    for (const [name, options] of Object.entries(wrong)) {
      const opening = LogStore.open('/store', anything(options), machine);
      await expect(opening).rejects.toEqual(refusing(name));
    }
    const other = anything({ onprogress: () => {} });
    for (const call of [
      LogStore.restore('/backup', '/store', other, machine),
      LogStore.repair('/store', other, machine),
      LogStore.beginImport('/store', other, machine),
    ]) {
      await expect(call).rejects.toEqual(refusing('"onprogress"'));
    }
    expect(await machine.vfs.list('/store')).toEqual([]);
  });

  it('is refused in an operation of a batch', async () => {
    const store = await opened();
    const operation = { type: 'del', key: 'user/1', durability: 'none' };
    await expect(store.batch([anything(operation)])).rejects.toEqual(refusing('durability'));
    expect(await keysOf(store)).toEqual(KEYS);
    await store.close();
  });
});

it('a write without the durability that it names stores nothing', async () => {
  const store = await opened();
  const lost = anything({ durability: undefined });
  for (const call of [
    store.put('user/1', 'new', lost),
    store.del('user/1', lost),
    store.update('user/1', () => 'new', lost),
    store.batch([{ type: 'del', key: 'user/1' }], lost),
  ]) {
    await expect(call).rejects.toEqual(refusing('durability is undefined'));
  }
  expect(textOf(store.getSync('user/1'))).toBe('of user/1');
  await store.close();
});

it('the additional arguments of map are not options', async () => {
  const store = await opened();
  const has = store.has as (key: string) => boolean;
  expect(KEYS.map(has, store)).toEqual([true, true, true]);
  const read = store.getSync as (key: string) => Uint8Array | undefined;
  expect(KEYS.map(read, store).map(textOf)).toEqual(KEYS.map((key) => `of ${key}`));
  await Promise.all(KEYS.map(store.del as never, store));
  expect(await keysOf(store)).toEqual([]);
  await store.close();
});

describe('a clear with an undefined bound', () => {
  const lost: Record<string, unknown> = {
    'a bound that is undefined': { gte: undefined, lt: 't' },
    'a prefix that is undefined': { prefix: undefined },
    'a limit that is undefined': { limit: undefined },
    'a prefix in the place of the options': 'session/',
    'bytes in the place of the options': new Uint8Array(0),
    'a range that is yet to come': Promise.resolve({ prefix: 'session/' }),
    'a map': new Map([['prefix', 'session/']]),
  };
  it.each(Object.entries(lost))('deletes nothing: %s', async (_, range) => {
    const store = await opened();
    await expect(store.clear(anything(range))).rejects.toMatchObject({
      code: 'DLE_INVALID_ARGUMENT',
    });
    expect(await keysOf(store)).toEqual(KEYS);
    await store.close();
  });

  it('is accepted if the bounds come from getters or a prototype', async () => {
    class Session {
      get prefix(): string {
        return 'session/1';
      }
    }
    const store = await opened();
    await store.clear(new Session());
    expect(await keysOf(store)).toEqual(KEYS.slice(1));
    await store.clear(Object.create({ prefix: 'session/2' }));
    expect(await keysOf(store)).toEqual(KEYS.slice(2));
    await store.close();
  });
});

describe('a prefix', () => {
  it('selects the keys that begin with it, within the other bounds', async () => {
    const store = await opened();
    expect(await keysOf(store, { prefix: 'session/' })).toEqual(KEYS.slice(0, 2));
    expect(
      await keysOf(store, { prefix: Buffer.from('session/'), reverse: true, limit: 1 }),
    ).toEqual(['session/2']);
    expect(await keysOf(store, { prefix: 'session/', gt: 'session/1', lt: 'z' })).toEqual([
      'session/2',
    ]);
    expect(await keysOf(store, { prefix: 'session/', gte: 't' })).toEqual([]);
    expect(await keysOf(store, { prefix: '' })).toEqual(KEYS);
    // For reads, an undefined bound is the same as no bound.
    expect(await keysOf(store, { lt: undefined, gte: 't' })).toEqual(['user/1']);
    expect(() => store.keys({ prefix: undefined as never })).toThrow('prefix is undefined');
    const before = store.snapshot();
    await store.clear({ prefix: 'session/' });
    expect(await keysOf(store)).toEqual(['user/1']);
    const past = store.keys({ prefix: 'session/', snapshot: before });
    expect((await past.all()).map(textOf)).toEqual(KEYS.slice(0, 2));
    await store.clear({ prefix: '' });
    expect(await keysOf(store)).toEqual([]);
    await store.close();
  });

  it('of the highest bytes has no upper bound', async () => {
    const store = await openStore(new Machine());
    const keys = [[254], [255], [255, 1], [255, 255], [255, 255, 7]].map((key) => Buffer.from(key));
    await store.batch(keys.map((key) => ({ type: 'put', key, value: '' })));
    const found = await store.keys({ prefix: Buffer.of(255, 255) }).all();
    expect(found.map((key) => Buffer.from(key))).toEqual(keys.slice(3));
    await store.clear({ prefix: Buffer.of(255) });
    expect((await store.keys().all()).map((key) => [...key])).toEqual([[254]]);
    await store.close();
  });
});
