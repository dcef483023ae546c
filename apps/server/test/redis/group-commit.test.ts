import { ManualClock } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { GroupCommit } from '../../src/ports/redis-calls/group-commit.js';
import type { Caller } from '../../src/state/access/access.js';

function setUp() {
  const clock = new ManualClock();
  const sizes: number[] = [];
  const deferred: (() => void)[] = [];
  const running: (() => void)[] = [];
  const turns = {
    ...clock,
    now: () => clock.now(),
    setTimer: (work: () => void, ms: number) => clock.setTimer(work, ms),
    defer: (work: () => void) => deferred.push(work),
  };
  const groupCommit = new GroupCommit(turns as unknown as ManualClock, ({ steps, done }) => {
    sizes.push(steps.length);
    running.push(() => done([]));
  });
  let keys = 0;
  /** A turn of the event loop in which so many clients write. */
  const turn = (clients: number, ms = 0, pipeline = 1): void => {
    for (let left = clients; left > 0; left--) {
      const commands = [['SET', `key${keys++}`, 'v'].map((word) => Buffer.from(word))];
      const steps = Array(pipeline).fill({ commands, isTransaction: false, watches: [] });
      groupCommit.add({ steps, protocol: 2, caller: {} as Caller, done: () => {} });
    }
    clock.pass(ms);
    for (const work of deferred.splice(0)) work();
  };
  return { sizes, turn, answer: () => running.shift()!() };
}

it('sends the write of a single client in its turn', () => {
  const { sizes, turn } = setUp();
  for (const expected of [[1], [1, 1], [1, 1, 1]]) {
    turn(1);
    expect(sizes).toEqual(expected);
  }
});

it('joins the writes of several clients until a turn adds none', () => {
  const { sizes, turn } = setUp();
  for (const clients of [5, 1, 3, 0]) turn(clients);
  turn(0, 5);
  for (const clients of [1, 2, 0]) turn(clients);
  expect(sizes).toEqual([9, 3]);
});

it('sends the last writes of a turn with its full groups', () => {
  const { sizes, turn } = setUp();
  turn(20, 0, 16);
  expect(sizes).toEqual([256, 64]);
  turn(16, 0, 16);
  for (const clients of [5, 1, 0]) turn(clients);
  expect(sizes).toEqual([256, 64, 256, 6]);
});

it('lets no write wait long behind a steady trickle', () => {
  const { sizes, turn } = setUp();
  for (const clients of [5, 1, 1]) turn(clients, 1);
  expect(sizes).toEqual([7]);
});

it('unites clients that have come in two groups', () => {
  const { sizes, turn, answer } = setUp();
  for (const clients of [12, 0, 3, 0, 0]) turn(clients);
  answer();
  for (const clients of [0, 2, 0, 0, 10, 0]) turn(clients);
  expect(sizes).toEqual([12, 15]);
});

it.each([
  [5, [5, 10]],
  [25, [25, 25]],
])('two halves of %i clients wait for each other only if they are many', (half, expected) => {
  const { sizes, turn, answer } = setUp();
  for (const clients of [half, 0, half, 0]) turn(clients);
  answer();
  for (const clients of [0, 0, 2, 0, half - 2, 0]) turn(clients);
  expect(sizes).toEqual(expected);
});

it.each([
  ['that gets no answer', 5, false],
  ['whose clients do not come back', 1, true],
])('holds a write behind a group %s for %i ms', (_, ms, isAnswered) => {
  const { sizes, turn, answer } = setUp();
  for (const clients of [12, 0, 1]) turn(clients);
  if (isAnswered) answer();
  turn(0);
  turn(0, ms - 0.5);
  expect(sizes).toEqual([12]);
  turn(0, 0.5);
  expect(sizes).toEqual([12, 1]);
  turn(1);
  expect(sizes).toEqual([12, 1, 1]);
});
