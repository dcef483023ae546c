import { SeededRandom } from '@dle/common';
import { KeepAlive } from '@dle/common/internal';
import { expect, it } from 'vitest';
import type { Notifier } from '../../src/base/notifier.js';
import { BACKOFFS, backOff, retry } from '../../src/base/retry.js';

it('clients that lost the same node read the state again at different times', async () => {
  const delays: number[] = [];
  const closing = { wait: async (ms: number) => void delays.push(ms) } as unknown as Notifier;
  const { signal } = new AbortController();
  const delaysOf = async (failures: number): Promise<number[]> => {
    for (let client = 1; client <= 1_000; client++) {
      const components = { random: new SeededRandom(client), keepAlive: new KeepAlive(true) };
      await backOff({ ...components, pool: { closing } }, BACKOFFS.state, failures, signal);
    }
    return delays.splice(0).sort((one, other) => one - other);
  };
  for (const [failures, longest] of [
    [1, 500],
    [2, 1_000],
    [100, 4_000],
  ] as const) {
    const sorted = await delaysOf(failures);
    // A tenth of the clients return in each tenth of the time.
    for (let tenth = 1; tenth < 10; tenth++) {
      const part = sorted[tenth * 100]! / longest;
      expect(Math.abs(part - tenth / 10)).toBeLessThan(0.06);
    }
    expect(sorted.at(-1)).toBeLessThan(longest);
  }
});

it('the backoff doubles up to its maximum, until an error that is not retried', async () => {
  const delays: number[] = [];
  const closing = { wait: async (ms: number) => void delays.push(ms) } as unknown as Notifier;
  const components = {
    random: new SeededRandom(1),
    keepAlive: new KeepAlive(true),
    pool: { closing },
  };
  const backoff = { firstMs: 10, maxMs: 50, hasJitter: false };
  let attempts = 0;
  const policy = { backoff, signal: undefined, canRetry: (error: unknown) => error !== 5 };
  await expect(retry(components, policy, () => Promise.reject(++attempts))).rejects.toBe(5);
  expect(delays).toEqual([10, 20, 40, 50]);
});
