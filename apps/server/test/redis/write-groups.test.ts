import { ManualClock } from '@dle/common/testing';
import { expect, it } from 'vitest';
import type { Caller } from '../../src/access/access.js';
import { WriteGroups } from '../../src/redis-calls/write-groups.js';

function setUp() {
  const clock = new ManualClock();
  const sizes: number[] = [];
  const deferred: (() => void)[] = [];
  const turns = {
    ...clock,
    now: () => clock.now(),
    defer: (work: () => void) => deferred.push(work),
  };
  const groups = new WriteGroups(turns as unknown as ManualClock, ({ steps }) =>
    sizes.push(steps.length),
  );
  let keys = 0;
  /** A turn of the event loop in which so many clients write. */
  const turn = (clients: number, ms = 0, pipeline = 1): void => {
    for (let left = clients; left > 0; left--) {
      const commands = [['SET', `key${keys++}`, 'v'].map((word) => Buffer.from(word))];
      const steps = Array(pipeline).fill({ commands, isTransaction: false, watches: [] });
      groups.add({ steps, protocol: 2, caller: {} as Caller, done: () => {} });
    }
    clock.pass(ms);
    for (const work of deferred.splice(0)) work();
  };
  return { sizes, turn };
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
  for (const clients of [5, 1, 3, 0, 1, 2, 0]) turn(clients);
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
