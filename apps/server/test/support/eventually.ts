import { setTimeout as sleep } from 'node:timers/promises';

export { STEADY_ELECTION_MS } from '../../src/test-support/steady-election.js';

/** The longest wait for something that takes real time. It suffices on a busy machine. */
export const PATIENCE_MS = 45_000;
/** Interval between two calls of a condition, in milliseconds. */
const POLL_MS = 20;

/**
 * Calls `condition` until it returns something other than `undefined` or `false`. For tests with
 * real sockets; those on virtual time have `world.until`.
 */
export async function eventually<T>(
  what: string,
  condition: () => T | undefined | false | Promise<T | undefined | false>,
): Promise<T> {
  const deadline = performance.now() + PATIENCE_MS;
  for (;;) {
    const found = await condition();
    if (found !== undefined && found !== false) return found;
    if (performance.now() > deadline) throw new Error(`timed out while waiting for ${what}`);
    await sleep(POLL_MS);
  }
}
