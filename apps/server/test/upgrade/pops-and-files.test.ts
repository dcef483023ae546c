// @module-tag release

import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';
import { untilKnown } from './unknown-outcome.js';

const OPTIONS = { timeout: 5 * START_TIMEOUT_MS };
const KEYS = Array.from({ length: 1_000 }, (_, at) => `order/${at}`);
const TAKE_FIRST = `
  local first = redis.call('zrange', KEYS[1], 0, 0)[1]
  if first then redis.call('zrem', KEYS[1], first) end
  return first`;

const orderOf = (key: string): string =>
  JSON.stringify({
    key,
    status: 'shipped',
    carrier: 'parcel service',
    note: 'ring twice '.repeat(9),
  });

/** The steps of one upgrade. Each test continues where the previous one has ended. */
describe('a cluster of the previous release', OPTIONS, () => {
  let mixed: MixedCluster;

  /** Writes until node 3 has replaced its log by sorted tables. */
  const write = async (): Promise<void> => {
    const { lastIndex } = (await mixed.cluster.status(3))!;
    const isCompacted = async (): Promise<true | undefined> => {
      await Promise.all(KEYS.map((key) => untilKnown(() => mixed.client.put(key, orderOf(key)))));
      const { firstIndex = 0, segments = Infinity } = (await mixed.cluster.status(3)) ?? {};
      return (firstIndex > lastIndex + 3 * KEYS.length && segments < 12) || undefined;
    };
    await mixed.cluster.eventually('a compaction', isCompacted, START_TIMEOUT_MS);
  };

  beforeAll(async () => {
    const flags = ['--redis-redeliver', 'jobs:'];
    mixed = await MixedCluster.start({ redis: true, flags });
  }, OPTIONS.timeout);
  afterAll(() => mixed?.destroy(), OPTIONS.timeout);

  it('runs scripts and transactions at a new follower as at an old one', async () => {
    await mixed.restart(3, 'new');
    let round = 0;
    const repliesAt = async (id: number): Promise<unknown[]> => {
      const redis = new Redis(mixed.cluster.redisPorts[id - 1]!, '127.0.0.1');
      const [list, sorted] = [`jobs:list${++round}`, `jobs:sorted${round}`];
      await redis.rpush(list, ...'abcdefg');
      await redis.zadd(sorted, 1, 'x', 2, 'y');
      return Promise.all([
        redis.eval(TAKE_FIRST, 1, sorted),
        redis.eval("return redis.call('lpop', KEYS[1])", 1, list),
        redis.eval("return redis.call('llen', KEYS[1])", 1, list),
        redis.multi().lrange(list, 0, 1).ltrim(list, 2, -1).exec(),
        redis.multi().rpop(list).incr(`jobs:count${round}`).exec(),
        redis.lpop(list),
        redis.lrange(list, 0, -1),
        redis.zrange(sorted, '0', '-1'),
      ]).finally(() => redis.disconnect());
    };
    await mixed.ledBy(1, async () => {
      const expected = await repliesAt(2);
      expect(expected.slice(-3)).toEqual(['d', ['e', 'f'], ['y']]);
      expect(await repliesAt(3)).toEqual(expected);
    });
    // The leader would put the elements back if it had kept a receipt of the stopped node.
    await mixed.restart(3, 'new');
    await write();
    const redis = new Redis(mixed.cluster.redisPorts[0]!, '127.0.0.1');
    onTestFinished(() => redis.disconnect());
    expect(await redis.lrange(`jobs:list${round}`, 0, -1)).toEqual(['e', 'f']);
    expect(await redis.zrange(`jobs:sorted${round}`, '0', '-1')).toEqual(['y']);
  });

  it('opens what a new node has compacted before the finish', async () => {
    for (const id of [1, 2]) await mixed.restart(id, 'new');
    await write();
    await mixed.restart(3, 'old');
    await mixed.replenish(3, 'new', 1);
    await mixed.restart(3, 'old');
    await mixed.restart(3, 'new');
  });
});
