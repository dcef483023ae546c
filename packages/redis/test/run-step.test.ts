import { expect, test } from 'vitest';
import { isReadOnly } from '../src/commands/run-step.js';
import { decodeSteps, encodeSteps, type Step } from '../src/index.js';

function step(...commands: string[]): Step {
  return {
    commands: commands.map((command) => command.split(' ').map((word) => Buffer.from(word))),
    isTransaction: commands.length > 1,
    watches: [],
  };
}

function textOf(steps: readonly Step[]): unknown {
  return steps.map((one) => ({ ...one, commands: one.commands.map((words) => words.map(String)) }));
}

test('steps survive the way to another node', () => {
  const steps = [step('SET a 1'), step('GET a', 'INCR b'), step('DEL a b c')];
  expect(textOf(decodeSteps(encodeSteps(steps)))).toEqual(textOf(steps));
});

test('cut steps are refused', () => {
  const bytes = encodeSteps([step('SET a 1'), step('GET a', 'INCR b')]);
  const whole = encodeSteps([step('SET a 1')]).length;
  for (let length = 1; length < bytes.length; length++) {
    if (length === whole) continue;
    expect(() => decodeSteps(bytes.subarray(0, length))).toThrow(/truncated/);
  }
});

test('only steps without writes are reads', () => {
  expect(isReadOnly(step('get a'))).toBe(true);
  expect(isReadOnly(step('GET a', 'TTL a'))).toBe(true);
  expect(isReadOnly(step('GET a', 'Incr a'))).toBe(false);
});
