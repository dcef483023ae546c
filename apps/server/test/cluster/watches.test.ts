import { describe, expect, it } from 'vitest';
import type { Operation } from '../../src/testing/history/history.js';
import { type SeenByWatch, type SeenChange, watchProblems } from './history/watches.js';

/** Example: `{ 5: { a: '1' } }` is a put of `a` at revision 5. `{ a: undefined }` is a delete. */
function watch(
  revisions: Record<number, Record<string, string | undefined>>,
  options: Partial<SeenByWatch> = {},
): SeenByWatch {
  const seen = Object.entries(revisions).map(([revision, changes]) => {
    const all = Object.entries(changes).map(([key, value]): SeenChange => ({ key, value }));
    return { revision: Number(revision), changes: all };
  });
  return { name: 'a watch', prefix: '', after: 0, through: 100, revisions: seen, ...options };
}

function done(operation: Partial<Operation> & Pick<Operation, 'kind' | 'key'>): Operation {
  return { client: 'c', outcome: 'ok', began: 1, ended: 2, ...operation };
}

const put = done({ kind: 'put', key: 'a', value: '1', index: 5 });
const other = done({ kind: 'put', key: 'b', value: '2', index: 6 });
const del = done({ kind: 'del', key: 'a', existed: true, index: 7 });
const operations = [put, other, del];
const right = { 5: { a: '1' }, 6: { b: '2' }, 7: { a: undefined } };

function read(key: string, value: string | undefined, found: number, asOf: number): Operation {
  return done({ kind: 'get', key, value, found, asOf });
}

describe('the checker of watches', () => {
  it('accepts watches that agree with each other and with the clients', () => {
    const reads = [
      read('a', undefined, 0, 4),
      read('a', '1', 5, 6),
      read('a', undefined, 0, 7),
      read('b', '2', 6, 90),
      done({ kind: 'del', key: 'x', existed: false, index: 7 }),
      done({ kind: 'put', key: 'b', value: '9', outcome: 'unknown' }),
    ];
    const watches = [
      watch(right),
      watch({ 6: { b: '2' } }, { prefix: 'b' }),
      watch({ 7: { a: undefined } }, { after: 6 }),
      watch({ 5: { a: '1' } }, { through: 5 }),
    ];
    expect(watchProblems(watches, [...operations, ...reads])).toEqual([]);
  });

  it('accepts a watch that starts with the current state', () => {
    const state = [{ key: 'a', value: '1', revision: 5 }];
    const reads = [read('a', '1', 5, 6), read('x', undefined, 0, 8), read('b', '2', 6, 6)];
    const watches = [watch({ 6: { b: '2' }, 7: { a: undefined } }, { after: 5, state })];
    expect(watchProblems(watches, [...operations, ...reads])).toEqual([]);
  });

  const wrong: [string, RegExp, SeenByWatch[], Operation[]][] = [
    [
      'a change that one has missed',
      /others del a/,
      [watch(right), watch({ 5: { a: '1' }, 6: { b: '2' } })],
      [],
    ],
    [
      'a change that all have missed',
      /saw nothing at revision 6/,
      [watch({ 5: { a: '1' }, 7: { a: undefined } })],
      operations,
    ],
    [
      'half a revision',
      /saw put a 1 at revision 5, and others put a 1, put b 2/,
      [watch({ 5: { a: '1' } }), watch({ 5: { a: '1', b: '2' } })],
      [],
    ],
    [
      'a change that was seen before the watch began',
      /revision 5 after 5/,
      [watch({ 5: { a: '1' } }, { after: 5 })],
      [],
    ],
    ['a write at another revision', /saw nothing at revision 5/, [watch({ 4: { a: '1' } })], [put]],
    [
      'a put that was done twice',
      /at 5 and at 8/,
      [watch({ ...right, 8: { a: '1' } })],
      operations,
    ],
    [
      'a put that was refused',
      /what was put by/,
      [watch({ 5: { a: '1' } })],
      [{ ...put, index: undefined, outcome: 'refused', ifRevision: 0, found: 3 }],
    ],
    [
      'a put that no client has done',
      /no client has done that/,
      [watch({ 5: { a: '1' }, 6: { a: '3' } })],
      [put],
    ],
    [
      'a get that missed a change',
      /saw del a at revision 7/,
      [watch(right)],
      [...operations, read('a', '1', 5, 8)],
    ],
    [
      'a get that knew the future',
      /saw no change/,
      [watch(right)],
      [...operations, read('a', '1', 5, 4)],
    ],
  ];

  it('reports an initial state that lacks a key or has an old value', () => {
    const told = (state: SeenByWatch['state']) => {
      const all = [put, read('a', '1', 5, 6)];
      return watchProblems([watch({}, { after: 6, state })], all).join();
    };
    expect(told([])).toMatch(/saw no change/);
    expect(told([{ key: 'a', value: '0', revision: 4 }])).toMatch(/saw put a 0 at revision 4/);
    expect(told([{ key: 'a', value: '1', revision: 5 }])).toBe('');
  });

  it.each(wrong)('reports %s', (_, problem, watches, all) => {
    expect(watchProblems(watches, all).join('\n')).toMatch(problem);
  });
});
