import { systemClock } from '@dle/common';
import { expect, it } from 'vitest';
import { restingPause } from '../../src/shared/resting-pause.js';

/** Returns the rest after each of these steps, in milliseconds. */
async function restsAfter(steps: readonly number[]): Promise<number[]> {
  let now = 0;
  const rests: number[] = [];
  const pause = restingPause({ ...systemClock, now: () => now }, async (ms) => {
    rests.push(ms);
    // Requests are served meanwhile. Their time does not count as work.
    now += ms + 7;
  });
  for (const ms of steps) {
    now += ms;
    await pause();
  }
  return rests;
}

it('a small job of a node leaves four fifths of the main thread to requests', async () => {
  expect(await restsAfter([2, 1, 3])).toEqual([8, 4, 12]);
});

it('short steps share one rest, and a stall of the process brings no long one', async () => {
  expect(await restsAfter([0.25, 0.25, 0, 5_000])).toEqual([0, 2, 0, 40]);
});
