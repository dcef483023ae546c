import { expect, it } from 'vitest';
import type { Ledger, LedgerEntry } from '../src/checks/ledger.js';
import type { Operation, Result } from '../src/checks/model.js';
import { replayProblems } from '../src/checks/replay.js';
import type { RecordedCall } from '../src/clients/call-log.js';

const KEY = 'c/k';
const [ABSENT, PRESENT] = [
  { value: undefined, revision: 0 },
  { value: 'v', revision: 1 },
];

function call(operation: Operation, least: number, revision: number, result: Result): RecordedCall {
  return {
    conditions: [],
    whenMet: [operation],
    otherwise: [],
    client: 'c',
    began: 0,
    least,
    waitsUndisturbed: false,
    outcome: { kind: 'done', revision, answer: { succeeded: true, results: [result] } },
  };
}

/** The key lives from 0 to 10 ms. Entry 2 is a stamp of the clock, and entry 3 deletes the key. */
function problems(stampedAt: number, ...reads: RecordedCall[]): string[] {
  const entries: LedgerEntry[] = [
    { index: 1, writtenAt: 0, records: [{ key: KEY, value: Buffer.from('v') }] },
    { index: 2, writtenAt: stampedAt, records: [{ key: 'stamp', value: Buffer.alloc(1) }] },
    { index: 3, writtenAt: 50, records: [{ key: KEY, value: undefined }] },
  ];
  const put = call({ put: KEY, value: 'v', lifetime: { ttlMs: 10 } }, 0, 1, null);
  return replayProblems({ entries, index: 3, elections: [] } as unknown as Ledger, [put, ...reads]);
}

it('lets a read miss a key before its delete only if the key had expired by then', () => {
  const read = call({ get: KEY }, 1, 2, ABSENT);
  expect(problems(10, read)).toEqual([]);
  expect(problems(9, read)).toEqual([expect.stringContaining('but the model has')]);
});

it('lets no later read see an expired key that a read has missed', () => {
  const first = call({ get: KEY }, 1, 2, ABSENT);
  expect(problems(10, first, call({ get: KEY }, 1, 2, PRESENT))).toEqual([]);
  expect(problems(10, first, call({ get: KEY }, 2, 2, PRESENT))).toHaveLength(1);
});

it('explains each entry by another unknown call, also if the first entry fits two of them', () => {
  const put = (value: string): Operation => ({ put: KEY, value, lifetime: 'unlimited' });
  const unknown = (content: Partial<RecordedCall>): RecordedCall => ({
    ...call(put('v'), 0, 0, null),
    ...content,
    outcome: { kind: 'unknown' },
  });
  const plain = unknown({});
  const conditional = unknown({ conditions: [{ key: KEY, revision: 0 }], otherwise: [put('w')] });
  const problemsOf = (values: string[], ...calls: RecordedCall[]): string[] => {
    const entries = values.map((value, at) => ({
      index: at + 1,
      writtenAt: 0,
      records: [{ key: KEY, value: Buffer.from(value) }],
    }));
    return replayProblems(
      { entries, index: values.length, elections: [] } as unknown as Ledger,
      calls,
    );
  };
  expect(problemsOf(['v', 'w'], plain, conditional)).toEqual([]);
  // In these logs, a call has run twice.
  const twice = [expect.stringContaining('no call caused it')];
  expect(problemsOf(['v', 'w'], conditional)).toEqual(twice);
  expect(problemsOf(['v', 'w', 'v'], plain, conditional)).toEqual(twice);
  expect(problemsOf(['v', 'w', 'w'], plain, conditional)).toEqual(twice);
});
