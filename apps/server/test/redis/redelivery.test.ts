/** The simulator checks both bounds under load. These tests aim at single moments. */
import { DleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { CallRouter } from '../../src/ports/redis-calls/call-router.js';
import type { ClusterOptions } from '../support/virtual-cluster.js';
import { consensusOf, JOBS, loseReplies, POLL, receiptsAt, returnedIn } from './lost-replies.js';
import { RawConnection } from './raw-connection.js';
import { interceptSteps, type RedisCluster, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const LONG = { tags: 'long' };
const CELERY = 'BRPOP jobs jobs:3 0';
const REDELIVER = { redisRedeliver: ['other', 'jobs'] };

/** The tests of a `describe` can change these. */
let settings: ClusterOptions = {};
beforeEach(() => {
  settings = {};
});

async function start(options: ClusterOptions = {}, size = 3): Promise<RedisCluster> {
  const started = await startRedisCluster(size, { ...settings, ...options });
  await started.redis.rpush('jobs', ...JOBS);
  return started;
}

it('the pops of a master that crashes before their replies go back in their order', async () => {
  const { cluster, connect } = await start({ redisAtMostOnce: ['plain'] });
  const worker = await RawConnection.open(1, 'RPUSH plain x', 'EXPIRE jobs 1000');
  const pops = ['LPOP jobs', 'BLPOP plain jobs 0', 'BRPOP none jobs 0', 'LPOP jobs 2'];
  await loseReplies(worker, pops, () => cluster.killNode(1));
  const redis = connect(await cluster.leader());
  expect(await redis.exists('jobs')).toBe(0);
  await world.sleep(6_000);
  expect(await redis.lrange('jobs', 0, -1)).toEqual(JOBS);
  expect(await redis.ttl('jobs')).toBeGreaterThan(900);
  expect([await redis.exists('plain'), returnedIn(cluster)]).toEqual([0, 4]);
});

it.each([1, 2])(
  'node %d hangs, goes on, and loses no pop of a client that has left',
  async (id) => {
    const { cluster, redis, connect } = await start();
    await redis.zadd('jobs:later', 1, 'x', 2, 'y');
    const workers = await Promise.all([0, 1, 2].map(() => RawConnection.open(id, 'INCR warm')));
    // The node has committed the pops when it stops, and answers before it reads from any socket.
    const replies: (() => void)[] = [];
    const spy = interceptSteps((call, settle, run) =>
      run(call, (...outcome) => void replies.push(() => settle(...outcome))),
    );
    for (const [at, pop] of [['RPOP', 'jobs'], ['BRPOP', 'jobs', '0'], POLL].entries()) {
      void workers[at]!.send(pop);
      await world.until('the commit', async () => replies.length > at);
    }
    spy.mockRestore();
    cluster
      .processOf(1)
      .components.clock.setTimer(() => replies.forEach((reply) => void reply()), 1);
    cluster.processOf(id).pause(3_000);
    await world.sleep(1_000);
    for (const worker of workers) worker.close();
    await world.sleep(12_000);
    const other = connect(3);
    expect((await other.lrange('jobs', 0, -1)).sort()).toEqual(JOBS);
    expect(await other.zrange('jobs:later', 0, -1)).toEqual(['x', 'y']);
  },
);

it('a hang undoes no pop that its client has received', async () => {
  const { cluster, redis } = await start({}, 1);
  await redis.zadd('jobs:later', 1, 'x', 2, 'y', 3, 'z');
  const open = () => RawConnection.open(1, 'INCR warm');
  const clients = await Promise.all([open(), open(), open()]);
  expect(await clients[0].send(POLL)).toBe('x');
  cluster.processOf(1).pause(1_500);
  expect([await clients[1].send(POLL), await clients[2].send('LPOP jobs')]).toEqual(['y', 'a']);
  for (const client of clients) client.close();
  await world.sleep(7_000);
  expect([await redis.zcard('jobs:later'), await redis.llen('jobs')]).toEqual([1, 3]);
});

it.each([
  ['leaves', 0],
  ['leaves in a hang', 1_500],
])('a client that %s has no pop undone from the middle of its pipeline', async (_, hangMs) => {
  const { cluster, redis } = await start({}, 1);
  for (const [behind, left] of [
    ['INCR dropped', 'bcd'],
    ['PUBLISH dropped job', 'bcd'],
    ['LLEN jobs', 'abcd'],
  ] as const) {
    await redis
      .multi()
      .del('jobs')
      .rpush('jobs', ...JOBS)
      .sadd('codes', 'p')
      .exec();
    const client = await RawConnection.open(1, 'INCR warm');
    const spy = interceptSteps((call, settle, run) =>
      run(call, (...outcome) => {
        spy.mockRestore();
        client.close();
        // After a hang, the node answers before it reads the end of the connection.
        const node = cluster.processOf(1);
        node.components.clock.setTimer(() => settle(...outcome), hangMs === 0 ? 100 : 0);
        node.pause(hangMs);
      }),
    );
    client.pipeline(['LPOP jobs', behind, 'RPOP jobs', 'SPOP codes']);
    await world.sleep(5_000);
    const found = [(await redis.lrange('jobs', 0, -1)).join(''), await redis.scard('codes')];
    expect([...found, receiptsAt(cluster, 1)], behind).toEqual([left, 1, 0]);
  }
});

it('the job that a script takes goes back if the master crashes before the reply', async () => {
  const { cluster, redis, connect } = await start();
  await redis.zadd('jobs:later', 1.5, 'x', 2, 'y');
  const lines = [POLL.join(' '), 'MULTI', 'LRANGE jobs 0 1', 'LTRIM jobs 2 -1', 'EXEC'];
  await loseReplies(await RawConnection.open(1), lines, () => cluster.killNode(1));
  const other = connect(await cluster.leader());
  expect(await other.zcard('jobs:later')).toBe(1);
  await world.sleep(6_000);
  expect(await other.zrange('jobs:later', 0, -1, 'WITHSCORES')).toEqual(['x', '1.5', 'y', '2']);
  expect(await other.lrange('jobs', 0, -1)).toEqual(JOBS);
});

/** Returns the lines of `INFO` for the prefixes of a node. */
async function matchesAt(id: number): Promise<string[]> {
  const info = await (await RawConnection.open(id)).send('INFO stats');
  return `${info}`.match(/(?<=^dle_redeliver\d+:).*/gm) ?? [];
}

it.each([
  [1, 2],
  [2, 3],
])('node %d counts the pops that each prefix matches, with RESP%d', async (id, protocol) => {
  const redisRedeliver = ['jobs', 'jobs:later', 'wrong,\n', 'jobs', 'job\r'];
  const { redis } = await start({ redisRedeliver });
  await redis.zadd('jobs:later', 1, 'v', 2, 'w', 3, 'x', 4, 'y', 5, 'z');
  await redis.rpush('job', 'a', 'b', 'c');
  const worker = await RawConnection.open(id, `HELLO ${protocol}`);
  const send = (...lines: string[]) => Promise.all(lines.map((line) => worker.send(line)));
  const expected = (all: number, later: number): string[] => [
    `prefix=jobs,pops=${all}`,
    `prefix=jobs:later,pops=${later}`,
    'prefix=wrong__,pops=0',
    'prefix=job_,pops=0',
  ];

  // These take nothing, take from another key, or keep the element in the cluster.
  await send('LPOP jobs:none', 'SPOP jobs:none 2', 'ZPOPMIN jobs:none', 'BLPOP jobs:none 0.01');
  await send('SPOP jobs', 'LPOP job', 'BLPOP job jobs 0', 'LMOVE jobs active LEFT LEFT');
  await send("EVAL return(redis.call('rpoplpush','jobs','active')) 0");
  expect(await matchesAt(id)).toEqual(expected(0, 0));

  await redis.expire('jobs', 1_000);
  await send('RPOP jobs', 'BRPOP none jobs 0', 'ZMPOP 1 jobs:later MIN COUNT 2', POLL.join(' '));
  await send('MULTI', 'ZPOPMIN jobs:later', 'EXEC');
  const woken = send('BLPOP jobs:late 0');
  await world.sleep(100);
  await redis.rpush('jobs:late', 'x');
  await woken;
  await send('CONFIG RESETSTAT');
  expect([await matchesAt(id), await matchesAt(3)]).toEqual([expected(6, 3), expected(0, 0)]);
});

it('a node keeps its counts of pops when the leader changes', async () => {
  const { cluster } = await start(REDELIVER);
  const worker = await RawConnection.open(2, 'LPOP jobs');
  cluster.killNode(1);
  expect(await worker.send('LPOP jobs')).toBe('b');
  expect(await matchesAt(2)).toEqual(['prefix=other,pops=0', 'prefix=jobs,pops=2']);
});

describe.each([
  ['by default', {}],
  ['with --redis-redeliver', REDELIVER],
])('%s', LONG, (_, given) => {
  beforeEach(() => {
    settings = given;
  });

  it.each([1, 2])(
    'a client that waits through a stall of node %d gets its job once',
    async (id) => {
      const { cluster, redis } = await start();
      const worker = await RawConnection.open(id, 'INCR warm');
      for (const job of JOBS) {
        const reply = worker.send('LPOP jobs');
        cluster.processOf(id).pause(300);
        expect(await reply).toBe(job);
      }
      await world.sleep(10_000);
      expect([await redis.llen('jobs'), returnedIn(cluster)]).toEqual([0, 0]);
    },
  );

  it('clients that leave with their jobs, and a long step, repeat nothing', async () => {
    const { cluster, redis } = await start();
    for (const id of [1, 2, 1, 2]) {
      const worker = await RawConnection.open(id);
      expect(JOBS).toContain(await worker.send('RPOP jobs'));
      worker.close();
      await cluster.step(id, 3_000);
    }
    await world.sleep(10_000);
    expect([await redis.llen('jobs'), returnedIn(cluster)]).toEqual([0, 0]);
  });

  it.each([
    ['BRPOP jobs 0', 'leaves'],
    [CELERY, 'leaves'],
    [CELERY, 'quits'],
    [CELERY, 'goes on'],
    [CELERY, 'stays'],
  ])('a client that waits through a hang, gets the reply of %s and then %s', async (pop, what) => {
    const { cluster, connect } = await start();
    const worker = await RawConnection.open(1, 'INCR warm');
    cluster.processOf(1).pause(3_000);
    expect(await worker.send(pop)).toEqual(['jobs', 'd']);
    await world.sleep(1_000);
    if (what === 'goes on') await worker.send('INCR warm');
    if (what === 'quits') await worker.send('QUIT');
    if (what === 'stays') await world.sleep(5_000);
    worker.close();
    await world.sleep(10_000);
    const isDropped = what === 'leaves' && (pop === CELERY || given === REDELIVER);
    expect(await connect(2).lrange('jobs', 0, -1)).toEqual(JOBS.slice(0, isDropped ? 4 : 3));
  });

  it.each([
    ['a script', [POLL.join(' ')]],
    ['a transaction', ['MULTI', 'LPOP jobs', 'ZPOPMIN jobs:later', 'EXEC']],
    ['a transaction that also publishes', ['MULTI', 'PUBLISH a b', 'ZPOPMIN jobs:later', 'EXEC']],
  ])('what %s takes goes back only if its client has left', async (_name, lines) => {
    const { cluster, redis } = await start();
    await redis.zadd('jobs:later', 1, 'x', 2, 'y');
    const worker = await RawConnection.open(2, 'INCR warm');
    await loseReplies(worker, lines, () => worker.close());
    await world.sleep(4_000);
    expect(await redis.zrange('jobs:later', 0, -1)).toEqual(['x', 'y']);
    expect(await redis.lrange('jobs', 0, -1)).toEqual(JOBS);
    await RawConnection.open(2, ...lines);
    await world.sleep(10_000);
    expect([await redis.zrange('jobs:later', 0, -1), receiptsAt(cluster, 1)]).toEqual([['y'], 0]);
  });

  it.each(['RPOP jobs', 'BRPOP jobs 0'])(
    '%s of a client that gives up goes back once',
    async (pop) => {
      const { cluster, redis } = await start();
      const worker = await RawConnection.open(2, 'INCR warm');
      await loseReplies(worker, [pop], () => worker.close());
      await world.sleep(2_200);
      expect([await redis.lrange('jobs', 0, -1), receiptsAt(cluster, 1)]).toEqual([JOBS, 0]);
    },
  );

  it.each([1, 2])('a busy worker at node %d causes one entry for each pop', async (id) => {
    const { cluster, redis } = await start();
    await redis.rpush('jobs', ...Array<string>(100).fill('job'));
    const worker = await RawConnection.open(id, 'INCR warm');
    const { core } = consensusOf(cluster, 1).raft;
    const before = core.lastIndex;
    for (let left = 100; left > 0; left--, await world.sleep(20)) await worker.send('BRPOP jobs 0');
    expect(core.lastIndex - before).toBe(100);
    await world.sleep(10_000);
    expect([core.lastIndex - before, receiptsAt(cluster, 1), returnedIn(cluster)]).toEqual([
      101, 0, 0,
    ]);
  });

  it('a stop of all nodes just after a pop repeats nothing', async () => {
    const { cluster, redis, connect } = await start();
    await redis.rpop('jobs');
    await Promise.all([1, 2, 3].map((id) => cluster.stopNode(id)));
    await Promise.all([1, 2, 3].map((id) => cluster.startNode(id)));
    await world.sleep(8_000);
    expect(await connect(2).llen('jobs')).toBe(3);
  });
});

// The flag decides when a pop counts as delivered. A receipt goes back in the same way without it.
describe('the return of an element', LONG, () => {
  it("with the prefix '', a script that moves a job or trims a window is not undone", async () => {
    const { cluster, redis, connect } = await start({ redisRedeliver: [''] });
    await redis.zadd('window', 1, 'old', 9, 'new');
    const lines = [
      "EVAL return(redis.call('rpoplpush','jobs','active')) 0",
      ...['MULTI', 'ZREMRANGEBYSCORE window 0 5', 'ZRANGE window 0 -1', 'EXEC'],
    ];
    await loseReplies(await RawConnection.open(1), lines, () => cluster.killNode(1));
    await world.sleep(10_000);
    const other = connect(2);
    expect([await other.llen('jobs'), await other.llen('active')]).toEqual([3, 1]);
    expect([await other.zrange('window', 0, -1), returnedIn(cluster)]).toEqual([['new'], 0]);
  });

  it('a leader without a Redis port returns members, scores and databases', async () => {
    const {
      cluster,
      connect,
      redis: first,
    } = await startRedisCluster(3, {}, (all, id) =>
      all.startNode(id, id === 1 ? {} : { redisRedeliver: ['jobs'] }),
    );
    await first.ping();
    await cluster.stopNode(1);
    await cluster.startNode(1, { redisPort: undefined });
    await world.sleep(2_000);
    await cluster.client.transferLeadership(1);
    const setup = ['HELLO 3', 'SELECT 3', 'ZADD jobs 0.1 a inf b', 'SADD jobs2 c'];
    const worker = await RawConnection.open(2, ...setup);
    await loseReplies(worker, ['ZPOPMAX jobs 2', 'SPOP jobs2 1'], () => cluster.killNode(2));
    await world.sleep(6_000);
    const redis = connect(3);
    await redis.select(3);
    expect(await redis.zmscore('jobs', 'a', 'b')).toEqual(['0.1', 'inf']);
    expect([await redis.smembers('jobs2'), returnedIn(cluster)]).toEqual([['c'], 3]);
  });

  it.each([4_500, 8_000])('a cut of %d ms returns an element once', async (ms) => {
    const { cluster, redis } = await start();
    const worker = await RawConnection.open(2, 'INCR warm');
    await loseReplies(worker, ['RPOP jobs'], () => cluster.partition(2));
    await world.sleep(ms);
    cluster.heal();
    await world.sleep(10_000);
    expect(worker.heard).toEqual([expect.stringContaining('DLE_OUTCOME_UNKNOWN')]);
    expect([await redis.lrange('jobs', 0, -1), returnedIn(cluster)]).toEqual([JOBS, 1]);
  });

  it('a pop that is larger than a record goes back, also with tokens', async () => {
    const adminToken = 'the-token-of-the-administrator';
    const { cluster, redis, connect } = await start({ adminToken }, 1);
    for (const job of JOBS) await redis.rpush('jobs', job.repeat(2_500_000));
    const worker = await RawConnection.open(1, `AUTH ${adminToken}`);
    await loseReplies(worker, ['RPOP jobs 6'], () => cluster.killNode(1));
    await cluster.startNode(1);
    await world.sleep(3_000);
    expect([await connect(1, adminToken).llen('jobs'), returnedIn(cluster)]).toEqual([8, 6]);
  });

  it('full disks accept pops, their confirmations and their return', async () => {
    const { cluster, redis } = await start({ segmentSize: 2 ** 20 });
    const [job, value] = ['j'.repeat(500), 'v'.repeat(100_000)];
    await redis.rpush('jobs', job, job);
    // Only a store of several segments has a reserve.
    for (let at = 0; at < 40; at++) await redis.set(`value${at}`, value);
    for (const { vfs } of cluster.disks) vfs.capacityBytes = vfs.usedBytes;
    // The leadership moves on until all nodes have found their disks full.
    for (let at = 0; at < 15; at++, await world.sleep(500))
      await (await RawConnection.open(1)).send(`SET filler${at} ${value}`);
    const [leader, [follower]] = [await cluster.leader(), await cluster.followers()];
    const [reader, worker] = [await RawConnection.open(leader), await RawConnection.open(follower)];
    expect(await reader.send(`SET filler ${value}`)).toMatch(/^-OOM/);
    expect(await reader.send('RPOP jobs')).toBe(job);
    await loseReplies(worker, ['RPOP jobs'], () => cluster.killNode(follower));
    expect(await reader.send('LRANGE jobs 0 -1')).toEqual(JOBS);
    await world.sleep(8_000);
    expect(await reader.send('LRANGE jobs 0 -1')).toEqual([...JOBS, job]);
    expect(receiptsAt(cluster, leader)).toBe(0);
  });

  it('a snapshot carries the receipts, and clients do not see them', async () => {
    const { cluster, redis } = await start(
      { maxLogBytes: 20_000, logRetentionBytes: 0, segmentSize: 16_384 },
      5,
    );
    cluster.killNode(3);
    await loseReplies(await RawConnection.open(2), ['RPOP jobs'], () => cluster.killNode(2));
    const dumped: string[] = [];
    const dump = cluster.client.dump({ onOmitted: () => {} });
    for await (const { key } of dump) dumped.push(`${Buffer.from(key)}`);
    // A dump leaves out collections.
    expect([dumped, await redis.keys('*'), await redis.dbsize()]).toEqual([[], ['jobs'], 1]);
    for (let left = 40; left > 0; left--) await redis.set('filler', 'x'.repeat(5_000));
    await world.sleep(1_000);
    await cluster.startNode(3);
    await world.sleep(2_000);
    expect(cluster.logOf(3).some(({ message }) => message.includes('snapshot'))).toBe(true);
    expect(receiptsAt(cluster, 3)).toBe(1);
  });

  it('a key of another type stays, and the leader logs the loss', async () => {
    const { cluster, redis } = await start();
    await loseReplies(await RawConnection.open(2), ['RPOP jobs'], () => cluster.killNode(2));
    await redis.set('jobs', 'text');
    await world.sleep(7_000);
    expect([await redis.get('jobs'), receiptsAt(cluster, 1)]).toEqual(['text', 0]);
    expect(cluster.logOf(1).filter(({ message }) => message.includes('WRONGTYPE'))).toHaveLength(1);
  });

  it.each(['DEL jobs', 'FLUSHDB', 'FLUSHALL'])('an element goes back after %s', async (command) => {
    const { cluster, redis } = await start();
    await loseReplies(await RawConnection.open(2), ['RPOP jobs'], () => cluster.killNode(2));
    await RawConnection.open(1, command);
    expect(await redis.dbsize()).toBe(0);
    await world.sleep(7_000);
    expect([await redis.lrange('jobs', 0, -1), receiptsAt(cluster, 1)]).toEqual([['d'], 0]);
  });

  it('a return that keeps failing is logged once, and succeeds later', async () => {
    const { cluster, redis } = await start();
    await loseReplies(await RawConnection.open(2), ['RPOP jobs'], () => cluster.killNode(2));
    const failure = new DleError('DLE_OVERLOADED', 'no room for the return');
    const spy = vi.spyOn(CallRouter.prototype, 'settleReceipts').mockRejectedValue(failure);
    await world.sleep(10_000);
    spy.mockRestore();
    expect(cluster.logOf(1).filter(({ message }) => message.includes('no room'))).toHaveLength(1);
    await world.sleep(1_000);
    expect(await redis.lrange('jobs', 0, -1)).toEqual(JOBS);
  });
});
