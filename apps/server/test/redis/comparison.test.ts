// @module-tag long

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { rounds } from '@dle/common/testing';
import {
  collectEvents,
  compareServers,
  converse,
  DIALOGUES,
  hasRedis,
  MIXED_COMMANDS,
  type RedisServer,
  randomScenario,
  randomScripts,
  startRedis,
} from '@dle/redis/testing';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createNode, type DleNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/index.js';
import { PATIENCE_MS, STEADY_ELECTION_MS } from '../support/eventually.js';

/** `DLE_REDIS_SEED` reruns one seed. `DLE_TEST_EFFORT` multiplies their number. */
const seed = process.env.DLE_REDIS_SEED;
const seeds =
  seed === undefined ? Array.from({ length: rounds(4) }, (_, at) => 1_000 + at) : [Number(seed)];
const COMMANDS = 250;

describe.skipIf(!hasRedis())('a cluster answers as redis-server (needs redis-server)', () => {
  let redis: RedisServer;
  let nodes: readonly DleNode[];
  let actual: { readonly host: string; readonly port: number };
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-redis-'));

  beforeAll(async () => {
    // It ends the wait of a blocking command at its next tick.
    redis = await startRedis(['--hz', '200']);
    const [first, second, redisPort] = (await freePorts(3)) as [number, number, number];
    const peers = [first, second].map((port) => `127.0.0.1:${port}`);
    const common = { peers, dataDir, electionTimeoutMs: STEADY_ELECTION_MS };
    nodes = await Promise.all([
      createNode({ ...common, id: 1, port: first }),
      createNode({ ...common, id: 2, port: second, redisPort }),
    ]);
    const client = new Client({ endpoints: peers, requestTimeoutMs: PATIENCE_MS });
    // The commands then pass through both nodes.
    await client.transferLeadership(1);
    await client.close();
    actual = { host: '127.0.0.1', port: redisPort };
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

  test('so do random scripts', async () => {
    for (const seed of seeds) {
      const difference = await compareServers(redis, actual, randomScripts(seed, 60));
      expect(difference, `DLE_REDIS_SEED=${seed}`).toBeUndefined();
    }
  });

  test.each(Object.entries(DIALOGUES))('%s', async (_name, dialogue) => {
    expect(await converse(actual, dialogue)).toBe(await converse(redis, dialogue));
  });

  test('commands cause the same events', async () => {
    expect(await collectEvents(actual)).toEqual(await collectEvents(redis));
  });
});
