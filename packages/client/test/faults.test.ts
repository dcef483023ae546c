// @module-tag long

import { type DleError, SeededRandom } from '@dle/common';
import { rounds } from '@dle/common/testing';
import type { Answer } from '@dle/net';
import { expect, it } from 'vitest';
import { eventually, startCoordinating } from './support/coordinating-node.js';
import { fastClock } from './support/fast-clock.js';
import { silence, type TestNode } from './support/test-node.js';

const CALLS = 400;

/** Loses, delays and refuses five of `count` requests and answers, chosen by `random`. */
function unreliable(
  usual: TestNode['behaviour'],
  random: SeededRandom,
  count: number,
): TestNode['behaviour'] {
  const later = (work: () => unknown): Promise<Answer> =>
    new Promise((resolve, reject) => {
      setTimeout(() => {
        try {
          resolve(work() as Answer);
        } catch (thrown) {
          reject(thrown);
        }
      }, random.nextUint32() % 30);
    });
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
        // Delivers a copy after the repetition.
        later(() => usual(request, rpc)).catch(() => {});
        rpc.close();
        return silence(request, rpc);
      case 3:
        return later(() => usual(request, rpc));
      case 4:
        throw new Error('something went wrong');
      default:
        return usual(request, rpc);
    }
  };
}

it.each(Array.from({ length: rounds(4) }, (_, at) => at + 1))(
  'calls take effect at most once despite aborts, losses, delays and retries (seed %i)',
  async (seed) => {
    const random = new SeededRandom(seed);
    const { client, node, coordination, usual } = await startCoordinating({ clock: fastClock });
    node.behaviour = unreliable(usual, random, 12);
    let [done, unknown] = [0, 0];
    const call = async (): Promise<void> => {
      const controller = new AbortController();
      const { signal } = controller;
      const isShort = random.nextUint32() % 4 === 0;
      const timer = isShort && setTimeout(() => controller.abort(), random.nextUint32() % 50);
      try {
        await client.increment('n', 1, isShort ? { signal } : {});
        done++;
      } catch (error) {
        if ((error as DleError).effect === 'unknown') unknown++;
      }
      if (timer !== false) clearTimeout(timer);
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

it.each(Array.from({ length: rounds(4) }, (_, at) => at + 1))(
  'locks have one holder despite aborts, losses, delays and retries (seed %i)',
  async (seed) => {
    const random = new SeededRandom(seed);
    const { client, node, coordination, usual } = await startCoordinating({ clock: fastClock });
    await client.increment('n');
    // A lost connection loses the requests of all waiting calls.
    node.behaviour = unreliable(usual, random, 200);
    let holders = 0;
    let token = 0;
    const call = async (): Promise<void> => {
      const controller = new AbortController();
      // Every second call has a timeout.
      const isShort = random.nextUint32() % 2 === 0;
      const timer = isShort && setTimeout(() => controller.abort(), random.nextUint32() % 200);
      try {
        const lock = await client.lock('l', { signal: controller.signal });
        expect(++holders).toBe(1);
        expect(lock.token).toBeGreaterThan(token);
        token = lock.token;
        await new Promise((resolve) => setTimeout(resolve, random.nextUint32() % 3));
        holders--;
        await lock.release();
      } catch (error) {
        expect(error).toMatchObject({ code: 'DLE_ABORTED' });
      }
      if (timer !== false) clearTimeout(timer);
    };
    await Promise.all(Array.from({ length: 30 }, call));
    node.behaviour = usual;
    await eventually(() => coordination.held.size === 0 && coordination.waiting.length === 0);
    expect(token).toBeGreaterThan(0);
  },
);
