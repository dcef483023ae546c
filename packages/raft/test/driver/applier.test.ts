import { DleError } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { EntryGroups } from '../../src/core/entry-groups.js';
import { Applier } from '../../src/driver/applier.js';

const BROKEN_AT = 10_000;

function setUp(brokenAt = Number.POSITIVE_INFINITY) {
  const clock = new ManualClock();
  const calls: number[] = [];
  const failures: DleError[] = [];
  const stateMachine = {
    appliedIndex: 0,
    apply(index: number) {
      if (index >= brokenAt) throw new DleError('DLE_CORRUPT', 'an entry is damaged');
      stateMachine.appliedIndex = index;
    },
  };
  const groups = new EntryGroups();
  const applier = new Applier(
    { stateMachine, clock, core: { groups, bytesBetween: (first, last) => last - first + 1 } },
    (index) => calls.push(index),
    (error) => failures.push(error),
  );
  return { applier, calls, clock, failures, groups, stateMachine };
}

it('ends no turn within a group', async () => {
  const { applier, calls, groups } = setUp();
  for (let index = 4_000; index < 5_000; index++) groups.continueAfter(index);
  applier.applyUpTo(9_000);
  expect(calls).toEqual([5_000]);
});

it('applies what the state machine has in memory, up to a group, and the rest at its retry', () => {
  const { applier, calls, groups, stateMachine } = setUp();
  let ready = 25;
  const retries: (() => void)[] = [];
  Object.assign(stateMachine, {
    readyUpTo: (index: number, retry: () => void): number => {
      if (ready < index) retries.push(retry);
      return Math.min(ready, index);
    },
  });
  for (let index = 20; index < 30; index++) groups.continueAfter(index);
  applier.applyUpTo(40);
  applier.applyUpTo(50);
  expect([calls, retries.length]).toEqual([[19], 1]);
  ready = 100;
  retries[0]!();
  expect([calls, retries.length]).toEqual([[19, 50], 1]);
});

it('counts the entries that wait as its backlog, but not the group that comes next', () => {
  const { applier, groups, stateMachine } = setUp();
  Object.assign(stateMachine, { readyUpTo: () => 25 });
  for (let index = 20; index < 30; index++) groups.continueAfter(index);
  applier.applyUpTo(30);
  expect(applier.backlogBytes).toBe(0);
  applier.applyUpTo(37);
  expect(applier.backlogBytes).toBe(7);
});

it('applies many entries over several event-loop turns', async () => {
  const { applier, calls, clock, failures } = setUp();
  applier.applyUpTo(9_000);
  expect(calls).toHaveLength(1);
  applier.applyUpTo(12_000);
  expect(calls).toHaveLength(1);
  await clock.run(1);
  expect(calls.at(-1)).toBe(12_000);
  expect(calls.length).toBeGreaterThan(2);
  applier.applyUpTo(12_000);
  expect(calls.at(-2)).not.toBe(12_000);
  expect(failures).toEqual([]);
});

it('throws errors of the state machine in the first turn, and reports them in later turns', async () => {
  const { applier, clock, failures } = setUp(BROKEN_AT);
  applier.applyUpTo(BROKEN_AT + 5_000);
  expect(failures).toEqual([]);
  await clock.run(1);
  expect(failures).toEqual([expect.objectContaining({ code: 'DLE_CORRUPT' })]);
  const other = setUp(1);
  expect(() => other.applier.applyUpTo(1)).toThrow('an entry is damaged');
});

it('applies nothing after it was stopped', async () => {
  const { applier, calls, clock } = setUp();
  applier.applyUpTo(BROKEN_AT);
  applier.stop();
  await clock.run(1);
  expect(calls).toHaveLength(1);
});
