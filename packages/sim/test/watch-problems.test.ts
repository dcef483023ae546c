import { WatchedState } from '@dle/client/testing';
import { expect, it } from 'vitest';
import type { Ledger } from '../src/checks/ledger.js';
import { watchProblems } from '../src/checks/watch-problems.js';
import type { RecordedCall } from '../src/clients/call-log.js';
import type { WatchRecord } from '../src/clients/watcher.js';
import { ledgerOf, lifetime, put, stamp } from './ledgers.js';

/** One put of `k` for each revision. */
const entries = [1, 2, 3, 4].map((index) => {
  return { index, writtenAt: index, records: [{ key: 'k', value: Buffer.from(`${index}`) }] };
});
const ledger = { entries, index: 4 } as unknown as Ledger;

/** A watch that began at the time 2.5 and received these revisions. */
function watchOf(revisions: readonly number[]): WatchRecord {
  const state = new WatchedState();
  const events = revisions.map((revision) => {
    const value = Buffer.from(`${revision}`);
    const change = { type: 'put', key: Buffer.from('k'), value, revision } as const;
    state.take({ revision, reset: false, changes: [change] });
    return { revision, reset: false, changes: [['k', `${revision}`] as const] };
  });
  return { client: 'c', prefix: 'k', after: undefined, began: 2.5, events, state };
}

/** A put that the client began at the time `revision`. */
function putAt(revision: number): RecordedCall {
  const put = { put: 'k', value: `${revision}`, lifetime: 'unlimited' } as const;
  const answer = { succeeded: true, results: [null] };
  const outcome = { kind: 'done', revision, answer } as const;
  const content = { conditions: [], whenMet: [put], otherwise: [] };
  const about = { client: 'c', began: revision, least: 0, waitsUndisturbed: false };
  return { ...content, ...about, outcome };
}

it('reports a watch that misses a write which its client began after it', () => {
  const calls = [2, 3, 4].map(putAt);
  expect(watchProblems(ledger, [watchOf([3, 4])], calls)).toEqual([]);
  expect(watchProblems(ledger, [watchOf([4])], calls).join()).toMatch(/revision 3 is missing/);
});

it('lets a reset leave out a key only if that has expired', () => {
  const state = new WatchedState();
  const reset = { revision: 2, reset: true, changes: [] };
  state.take(reset);
  const watch = { ...watchOf([]), events: [reset], state };
  const problemsAt = (now: number) =>
    watchProblems(ledgerOf([put('k'), lifetime('k', 100)], [stamp(now)]), [watch], []);
  expect(problemsAt(100)).toEqual([]);
  expect(problemsAt(99).join()).toMatch(/the state at 2 is/);
});
