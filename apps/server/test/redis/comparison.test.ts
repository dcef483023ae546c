// @module-tag long

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { rounds, testSeeds } from '@dle/common/test-support';
import type { Endpoint } from '@dle/redis';
import {
  collectEvents,
  compareAtOnce,
  converse,
  DIALOGUES,
  DIALOGUES_OF_7_2,
  hasRedis,
  type RedisServer,
  randomScripts,
  startRedis,
} from '@dle/redis/test-support';
import {
  COMMANDS_BY_TYPE,
  compareServers,
  MIXED_COMMANDS,
  randomScenario,
} from '@dle/redis/testing';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { createNode, type DleNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { PATIENCE_MS, STEADY_ELECTION_MS } from '../support/eventually.js';

/** `DLE_REDIS_SEED` reruns one seed. `DLE_TEST_EFFORT` multiplies their number. */
const seed = process.env.DLE_REDIS_SEED;
const seeds = seed === undefined ? testSeeds(rounds(2), 1_000) : [Number(seed)];
const COMMANDS = 250;
const CLIENTS = 50;

describe.skipIf(!hasRedis())('a cluster answers as redis-server (needs redis-server)', () => {
  let redis: RedisServer;
  let nodes: readonly DleNode[];
  let actual: Endpoint;
  let both: readonly Endpoint[];
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-redis-'));

  beforeAll(async () => {
    // It ends the wait of a blocking command at its next tick.
    redis = await startRedis(['--hz', '200']);
    const [first = 0, second = 0, atLeader = 0, redisPort = 0] = await freePorts(4);
    const peers = [first, second].map((port) => `127.0.0.1:${port}`);
    const common = { peers, dataDir, electionTimeoutMs: STEADY_ELECTION_MS };
    nodes = await Promise.all([
      createNode({ ...common, id: 1, port: first, redisPort: atLeader }),
      createNode({ ...common, id: 2, port: second, redisPort }),
    ]);
    const client = new Client({ endpoints: peers, requestTimeoutMs: PATIENCE_MS });
    // The commands then pass through both nodes.
    await client.transferLeadership(1);
    await client.close();
    actual = { host: '127.0.0.1', port: redisPort };
    both = [actual, { ...actual, port: atLeader }];
  });

  afterAll(async () => {
    await Promise.all((nodes ?? []).map((node) => node.close()));
    await redis?.stop();
    rmSync(dataDir, { recursive: true, force: true });
  });

  test('random commands get the same replies', async () => {
    for (const seed of seeds) {
      const difference = await compareServers(redis, actual, randomScenario(seed, COMMANDS));
      expect(difference, `DLE_REDIS_SEED=${seed}`).toBeUndefined();
    }
  });

  test('so do random commands of all types on the same keys', async () => {
    for (const seed of seeds) {
      const scenario = randomScenario(seed, COMMANDS, MIXED_COMMANDS);
      const difference = await compareServers(redis, actual, scenario);
      expect(difference, `DLE_REDIS_SEED=${seed}`).toBeUndefined();
    }
  });

  test.each(['hyperloglog', 'geo', 'payloads'])('so do those of %s', async (type) => {
    for (const seed of seeds.filter((_, at) => at % 4 === 0)) {
      const scenario = randomScenario(seed, COMMANDS, COMMANDS_BY_TYPE[type]);
      const difference = await compareServers(redis, actual, scenario);
      expect(difference, `DLE_REDIS_SEED=${seed}`).toBeUndefined();
    }
  });

  test('so do random scripts', async () => {
    for (const seed of seeds) {
      const scenario = randomScripts(seed, 60, hasRedis('7.0'));
      const difference = await compareServers(redis, actual, scenario);
      expect(difference, `DLE_REDIS_SEED=${seed}`).toBeUndefined();
    }
  });

  test.skipIf(!hasRedis('7.2'))('so do many clients at once (needs Redis 7.2)', async () => {
    for (const seed of seeds) {
      const scenario = randomScenario(seed, 4 * COMMANDS, MIXED_COMMANDS);
      const difference = await compareAtOnce(redis, both, scenario, CLIENTS);
      expect(difference, `DLE_REDIS_SEED=${seed}`).toBeUndefined();
    }
  });

  // Bytes cannot match here. Redis runs too, to show that it has the property.
  describe.each(['dle', 'redis-server'])('many clients at %s', (name) => {
    const connect = (): Redis[] =>
      Array.from({ length: CLIENTS }, (_, at) => {
        const { host, port } = name === 'dle' ? both[at % 2]! : redis;
        const client = new Redis({ host, port });
        onTestFinished(() => client.disconnect());
        return client;
      });

    test('get times that rise in the order of their scripts, and other random numbers', async () => {
      const script = `local time = redis.call('TIME')
        local id = math.random(2^30) .. ' ' .. math.random(2^30)
        return {redis.call('INCR', 'scripts'), time[1] * 1e6 + time[2], id}`;
      const calls = connect().flatMap((client) =>
        Array.from({ length: 20 }, () => client.eval(script, 0)),
      );
      const replies = (await Promise.all(calls)) as [number, number, string][];
      const times = replies.sort(([one], [other]) => one - other).map(([, time]) => time);
      expect(times.filter((time, at) => time <= times[at - 1]!)).toEqual([]);
      expect(new Set(replies.map(([, , id]) => id)).size).toBe(calls.length);
    });

    test('scan all members that stay, while the others add, trim and replace', async () => {
      const clients = connect();
      const staying = Array.from({ length: 1_000 }, (_, at) => `stays:${at}`);
      await clients[0]!.zadd('scanned', ...staying.flatMap((member) => [0, member]));
      const scans = clients.slice(0, 10).map(async (client, id) => {
        const seen = new Set<string>();
        for (let cursor = '0', round = id; ; round++) {
          const [next, page] = await client.zscan('scanned', cursor, 'COUNT', 100);
          for (const word of page) seen.add(word);
          if (next === '0') return staying.filter((member) => !seen.has(member));
          cursor = next;
          const other = clients[10 + (round % 40)]!;
          const added = Array.from({ length: 200 }, (_, at) => [1, `${at}:${round}`]);
          await other.zadd('scanned', ...added.flat());
          if (round % 3 === 0) await other.zremrangebyscore('scanned', 1, 1);
          if (round % 5 === 0) await other.zunionstore('scanned', 1, 'scanned');
        }
      });
      expect((await Promise.all(scans)).flat()).toEqual([]);
    });
  });

  test.each(Object.entries(DIALOGUES))('%s', async (_name, dialogue) => {
    expect(await converse(actual, dialogue)).toBe(await converse(redis, dialogue));
  });

  test.skipIf(!hasRedis('7.2')).each(Object.entries(DIALOGUES_OF_7_2))(
    '%s (needs Redis 7.2)',
    async (_name, dialogue) => {
      expect(await converse(actual, dialogue)).toBe(await converse(redis, dialogue));
    },
  );

  test('commands cause the same events', async () => {
    expect(await collectEvents(actual)).toEqual(await collectEvents(redis));
  });
});
