import { SeededRandom } from '@dle/common';
import { KeepAlive } from '@dle/common/internal';
import { expect, it } from 'vitest';
import type { Notifier } from '../../src/base/notifier.js';
import { pauseBeforeRetry } from '../../src/base/retry-pause.js';

it('clients that lost the same node read the state again at different times', async () => {
  const pauses: number[] = [];
  const closing = { wait: async (ms: number) => void pauses.push(ms) } as unknown as Notifier;
  const { signal } = new AbortController();
  const pausesOf = async (tries: number): Promise<number[]> => {
    for (let client = 1; client <= 1_000; client++) {
      const components = { random: new SeededRandom(client), keepAlive: new KeepAlive(true) };
      await pauseBeforeRetry({ ...components, pool: { closing } }, tries, signal);
    }
    return pauses.splice(0).sort((one, other) => one - other);
  };
  for (const [tries, longest] of [
    [1, 500],
    [2, 1_000],
    [100, 4_000],
  ] as const) {
    const sorted = await pausesOf(tries);
    // A tenth of the clients return in each tenth of the time.
    for (let tenth = 1; tenth < 10; tenth++) {
      const part = sorted[tenth * 100]! / longest;
      expect(Math.abs(part - tenth / 10)).toBeLessThan(0.06);
    }
    expect(sorted.at(-1)).toBeLessThan(longest);
  }
});
