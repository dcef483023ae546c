import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { temporaryFolder } from '@dle/common/test-support';
import { afterEach, beforeEach, expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { DELETE_KEY, json, LogStore, msgpack, type StoreSpace, utf8 } from '../../src/index.js';

interface User {
  readonly name: string;
  readonly visits?: number;
}

let directory: string;
let store: LogStore;
let users: StoreSpace<User>;

const ANNA = { name: 'Anna' };
const BEN = { name: 'Ben' };

beforeEach(async () => {
  directory = temporaryFolder(onTestFinished);
  store = await LogStore.open(directory);
  users = store.space('user/', json<User>());
  // Neighbours that no call of the space may return or change.
  await store.batch(['user', 'user.', 'user0'].map((key) => ({ type: 'put', key, value: '-' })));
  await users.put('1', ANNA);
  await users.put('2', BEN);
});
afterEach(async () => {
  expect(String(await store.keys().all())).toMatch(/^user,user\.,.*user0$/);
  await store.close();
});

it('keys leave out the prefix, and values have a type', async () => {
  const user = users.getSync('1');
  expectTypeOf(user).toEqualTypeOf<User | undefined>();
  expect([user, await users.get('2'), await users.get('3')]).toEqual([ANNA, BEN, undefined]);
  expect(await users.getMany(['2', '3', '1'])).toEqual([BEN, undefined, ANNA]);
  expect([users.has('1'), users.has('3')]).toEqual([true, false]);
  expect(String(store.getSync('user/1'))).toBe('{"name":"Anna"}');
  await users.del('1');
  expect(store.has('user/1')).toBe(false);
  expect(await users.space('2').get('')).toEqual(BEN);
  expect(users.space('2', utf8).getSync('')).toBe('{"name":"Ben"}');
});

it('an update that changes its argument, or returns early, does not delete the key', async () => {
  await users.put('1', ANNA);
  const refused = { code: 'DLE_INVALID_ARGUMENT', message: expect.stringContaining('DELETE_KEY') };
  // @ts-expect-error: the function must return a value.
  const changing = users.update('1', (user) => void Object.assign(user!, BEN));
  await expect(changing).rejects.toMatchObject(refused);
  // @ts-expect-error: also on each path.
  const early = users.update('1', (user) => (user ? undefined : BEN));
  await expect(early).rejects.toMatchObject(refused);
  expect(await users.get('1')).toEqual(ANNA);
  expect(await users.update('none', (user) => user && { ...user, visits: 1 })).toBeUndefined();
});

it('an update does not succeed if its codec returns nothing', async () => {
  const forgetful = users.space('', { ...utf8, encode: () => undefined as never });
  await expect(forgetful.update('none', () => 'new')).rejects.toThrow('has returned nothing');
});

it('updates are applied one after the other', async () => {
  const visit = (user: User = ANNA) => ({ ...user, visits: (user.visits ?? 0) + 1 });
  const results = await Promise.all(Array.from({ length: 10 }, () => users.update('1', visit)));
  expectTypeOf(results).toEqualTypeOf<(User | undefined)[]>();
  expect(results.at(-1)).toEqual({ name: 'Anna', visits: 10 });
  expect(await users.get('1')).toEqual({ name: 'Anna', visits: 10 });
  expect(await users.update('1', () => DELETE_KEY)).toBeUndefined();
  expect(users.has('1')).toBe(false);
  // JSON would make {} of a promise.
  const refused = { code: 'DLE_INVALID_ARGUMENT' };
  await expect(users.update('2', (async () => ANNA) as never)).rejects.toMatchObject(refused);
  await expect(users.update('2', undefined as never)).rejects.toMatchObject(refused);
  expect(users.getSync('2')).toEqual(BEN);
});

it('a batch may have conditions', async () => {
  await users.batch([
    { type: 'put', key: '3', value: ANNA },
    { type: 'del', key: '1' },
  ]);
  expect(await users.keys().all()).toEqual(['2', '3']);
  const move = [{ type: 'put', key: '4', value: BEN }] as const;
  expect(await users.batch(move, { if: { key: '2', value: ANNA } })).toBe(false);
  const both = [
    { key: '2', value: BEN },
    { key: '4', absent: true },
  ] as const;
  expect(await users.batch(move, { if: both })).toBe(true);
  expect(await users.batch(move, { if: both })).toBe(false);
  expect(await users.get('4')).toEqual(BEN);
});

it('ranges are within the space', async () => {
  const all = await Array.fromAsync(users.iterator());
  expect(all).toEqual([
    ['1', ANNA],
    ['2', BEN],
  ]);
  expect(await users.values({ reverse: true, limit: 1 }).all()).toEqual([BEN]);
  expect(await users.keys({ gt: '1', lte: '9' }).all()).toEqual(['2']);
  expect(await users.keys({ prefix: '1' }).all()).toEqual(['1']);
  expect(await users.keys({ lt: undefined }).all()).toEqual(['1', '2']);
  expect(() => users.keys({ prefix: undefined as never })).toThrow('prefix is undefined');
  const snapshot = store.snapshot();
  await users.put('1', BEN);
  expect(await users.values({ snapshot }).all()).toEqual([ANNA, BEN]);
  expect(await users.get('1', { snapshot })).toEqual(ANNA);
  await using some = users.iterator({ snapshot });
  expect(await some.next()).toEqual({ done: false, value: ['1', ANNA] });
  await some.close();
  await expect(some.next()).rejects.toMatchObject({ code: 'DLE_CLOSED' });
});

it('clear deletes within the space, and refuses an undefined bound', async () => {
  const refused = { code: 'DLE_INVALID_ARGUMENT' };
  await expect(users.clear({ prefix: undefined as never })).rejects.toMatchObject(refused);
  await expect(users.clear(null as never)).rejects.toMatchObject(refused);
  expect(await users.keys().all()).toEqual(['1', '2']);
  await users.clear({ lt: '2' });
  expect(await users.keys().all()).toEqual(['2']);
  await users.clear();
  expect(await users.keys().all()).toEqual([]);
});

it('errors name the key', async () => {
  await store.put('user/2', '{');
  const unfit = {
    code: 'DLE_FORMAT',
    message: expect.stringContaining('"user/": the value of "2"'),
  };
  await expect(users.get('2')).rejects.toMatchObject(unfit);
  await expect(users.update('2', () => ANNA)).rejects.toMatchObject(unfit);
  await expect(users.values().all()).rejects.toMatchObject(unfit);
  expect(() => users.getSync('2')).toThrow(expect.objectContaining(unfit));
  await expect(users.put('3', undefined as never)).rejects.toThrow('the value for "3"');
  const refused = expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' });
  for (const wrong of [undefined, null, 1, {}] as never[]) {
    await expect(users.put(wrong, ANNA)).rejects.toEqual(refused);
    await expect(users.batch([wrong])).rejects.toEqual(refused);
    expect(() => users.getSync(wrong)).toThrow(refused);
    expect(() => users.space(wrong)).toThrow(refused);
    expect(() => store.space('user/', wrong)).toThrow(refused);
  }
});

it('writes to several spaces in one batch, with the key and the codec of each', async () => {
  const mails = store.space('user.mail/', utf8);
  const add = (id: string) =>
    store.batch(
      [
        { type: 'put', space: users, key: id, value: BEN },
        { type: 'put', space: mails, key: 'ben@example.com', value: id },
        { type: 'put', key: 'user.last', value: id },
      ],
      { if: { space: mails, key: 'ben@example.com', absent: true } },
    );
  const { lastIndex } = store.stats();
  expect(await Promise.all([add('7'), add('8')])).toEqual([true, false]);
  expect(store.stats().lastIndex).toBe(lastIndex + 1);
  expect([users.getSync('7'), users.getSync('8')]).toEqual([BEN, undefined]);
  expect(String(store.getSync('user.mail/ben@example.com'))).toBe('7');
  const isRemoved = await users.batch(
    [
      { type: 'del', key: '7' },
      { type: 'del', space: mails, key: 'ben@example.com' },
    ],
    {
      if: [
        { space: mails, key: 'ben@example.com', value: '7' },
        { key: '7', value: BEN },
      ],
    },
  );
  expect([isRemoved, users.has('7'), await mails.count()]).toEqual([true, false, 0]);
  // @ts-expect-error: the value must have the type of its space
  const mistyped = users.batch([{ type: 'put', space: mails, key: 'a', value: BEN }]);
  await expect(mistyped).rejects.toThrow('not a string');
  const fitting = [];
  fitting.push({ type: 'put' as const, space: users, key: '8', value: BEN });
  fitting.push({ type: 'put' as const, space: mails, key: 'a', value: '8' });
  await store.batch(fitting);
  const swapped = [];
  swapped.push({ type: 'put' as const, space: users, key: '8', value: '8' });
  swapped.push({ type: 'put' as const, space: mails, key: 'a', value: BEN });
  // @ts-expect-error: also in a list that is built step by step
  await expect(store.batch(swapped)).rejects.toThrow('not a string');
});

it('refuses a whole batch for a space of another store, or for an unknown field', async () => {
  await using other = await LogStore.open(join(directory, 'other'));
  const fields = [
    { space: other.space('', json()) },
    { space: undefined },
    { sublevel: users },
    { ttlMs: 5 },
  ];
  for (const field of fields) {
    const operations = [
      { type: 'del', key: '1' },
      { type: 'del', key: '2', ...field },
    ] as never[];
    for (const write of [() => store.batch(operations), () => users.batch(operations)]) {
      await expect(write()).rejects.toMatchObject({
        code: 'DLE_INVALID_ARGUMENT',
        message: expect.stringContaining(Object.keys(field)[0]!),
      });
    }
  }
  expect(users.getSync('1')).toEqual(ANNA);
});

it('counts only its own keys', async () => {
  expect(await users.count()).toBe((await users.keys().all()).length);
  expect(await users.count({ lte: '1' })).toBe(1);
});

it('stores dates and bytes with msgpack(), and refuses what it would lose', async () => {
  const value = { date: new Date(5), bytes: Uint8Array.of(1) };
  const packed = store.space('user.packed/', msgpack<typeof value>());
  await packed.put('a', value);
  const any = store.space('user.packed/', msgpack());
  await expect(any.put('b', [new Set([1])])).rejects.toThrow('the Set');
  await expect(any.put('c', [Float32Array.of(0.5)])).rejects.toThrow('the Float32Array');
  await expect(any.put('c', new Error('lost'))).rejects.toThrow('the Error');
  await expect(any.put('c', { user: Promise.resolve(ANNA) })).rejects.toThrow('the Promise');
  expect(packed.getSync('a')?.date).toEqual(value.date);
  expect([...(await packed.get('a'))!.bytes]).toEqual([1]);
});

it.each([
  ['without a prototype', (options: object) => Object.assign(Object.create(null), options)],
  ['of another realm', (options: object) => runInNewContext(`(${JSON.stringify(options)})`)],
])('options %s stay within the space', async (_, copy) => {
  expect(await users.batch([], copy({ if: { key: '1', absent: true } }))).toBe(false);
  expect(await users.keys(copy({ gt: '1' })).all()).toEqual(['2']);
  await users.clear(copy({}));
  expect(await store.count()).toBe(3);
});
