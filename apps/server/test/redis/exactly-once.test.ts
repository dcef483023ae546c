import { DleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { interceptSteps, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const lost = () => new DleError('DLE_OUTCOME_UNKNOWN', 'the answer is lost', { effect: 'unknown' });

it.each([1, 2])('node %d retries a write whose answer is lost, and it counts once', async (id) => {
  const { connect } = await startRedisCluster(2);
  const redis = connect(id);
  let attempts = 0;
  interceptSteps((call, settle, run) => {
    run(call, attempts++ % 3 < 2 ? () => settle(lost()) : settle);
  });
  expect(await redis.incr('n')).toBe(1);
  const replies = await redis.multi().incr('n').getdel('n').exec();
  expect(replies!.map(([, reply]) => reply)).toEqual([2, '2']);
  expect(attempts).toBe(6);
});

it('a node whose session has ended opens another one', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  const { coordinator } = cluster.node(1).internals.consensus!;
  const run = interceptSteps();
  await redis.incr('n');
  const call = { ...run.mock.calls[0]![0].slot! };
  const { store } = cluster.node(1).internals;
  const session = (await store.keys().all()).find((key) => key[4] === 's'.charCodeAt(0))!;
  const close = {
    call: { ...call, session: session.subarray(5), slot: 9, sequence: 1, random: 1 },
  };
  const transaction = {
    ...close,
    conditions: [],
    whenMet: [{ type: 'closeSession' }],
    otherwise: [],
  };
  const { caller } = run.mock.calls[0]![0];
  coordinator.transact([transaction as never], { isRetry: false, caller }, () => {});
  await world.until('the end of the session', () => !store.has(session));
  expect(await redis.incr('n')).toBe(2);
});

it('on a full disk, deletes work without a slot, also beside a refused put', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  await redis.mset('a', 1, 'b', 1);
  await redis.config('SET', 'notify-keyspace-events', 'KEA');
  const { vfs } = cluster.disks[0]!;
  vfs.capacityBytes = vfs.usedBytes;
  const value = 'x'.repeat(256 * 1024);
  await world.until('a full disk', () =>
    redis.set('filler', value).then(
      () => undefined,
      (error: Error) => error,
    ),
  );
  const replies = await redis.pipeline().del('a').set('c', value).del('b').exec();
  expect(replies!.map(([error, reply]) => error?.message.slice(0, 3) ?? reply)).toEqual([
    1,
    'OOM',
    1,
  ]);
});

it('writes of many connections share entries, and a watch still sees each value of a key', async () => {
  const { cluster, connect } = await startRedisCluster(2);
  const connections = Array.from({ length: 20 }, () => connect(2));
  await Promise.all(connections.map((redis) => redis.set('own', 0)));
  const { revision: after } = await cluster.client.entry('own');
  let attempts = 0;
  interceptSteps((call, settle, run) => {
    run(call, attempts++ % 3 === 0 ? () => settle(lost()) : settle);
  });
  for (let round = 1; round <= 5; round++) {
    // The commands then arrive in one turn of the event loop.
    cluster.processOf(2).pause(5);
    const long = 'k'.repeat(4_001);
    const own = connections.map((redis, at) =>
      at === 7 ? redis.setex(long, 9, '').catch(() => round) : redis.incr(`own${at}`),
    );
    expect(await Promise.all(own)).toEqual(connections.map(() => round));
  }
  expect(cluster.node(1).status().applied - after).toBeLessThan(5 * 19);
  await Promise.all(connections.map((redis) => redis.incr('shared')));
  const until = cluster.node(1).status().applied;
  const values: number[] = [];
  for await (const { changes } of cluster.client.watch({ key: 'shared' }, { after, until })) {
    values.push(...changes.map(({ value }) => Number(`${value}`)));
  }
  expect(values).toEqual(connections.map((_, at) => at + 1));
});
