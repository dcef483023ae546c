import { expect, it } from 'vitest';
import { LateAnswers } from '../src/checks/late-answers.js';
import type { RecordedCall } from '../src/clients/call-log.js';

const CALL: RecordedCall = {
  conditions: [{ range: 'k', isEmpty: false }],
  whenMet: [],
  otherwise: [],
  client: 'c',
  began: 1_000,
  least: 0,
  waitsUndisturbed: true,
  outcome: { kind: 'done', revision: 9, answer: { succeeded: true, results: [] } },
};

/** Returns how late the call is done at 5,000 ms if its conditions are met from `since` on. */
function lateness(since: number, call: RecordedCall = CALL): number | undefined {
  const answers = new LateAnswers([call]);
  answers.look(500, () => true);
  answers.look(2_000, () => false);
  answers.look(since, () => true);
  return answers.find(9, 5_000)?.lateMs;
}

it('finds calls that were done long after their conditions were met', () => {
  expect(lateness(4_990)).toBeUndefined();
  expect(lateness(3_000)).toBe(2_000);
  expect(lateness(3_000, { ...CALL, waitsUndisturbed: false })).toBeUndefined();
});
