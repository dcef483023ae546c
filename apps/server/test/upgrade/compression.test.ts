// @module-tag long

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { LogStore } from '@dle/storage';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';
import { loadRelease } from './releases.js';
import { untilKnown } from './unknown-outcome.js';

const OPTIONS = { timeout: 5 * START_TIMEOUT_MS };
const RELEASE = 'c86c1dd';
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

/** Returns the names and the hashes of all files. */
function filesOf(directory: string): string[] {
  return readdirSync(directory).map((name) => {
    const content = readFileSync(join(directory, name));
    return `${name} ${createHash('sha1').update(content).digest('hex')}`;
  });
}

it('0.6.0 refuses a compressed store, and opens it after it is decompressed', OPTIONS, async () => {
  const { server } = await loadRelease(RELEASE);
  const program = join(dirname(server), '../../../packages/storage/bin/dle-store.js');
  const directory = mkdtempSync(join(tmpdir(), 'dle-compressed-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const old = (...words: string[]) =>
    promisify(execFile)(process.execPath, [program, directory, ...words]);
  const store = await LogStore.open(directory);
  await store.batch(KEYS.map((key) => ({ type: 'put', key, value: orderOf(key) })));
  await store.compact();
  await store.close();

  const files = filesOf(directory);
  for (const words of [['get', 'order/1'], ['put', 'a', 'b'], ['compact'], ['repair']]) {
    const stderr = expect.stringMatching(/version 4/);
    await expect(old(...words), `${words}`).rejects.toMatchObject({ stderr });
    expect(filesOf(directory), `${words}`).toEqual(files);
  }

  const plain = await LogStore.open(directory, { compression: false });
  await plain.compact();
  await plain.close();
  await old('verify');
  expect((await old('get', 'order/999')).stdout.trim()).toBe(orderOf('order/999'));
});

/** The steps of one upgrade. Each test continues where the previous one has ended. */
describe('a cluster of 0.6.0', OPTIONS, () => {
  let mixed: MixedCluster;

  const folderOf = (id: number): string => join(mixed.cluster.dataDir, `node-${id}`);
  /** Writes until node 3 has replaced its log by sorted segments. */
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
    mixed = await MixedCluster.start({ release: RELEASE, redis: true, flags });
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

  it('refuses the compressed folder of a node after the finish, and changes nothing', async () => {
    await untilKnown(() => mixed.client.finishUpgrade());
    await write();
    const server = mixed.cluster.server(3);
    await server.stop();
    const [files, logged] = [filesOf(folderOf(3)), server.log().length];
    server.start(mixed.old.server);
    expect(await server.exited()).not.toBe(0);
    expect(server.log().slice(logged)).toMatch(/version 5/);
    expect(filesOf(folderOf(3))).toEqual(files);
    await mixed.restart(3, 'new');
    const endpoint = server.address;
    const found: string[] = [];
    for await (const { key, value } of mixed.client.dump({
      endpoint,
      level: 'stale',
      onOmitted() {},
    })) {
      if (`${value}` === orderOf(`${key}`)) found.push(`${key}`);
    }
    expect(found.sort()).toEqual(KEYS.toSorted());
  });
});
