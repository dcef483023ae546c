import { rounds, testSeeds } from '@dle/common/test-support';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Endpoint } from '../src/index.js';
import {
  collectEvents,
  converse,
  DIALOGUES,
  DIALOGUES_OF_7_2,
} from '../src/test-support/dialogues.js';
import { hasRedis, type RedisServer, startRedis } from '../src/test-support/redis-server.js';
import { compareServers, MIXED_COMMANDS, randomScenario } from '../src/testing/index.js';
import { type MemoryServer, startMemoryServer } from './support/memory-server.js';

/** `DLE_REDIS_SEED` repeats one seed. `DLE_TEST_EFFORT` multiplies their number. */
const seed = process.env.DLE_REDIS_SEED;
const seeds = seed === undefined ? testSeeds(rounds(20), 0) : [Number(seed)];
const COMMANDS = 250;

describe.skipIf(!hasRedis())('the same commands as at redis-server (needs redis-server)', () => {
  let redis: RedisServer;
  let memory: MemoryServer;
  let actual: Endpoint;
  beforeAll(async () => {
    // It ends the wait of a blocking command at its next tick.
    redis = await startRedis(['--hz', '200']);
    memory = await startMemoryServer();
    actual = memory.backend.own;
  });
  afterAll(async () => {
    memory?.close();
    await redis?.stop();
  });

  test('random commands get the same replies', async () => {
    for (const seed of seeds) {
      const difference = await compareServers(redis, actual, randomScenario(seed, COMMANDS));
      expect(difference, `DLE_REDIS_SEED=${seed}`).toBeUndefined();
    }
  });

  test('so do random commands of all types on the same keys', async () => {
    for (const seed of seeds.slice(0, rounds(5))) {
      const scenario = randomScenario(seed, 2 * COMMANDS, MIXED_COMMANDS);
      expect(
        await compareServers(redis, actual, scenario),
        `DLE_REDIS_SEED=${seed}`,
      ).toBeUndefined();
    }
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
