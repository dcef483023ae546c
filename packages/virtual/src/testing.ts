/** Runs the tests of a file in virtual worlds. */
import { afterAll, aroundEach } from 'vitest';
import { World } from './world.js';

/** The world of the test that is running. */
export let world: World;

/**
 * Gives each test of this file or `describe` block a new `world`, together with its `beforeEach` and
 * `afterEach` hooks. `DLE_TEST_SEED` selects other latencies and random numbers.
 */
export function onVirtualTime(): void {
  aroundEach((runTest) => {
    world = new World(Number(process.env.DLE_TEST_SEED ?? 1));
    return world.run(runTest);
  });
  // The next file runs in the same process, and perhaps on real time.
  afterAll(() => {
    world = undefined as never;
  });
}
