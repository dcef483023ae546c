// @module-tag release

import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';
import { untilKnown } from './unknown-outcome.js';

const TIMEOUT_MS = 5 * START_TIMEOUT_MS;
/** Longer than an election timeout. */
const LONG_STEP_MS = 2_500;
/** With values of 1,000 bytes, more than one entry holds. */
const LARGE_STEP_KEYS = 14_000;

/** Changes a value of each type, so that all of them must show the same count. */
const COUNT = `
  local count = redis.call('INCR', 'count')
  redis.call('HSET', 'hash', 'field ' .. (1e6 - count), count)
  redis.call('RPUSH', 'list', count)
  redis.call('SADD', 'set', 'member ' .. count)
  redis.call('ZADD', 'sorted', count, 'member ' .. count)
  redis.call('XADD', 'stream', '*', 'count', count)
  redis.call('SETBIT', 'bits', count * 4099, 1)
  redis.call('APPEND', 'text', ('x'):rep(1000))
  redis.call('SET', 'session', ('x'):rep(2000), 'NX')
  redis.call('EXPIRE', 'session', 1000)
  return count`;
const COUNTS = `
  local call = redis.call
  assert(math.abs(call('TTL', 'session') - 750) < 260, 'a node misreads a prolonged key')
  return {
    tonumber(call('GET', 'count')), #call('HKEYS', 'hash'), #call('LRANGE', 'list', 0, -1),
    #call('SMEMBERS', 'set'), #call('ZRANGE', 'sorted', 0, -1), #call('XRANGE', 'stream', '-', '+'),
    call('BITCOUNT', 'bits'), #call('GET', 'text') / 1000 }`;
const FILL = "for at = 1, ARGV[1] do redis.call('SET', 'key/' .. at, ('x'):rep(1000)) end";
const BURN =
  "local sum = 0 for at = 1, ARGV[1] do sum = sum + at % 7 end return redis.call('INCR', 'runs')";

/** The steps of one upgrade. Each test continues where the previous one has ended. */
describe('Redis data of the previous release, upgraded under load', {
  timeout: TIMEOUT_MS,
}, () => {
  let mixed: MixedCluster;
  let loops: Promise<void>[];
  let isStopped = false;
  const acknowledged = new Set<number>();
  let interrupted = 0;

  /** Runs a script on a connection of its own, so that ioredis never sends it twice. */
  const run = async (id: number, source: string, ...words: number[]): Promise<unknown> => {
    const port = mixed.cluster.redisPorts[id - 1]!;
    const redis = new Redis(port, '127.0.0.1', { enableReadyCheck: false, retryStrategy: null });
    // The call that is interrupted reports the error.
    redis.on('error', () => {});
    return redis.eval(source, 0, ...words).finally(() => redis.disconnect());
  };
  const countAt = async (id: number): Promise<void> => {
    while (!isStopped) {
      const count = await run(id, COUNT).catch((thrown: Error) => {
        expect(thrown.message).toMatch(/Connection is closed|\bLOADING |DLE_OUTCOME_UNKNOWN/);
        interrupted++;
      });
      expect(acknowledged).not.toContain(count);
      if (typeof count === 'number') acknowledged.add(count);
      await sleep(150);
    }
  };
  /** Waits for more counts, and returns the count that all values show at every node. */
  const expectWhole = async (): Promise<number> => {
    const goal = acknowledged.size + (isStopped ? 0 : 10);
    const isReached = async () => acknowledged.size >= goal || undefined;
    await mixed.cluster.eventually('more counts', isReached, START_TIMEOUT_MS);
    let counts: number[] = [];
    for (const id of [1, 2, 3]) {
      counts = (await run(id, COUNTS)) as number[];
      expect(counts).toEqual(counts.map(() => counts[0]));
    }
    return counts[0]!;
  };

  beforeAll(async () => {
    mixed = await MixedCluster.start({ keptLog: '32MB', redis: true });
    loops = [1, 2, 3].map(countAt);
    await expectWhole();
  }, TIMEOUT_MS);
  afterAll(async () => {
    isStopped = true;
    await Promise.allSettled(loops ?? []);
    await mixed?.destroy();
  }, TIMEOUT_MS);

  it('is served by old and new nodes, whichever of them leads', async () => {
    await mixed.restart(1, 'new');
    for (const leader of [1, 2, 1])
      await mixed.ledBy(leader, async () => void (await expectWhole()));
  });

  it('has a long step run once by a new leader whose followers are old', async () => {
    await mixed.ledBy(1, async () => {
      const { term } = (await mixed.cluster.status(1))!;
      let runs = 0;
      for (let turns = 1e6, tookMs = 0; tookMs < LONG_STEP_MS; turns *= 2) {
        const startedAt = performance.now();
        const counted = (await run(1, BURN, turns)) as number;
        tookMs = performance.now() - startedAt;
        if (runs > 0) expect(counted).toBe(runs + 1);
        runs = counted;
      }
      expect(await mixed.cluster.status(1)).toMatchObject({ role: 'leader', term });
    });
  });

  it('stays readable for old nodes until the finish, also after a large step', async () => {
    for (const id of [2, 3]) await mixed.restart(id, 'new');
    await expectWhole();
    await run(2, FILL, LARGE_STEP_KEYS);
    await mixed.restart(3, 'old');
    await mixed.ledBy(3, async () => void (await expectWhole()));
    await mixed.restart(3, 'new');
  });

  it('takes a large step after the finish', async () => {
    await untilKnown(() => mixed.client.finishUpgrade());
    await expectWhole();
    await run(2, FILL, LARGE_STEP_KEYS);
    const last = `return redis.call('STRLEN', 'key/${LARGE_STEP_KEYS}')`;
    for (const id of [1, 2, 3]) expect(await run(id, last)).toBe(1_000);
    await expectWhole();
  });

  it('has applied each acknowledged script once', async () => {
    isStopped = true;
    await Promise.all(loops);
    const count = await expectWhole();
    expect(count).toBeGreaterThanOrEqual(Math.max(...acknowledged));
    expect(count).toBeLessThanOrEqual(acknowledged.size + interrupted);
  });
});
