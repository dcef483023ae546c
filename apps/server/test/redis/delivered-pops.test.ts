/** What a fault does to a pop whose reply the client has got. */
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import type { ClusterOptions } from '../support/virtual-cluster.js';
import { JOBS, loseReplies, POLL, receiptsAt, returnedIn } from './lost-replies.js';
import { RawConnection } from './raw-connection.js';
import { type RedisCluster, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const LONG = { tags: 'long' };
const TAKE_ONE = "EVAL return(redis.call('lpop','jobs')) 0";
/** The pop of a Celery worker with this separator between a queue and its priority. */
const celery = (between: string): string[] => [
  ...['BRPOP', 'mails', 'jobs'],
  ...[3, 6, 9].flatMap((priority) => [`mails${between}${priority}`, `jobs${between}${priority}`]),
  '1',
];

async function start(options: ClusterOptions = {}, size = 3): Promise<RedisCluster> {
  const started = await startRedisCluster(size, options);
  await started.redis.rpush('jobs', ...JOBS);
  await started.redis.zadd('jobs:later', 1, 'x', 2, 'y');
  await started.redis.sadd('codes', 'p', 'q');
  // The nodes have probed each other by now.
  await world.sleep(1_000);
  return started;
}

/** Returns the sizes of the list, the sorted set and the set, when the leader has settled all receipts. */
async function sizesAfterFault({ cluster, connect }: RedisCluster): Promise<number[]> {
  await world.sleep(12_000);
  const leader = await cluster.leader();
  const redis = connect(leader);
  expect(receiptsAt(cluster, leader)).toBe(0);
  return [await redis.llen('jobs'), await redis.zcard('jobs:later'), await redis.scard('codes')];
}

it.each([1, 2])('a crash of node %d undoes no pop whose reply it has written', async (id) => {
  const started = await start();
  const worker = await RawConnection.open(id);
  const pops = ['BRPOP none jobs 0', 'LPOP jobs', TAKE_ONE, 'ZPOPMIN jobs:later', 'SPOP codes'];
  await Promise.all(pops.map((pop) => worker.send(pop)));
  expect(receiptsAt(started.cluster, 1)).toBeGreaterThan(0);
  started.cluster.killNode(id);
  expect(await sizesAfterFault(started)).toEqual([1, 1, 1]);
  expect(returnedIn(started.cluster)).toBe(0);
});

it.each([
  ['lists and sorted sets, but not of sets', {}, [4, 2, 1]],
  ['sets too, with --redis-redeliver', { redisRedeliver: ['codes'] }, [4, 2, 2]],
  ['no keys of --redis-at-most-once', { redisAtMostOnce: ['jobs:'] }, [4, 1, 1]],
  ['the longer prefix', { redisAtMostOnce: [''], redisRedeliver: ['jobs:'] }, [3, 2, 1]],
  ['the shorter prefix', { redisAtMostOnce: ['jobs:'], redisRedeliver: [''] }, [4, 1, 2]],
])('a crash before the reply undoes the pops of %s', async (_, options, sizes) => {
  const started = await start(options);
  const pops = ['LPOP jobs', POLL.join(' '), 'SPOP codes'];
  await loseReplies(await RawConnection.open(2), pops, () => started.cluster.killNode(2));
  expect(await sizesAfterFault(started)).toEqual(sizes);
});

describe('a delivered pop stays delivered', LONG, () => {
  it('if its node hangs, or restarts at once', async () => {
    const started = await start();
    await started.connect(1).rpop('jobs');
    started.cluster.processOf(1).pause(3_000);
    expect(await sizesAfterFault(started)).toEqual([3, 2, 2]);
    await started.connect(2).rpop('jobs');
    started.cluster.killNode(2);
    await started.cluster.startNode(2);
    expect(await sizesAfterFault(started)).toEqual([2, 2, 2]);
  });

  it.each([2, 3, 4, 5])('if node %d of five crashes together with its node', async (other) => {
    const started = await start({}, 5);
    await started.connect(1).rpop('jobs');
    for (const id of [1, other]) started.cluster.killNode(id);
    expect(await sizesAfterFault(started)).toEqual([3, 2, 2]);
  });

  it('if a follower has been down before the crash', async () => {
    const started = await start();
    started.cluster.killNode(2);
    await world.sleep(100);
    await started.connect(1).rpop('jobs');
    started.cluster.killNode(1);
    await started.cluster.startNode(2);
    expect(await sizesAfterFault(started)).toEqual([3, 2, 2]);
  });

  it('if the only node of a cluster crashes a moment later', async () => {
    const started = await start({}, 1);
    await started.connect(1).rpop('jobs');
    await world.sleep(10);
    started.cluster.killNode(1);
    await started.cluster.startNode(1);
    expect(await sizesAfterFault(started)).toEqual([3, 2, 2]);
  });
});

describe.each([
  ['a Celery worker', {}, celery('\x06\x16')],
  ['a script for delayed jobs', {}, POLL],
  ['a pop under --redis-redeliver', { redisRedeliver: ['jobs'] }, ['BRPOP', 'jobs', '0']],
])('what %s has got', LONG, (_, options, pop) => {
  it('goes back if the master hangs just then', async () => {
    const started = await start(options);
    await (await RawConnection.open(1)).send(pop);
    started.cluster.processOf(1).pause(3_000);
    expect(await sizesAfterFault(started)).toEqual([4, 2, 2]);
  });

  it('goes back if it could not store the job, although others kept writing', async () => {
    const started = await start(options);
    await (await RawConnection.open(1)).send(pop);
    await started.redis.incr('results');
    started.cluster.killNode(1);
    expect(await sizesAfterFault(started)).toEqual([4, 2, 2]);
  });

  it('stays delivered once it has gone on', async () => {
    const started = await start(options);
    const worker = await RawConnection.open(1);
    await worker.send(pop);
    await worker.send('LPUSH stored job');
    started.cluster.killNode(1);
    expect(await sizesAfterFault(started)).toEqual(pop === POLL ? [4, 1, 2] : [3, 2, 2]);
  });
});

it.each([
  ['Huey', 'BRPOP huey.redis.shop 1'],
  ['RQ', 'BLPOP rq:queue:high rq:queue:default 405'],
  ['Celery with its own separator', celery(':').join(' ')],
])('a job goes back if the master crashes just after %s has got it', async (_, pop) => {
  const { cluster, redis, connect } = await start();
  const queue = pop.split(' ').at(-2)!;
  await redis.multi().del('jobs').rpush(queue, 'job').exec();
  expect(await (await RawConnection.open(1)).send(pop)).toEqual([queue, 'job']);
  cluster.killNode(1);
  await world.sleep(12_000);
  expect(await connect(2).lrange(queue, 0, -1)).toEqual(['job']);
});

it('a script can delete a key that its role may write but not read', async () => {
  const adminToken = 'a-token-of-the-administrator-for-this-test';
  const { cluster, connect } = await start({ adminToken });
  await using admin = cluster.newClient({ token: adminToken });
  await admin.access.setRole('cleaner', { write: ['jobs'] });
  const cleaner = connect(1, (await admin.access.createToken({ role: 'cleaner' })).token);
  expect(await cleaner.eval("return redis.call('del', 'jobs')", 0)).toBe(1);
});
