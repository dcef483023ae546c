import { type DleError, SeededRandom } from '@dle/common';
import { rounds, testSeeds } from '@dle/common/test-support';
import type { Answer } from '@dle/net';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { eventually, startCoordinating } from './support/coordinating-node.js';
import { silence, type TestNode } from './support/test-node.js';

onVirtualTime();

const CALLS = 400;

/** Loses, delays and refuses five of `count` requests and answers, chosen by `random`. */
function unreliable(
  usual: TestNode['behaviour'],
  random: SeededRandom,
  count: number,
): TestNode['behaviour'] {
  const delayed = (work: () => unknown): Promise<Answer> =>
    world.sleep(random.nextUint32() % 600).then(() => work() as Answer);
  return (request, rpc) => {
    switch (random.nextUint32() % count) {
      case 0:
        rpc.close();
        return silence(request, rpc);
      case 1:
        void usual(request, rpc);
        rpc.close();
        return silence(request, rpc);
      case 2:
        // Delivers a copy after the retry.
        delayed(() => usual(request, rpc)).catch(() => {});
        rpc.close();
        return silence(request, rpc);
      case 3:
        return delayed(() => usual(request, rpc));
      case 4:
        throw new Error('something went wrong');
      default:
        return usual(request, rpc);
    }
  };
}

it.each(testSeeds(rounds(4)))(
  'calls take effect at most once despite aborts, losses, delays and retries (seed %i)',
  async (seed) => {
    const random = new SeededRandom(seed);
    const { client, node, coordination, usual } = await startCoordinating();
    node.behaviour = unreliable(usual, random, 12);
    let [done, unknown] = [0, 0];
    const call = async (): Promise<void> => {
      const controller = new AbortController();
      const { signal } = controller;
      const isShort = random.nextUint32() % 4 === 0;
      const cancel =
        isShort && world.clock.setTimer(() => controller.abort(), random.nextUint32() % 1_000);
      try {
        await client.increment('n', 1, isShort ? { signal } : {});
        done++;
      } catch (error) {
        if ((error as DleError).effect === 'unknown') unknown++;
      }
      if (cancel !== false) cancel();
    };
    for (let at = 0; at < CALLS; at += 40) {
      await Promise.all(Array.from({ length: 40 }, call));
    }
    node.behaviour = usual;
    // Check that every slot is free.
    await Promise.all(Array.from({ length: 600 }, () => client.increment('others')));
    const { value } = await eventually(() => coordination.numbers.get('n'));
    expect(value).toBeGreaterThanOrEqual(done);
    expect(value).toBeLessThanOrEqual(done + unknown);
    expect(done).toBeGreaterThan(CALLS / 2);
  },
);

it.each(testSeeds(rounds(4)))(
  'locks have one holder despite aborts, losses, delays and retries (seed %i)',
  async (seed) => {
    const random = new SeededRandom(seed);
    const { client, node, coordination, usual } = await startCoordinating();
    await client.increment('n');
    // A lost connection loses the requests of all waiting calls.
    node.behaviour = unreliable(usual, random, 200);
    let holders = 0;
    let token = 0;
    const call = async (): Promise<void> => {
      const controller = new AbortController();
      // Every second call has a timeout.
      const isShort = random.nextUint32() % 2 === 0;
      const cancel =
        isShort && world.clock.setTimer(() => controller.abort(), random.nextUint32() % 4_000);
      try {
        const lock = await client.lock('l', { signal: controller.signal });
        expect(++holders).toBe(1);
        expect(lock.token).toBeGreaterThan(token);
        token = lock.token;
        await world.sleep(random.nextUint32() % 60);
        holders--;
        await lock.release();
      } catch (error) {
        expect(error).toMatchObject({ code: 'DLE_ABORTED' });
      }
      if (cancel !== false) cancel();
    };
    await Promise.all(Array.from({ length: 30 }, call));
    node.behaviour = usual;
    await eventually(() => coordination.held.size === 0 && coordination.waiting.length === 0);
    expect(token).toBeGreaterThan(0);
  },
);
