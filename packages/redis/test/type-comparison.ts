import { rounds, testSeeds } from '@dle/common/test-support';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { hasRedis, type RedisServer, startRedis } from '../src/test-support/redis-server.js';
import { compareServers, randomScenario } from '../src/testing/index.js';
import { COMPANION_COMMANDS, type RandomCommands } from '../src/testing/random-commands.js';
import { startMemoryServer } from './support/memory-server.js';

const COMMANDS = 300;
/** Small pages make deep trees of few members. */
const PAGE_BYTES = [16, 64, 512];

/**
 * Adds tests that send random commands of a type to redis-server and to a store in memory, and
 * compare replies and events. `DLE_REDIS_SEED` runs one seed. `DLE_TEST_EFFORT` multiplies them.
 */
export function compareWithRedis(type: string, commands: RandomCommands): void {
  describe.skipIf(!hasRedis())(`${type} as at redis-server (needs redis-server)`, () => {
    let redis: RedisServer;
    beforeAll(async () => {
      // It ends the wait of a blocking command at its next tick.
      redis = await startRedis(['--hz', '200']);
    });
    afterAll(() => redis?.stop());

    test.for(PAGE_BYTES)('with pages of %i bytes', async (pageBytes, { onTestFinished }) => {
      const memory = await startMemoryServer({ pageBytes });
      onTestFinished(memory.close);
      for (const seed of seedsFrom(pageBytes * 1_000)) {
        const scenario = randomScenario(seed, COMMANDS, [...commands, ...COMPANION_COMMANDS]);
        const difference = await compareServers(redis, memory.backend.own, {
          ...scenario,
          comparesEvents: true,
        });
        expect(difference, `DLE_REDIS_SEED=${seed}`).toBeUndefined();
      }
    });
  });
}

function seedsFrom(first: number): number[] {
  const seed = process.env.DLE_REDIS_SEED;
  if (seed !== undefined) return [Number(seed)];
  // With the last seed, a score lies exactly between two decimals of 17 digits.
  return [...testSeeds(rounds(2), first), 755_762_000];
}
