import { FencedFile, type FencedWrite, fencedProblems } from '@dle/harness';
import { describe, expect, it } from 'vitest';
import { type ExpiringPut, lifetimeProblem, type Observation } from './history/lifetimes.js';
import { type Transfer, transferProblems } from './history/transfers.js';

function put(
  began: number,
  ttlMs: ExpiringPut['ttlMs'],
  outcome: 'ok' | 'unknown' = 'ok',
): ExpiringPut {
  return { kind: 'put', began, ended: began + 10, ttlMs, outcome };
}

function observe(ended: number, isThere: boolean, ttlMs?: number): Observation {
  return { kind: 'observation', began: ended - 10, ended, isThere, ttlMs };
}

describe('the checker of times to live', () => {
  const good: [string, (ExpiringPut | Observation)[]][] = [
    ['a key that expires in time', [put(0, 100), observe(90, true), observe(101, false)]],
    ['a key that is there for longer', [put(0, 100), observe(900, true)]],
    ['a renewed key', [put(0, 100), put(80, 100), observe(170, true), observe(181, false)]],
    ['a put that keeps the time', [put(0, 100), put(80, 'keep'), observe(101, false)]],
    ['an unknown put of a shorter time', [put(0, 900), put(20, 50, 'unknown'), observe(80, false)]],
  ];
  const bad: [string, (ExpiringPut | Observation)[]][] = [
    ['a key that expires too early', [put(0, 100), observe(99, false)]],
    [
      'a renewed key that expires at its previous time',
      [put(0, 100), put(80, 100), observe(120, false)],
    ],
    [
      'a key that ends though it has no time any more',
      [put(0, 100), put(80, undefined), observe(500, false)],
    ],
    [
      'a key that expires before its time',
      [put(0, 100), observe(60, true, 90), observe(120, false)],
    ],
    ['a kept time to live that ends too early', [put(0, 100), put(10, 'keep'), observe(50, false)]],
  ];

  it.each(good)('accepts %s', (_, events) => {
    expect(lifetimeProblem('k', events)).toBeUndefined();
  });

  it.each(bad)('reports %s', (_, events) => {
    expect(lifetimeProblem('k', events)).toContain('too soon');
  });
});

describe('the checker of transfers', () => {
  const transfer = { name: '1', from: 'a', to: 'b', amount: 5 } as const;
  const check = (outcome: Transfer['outcome'], receipts: string[], a: number, b: number) => {
    const balances = new Map(Object.entries({ a, b }));
    return transferProblems([{ ...transfer, outcome }], new Set(receipts), balances).join();
  };

  it('accepts complete transfers and missing ones', () => {
    expect(check('ok', ['1'], -5, 5)).toBe('');
    expect(check('unknown', ['1'], -5, 5)).toBe('');
    expect(check('unknown', [], 0, 0)).toBe('');
    expect(check('failed', [], 0, 0)).toBe('');
  });

  it('reports lost, incomplete and repeated transfers, and failed ones that took effect', () => {
    expect(check('ok', [], 0, 0)).toContain('is lost');
    expect(check('ok', ['1'], -5, 0)).toContain('b has 0');
    expect(check('ok', ['1'], -10, 10)).toContain('a has -10');
    expect(check('repeated', ['1'], -5, 5)).toContain('done twice');
    expect(check('failed', ['1'], -5, 5)).toContain('failed, and was done');
  });
});

describe('the checker of writes under a lock', () => {
  const write = (token: number, before: string, name: string): FencedWrite => {
    return { token, before, name };
  };
  const all = (...names: string[]) => new Set(names);

  it('accepts writes whose holders have read the last write', () => {
    const writes = [write(3, '', 'a'), write(3, 'a', 'b'), write(7, 'b', 'c')];
    expect(fencedProblems(writes, all('a', 'b', 'c'), 'c')).toEqual([]);
    expect(fencedProblems(writes, all('a'), 'b')).toEqual([]);
    expect(fencedProblems([], all(), '')).toEqual([]);
  });

  it('reports a lost update, whether or not the replacing write was acknowledged', () => {
    const writes = [write(3, '', 'a'), write(7, '', 'b')];
    expect(fencedProblems(writes, all('a', 'b'), 'b').join()).toContain('is lost: a (in place');
    expect(fencedProblems(writes, all('a'), 'b').join()).toContain('is lost');
  });

  it('reports an acknowledged write that is missing at the end', () => {
    const writes = [write(3, '', 'a'), write(7, 'a', 'b')];
    expect(fencedProblems(writes, all('a', 'b'), 'a').join()).toContain('is lost: b');
    expect(fencedProblems(writes, all(), 'x').join()).toContain('no holder of the lock');
  });

  it('reports a write of an earlier holder', () => {
    const late = [write(7, '', 'a'), write(3, 'a', 'b')];
    expect(fencedProblems(late, all('a', 'b'), 'b').join()).toContain('an earlier holder');
  });

  it('has a file that refuses writes after it has seen a later token', () => {
    const file = new FencedFile();
    expect(file.read(3)).toBe('');
    expect(file.read(7)).toBe('');
    expect(file.write(write(3, '', 'a'))).toBe(false);
    expect(file.write(write(7, '', 'b'))).toBe(true);
    expect(file.read(3)).toBeUndefined();
    expect(file.read(7)).toBe('b');
  });
});
