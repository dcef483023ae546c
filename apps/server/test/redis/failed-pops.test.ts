// @module-tag long

import type { Client } from '@dle/client';
import { DleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemberRequests } from '../../src/ports/redis-calls/member-requests.js';
import type { ClusterOptions, VirtualCluster } from '../support/virtual-cluster.js';
import { interceptSteps, startRedisCluster } from './redis-cluster.js';

const LONG = { tags: 'long' };

onVirtualTime();

const HOUR_MS = 3_600_000;
const FILL = { l: 'RPUSH l a b', z: 'ZADD z 1 a 2.5 b', s: 'SADD s a b' };
const SHOW = { l: 'LRANGE l 0 -1', z: 'ZRANGE z 0 -1 WITHSCORES', s: 'SORT s ALPHA' };
const POPS = [
  ...['LPOP l', 'RPOP l 2', 'BLPOP none l 0', 'LMPOP 2 none l LEFT COUNT 2', 'BLMPOP 0 1 l RIGHT'],
  ...['ZPOPMIN z 2', 'BZPOPMAX z 0', 'BZMPOP 0 1 z MIN COUNT 5', 'SPOP s', 'SPOP s 2'],
];

function send(redis: Redis, line: string): Promise<unknown> {
  const [name, ...words] = line.split(' ');
  return redis.call(name!, ...words).catch((error: Error) => error.message);
}

/** Lets a pop at node 2 run and fail. Node 2 stays cut off. */
async function failPop(cluster: VirtualCluster, worker: Redis, pop: string): Promise<void> {
  const spy = interceptSteps((call, settle, run) => {
    spy.mockRestore();
    cluster.partition(2);
    run(call, settle);
  });
  expect(await send(worker, pop)).toContain('DLE_OUTCOME_UNKNOWN');
}

async function heal(cluster: VirtualCluster): Promise<void> {
  cluster.heal();
  await world.sleep(5_000);
}

/** Without a receipt, only the node of the client can put a pop back. With one, the leader may be first. */
const SETTINGS: [string, ClusterOptions][] = [
  ['with receipts', {}],
  ['without receipts', { redisAtMostOnce: [''] }],
];

/** The ways in which a worker loses its rights, each with another case of a pop that goes back. */
const WITHDRAWALS = [
  {
    change: 'its token is revoked',
    withdraw: (admin: Client, id: string) => admin.access.revokeToken(id),
    when: 'when the node needs a new session',
    expires: true,
    pauseMs: 40_000,
  },
  {
    change: 'its role may only read',
    withdraw: (admin: Client) => admin.access.setRole('worker', { read: [''] }),
    when: 'without an expiry',
    expires: false,
    pauseMs: 0,
  },
  {
    change: 'its role has other keys',
    withdraw: (admin: Client) => admin.access.setRole('worker', { read: ['x'] }),
    when: 'with an expiry',
    expires: true,
    pauseMs: 0,
  },
];

describe.each(SETTINGS)(
  '%s, a pop that has run and failed goes back with its expiry',
  (_, settings) => {
    const isOwnTask = settings.redisAtMostOnce !== undefined;

    it.each([
      ['each kind of pop', 'PING', POPS],
      ['a list', 'CLIENT TRACKING ON NOLOOP', ['LPOP l', 'BLPOP none l 0']],
      ['a sorted set', 'CLIENT TRACKING ON BCAST NOLOOP', ['ZPOPMIN z 2', 'BZPOPMAX z 0']],
      ['a set', 'CLIENT TRACKING ON OPTIN', ['SPOP s 2']],
      ['each type', 'SELECT 3', ['BLMPOP 0 1 l RIGHT', 'ZPOPMIN z 2', 'SPOP s']],
    ])('for %s, after %s', async (_, setting, pops) => {
      const { cluster, connect, redis } = await startRedisCluster(3, settings);
      if (setting.startsWith('SELECT')) await send(redis, setting);
      for (const pop of pops) {
        // A node that is cut off closes its connections.
        const worker = connect(2);
        await send(worker, setting);
        await worker.incr('session');
        const key = /\b[lzs]\b/.exec(pop)![0] as keyof typeof FILL;
        await redis.del(key);
        await send(redis, FILL[key]);
        await redis.pexpire(key, HOUR_MS);
        const show = () => Promise.all([send(redis, SHOW[key]), redis.pexpiretime(key)]);
        const before = await show();
        await failPop(cluster, worker, pop);
        if (isOwnTask) expect(await show(), pop).not.toEqual(before);
        await heal(cluster);
        expect(await show(), pop).toEqual(before);
      }
    });

    it('if the first leader that its node asks has just been removed', async () => {
      const { cluster, connect, redis } = await startRedisCluster(3, settings);
      const worker = connect(2);
      await send(worker, FILL.s);
      await failPop(cluster, worker, 'SPOP s 2');
      const answer = vi.spyOn(MemberRequests.prototype, 'answer').mockImplementationOnce(() => {
        throw new DleError('DLE_MEMBER_REMOVED', 'node 1 has been removed', { retryable: true });
      });
      onTestFinished(() => answer.mockRestore());
      await heal(cluster);
      expect(answer).toHaveBeenCalled();
      expect(await send(redis, SHOW.s)).toEqual(['a', 'b']);
    });

    it('for a role that has only its own keys', async () => {
      const adminToken = 'a-token-of-the-administrator-for-this-test';
      const { cluster, connect, redis } = await startRedisCluster(3, { ...settings, adminToken });
      await using admin = cluster.newClient({ token: adminToken });
      await admin.access.setRole('worker', { read: ['jobs/'], write: ['jobs/'] });
      const worker = connect(2, (await admin.access.createToken({ role: 'worker' })).token);
      await worker.multi().rpush('jobs/l', 'a').pexpire('jobs/l', HOUR_MS).exec();
      await failPop(cluster, worker, 'LPOP jobs/l');
      expect(await redis.exists('jobs/l')).toBe(0);
      await heal(cluster);
      expect(await redis.lrange('jobs/l', 0, -1)).toEqual(['a']);
      expect(await redis.pttl('jobs/l')).toBeGreaterThan(0);
    });

    describe.each(WITHDRAWALS)('if $change meanwhile', LONG, (row) => {
      const { withdraw, when, expires, pauseMs } = row;

      async function start() {
        const adminToken = 'a-token-of-the-administrator-for-this-test';
        const started = await startRedisCluster(3, { ...settings, adminToken });
        const admin = started.cluster.newClient({ token: adminToken });
        onTestFinished(() => admin.close());
        await admin.access.setRole('worker', { read: ['l'], write: ['l'] });
        const { token, id } = await admin.access.createToken({ role: 'worker' });
        return { ...started, token, withdraw: () => withdraw(admin, id) };
      }

      it(when, async () => {
        const { cluster, connect, redis, token, withdraw } = await start();
        const worker = connect(2, token);
        await worker.rpush('l', 'a', 'b');
        if (expires) await redis.pexpire('l', HOUR_MS);
        const expiresAt = await redis.pexpiretime('l');
        await world.sleep(pauseMs);
        await failPop(cluster, worker, 'LPOP l 2');
        await withdraw();
        await world.sleep(pauseMs);
        if (isOwnTask) expect(await redis.exists('l')).toBe(0);
        await heal(cluster);
        expect(await redis.lrange('l', 0, -1)).toEqual(['a', 'b']);
        expect(await redis.pexpiretime('l')).toBe(expiresAt);
        await send(
          connect(2, token).on('error', () => {}),
          'LPOP l',
        );
        expect(await redis.llen('l')).toBe(2);
      });

      // Each row has these cases with one of the settings, and the first row with both.
      if (row === WITHDRAWALS[isOwnTask ? 2 : 1]) return;

      it('and a pop that has not run is not logged as lost', async () => {
        const { cluster, connect, token, withdraw } = await start();
        const worker = connect(2, token);
        await worker.rpush('l', 'a');
        const spy = interceptSteps(() => {
          spy.mockRestore();
          cluster.partition(2);
        });
        expect(await send(worker, 'LPOP l')).toContain('DLE_OUTCOME_UNKNOWN');
        await withdraw();
        await heal(cluster);
        expect(JSON.stringify(cluster.logOf(2))).not.toContain('could not be put back');
      });

      it('at the leader, if the client has left', async () => {
        const { connect, redis, token, withdraw } = await start();
        const worker = connect(1, token);
        await worker.rpush('l', 'a');
        const spy = interceptSteps((call, settle, run) => {
          spy.mockRestore();
          worker.disconnect();
          run(call, (...outcome) => void withdraw().then(() => settle(...outcome)));
        });
        await send(worker, 'BLPOP l 0');
        await world.sleep(1_000);
        expect(await redis.lrange('l', 0, -1)).toEqual(['a']);
      });
    });

    it('if it was blocked, and its client has left', async () => {
      const { connect, redis } = await startRedisCluster(3, settings);
      const worker = connect(2);
      void send(worker, 'BLPOP l 0');
      await world.sleep(100);
      interceptSteps((call, settle, run) => {
        if (!call.steps[0]!.isWoken) return run(call, settle);
        worker.disconnect();
        run(call, (...outcome) => void world.sleep(100).then(() => settle(...outcome)));
      });
      await redis.multi().rpush('l', 'a').pexpire('l', HOUR_MS).exec();
      await world.sleep(50);
      expect(await redis.exists('l')).toBe(0);
      await world.sleep(1_000);
      expect(await redis.lrange('l', 0, -1)).toEqual(['a']);
      expect(await redis.pttl('l')).toBeGreaterThan(HOUR_MS - 2_000);
    });

    // `redelivery.test.ts` has a receipt that is larger than a record.
    for (const [what, count, bytes, tags] of [
      ['many members', 2_501, 8, []],
      ['a reply that is too large for a slot', 3, 3_000_000, isOwnTask ? [] : ['release']],
    ] as const) {
      it(`with ${what}`, { tags: [...tags] }, async () => {
        const { cluster, connect, redis } = await startRedisCluster(3, settings);
        const worker = connect(2);
        await worker.incr('session');
        const members = Array.from({ length: count }, (_, at) => `${at}`.padEnd(bytes, 'x'));
        await redis.rpush('l', ...members);
        await redis.pexpire('l', HOUR_MS);
        await failPop(cluster, worker, `LPOP l ${count}`);
        expect(await redis.exists('l')).toBe(0);
        await heal(cluster);
        expect((await redis.lrange('l', 0, -1)).join() === members.join()).toBe(true);
        expect(await redis.pttl('l')).toBeGreaterThan(0);
      });
    }
  },
);

describe.each(SETTINGS)('%s, what goes back', (_, settings) => {
  async function start(ttlMs: number) {
    const started = await startRedisCluster(3, settings);
    const worker = started.connect(2);
    await worker.multi().rpush('l', 'a').pexpire('l', ttlMs).exec();
    await failPop(started.cluster, worker, 'LPOP l');
    return started;
  }

  it('gives no expiry to a key that another client has created meanwhile', async () => {
    const { cluster, redis } = await start(HOUR_MS);
    await redis.rpush('l', 'b');
    await heal(cluster);
    expect([await redis.lrange('l', 0, -1), await redis.pttl('l')]).toEqual([['a', 'b'], -1]);
  });

  it('does not revive a key whose time is over', async () => {
    const { cluster, redis } = await start(1_000);
    await heal(cluster);
    expect(await redis.exists('l')).toBe(0);
  });

  it.each([true, false])('is there once if its own outcome is unknown (run: %s)', async (isRun) => {
    const { cluster, redis } = await start(HOUR_MS);
    const spy = interceptSteps((call, settle, run) => {
      if (call.steps.length === 0) return run(call, settle);
      spy.mockRestore();
      cluster.partition(2);
      if (isRun) run(call, settle);
    });
    cluster.heal();
    await world.sleep(15_000);
    expect(await redis.llen('l')).toBe(isRun || !settings.redisAtMostOnce ? 1 : 0);
    await heal(cluster);
    expect(await redis.lrange('l', 0, -1)).toEqual(['a']);
  });
});

it.each([
  ['at once', 40],
  ['when there is space, if the store is too small for a reserve', 0],
])('a failed pop goes back on full disks %s', async (_, values) => {
  const { cluster, connect, redis } = await startRedisCluster(3, { segmentSize: 2 ** 20 });
  const [worker, job] = [connect(2), 'x'.repeat(100_000)];
  for (let at = 0; at < values; at++) await redis.set(`value${at}`, job);
  await worker.multi().rpush('l', job).pexpire('l', HOUR_MS).exec();
  await failPop(cluster, worker, 'LPOP l');
  for (const { vfs } of cluster.disks) vfs.capacityBytes = vfs.usedBytes;
  for (let at = 0; (await send(redis, `SET filler${at} ${job}`)) === 'OK'; at++);
  await heal(cluster);
  expect(await send(redis, `RPUSH other ${job}`)).toMatch(/^OOM/);
  if (values === 0) for (const { vfs } of cluster.disks) vfs.capacityBytes = Infinity;
  await world.sleep(3_000);
  expect(await redis.lrange('l', 0, -1)).toEqual([job]);
});
