import { describe, expect, it } from 'vitest';
import { atRate, latenciesOf, longestGapMs } from '../src/at-rate.js';
import { timelineOf } from '../src/open-loop-report.js';

const { signal } = new AbortController();

/** One operation each 10 ms for a second. None ends from 400 to 700 ms, and that at 400 fails. */
const PAUSED = {
  intervalMs: 10,
  endsMs: Array.from({ length: 100 }, (_, at) => {
    if (at === 40) return Number.NaN;
    return at > 40 && at < 70 ? 700 : at * 10 + 1;
  }),
  failure: undefined,
};

describe('a load at a fixed rate', () => {
  it('starts all planned operations, although none has ended', async () => {
    let lastMs = 0;
    let release = (): void => {};
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    const isOver = (ms: number): boolean => {
      lastMs = ms;
      if (ms >= 30) release();
      return ms >= 30;
    };
    const paced = await atRate(() => held, { rate: 1_000, isOver, signal });
    expect(paced.endsMs).toHaveLength(Math.floor(lastMs) + 1);
    expect(Math.min(...paced.endsMs)).toBeGreaterThanOrEqual(30);
  });

  it('goes on after an operation has failed', async () => {
    const failure = new Error('refused');
    const operate = (at: number) => (at === 0 ? Promise.reject(failure) : undefined);
    const paced = await atRate(operate, { rate: 1_000, isOver: (ms) => ms >= 5, signal });
    expect(paced.failure).toBe(failure);
    expect(latenciesOf(paced)).toHaveLength(paced.endsMs.length - 1);
  });

  it('counts a pause for each operation that was planned during it', () => {
    expect(latenciesOf(PAUSED).filter((ms) => ms > 1)).toHaveLength(29);
    expect(latenciesOf(PAUSED).at(-1)).toBe(290);
    expect(longestGapMs(PAUSED)).toBe(309);
  });

  it('has a timeline with the pause, and with the operations that catch up', () => {
    const { acknowledged, longestMs } = timelineOf(PAUSED, 400);
    const rates = new Map(acknowledged);
    const seconds = [-0.025, 0.025, 0.275, 0.325, 0.375];
    expect(seconds.map((second) => rates.get(second))).toEqual([100, 0, 0, 680, 100]);
    expect(new Map(longestMs).get(0.025)).toBe(290);
  });
});
