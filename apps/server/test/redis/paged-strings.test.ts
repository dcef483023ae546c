// @module-tag long
import { createHash } from 'node:crypto';
import type { Client } from '@dle/client';
import { MAX_VALUE_BYTES } from '@dle/common';
import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { describe, expect, it, vi } from 'vitest';
import { kindOf, SYSTEM_KEYS } from '../../src/state/records/system-keys.js';
import type { VirtualCluster } from '../support/virtual-cluster.js';
import { startBusyRedisCluster, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const LABEL = '(Redis long string)';
const SMALL_LOG = { logRetentionBytes: 64 * 1024, segmentSize: 64 * 1024 };
const LONG_BIT = 8 * MAX_VALUE_BYTES;

const storeOf = (cluster: VirtualCluster, id = 1) =>
  cluster.node(id).internals.consensus!.replica.store;
const hashOf = (value: Uint8Array | null | undefined): string =>
  value ? `${value.length}:${createHash('md5').update(value).digest('hex')}` : 'none';
const filled = (length: number, seed = 0): Buffer => Buffer.alloc(length, `text ${seed} `);
const textOf = (bytes: Uint8Array | undefined): string => `${Buffer.from(bytes ?? [])}`;

/** Returns the size of the entries that `action` adds to the log. */
async function writtenBy(cluster: VirtualCluster, action: () => Promise<unknown>): Promise<number> {
  const { log } = storeOf(cluster);
  const { lastIndex } = log;
  await action();
  return log.lastIndex > lastIndex ? log.bytesFrom(lastIndex + 1) : 0;
}

/** Returns the changes of the keys `k…` in a span of revisions. */
async function changesOf(client: Client, after: number, until: number): Promise<string[]> {
  const seen: string[] = [];
  for await (const { changes } of client.watch({ prefix: 'k' }, { after, until })) {
    for (const change of changes) {
      const { key, label, revision } = change;
      const value = label === undefined ? change.value : Buffer.from(label);
      if (revision <= until) seen.push(`${revision} ${textOf(key)} ${hashOf(value)}`);
    }
  }
  return seen;
}

/** Counts the heads, pages, marks and deleted strings. */
async function recordsAt(cluster: VirtualCluster): Promise<number> {
  const keys = await storeOf(cluster).keys(SYSTEM_KEYS).all();
  return keys.filter((key) => 'tqPZ'.includes(String.fromCharCode(kindOf(key)))).length;
}

const SMALL_CHANGES: readonly (readonly (string | number)[])[] = [
  ['SETBIT', 'k', 999_999, 1],
  ['SETBIT', 'k', 2 ** 32 - 1, 1],
  ['BITFIELD', 'k', 'INCRBY', 'u32', 4_090, 7, 'SET', 'i8', 800_000, -3],
  ['SETRANGE', 'k', 500, 'x'.repeat(600)],
  ['APPEND', 'k', 'a line\n'],
  ['EXPIRE', 'k', 1_000],
  ['PEXPIREAT', 'k', 2 ** 42],
  ['PERSIST', 'k'],
];

it('a small change writes little, also as the first one after SET or put', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  for (const length of [16_384, 16_385, 200_000]) {
    for (const [name, ...words] of SMALL_CHANGES) {
      if (name === 'APPEND') await cluster.client.put('k', filled(length));
      else await redis.set('k', filled(length), 'EX', 5_000);
      for (const _ of [1, 2]) {
        const bytes = await writtenBy(cluster, () => redis.call(`${name}`, ...words));
        expect(bytes, `${name} on ${length} bytes`).toBeLessThan(length > 16_384 ? 4_000 : 24_000);
      }
    }
  }
  await redis.setbit('sparse', 2 ** 32 - 1, 1);
  expect(await writtenBy(cluster, () => redis.rename('sparse', 'k'))).toBeLessThan(1_000);
  expect(await writtenBy(cluster, () => redis.bitop('OR', 'a', 'k', 'k'))).toBeLessThan(1_000);
  expect(await redis.bitpos('a', 1)).toBe(2 ** 32 - 1);
});

/** Changes the keys `k0` to `k2` at random, by one revision, in the cluster and in `model`. */
async function changeOnce(
  dice: Dice,
  redis: Redis,
  client: Client,
  model: Map<string, Buffer>,
): Promise<string[]> {
  const [key, other] = [`k${dice.below(3)}`, `k${dice.below(3)}`];
  const old = model.get(key);
  const patch = (offset: number, bytes: Buffer): string[] => {
    const before = model.get(key) ?? Buffer.alloc(0);
    const value = Buffer.concat([before], Math.max(before.length, offset + bytes.length));
    value.set(bytes, offset);
    model.set(key, value);
    return [key];
  };
  const offset = dice.chance(0.5) ? dice.below(1_500) : dice.below(60_000);
  const bytes = Buffer.alloc(dice.magnitude(1_200), dice.pick([0, dice.below(256)]));
  const value = filled(dice.pick([10, 16_384, 40_000]), dice.below(1_000));
  const kind = dice.below(24);
  if (kind < 8) {
    await redis.setrange(key, offset, bytes);
    return patch(offset, bytes);
  }
  if (kind < 13) {
    const byte = old?.[offset] ?? 0;
    await redis.setbit(key, 8 * offset + 7, 1 - (byte & 1));
    return patch(offset, Buffer.of(byte ^ 1));
  }
  if (kind < 15) {
    await redis.append(key, bytes);
    return patch(old?.length ?? 0, bytes);
  }
  if (kind < 17) return (await redis.expire(key, 100_000 + offset)) === 1 ? [key] : [];
  if (kind < 20) {
    model.set(key, value);
    if (kind === 17) await redis.set(key, value);
    else if (kind === 18) await client.put(key, value);
    else await redis.multi().set(key, value).setrange(key, offset, bytes).exec();
    return kind === 19 ? patch(offset, bytes) : [key];
  }
  if (old === undefined || key === other) return [];
  if (kind === 20) await redis.del(key);
  else if (kind === 21) await redis.copy(key, other, 'REPLACE');
  else await redis.rename(key, other);
  if (kind > 20) model.set(other, old);
  if (kind !== 21) model.delete(key);
  return kind === 20 ? [key] : kind === 21 ? [other] : [other, key];
}

describe.for(testSeeds(rounds(1), 0))('seed %i', (seed) => {
  it('native reads and watches see each revision, at each node and after a failover', async () => {
    const { cluster, connect } = await startRedisCluster(3);
    const { client } = cluster;
    const [dice, redis, model] = [new Dice(seed), connect(2), new Map<string, Buffer>()];
    const expected: string[] = [];
    const first = storeOf(cluster).appliedIndex;
    const live: string[] = [];
    const stop = new AbortController();
    const watching = (async () => {
      const options = { after: first, signal: stop.signal };
      for await (const { changes } of cluster.newClient().watch({ prefix: 'k' }, options)) {
        for (const { key, value, revision } of changes) {
          live.push(`${revision} ${textOf(key)} ${hashOf(value)}`);
        }
      }
    })().catch((error: unknown) => expect(stop.signal.aborted, `${error}`).toBe(true));
    const revisions = new Map<string, number>();
    for (let step = 0; step < 120; step++) {
      if (step === 60) {
        cluster.killNode(1);
        await cluster.leader();
        await cluster.startNode(1);
      }
      const changed = await changeOnce(dice, redis, client, model);
      const entries = await Promise.all(changed.map((key) => client.entry(key)));
      const { revision = 0 } = entries[0] ?? {};
      for (const key of changed) {
        // The revision of a delete is known only to watches.
        expected.push(`${model.has(key) ? revision : '-'} ${key} ${hashOf(model.get(key))}`);
        if (model.has(key)) expect(revision).toBeGreaterThan(revisions.get(key) ?? 0);
        revisions.set(key, revision);
      }
      const all = [...model].sort(([one], [other]) => (one < other ? -1 : 1));
      const [keysOnly, reverse] = [dice.chance(0.3), dice.chance(0.3)];
      const listed: string[] = [];
      for await (const entry of client.range({ prefix: 'k' }, { keysOnly, reverse })) {
        listed.push(`${entry.revision} ${textOf(entry.key)} ${hashOf(entry.value)}`);
      }
      expect(reverse ? listed.reverse() : listed).toEqual(
        all.map(
          ([key, value]) => `${revisions.get(key)} ${key} ${hashOf(keysOnly ? null : value)}`,
        ),
      );
      const level = dice.pick(['linearizable', 'lease', 'follower', 'stale'] as const);
      await cluster.converged();
      const hashes = all.map(([, value]) => hashOf(value));
      const together = await Promise.all(all.map(([key]) => client.get(key, { level })));
      expect(together.map(hashOf)).toEqual(hashes);
      for (const [key, value] of all.slice(0, 1)) {
        expect(hashOf(await client.get(key, { level }))).toBe(hashOf(value));
        expect(hashOf(await redis.getBuffer(key))).toBe(hashOf(value));
      }
    }
    await world.until('the last change', () => live.length >= expected.length || undefined);
    stop.abort();
    await watching;
    expect(live.map((line) => line.replace(/^\d+( \w+ none)$/, '-$1'))).toEqual(expected);
    // A late watch may skip a change that has kept the value, if the key changes again.
    const isOptional = (line: string): boolean => {
      const [, key, hash] = line.split(' ');
      const ofKey = live.filter((other) => other.includes(` ${key} `));
      return line !== ofKey.at(-1) && ofKey[ofKey.indexOf(line) - 1]?.endsWith(` ${hash}`) === true;
    };
    const last = storeOf(cluster).appliedIndex;
    for (const id of [1, 2, 3]) {
      await client.transferLeadership(id);
      // Backwards, so that no value can be made from the one before it.
      for (let after = last - 20; after > first; after -= 20) {
        const within = (line: string) =>
          Number.parseInt(line, 10) > after && Number.parseInt(line, 10) <= after + 20;
        const seen = await changesOf(cluster.clientOf(id), after, after + 20);
        expect(seen).toEqual(
          live.filter((line) => within(line) && (seen.includes(line) || !isOptional(line))),
        );
      }
    }
  });
});

it('conditions, transactions and WATCH notice each change', async () => {
  const { cluster, redis, connect } = await startRedisCluster(1);
  const { client } = cluster;
  const { revision } = await client.put('k', filled(50_000), { ttlMs: 60_000 });
  await redis.watch('k');
  await connect(1).setrange('k', 3, 'new');
  expect(await redis.multi().get('k').exec()).toBeNull();
  await expect(client.put('k', '', { ifRevision: revision })).rejects.toMatchObject({
    code: 'DLE_CONFLICT',
  });
  const entry = await client.entry('k');
  expect(entry.ttlMs).toBeGreaterThan(50_000);
  expect(textOf(entry.value).slice(0, 8)).toBe('texnew t');
  const isValue = async (value: Uint8Array) =>
    (await client.txn({ if: [{ key: 'k', value }], do: [{ get: 'k' }] })).succeeded;
  expect([await isValue(filled(50_000)), await isValue(entry.value!)]).toEqual([false, true]);
  await client.txn({ do: [{ move: 'k', to: 'moved' }] });
  expect(hashOf(await redis.getBuffer('moved'))).toBe(hashOf(entry.value));
  await redis.rename('moved', 'k');
  await redis.expire('k', 100);
  await client.put('k', 'small', { ifRevision: (await client.entry('k')).revision });
  expect([await redis.get('k'), await redis.ttl('k')]).toEqual(['small', -1]);
});

it('a string above 8 MiB is a label to native calls, and its earlier values stay', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  const { client } = cluster;
  const value = filled(30_000);
  const { revision } = await client.put('k', value);
  await redis.setrange('k', 0, 'A');
  await redis.setbit('k', LONG_BIT, 1);
  await redis.setrange('k', 0, 'B');
  await expect(client.get('k')).rejects.toMatchObject({ details: { label: LABEL } });
  expect(await redis.getrange('k', 0, 3)).toBe('Bext');
  await redis.setbit('sparse', 200_000, 1);
  const onOmitted = vi.fn();
  const dumped = await Array.fromAsync(client.dump({ onOmitted }), ({ value }) => hashOf(value));
  expect(dumped).toEqual([hashOf(await redis.getBuffer('sparse'))]);
  expect(onOmitted.mock.calls).toEqual([[{ collections: 1, otherKeys: 0 }]]);
  await redis.rename('k', 'moved');
  expect(await redis.getrange('moved', 29_996, 30_000)).toBe(`${value.subarray(-4)}\0`);
  value.write('A');
  const seen = await changesOf(client, revision, storeOf(cluster).appliedIndex);
  const label = hashOf(Buffer.from(LABEL));
  expect(seen.map((line) => line.split(' ')[2])).toEqual([hashOf(value), label, label, 'none']);
  // A client can put the same text.
  await client.put('k', LABEL, { ttlMs: 10_000 });
  expect(await redis.get('k')).toBe(LABEL);
});

it('SET stores a string above 8 MiB, and GET returns one of any length', async () => {
  const { cluster, connect } = await startRedisCluster(2);
  const redis = connect(2);
  const value = filled(13_000_000);
  await redis.set('k', value);
  expect(await writtenBy(cluster, () => redis.setrange('k', 36_000_000, 'end'))).toBeLessThan(
    1_000,
  );
  const whole = Buffer.concat([value], 36_000_003);
  whole.write('end', 36_000_000);
  expect(hashOf(await redis.getBuffer('k'))).toBe(hashOf(whole));
});

it('a watch gets a step that changes more strings than one answer holds', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  const { appliedIndex } = storeOf(cluster);
  const step = redis.multi();
  for (const key of ['k0', 'k1', 'k2']) step.setbit(key, LONG_BIT - 1, 1);
  await step.exec();
  const value = Buffer.alloc(MAX_VALUE_BYTES).fill(1, MAX_VALUE_BYTES - 1);
  const seen = await changesOf(cluster.client, appliedIndex, storeOf(cluster).appliedIndex);
  expect(seen.map((line) => line.split(' ')[2])).toEqual(Array(3).fill(hashOf(value)));
});

it('clients share entries for a long string, and not for one that watches see', async () => {
  const { cluster, redis, connect } = await startBusyRedisCluster(1);
  const clients = Array.from({ length: 20 }, () => connect(1));
  await Promise.all(clients.map((one) => one.ping()));
  const entriesFor = async (key: string, last: number): Promise<number> => {
    await redis.setbit(key, last, 1);
    const { lastIndex } = storeOf(cluster).log;
    await Promise.all(
      clients.map(async (one, at) => {
        for (let round = 0; round < 10; round++) await one.setbit(key, 100 * round + at, 1);
      }),
    );
    expect(await redis.bitcount(key)).toBe(201);
    return storeOf(cluster).log.lastIndex - lastIndex;
  };
  expect(await entriesFor('short', LONG_BIT - 1)).toBeGreaterThanOrEqual(200);
  expect(await entriesFor('long', LONG_BIT)).toBeLessThan(100);
});

type End = (redis: Redis, client: Client) => Promise<unknown>;
const ENDS: Record<string, End> = {
  DEL: (redis) => redis.del('k'),
  SET: (redis) => redis.set('k', 'text'),
  FLUSHALL: (redis) => redis.flushall(),
  PEXPIRE: (redis) => redis.pexpire('k', 50),
  'RENAME and DEL': (redis) => redis.rename('k', 'b').then(() => redis.del('b')),
  'a list in its place': (redis) =>
    redis
      .multi()
      .del('k')
      .rpush('k', 1)
      .exec()
      .then(() => redis.del('k')),
  put: (_, client) => client.put('k', 'text'),
  deleteRange: (_, client) => client.deleteRange({ prefix: 'k' }),
};

it('no record of a string is left, however it ends', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  for (const end of Object.values(ENDS)) {
    for (const length of [0, 30_000]) {
      for (const bit of [300_000, LONG_BIT]) {
        await redis.set('k', filled(length));
        await redis.setbit('k', bit, 1);
        await end(redis, cluster.client);
        await world.sleep(100);
        expect(await redis.strlen('k')).toBeLessThan(5);
      }
    }
  }
  const owner = cluster.newClient();
  await owner.put('owned', filled(30_000), { session: await owner.session() });
  await redis.append('owned', '!');
  await owner.close();
  expect(await redis.exists('owned')).toBe(0);
  const { appliedIndex } = storeOf(cluster);
  await world.sleep(620_000);
  expect(await recordsAt(cluster)).toBe(0);
  await expect(changesOf(cluster.client, 0, appliedIndex)).rejects.toMatchObject({
    code: 'DLE_HISTORY_GONE',
  });
});

it('a watch that comes back late skips the new expiry of strings that have ended', async () => {
  const sizes = { logRetentionBytes: 48 * 2 ** 20, segmentSize: 2 * 2 ** 20 };
  // Frequent heartbeats would take most of the time of a quarter of an hour.
  const timing = { electionTimeoutMs: 5_000, heartbeatIntervalMs: 1_000 };
  const { cluster, redis } = await startRedisCluster(2, { ...sizes, ...timing });
  const { client } = cluster;
  const write = async (megabytes: number): Promise<void> => {
    for (let left = 2 * megabytes; left > 0; left--) await client.put('other', filled(500_000));
  };
  const keys = ['k expires', 'k is deleted', 'k is set', 'k is put', 'k is renamed', 'k stays'];
  for (const [at, key] of keys.entries()) await redis.set(key, filled(8_000, at));
  const based = storeOf(cluster).appliedIndex;
  while ([1, 2].some((id) => storeOf(cluster, id).log.firstIndex <= based)) await write(1);
  const after = storeOf(cluster).appliedIndex;
  await redis.set('k comes first', 'small');
  for (const key of keys) await redis.expire(key, key === 'k stays' ? 9_000 : 60);
  const until = storeOf(cluster).appliedIndex;
  const expected = await changesOf(client, after, until);
  expect(expected).toHaveLength(7);
  await write(36);
  await redis.multi().del('k is deleted').set('k is set', 1).rename('k is renamed', 'k').exec();
  expect(await writtenBy(cluster, () => client.put('k is put', 'new'))).toBeLessThan(1_000);
  await world.sleep(900_000);
  // Only the string that stays has its head and its mark.
  expect(await recordsAt(cluster)).toBe(2);
  const last = storeOf(cluster).appliedIndex;
  // A restart empties the cache of rebuilt values.
  for (const id of [1, 2]) cluster.killNode(id);
  await Promise.all([1, 2].map((id) => cluster.startNode(id)));
  await cluster.converged();
  for (const id of [1, 2]) {
    const seen = await changesOf(cluster.clientOf(id), after, last);
    expect(seen.slice(0, 2)).toEqual([expected[0], expected[6]]);
    const later = seen.slice(2).map((line) => line.replace(/^\d+ | \S+$/g, ''));
    // The key `k` comes by the rename, and then expires.
    expect(later.sort()).toEqual(['k', 'k', ...keys.slice(0, 5)].sort());
  }
});

it.each([0, 40])('a watch reads an entry with many bases once, %i entries later', async (later) => {
  const { cluster, redis } = await startRedisCluster(1, { logRetentionBytes: 2 ** 28 });
  const keys = Array.from({ length: 12 }, (_, at) => `k${100 + at}`);
  await redis.mset(keys.flatMap((key, at) => [key, filled(17_000, at)]));
  const { appliedIndex: after, log } = storeOf(cluster);
  await redis.multi(keys.map((key) => ['setrange', key, 0, 'T'])).exec();
  const until = storeOf(cluster).appliedIndex;
  await redis.del(keys);
  for (let left = later; left > 0; left--) await cluster.client.put('other', 'x');
  expect(log.entries.isInMemory(after)).toBe(later === 0);
  const visit = vi.spyOn(log.entries, 'visit');
  const seen = await changesOf(cluster.client, after, until);
  const expected = keys.map((_, at) => hashOf(filled(17_000, at).fill('T', 0, 1)));
  expect(seen.map((line) => line.split(' ')[2])).toEqual(expected);
  expect(visit.mock.calls.filter(([from]) => from === after)).toHaveLength(1);
});

it('a node that has got a snapshot serves the last changes of a deleted string', async () => {
  const { cluster, redis } = await startRedisCluster(3, SMALL_LOG);
  const value = filled(30_000);
  cluster.killNode(3);
  await redis.set('k', value);
  await redis.setrange('k', 20_000, 'one');
  await cluster.missed(3);
  const { revision } = await cluster.client.entry('k');
  await world.until('a purged log', async () => {
    await cluster.client.put('other', filled(10_000));
    return storeOf(cluster).log.firstIndex > revision || undefined;
  });
  await cluster.startNode(3);
  await cluster.converged();
  await world.sleep(1_000);
  await cluster.client.transferLeadership(3);
  const { appliedIndex, log } = storeOf(cluster, 3);
  expect(log.firstIndex).toBeGreaterThan(revision);
  await redis.setrange('k', 5, 'two');
  await redis.del('k');
  value.write('one', 20_000);
  value.write('two', 5);
  const seen = await changesOf(cluster.clientOf(3), appliedIndex, storeOf(cluster, 3).appliedIndex);
  expect(seen.map((line) => line.split(' ')[2])).toEqual([hashOf(value), 'none']);
});
