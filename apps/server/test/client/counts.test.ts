// @module-tag long

import { type Client, type KeyRange, utf8 } from '@dle/client';
import { MAX_KEY_BYTES } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import { testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { LogStore } from '@dle/storage';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { VirtualCluster, virtualDisk } from '../support/virtual-cluster.js';

onVirtualTime();

const LEVELS = ['linearizable', 'lease', 'follower', 'stale'] as const;
const BOUNDS = ['prefix', 'gt', 'gte', 'lt', 'lte'] as const;

let cluster: VirtualCluster;

afterEach(() => cluster.close());

async function keysOf(entries: AsyncIterable<{ key: Uint8Array | string }>): Promise<string[]> {
  return Array.fromAsync(entries, ({ key }) => (typeof key === 'string' ? key : latin1(key)));
}

function randomRange<Key>(
  dice: Dice,
  key: () => Key,
): Partial<Record<(typeof BOUNDS)[number], Key>> {
  return Object.fromEntries(BOUNDS.filter(() => dice.chance(0.35)).map((name) => [name, key()]));
}

/** Puts keys that are so long that a count needs several requests. */
async function putMany(client: Client, count: number, options = {}): Promise<void> {
  const keys = Array.from({ length: count }, (_, at) => `many/${at}`.padEnd(500, '.'));
  await Promise.all(keys.map((key) => client.put(key, 'value', options)));
}

it.each(testSeeds(2))('ranges mean what they mean in a LogStore (seed %i)', async (seed) => {
  cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  const store = await LogStore.open('/store', {}, virtualDisk(seed));
  onTestFinished(() => store.close());
  const dice = new Dice(seed, 0);
  const key = () =>
    Uint8Array.from({ length: dice.between(0, 3) }, () => dice.pick([0, 1, 254, 255]));
  const all = async (): Promise<string[]> => (await store.keys().all()).map(latin1);
  for (let round = 0; round < 150; round++) {
    const added = Array.from({ length: 5 }, key);
    await Promise.all(added.flatMap((one) => [client.put(one, 'x'), store.put(one, 'x')]));
    const range = randomRange(dice, key);
    const options = { limit: dice.pick([0, 1, 3, Number.POSITIVE_INFINITY]) };
    const listed = { ...options, reverse: dice.chance(0.5) };
    const expected = (await store.keys({ ...range, ...listed }).all()).map(latin1);
    expect(await keysOf(client.range(range, listed))).toEqual(expected);
    expect(await client.count(range, options)).toBe(await store.count({ ...range, ...options }));
    const asked = key();
    expect(await client.has(asked)).toBe(store.has(asked));
    const inRange = (await store.keys(range).all()).map(latin1);
    const { succeeded, revision } = await client.txn({ if: [{ range, exists: true }] });
    expect(succeeded).toBe(inRange.length > 0);
    if (dice.chance(0.7)) continue;
    await store.clear(range);
    const { deleted } = await client.deleteRange(range);
    expect([deleted, await keysOf(client.range({}))]).toEqual([inRange.length, await all()]);
    const last = await client.deleteRange({});
    const watched: string[] = [];
    for await (const { changes } of client.watch(range, {
      after: revision,
      until: last.revision,
    })) {
      watched.push(...changes.map((change) => latin1(change.key)));
    }
    expect(watched.sort()).toEqual(inRange);
    await store.clear();
  }
});

it.each(testSeeds(2))(
  'ranges of a space mean what they mean in a LogStore (seed %i)',
  async (seed) => {
    cluster = await VirtualCluster.start(1);
    const { client } = cluster;
    const store = await LogStore.open('/store', {}, virtualDisk(seed));
    onTestFinished(() => store.close());
    const dice = new Dice(seed, 0);
    const key = () =>
      Array.from({ length: dice.between(0, 3) }, () => dice.pick([...'\0ab/é'])).join('');
    const [space, model] = [client.space('b', utf8), store.space('b', utf8)];
    for (let round = 0; round < 150; round++) {
      const added = Array.from({ length: 5 }, key);
      await Promise.all(added.flatMap((one) => [client.put(one, 'x'), store.put(one, 'x')]));
      const range = randomRange(dice, key);
      expect(await keysOf(space.range(range))).toEqual(await model.keys(range).all());
      expect(await space.count(range)).toBe(await model.count(range));
      const asked = key();
      expect(await space.has(asked)).toBe(model.has(asked));
      if (dice.chance(0.1)) await Promise.all([space.deleteRange(range), model.clear(range)]);
      expect([await space.count(), await client.count()]).toEqual([
        await model.count(),
        await store.count(),
      ]);
    }
  },
);

it('bounds work with the longest keys, and for locks', async () => {
  cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  const highest = new Uint8Array(MAX_KEY_BYTES).fill(255);
  const long = 'a'.repeat(MAX_KEY_BYTES);
  await Promise.all([highest, long, 'b'].map((key) => client.put(key, 'x')));
  const ranges: KeyRange[] = [{ gt: highest }, { lte: highest }, { gt: long }, { lte: long }];
  expect(await Promise.all(ranges.map((range) => client.count(range)))).toEqual([0, 3, 2, 1]);
  expect([await client.has(highest), await client.has(long)]).toEqual([true, true]);
  await Promise.all(['l/1', 'l/2', 'l/3', 'm'].map((name) => client.lock(name)));
  expect(await keysOf(client.locks({ prefix: 'l/', gt: 'l/1' }))).toEqual(['l/2', 'l/3']);
  expect(await keysOf(client.locks({ lte: 'l/2' }))).toEqual(['l/1', 'l/2']);
  expect(await keysOf(client.locks({ prefix: 'l/', gt: 'm' }))).toEqual([]);
});

it('refuses bad ranges and options', async () => {
  cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  await client.put('s/a', 'x');
  const space = client.space('s/', utf8);
  const calls = [
    client.count({ key: 'a', gt: 'a' }),
    client.count('s/' as never),
    client.count({ limit: 1 } as never),
    client.count({}, { limit: 1.5 }),
    client.count({}, { reverse: true } as never),
    client.has(undefined as never),
    client.has('a', { limit: 1 } as never),
    space.count({ lte: 5 } as never),
    space.count(null as never),
    space.count(Promise.resolve({ prefix: 'a' }) as never),
    ...[{ key: undefined }, { prefix: undefined, gt: 'a' }].flatMap((unset) =>
      [client, space].flatMap((kv) => [
        kv.count(unset as never),
        Promise.try(async () => kv.range(unset as never).next()),
        Promise.try(async () => kv.watch(unset as never).next()),
      ]),
    ),
    client.locks({ prefix: undefined as never }).next(),
    client.deleteRange({ prefix: 's/', gt: undefined } as never),
    space.deleteRange({ lte: undefined } as never),
    space.deleteRange({ prefix: undefined, gt: '' } as never),
  ];
  const codes = await Promise.all(calls.map((call) => call.catch(({ code }) => code)));
  expect(codes).toEqual(calls.map(() => 'DLE_INVALID_ARGUMENT'));
  expect(await client.has('s/a')).toBe(true);
});

it('counts many keys at one revision, at each level and through a follower', async () => {
  cluster = await VirtualCluster.start(3);
  await putMany(cluster.client, 2_000);
  await cluster.converged();
  const client = cluster.clientBeside((await cluster.followers())[0]);
  for (const level of LEVELS) {
    expect(await client.count({ prefix: 'many/' }, { level })).toBe(2_000);
    expect(await client.has('many/7'.padEnd(500, '.'), { level })).toBe(true);
  }
  const later: Promise<unknown>[] = [];
  const isEnough = (): boolean => {
    later.push(cluster.client.put(`many/z${later.length}`, 'later'));
    return false;
  };
  const size = await client.measure({ prefix: 'many/' }, { isEnough });
  expect(size).toMatchObject({ keys: 2_000, bytes: 2_000 * 505 });
  expect((await Promise.all(later)).length).toBeGreaterThan(2);
});

it('a count begins again if its node fails halfway', async () => {
  cluster = await VirtualCluster.start(3);
  await putMany(cluster.client, 2_000);
  const leader = await cluster.leader();
  const isEnough = (): boolean => {
    if (cluster.nodes[leader - 1] !== undefined) cluster.killNode(leader);
    return false;
  };
  const { keys } = await cluster.clientOf(leader).measure({}, { keysOnly: true, isEnough });
  expect([keys, cluster.nodes[leader - 1]]).toEqual([2_000, undefined]);
});

it('count and has agree with range while keys expire', async () => {
  cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  await client.put('stays', 'x');
  await putMany(client, 300, { ttlMs: 1_000 });
  const key = 'many/299'.padEnd(500, '.');
  while ((await client.get(key)) !== undefined) await world.sleep(5);
  expect([await client.has(key), await client.count({ key })]).toEqual([false, 0]);
  await world.sleep(50);
  expect([await client.count(), await keysOf(client.range({}))]).toEqual([1, ['stays']]);
});

it('count and has need the permission to read, and touch that to write', async () => {
  cluster = await VirtualCluster.start(1);
  const admin = cluster.newClient({ token: (await cluster.client.access.createToken()).token });
  await admin.access.setRole('shop', { read: ['r/'], write: ['w/'] });
  const client = cluster.newClient({
    token: (await admin.access.createToken({ role: 'shop' })).token,
  });
  await Promise.all(['r/', 'r/1', 'w/1'].map((key) => admin.put(key, 'x', { ttlMs: 60_000 })));
  expect(await client.count({ prefix: 'r/', gt: 'a', lte: 'z' })).toBe(2);
  expect(await client.count({ prefix: 'r/', gt: 'z' })).toBe(0);
  expect(await client.has('r/')).toBe(true);
  expect(await client.touch('w/1', { ttlMs: 90_000 })).toMatchObject({ existed: true });
  const calls = [
    client.count(),
    client.count({ gt: 'r/' }),
    client.has('w/1'),
    client.touch('r/1', { ttlMs: 90_000 }),
  ];
  const codes = await Promise.all(calls.map((call) => call.catch(({ code }) => code)));
  expect(codes).toEqual(calls.map(() => 'DLE_FORBIDDEN'));
});

it('the wait of a client that has closed does not count at its lock', async () => {
  cluster = await VirtualCluster.start(1);
  await cluster.client.lock('l');
  const waiting = async () => (await cluster.client.locks().next()).value?.waiting;
  const other = cluster.newClient();
  other.lock('l').catch(() => {});
  await world.sleep(500);
  expect(await waiting()).toBe(1);
  await other.close();
  expect(await waiting()).toBe(0);
});
