import { systemClock } from '@dle/common';
import { expect, it } from 'vitest';
import { RealTimeClock } from '../../src/state/time/real-time-clock.js';
import type { Stamp } from '../../src/state/time/stamps.js';

const NOW = 1_000;
const DAY = 1_000_000;
/** A reading of `real` says that the time is now between `real` and `real + 100`. */
const TRIP = { askedAt: NOW - 100, receivedAt: NOW };

function stampOf(real: number, day: number): Stamp {
  return { slow: 0, real, day, days: { highest: day, ofDeadline: day } };
}

function started(): RealTimeClock {
  return new RealTimeClock({ ...systemClock, now: () => NOW, timeOfDay: () => DAY });
}

/** Returns a clock that shows 50,000, as the leader of term 2 has told it. */
function running(): RealTimeClock {
  const clock = started();
  clock.hear({ ...TRIP, real: 50_000, term: 2 }, true);
  return clock;
}

it.each([
  ['stays at a reading that was only delayed', 49_950, 2, true, 50_000],
  ['goes back to its leader', 40_000, 2, true, 40_000],
  ['does not go back to another follower', 40_000, 2, false, 50_000],
  ['goes forward to another follower', 60_000, 2, false, 60_000],
  ['goes back to a member that knows a later leader', 40_000, 3, false, 40_000],
  ['ignores a member that has missed its leader', 60_000, 1, false, 50_000],
])('a running clock %s', (_, real, term, isOfLeader, expected) => {
  const clock = running();
  clock.hear({ ...TRIP, real, term }, isOfLeader);
  expect(clock.at(NOW)).toBe(expected);
});

it.each([
  ['keeps its time at an old stamp of a leader that it has heard', 2, 50_000],
  ['continues the earlier time of a leader that it has never heard', 3, 10_500],
])('a new leader %s', (_, term, expected) => {
  const clock = running();
  clock.noteStamp(stampOf(10_000, DAY - 500), term, NOW);
  clock.startLeading(4);
  expect(clock.at(NOW)).toBe(expected);
});

it.each([
  [5_050, 15_050],
  [900_000, 15_000],
  [-900_000, 15_000],
])('a downtime of %d ms by the wall clock counts only if a member confirms it', (ms, expected) => {
  const clock = started();
  clock.noteStamp(stampOf(10_000, DAY - ms), 2, NOW);
  clock.hear({ ...TRIP, real: 15_000, term: 2 }, false);
  clock.startLeading(3);
  expect(clock.at(NOW)).toBe(expected);
});
