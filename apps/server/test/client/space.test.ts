import { bytes, type Codec, DELETE_KEY, json, msgpack, type Space, utf8 } from '@dle/client';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, expectTypeOf, it } from 'vitest';
import { comparedWatch } from '../support/compared-watch.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

interface Job {
  readonly state: 'new' | 'done';
  readonly by?: string;
}

let cluster: VirtualCluster;
let jobs: Space<Job>;

beforeEach(async () => {
  cluster = await VirtualCluster.start(1);
  jobs = cluster.client.space('jobs/', json<Job>());
});

afterEach(() => cluster.close());

it('keys of a space are shown without their prefix, and values have a type', async () => {
  const { index } = await jobs.put('1', { state: 'new' });
  const job = await jobs.get('1');
  expectTypeOf(job).toEqualTypeOf<Job | undefined>();
  expect(job).toEqual({ state: 'new' });
  expect(await jobs.get('2')).toBeUndefined();
  expect(await cluster.client.get('jobs/1')).toEqual(
    new Uint8Array(Buffer.from('{"state":"new"}')),
  );
  expect(await jobs.entry('1')).toMatchObject({ value: { state: 'new' }, revision: index });
  const [one, two] = await jobs.getMany(['1', '2']);
  expect([one?.value, two?.value]).toEqual([{ state: 'new' }, undefined]);
});

it('an update gets the current value, and runs again if another update was faster', async () => {
  await jobs.put('3', { state: 'new' });
  let calls = 0;
  const { value, revision } = await jobs.update('3', async (job) => {
    if (calls++ === 0) await jobs.put('3', { state: 'new', by: 'another' });
    job satisfies Job | undefined;
    return { ...job, state: 'done' };
  });
  expect([value, calls]).toEqual([{ state: 'done', by: 'another' }, 2]);
  expect(await jobs.entry('3')).toMatchObject({ value, revision });
  await jobs.update('3', async () => DELETE_KEY, { timeoutMs: 5_000 });
  expect(await jobs.get('3')).toBeUndefined();
  await jobs.update('3', () => ({ state: 'new' }), { ttlMs: 60_000 });
  expect((await jobs.entry('3')).ttlMs).toBeGreaterThan(0);
});

it('an update that returns nothing does not delete the key', async () => {
  await jobs.put('3', { state: 'new' });
  const refused = { code: 'DLE_INVALID_ARGUMENT', effect: 'none' };
  // @ts-expect-error: the function must return a value.
  await expect(jobs.update('3', async () => {})).rejects.toMatchObject(refused);
  // @ts-expect-error: also without a codec.
  await expect(cluster.client.update('jobs/3', () => {})).rejects.toMatchObject(refused);
  expect(await jobs.get('3')).toEqual({ state: 'new' });
  expect((await jobs.update('none', (job) => job && { ...job })).value).toBeUndefined();
  await cluster.client.update('jobs/3', () => DELETE_KEY);
  expect(await jobs.get('3')).toBeUndefined();
});

it('a transaction compares and returns values of the type', async () => {
  await jobs.put('4', { state: 'new' });
  const answer = await jobs.txn({
    if: [
      { key: '4', value: { state: 'new' } },
      { key: '5', absent: true },
    ],
    do: [
      { put: '4', value: { state: 'done' } },
      { get: '4' },
      { increment: 'done' },
      { deleteRange: { prefix: 'old' } },
      { del: '6' },
    ],
  });
  expect(answer.succeeded).toBe(true);
  expect(answer.results[1]).toMatchObject({ value: { state: 'new' } });
  expect(answer.results.slice(2)).toEqual([1, 0, false]);
  const other = await jobs.txn({ if: [{ key: '4', absent: true }], else: [{ get: '4' }] });
  expect(other).toMatchObject({ succeeded: false, results: [{ value: { state: 'done' } }] });
});

it('deletes its own keys and no others', async () => {
  const names = cluster.client.space('names/', utf8);
  const beside = ['names', 'names.', 'names0'];
  for (const key of beside) await cluster.client.put(key, '');
  for (const key of ['a', 'b', 'c', '\u{10ffff}']) await names.put(key, key);
  expect(await names.deleteRange({ lt: 'b' })).toMatchObject({ deleted: 1 });
  expect(await names.deleteRange({ gte: 'c' })).toMatchObject({ deleted: 2 });
  expect(await names.deleteRange({ key: 'b' })).toMatchObject({ deleted: 1 });
  const entries = await cluster.client.getMany(beside);
  expect(entries.filter(({ value }) => value === undefined)).toEqual([]);
});

it('returns its keys in order', async () => {
  const numbers = cluster.client.space('numbers/', json<number>());
  for (const key of ['c', 'a', 'b']) await numbers.put(key, key.charCodeAt(0));
  const found = await Array.fromAsync(numbers.range(), ({ key, value }) => [key, value]);
  expect(found).toEqual([
    ['a', 97],
    ['b', 98],
    ['c', 99],
  ]);
  for await (const entry of numbers.range({ gte: 'b' }, { reverse: true, keysOnly: true })) {
    expect(entry).toMatchObject({ key: 'c', value: undefined });
    break;
  }
});

it('a watch returns values of the type, and ends when its loop is left', async () => {
  const { revision } = await jobs.put('7', { state: 'new' });
  await jobs.del('7');
  for await (const event of comparedWatch(jobs, { key: '7' }, { after: revision - 1 })) {
    expectTypeOf(event.changes[0]!.key).toEqualTypeOf<string>();
    const [change] = event.changes;
    if (change?.type === 'put') expect(change).toMatchObject({ key: '7', value: { state: 'new' } });
    if (change?.type === 'del') break;
  }
});

it('codecs decode what they have encoded', async () => {
  const { client } = cluster;
  const date = new Date(1_234_567_890_123);
  const packed = client.space('packed/', msgpack<{ date: Date; bytes: Uint8Array }>());
  await packed.put('a', { date, bytes: Uint8Array.of(1, 2) });
  const found = await packed.get('a');
  expect([found?.date, [...found!.bytes]]).toEqual([date, [1, 2]]);
  const raw = client.space('packed/', bytes);
  expect(await raw.get('a')).toBeInstanceOf(Uint8Array);
  const number: Codec<number> = { encode: String, decode: (value) => Number(Buffer.from(value)) };
  const counters = client.space('counters/', number);
  await counters.increment('a', 5);
  expect(await counters.get('a')).toBe(5);
  expect(await client.space('', utf8).space('counters/').get('a')).toBe('5');
  expect(await counters.space('a', json<number>()).get('')).toBe(5);
});

it('names the key of a value that has the wrong type', async () => {
  await cluster.client.put('jobs/bad', '{');
  const unfit = {
    code: 'DLE_FORMAT',
    message: expect.stringContaining('"jobs/": the value of "bad"'),
  };
  await expect(jobs.get('bad')).rejects.toMatchObject(unfit);
  await expect(jobs.update('bad', () => ({ state: 'new' }))).rejects.toMatchObject(unfit);
  const put = jobs.put('worse', undefined as never);
  await expect(put).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
  await expect(put).rejects.toThrow('the value for "worse" cannot be encoded');
  await cluster.client.put(Buffer.from('jobs/\xff', 'latin1'), '{}');
  const watch = jobs.watch({}, { after: 0 });
  const all = (async () => {
    for await (const _ of watch);
  })();
  await expect(all).rejects.toMatchObject({ code: 'DLE_FORMAT' });
  expect(await watch.next()).toEqual({ done: true, value: undefined });
});

it('refuses invalid prefixes, keys and ranges', async () => {
  const { client } = cluster;
  expect(() => client.space('a', json as never)).toThrow('the codec must be utf8, bytes, json()');
  expect(() => client.space(7 as never, utf8)).toThrow('the prefix must be a string');
  await expect(jobs.get(7 as never)).rejects.toThrow('the key of a space must be a string');
  const wrong = [{ from: 'a' }, null, 'a', { key: 'a', gte: 'b' }] as never[];
  for (const range of wrong) {
    await expect(jobs.deleteRange(range)).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
  }
});

it('its locks are shared with the client', async () => {
  const lock = await jobs.lock('8');
  await expect(cluster.client.lock('jobs/8', { timeoutMs: 50 })).rejects.toThrow('not granted');
  await jobs.put('9', { state: 'new' }, { whileHeld: lock });
  await jobs.txn({ if: [{ held: lock }], do: [{ del: '9' }] });
  await lock.release();
  await using leader = await jobs.campaign('leader', { state: 'new', by: 'me' });
  expect(await jobs.get('leader')).toEqual({ state: 'new', by: 'me' });
  expect(await jobs.withLock('8', async ({ token }) => token)).toBeGreaterThan(leader.token);
});

it('a transaction that no request can hold names its limit, and fails alone', async () => {
  const { client } = cluster;
  const value = new Uint8Array(6e6);
  const puts = ['a', 'b', 'c'].map((put) => ({ put, value }));
  const small = client.increment('beside a large one');
  const limit = { code: 'DLE_LIMIT', message: expect.stringContaining('12 MiB') };
  await expect(client.txn({ do: puts })).rejects.toMatchObject(limit);
  await expect(client.txn({ do: puts.slice(1), else: puts.slice(2) })).rejects.toMatchObject(limit);
  expect((await small).value).toBe(1);
  const tooLarge = { code: 'DLE_VALUE_TOO_LARGE' };
  await expect(client.campaign('a', new Uint8Array(2e7))).rejects.toMatchObject(tooLarge);
});
