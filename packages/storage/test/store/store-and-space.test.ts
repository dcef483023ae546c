import { describe, expect, it, onTestFinished } from 'vitest';
import { type LogStore, type StoreSpace, utf8 } from '../../src/index.js';
import { Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const INVALID = { code: 'DLE_INVALID_ARGUMENT' };
const DONE = { done: true, value: undefined };
const KEYS = ['a', 'b', 'c', 'd'];

const WRONG_RANGES: Record<string, unknown> = {
  null: null,
  'a string': 'a',
  'an array': ['a'],
  'a promise': Promise.resolve({ prefix: 'a' }),
  'a map': new Map([['prefix', 'a']]),
  'search parameters': new URLSearchParams('prefix=a'),
  'a misspelt name': { prefx: 'a' },
  'an inherited misspelt name': Object.create({ prefx: 'a' }),
  'a controller as signal': { signal: new AbortController() },
  ...Object.fromEntries(
    ['prefix', 'gt', 'gte', 'lt', 'lte', 'limit', 'reverse', 'snapshot'].flatMap((name) =>
      [null, Number.NaN, [], {}].map((value) => [`${name}: ${String(value)}`, { [name]: value }]),
    ),
  ),
};

describe.each<[string, (store: LogStore) => unknown]>([
  ['a store', (store) => store],
  ['a space', (store) => store.space('in/', utf8)],
  ['a space in a space', (store) => store.space('in/', utf8).space('more/')],
])('%s', (_, subjectOf) => {
  async function opened(machine = new Machine()) {
    const store = await openStore(machine);
    onTestFinished(() => store.close());
    const subject = subjectOf(store) as StoreSpace<string>;
    for (const key of KEYS) await subject.put(key, `value of ${key}`);
    return { store, subject };
  }

  it('refuses a wrong range in each call, and deletes nothing', async () => {
    const { subject } = await opened();
    for (const [name, range] of Object.entries(WRONG_RANGES)) {
      for (const call of ['clear', 'count', 'iterator', 'keys', 'values'] as const) {
        const outcome = (async () => subject[call](range as never))();
        await expect(outcome, `${call} with ${name}`).rejects.toMatchObject(INVALID);
      }
    }
    expect(await subject.count()).toBe(KEYS.length);
  });

  it('clears no more than a limit that is inherited', async () => {
    const { subject } = await opened();
    await subject.clear(Object.create({ limit: 1 }));
    expect(await subject.count()).toBe(KEYS.length - 1);
  });

  it('takes a hole among the conditions for a mistake', async () => {
    const { subject } = await opened();
    const written = subject.batch([{ type: 'del', key: 'a' }], { if: new Array(1) });
    await expect(written).rejects.toMatchObject(INVALID);
  });

  it('ignores the value of a delete', async () => {
    const { subject } = await opened();
    await subject.batch([{ type: 'del', key: 'a', value: undefined } as never]);
    expect(subject.has('a')).toBe(false);
  });

  it('never answers a wrong count with the end of the range', async () => {
    await using keys = (await opened()).subject.keys();
    for (const count of [undefined, null, Number.NaN, 0, -1, 1.5, '2'] as never[]) {
      await expect(keys.nextv(count)).rejects.toMatchObject(INVALID);
      expect(() => keys.nextvSync(count)).toThrow(expect.objectContaining(INVALID));
    }
    expect(keys.nextvSync(Number.POSITIVE_INFINITY)).toHaveLength(KEYS.length);
  });

  it('lets several loops share an iterator', async () => {
    const keys = (await opened()).subject.keys();
    const found: string[] = [];
    const work = async (): Promise<void> => {
      for await (const key of keys) found.push(String(key));
    };
    await Promise.all([work(), work(), work()]);
    await work();
    expect(found.sort()).toEqual(KEYS);
    expect([await keys.next(), await keys.all()]).toEqual([DONE, []]);
  });

  it('never takes an iterator that the program has closed for one at its end', async () => {
    const keys = (await opened()).subject.keys();
    await keys.close();
    for (const call of ['all', 'loop', 'next', 'all'] as const) {
      const outcome = call === 'loop' ? keys[Symbol.asyncIterator]().next() : keys[call]();
      await expect(outcome).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    }
  });

  describe('with a damaged record', () => {
    const CORRUPT = { code: 'DLE_CORRUPT' };

    async function damaged() {
      const machine = new Machine();
      const { store, subject } = await opened(machine);
      // The first range scan would verify all records while it gathers their keys.
      await store.keys().all();
      const [path = ''] = await machine.segments();
      const at = Buffer.from(machine.vfs.contentOf(path)).indexOf('value of b');
      const file = machine.vfs.openSync(path);
      file.writeSync([Buffer.from('V')], at);
      await file.close();
      return { store, values: subject.values() };
    }

    it('closes the iterator of a loop that fails', async () => {
      const { values } = await damaged();
      const loop = async (): Promise<void> => {
        for await (const _ of values);
      };
      await expect(loop()).rejects.toMatchObject(CORRUPT);
      expect(() => values.seek('c')).toThrow('the iterator is closed');
    });

    it('repeats the error of next until a seek passes the record', async () => {
      const { values } = await damaged();
      await values.next();
      await expect(values.next()).rejects.toMatchObject(CORRUPT);
      await expect(values.next()).rejects.toMatchObject(CORRUPT);
      values.seek('c');
      expect(await values.all()).toHaveLength(2);
    });
  });
});

it('long calls refuse a wrong signal or callback before they begin', async () => {
  const machine = new Machine();
  await using store = await openStore(machine, { compaction: null as never });
  for (const options of [{ signal: new AbortController() }, { onProgress: true }] as never[]) {
    for (const call of ['compact', 'verify', 'scrub'] as const) {
      await expect(store[call](options)).rejects.toMatchObject(INVALID);
    }
    await expect(store.backup('/backup', options)).rejects.toMatchObject(INVALID);
  }
  expect(await machine.vfs.list('/backup')).toEqual([]);
  expect(() => store.onDamage(undefined as never)).toThrow('takes a function');
});
