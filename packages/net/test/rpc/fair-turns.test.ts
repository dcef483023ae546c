import { type Clock, silentLogger } from '@dle/common';
import { whenTime } from '@dle/common/internal';
import { expect, test } from 'vitest';
import { Admission } from '../../src/index.js';

/** An event loop whose time passes only by `work`. */
function loop(maxBytes = Number.POSITIVE_INFINITY) {
  let now = 0;
  const deferred: (() => void)[] = [];
  const clock: Clock = {
    now: () => now,
    setTimer: () => () => {},
    defer: (callback) => void deferred.push(callback),
  };
  const { turns } = new Admission({ clock, logger: silentLogger }, { maxSharedBytes: maxBytes });
  const work = (ms: number): void => {
    now += ms;
  };
  /** Runs one turn, and returns how long it took. */
  const turn = (): number => {
    const began = now;
    for (const callback of deferred.splice(0)) callback();
    return now - began;
  };
  const greedy = (): void => {
    while (turns.hasTime(now)) work(0.125);
    turns.postpone(greedy);
  };
  return { clock, turns, work, turn, greedy, deferred };
}

test('greedy work takes 20 ms of each turn, however much of it there is', () => {
  for (const count of [1, 7, 5_000]) {
    const { turns, turn, greedy } = loop();
    for (let at = 0; at < count; at++) turns.postpone(greedy);
    for (let round = 0; round < 5; round++) expect(Math.round(turn())).toBe(20);
  }
});

test('a turn reads values for a quarter of the memory, however fast that is', () => {
  const { clock, turns, turn } = loop(4_000);
  let reads = 0;
  const read = (): void => {
    reads++;
    turns.spend(400);
  };
  for (let at = 0; at < 10; at++) whenTime({ clock, turns }, read);
  const counts = [reads];
  while (reads < 10) {
    turn();
    counts.push(reads);
  }
  expect(counts).toEqual([3, 6, 9, 10]);
});

test('turns are short while connections arrive, and only then', () => {
  const { turns, turn, greedy } = loop();
  turns.hurry();
  turns.postpone(greedy);
  const lengths = [false, true, true, false].map((hasArrived) => {
    if (hasArrived) turns.hurry();
    return turn();
  });
  expect(lengths).toEqual([20, 2, 2, 20]);
});

test('new work does not wait a whole turn for each greedy one', () => {
  const { clock, turns, turn, greedy } = loop();
  for (let at = 0; at < 1_000; at++) turns.postpone(greedy);
  turn();
  const began = clock.now();
  expect(turns.hasTime(began)).toBe(false);
  let waitedMs: number | undefined;
  turns.postpone(() => {
    waitedMs = clock.now() - began;
  });
  while (waitedMs === undefined) turn();
  expect(waitedMs).toBeLessThanOrEqual(250);
});

test('postponed work makes progress even if the process was paused just before it', () => {
  const { clock, turns, work, turn } = loop();
  const answers: boolean[] = [];
  turns.postpone(() => {
    work(1_000);
    answers.push(turns.hasTime(clock.now()), turns.hasTime(clock.now()));
  });
  turn();
  expect(answers).toEqual([true, false]);
});

test('a long list runs in order, one item for each turn if need be, and then leaves no callback', () => {
  const { turns, work, turn, deferred } = loop();
  // Copying the list in each turn would take minutes.
  const count = 300_000;
  let next = 0;
  for (let at = 0; at < count; at++) {
    turns.postpone(() => {
      if (at === next) next++;
      work(20);
    });
  }
  while (deferred.length > 0) turn();
  expect(next).toBe(count);
});
