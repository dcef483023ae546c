import { rounds } from '@dle/common/test-support';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { RequestMetrics } from '../../src/base/metrics/request-metrics.js';
import { unavailable } from '../../src/base/shared/errors.js';
import { interceptSteps, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const adminToken = 'the-token-of-an-administrator';

async function blockedAt(redis: Redis): Promise<number> {
  return Number(/blocked_clients:(\d+)/.exec(await redis.info('clients'))![1]);
}

function untilBlocked(redis: Redis, count: number): Promise<unknown> {
  return world.until(`${count} blocked clients`, async () => (await blockedAt(redis)) === count);
}

/** Resolves with the reply, or with the message of the error. */
function outcomeOf<T>(reply: Promise<T>): Promise<T | string> {
  return reply.catch((error: Error) => error.message);
}

/** Calls `act` when node 1 has committed the next attempt of a woken waiter, before its reply. */
function afterNextPop(act: (reply: () => void) => void): void {
  const spy = interceptSteps((call, settle, run) => {
    if (!call.steps[0]!.isWoken) return run(call, settle);
    spy.mockRestore();
    run(call, (...result) => act(() => settle(...result)));
  });
}

it('clients wait at any node and in any database, and their wait is no slow command', async () => {
  const { connect, redis } = await startRedisCluster(3);
  const counted = vi.spyOn(RequestMetrics.prototype, 'count');
  onTestFinished(() => counted.mockRestore());
  const pops = [1, 2, 3].map(async (id) => {
    const waiter = connect(id);
    await waiter.select(id - 1);
    return waiter.blpop('q', 0);
  });
  const began = world.now;
  expect(await connect(2).brpop('other', 4)).toBeNull();
  expect(world.now - began).toBeGreaterThanOrEqual(4_000);
  expect(world.now - began).toBeLessThan(4_100);
  await redis.multi().rpush('q', 0).select(1).rpush('q', 1).select(2).rpush('q', 2).exec();
  expect(await Promise.all(pops)).toEqual([0, 1, 2].map((at) => ['q', `${at}`]));
  expect(world.now - began).toBeLessThan(4_200);
  const writes = counted.mock.calls.filter(([op]) => op === 'redisWrite');
  expect(writes.map(([, , , ms]) => ms < 100)).toEqual(Array(5).fill(true));
});

it('a follower of a quiet cluster wakes its client without waiting for a heartbeat', async () => {
  const { connect, redis } = await startRedisCluster(3);
  const longestWaitAt = async (id: number): Promise<number> => {
    const [waiter, watcher] = [connect(id), connect(id)];
    let longest = 0;
    for (let round = 0; round < 12; round++) {
      const pop = waiter.blpop('q', 0);
      await untilBlocked(watcher, 1);
      // Pushes fall at all times between two heartbeats.
      await world.sleep(100 + 9 * round);
      const began = world.now;
      await Promise.all([redis.rpush('q', round), pop]);
      longest = Math.max(longest, world.now - began);
    }
    return longest;
  };
  const atLeader = await longestWaitAt(1);
  for (const id of [2, 3]) expect(await longestWaitAt(id)).toBeLessThan(atLeader + 15);
});

/** Lets clients wait at node 2 with several commands. Each resolves with its element. */
async function lineUp(connect: (id: number) => Redis, count: number): Promise<Promise<unknown>[]> {
  const watcher = connect(2);
  const pops: Promise<unknown>[] = [];
  for (let at = 0; at < count; at++) {
    const [name, ...words] = [
      ['blpop', 'other', 'q', 0],
      ['blmpop', 0, 1, 'q', 'left'],
      ['blmove', 'q', 'taken', 'left', 'left', 0],
    ][at % 3]!;
    const reply = outcomeOf(connect(2).call(`${name}`, ...words));
    pops.push(reply.then((found) => Number([found].flat(2).at(-1))));
    await untilBlocked(watcher, at + 1);
  }
  return pops;
}

const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);

it('serves a large push in a few rounds, in the order of arrival', async () => {
  const { connect, redis } = await startRedisCluster(3);
  const pops = await lineUp(connect, 60);
  const calls = interceptSteps();
  await redis.rpush('q', ...upTo(50));
  expect(await Promise.all(pops.slice(0, 50))).toEqual(upTo(50));
  expect(calls.mock.calls.length).toBeLessThan(10);
  for (let at = 50; at < 60; at++) await redis.rpush('q', at);
  expect(await Promise.all(pops)).toEqual(upTo(60));
});

it.for(['refuses', 'is killed before', 'is killed after'])(
  'waiters keep their order if the leader %s their common attempt',
  { tags: 'long' },
  async (fault) => {
    const { cluster, connect } = await startRedisCluster(3);
    const pops = await lineUp(connect, 30);
    let hasFailed = false;
    interceptSteps((call, settle, run) => {
      if (hasFailed || call.steps.length === 1) return run(call, settle);
      hasFailed = true;
      if (fault === 'refuses') settle(unavailable('try again'));
      else if (fault === 'is killed before') cluster.killNode(1);
      else run(call, () => cluster.killNode(1));
    });
    const redis = connect(3);
    await redis.rpush('q', ...upTo(10));
    await world.until('the fault', () => hasFailed);
    for (let at = 10; at < 31; at++) await redis.rpush('q', at);
    expect(await Promise.all(pops)).toEqual(upTo(30));
    expect(await redis.lrange('q', 0, -1)).toEqual(['30']);
  },
);

it.each(['killed', 'cut off'])('a leader is %s between a pop and its reply', async (fault) => {
  const { cluster, connect } = await startRedisCluster(3);
  const pops = [connect(2).blpop('q', 0), connect(2).blpop('q', 0)];
  const redis = connect(2);
  await untilBlocked(redis, 2);
  afterNextPop(() => (fault === 'killed' ? cluster.killNode(1) : cluster.partition(1)));
  await redis.rpush('q', 'a', 'b', 'c');
  expect((await Promise.all(pops)).map((reply) => reply![1]).sort()).toEqual(['a', 'b']);
  expect(await redis.lrange('q', 0, -1)).toEqual(['c']);
});

it('an element is put back if its client leaves while the leader is lost with the reply', async () => {
  const { cluster, connect } = await startRedisCluster(3);
  const [leaving, redis] = [connect(2), connect(2)];
  const left = outcomeOf(leaving.blpop('q', 0));
  await untilBlocked(redis, 1);
  afterNextPop(() => {
    leaving.disconnect();
    cluster.killNode(1);
  });
  await redis.rpush('q', 'a', 'b');
  expect(await left).toContain('closed');
  await untilBlocked(redis, 0);
  expect(await redis.lrange('q', 0, -1)).toEqual(['a', 'b']);
});

it('a command that waits for a leader does not run after its client has left', {
  tags: 'long',
}, async () => {
  const { cluster, connect } = await startRedisCluster(3);
  const [leaving, redis] = [connect(2), connect(2)];
  await leaving.rpush('q', 'a');
  cluster.killNode(1);
  await world.sleep(50);
  const left = outcomeOf(leaving.blmove('q', 'taken', 'LEFT', 'LEFT', 0));
  await world.sleep(50);
  leaving.disconnect();
  expect(await left).toContain('closed');
  await cluster.leader();
  await world.sleep(1_000);
  expect([await redis.llen('q'), await redis.llen('taken')]).toEqual([1, 0]);
});

it('a wait outlasts a time without a leader, and ends when its node is cut off', {
  tags: 'long',
}, async () => {
  const { cluster, connect } = await startRedisCluster(3);
  const [waiter, redis] = [connect(3), connect(3)];
  const pop = waiter.blpop('q', 0);
  await untilBlocked(redis, 1);
  for (const id of [1, 2]) cluster.partition(id);
  await world.sleep(2_000);
  cluster.heal();
  await connect(2).rpush('q', 'a');
  expect(await pop).toEqual(['q', 'a']);
  const next = outcomeOf(waiter.blpop('q', 0));
  await untilBlocked(redis, 1);
  cluster.partition(3);
  expect(await next).toContain('closed');
});

it('a waiter gets an element that reaches its node in a snapshot', { tags: 'long' }, async () => {
  const sizes = { segmentSize: 128 * 1024, logRetentionBytes: 32 * 1024, maxLogBytes: 256 * 1024 };
  const { cluster, connect, redis } = await startRedisCluster(3, {
    ...sizes,
    electionTimeoutMs: 5_000,
  });
  const pop = connect(3).blpop('q', 0);
  await untilBlocked(connect(3), 1);
  const { replica } = cluster.node(3).internals.consensus!;
  cluster.partition(3);
  // The first entries wait in the connection to node 3.
  for (const key of ['early', 'q']) {
    await redis.rpush(key, 'a');
    const { applied } = cluster.node(1).status();
    await world.until('a log that is purged', async () => {
      for (let at = 0; at < 50; at++) await redis.set('filler', 'x'.repeat(30_000));
      return cluster.node(1).status().firstIndex > applied + 1;
    });
    if (key === 'early') await cluster.missed(3);
  }
  cluster.heal();
  expect(await pop).toEqual(['q', 'a']);
  expect(cluster.node(3).internals.consensus!.replica).not.toBe(replica);
});

it.each([1, 2])(
  'node %d stops only after it has sent what it has popped',
  { tags: 'long' },
  async (id) => {
    const { cluster, connect } = await startRedisCluster(3);
    const pops = [connect(id), connect(id)].map((waiter) => outcomeOf(waiter.blpop('q', 0)));
    await untilBlocked(connect(id), 2);
    const stopped = new Promise<void>((resolve) =>
      afterNextPop((reply) => {
        resolve(cluster.stopNode(id));
        void world.sleep(300).then(reply);
      }),
    );
    const redis = connect(3);
    await redis.rpush('q', 'a', 'b');
    await stopped;
    const outcomes = (await Promise.all(pops)).map(String).sort();
    // At the leader, both pops have followed the push into the log.
    expect(outcomes).toEqual(id === 1 ? ['q,a', 'q,b'] : ['Connection is closed.', 'q,a']);
    expect(await redis.lrange('q', 0, -1)).toEqual(id === 1 ? [] : ['b']);
  },
);

it('idle waiters cause no attempts, and a push causes few', { tags: 'long' }, async () => {
  const { cluster, connect, redis } = await startRedisCluster(2);
  const served: string[] = [];
  for (let at = 0; at < 300; at++) {
    void outcomeOf(connect(2).blpop('q', `own ${at}`, 0)).then((reply) => served.push(`${reply}`));
  }
  await untilBlocked(connect(2), 300);
  const run = interceptSteps();
  await cluster.client.put('other', 'x');
  await world.sleep(15_000);
  expect(run).not.toHaveBeenCalled();
  await redis.rpush('q', 'a', 'b');
  await world.sleep(1_000);
  expect(served).toEqual(['q,a', 'q,b']);
  expect(run.mock.calls.flatMap(([{ steps }]) => steps).length).toBeLessThanOrEqual(5);
});

it('each element is popped once, while leaders are killed and cut off', {
  tags: 'long',
}, async () => {
  const { cluster, connect } = await startRedisCluster(3);
  const popped: number[] = [];
  let isOver = false;
  const consume = async (timeout: number): Promise<void> => {
    for (const redis = connect(3); !isOver;) {
      const reply = await redis.blpop('q', timeout);
      if (reply !== null) popped.push(Number(reply[1]));
    }
  };
  const consumers = [0.002, 0.05, 1, 1, 5].map(consume);
  const producer = connect(3);
  await using admin = cluster.newClient();
  let pushed = 0;
  for (let round = 0; round < rounds(4); round++) {
    const leader = 1 + (round % 2);
    await admin.transferLeadership(leader);
    const fault = world.sleep(10 + (round % 5) * 2.6).then(() => {
      if (round % 4 < 2) cluster.killNode(leader);
      else cluster.partition(leader);
    });
    for (let at = 0; at < 20; at++) await producer.rpush('q', pushed++, pushed++, pushed++);
    await fault;
    cluster.heal();
    if (cluster.nodes[leader - 1] === undefined) await cluster.startNode(leader);
    await world.until('all elements', () => popped.length >= pushed);
    await cluster.converged();
  }
  isOver = true;
  await Promise.all(consumers);
  expect(popped.sort((a, b) => a - b)).toEqual(Array.from({ length: pushed }, (_, at) => at));
});

it('roles hold for waits, and a revoked token ends them', async () => {
  const { cluster, connect, redis } = await startRedisCluster(2, { adminToken });
  await using admin = cluster.newClient({ token: adminToken });
  await admin.access.setRole('worker', { read: ['jobs/'], write: ['jobs/'] });
  const { id, token } = await admin.access.createToken({ role: 'worker' });
  const worker = connect(2, token);
  await worker.select(5);
  await expect(worker.blpop('jobs/a', 'secret', 0)).rejects.toThrow('NOPERM');
  await expect(worker.call('CLIENT', 'KILL', 'TYPE', 'normal')).rejects.toThrow('NOPERM');
  await expect(worker.client('UNBLOCK', 1)).rejects.toThrow('NOPERM');
  const pop = outcomeOf(worker.blpop('jobs/a', 0));
  await untilBlocked(connect(2, adminToken), 1);
  await admin.access.revokeToken(id);
  expect(await pop).toContain('NOAUTH');
  expect(await redis.ping()).toBe('PONG');
});

it('CLIENT LIST, UNBLOCK and KILL reach the clients of other nodes', async () => {
  const { connect, redis } = await startRedisCluster(2);
  const waiter = connect(2);
  await waiter.client('SETNAME', 'worker');
  const id = await waiter.client('ID');
  const pop = waiter.blpop('q', 0);
  await untilBlocked(connect(2), 1);
  expect(await redis.client('LIST')).toMatch(new RegExp(`id=${id} .* name=worker .* flags=b`));
  expect(await redis.client('UNBLOCK', id)).toBe(1);
  expect(await pop).toBeNull();
  const next = outcomeOf(waiter.blpop('q', 0));
  expect(await redis.client('KILL', 'ID', id)).toBe(1);
  expect(await next).toContain('closed');
});
