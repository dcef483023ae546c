import { expect, it } from 'vitest';
import type { Clock } from '../src/clock.js';
import { RateLimit } from '../src/rate-limit.js';

/** A clock that advances when a timer is set. */
function waitingClock(): Clock & { at: number } {
  const clock = {
    at: 0,
    now: () => clock.at,
    setTimer: (callback: () => void, delayMs: number) => {
      clock.at += delayMs;
      queueMicrotask(callback);
      return () => {};
    },
    defer: (callback: () => void) => queueMicrotask(callback),
  };
  return clock;
}

it('the rate limit allows the configured bytes per second, without a burst after a pause', async () => {
  const clock = waitingClock();
  const limit = new RateLimit({ clock }, 1_000);
  for (let second = 0; second < 10; second++) await limit.take(1_000);
  expect(clock.at).toBe(9_000);
  clock.at += 60_000;
  const from = clock.at;
  for (let second = 0; second < 10; second++) await limit.take(1_000);
  expect(clock.at - from).toBe(9_000);
});

it('a sender that is held up now and then still reaches the rate limit', async () => {
  const clock = waitingClock();
  const limit = new RateLimit({ clock }, 100_000);
  for (let chunk = 0; chunk <= 100; chunk++) {
    if (chunk % 10 === 1) clock.at += 60;
    await limit.take(1_000);
  }
  expect(clock.at).toBe(1_000);
});

it.each([
  [1_000, 4_900],
  [0, 0],
])('at %i bytes a second, work that is done already leads to a wait of %i ms', (rate, waitMs) => {
  const clock = waitingClock();
  const limit = new RateLimit({ clock }, rate);
  limit.add(5_000);
  clock.at += 100;
  expect(limit.waitMs).toBe(waitMs);
});

it('as an average, the rate limit counts the time that slow work has taken', () => {
  const clock = waitingClock();
  const limit = new RateLimit({ clock }, 1_000, Number.POSITIVE_INFINITY);
  clock.at += 4_000;
  limit.add(5_000);
  expect(limit.waitMs).toBe(1_000);
});
