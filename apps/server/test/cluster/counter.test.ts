import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { counterProblem } from '../../src/testing/history/counter.js';
import type { Operation } from '../../src/testing/history/history.js';
import { hasExplanation } from './brute-force.js';

const NEVER = Number.POSITIVE_INFINITY;

/** `to` is the returned number. Undefined if the outcome is unknown. */
function increment(by: number, began: number, ended: number, to?: number): Operation {
  const common = { client: 'w', key: 'k', kind: 'increment', by, began } as const;
  if (to === undefined) return { ...common, outcome: 'unknown', ended: NEVER };
  return { ...common, outcome: 'ok', ended, value: `${to}` };
}

function get(value: number | undefined, began: number, ended: number): Operation {
  const found = value === undefined ? undefined : `${value}`;
  return { client: 'r', key: 'k', kind: 'get', outcome: 'ok', value: found, began, ended };
}

const good: [string, Operation[]][] = [
  ['nothing at all', []],
  ['a read before all increments', [get(undefined, 1, 2), increment(1, 3, 4, 1)]],
  [
    'increments at a time, in the order of their answers',
    [increment(2, 1, 9, 5), increment(3, 1, 9, 3), get(3, 2, 8)],
  ],
  ['an unknown increment that happened', [increment(2, 1, 2), get(2, 5, 6)]],
  ['an unknown increment that did not', [increment(2, 1, 2), get(undefined, 5, 6)]],
  [
    'an unknown increment that happened much later',
    [increment(1, 1, 2), increment(1, 3, 4, 1), get(1, 5, 6), get(2, 7, 8)],
  ],
];

const bad: [string, RegExp, Operation[]][] = [
  ['a lost increment', /one is lost/, [increment(1, 1, 9, 1), increment(1, 2, 8, 1)]],
  ['an increment that is lost later', /went back/, [increment(1, 1, 2, 1), get(undefined, 3, 4)]],
  ['a stale read', /went back/, [increment(1, 1, 2, 1), increment(1, 3, 4, 2), get(1, 5, 6)]],
  ['an increment that counts twice', /come to 1/, [increment(1, 1, 2, 1), get(2, 3, 4)]],
  [
    'an unknown increment that counts before it began',
    /come to 0/,
    [get(1, 1, 2), increment(1, 3, 4)],
  ],
  [
    'an unknown increment that counts twice',
    /come to 3/,
    [increment(1, 1, 2), increment(2, 3, 4, 3), get(4, 5, 6)],
  ],
  ['what is no number', /no such number/, [get(Number.NaN, 1, 2)]],
];

describe('the checker of counters', () => {
  it.each(good)('accepts %s', (_, operations) => {
    expect(counterProblem(operations)).toBeUndefined();
    expect(hasExplanation(operations)).toBe(true);
  });

  it.each(bad)('reports %s', (_, problem, operations) => {
    expect(counterProblem(operations)).toMatch(problem);
    expect(hasExplanation(operations)).toBe(false);
  });

  it('agrees with a search of every order for short histories', async () => {
    const verdicts = { true: 0, false: 0 };
    await fc.assert(
      fc.property(tinyHistory, (operations) => {
        const expected = hasExplanation(operations);
        verdicts[`${expected}`]++;
        expect(counterProblem(operations) === undefined).toBe(expected);
      }),
      { numRuns: 10_000 },
    );
    expect(Math.min(verdicts.true, verdicts.false)).toBeGreaterThan(1_000);
  });
});

/** Up to six operations with random times and results. All increments add the same amount. */
const tinyHistory: fc.Arbitrary<Operation[]> = fc
  .array(
    fc.record({
      isRead: fc.boolean(),
      isKnown: fc.boolean(),
      from: fc.nat(12),
      length: fc.nat(8),
      value: fc.nat(4),
    }),
    { maxLength: 6 },
  )
  .map((drawn) =>
    drawn.map(({ isRead, isKnown, from, length, value }) => {
      if (isRead) return get(value || undefined, from, from + length);
      return increment(1, from, from + length, isKnown ? value + 1 : undefined);
    }),
  );
