// @module-tag long

import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { expect, onTestFinished, test } from 'vitest';
import { randomScripts } from '../src/test-support/random-scripts.js';
import { hasRedis, startRedis } from '../src/test-support/redis-server.js';
import { compareServers } from '../src/testing/index.js';
import { randomTableProgram } from './random-lua-tables.js';
import { startMemoryServer } from './support/memory-server.js';

/** `DLE_REDIS_SEED` repeats one seed. `DLE_TEST_EFFORT` multiplies their number. */
const seed = process.env.DLE_REDIS_SEED;
const seeds = seed === undefined ? testSeeds(rounds(6), 0) : [Number(seed)];
/** With this seed, Redis blames the wrong variable for the iterator of a loop. */
const WRONG_NAME_SEED = 530_501_003;

test.skipIf(!hasRedis())('random scripts get the same replies (needs redis-server)', async () => {
  const redis = await startRedis();
  onTestFinished(() => redis.stop());
  const memory = await startMemoryServer();
  onTestFinished(() => memory.close());
  for (const seed of [...seeds, WRONG_NAME_SEED]) {
    const scenario = randomScripts(seed, 100, hasRedis('7.0'));
    const difference = await compareServers(redis, memory.backend.own, scenario);
    expect(difference, `DLE_REDIS_SEED=${seed}`).toBeUndefined();
  }
});

test.skipIf(!hasRedis())(
  'tables have the same borders and order (needs redis-server)',
  async () => {
    const redis = await startRedis();
    onTestFinished(() => redis.stop());
    const memory = await startMemoryServer();
    onTestFinished(() => memory.close());
    const compare = (sources: readonly string[]) => {
      const commands = sources.map((source) =>
        ['EVAL', source, '0'].map((word) => Buffer.from(word)),
      );
      const batches = commands.map((command) => ({ connection: 0, commands: [command] }));
      return compareServers(redis, memory.backend.own, { protocol: 2, connections: 1, batches });
    };
    // Valkey hashes strings in another way. The conformance tests of @dle/lua have Redis' order.
    const probe = 'return cjson.encode({name = 1, age = 2, city = 3, x = 4, y = 5})';
    const hasStrings = (await compare([probe])) === undefined;
    for (const seed of seeds) {
      const dice = new Dice(seed);
      const sources = Array.from({ length: 30 }, () => randomTableProgram(dice, hasStrings));
      expect(await compare(sources), `DLE_REDIS_SEED=${seed}`).toBeUndefined();
    }
  },
);
