import { describe, expect, it } from 'vitest';
import { hasDeadline, hasExpired, hasHadDeadline } from '../src/checks/deadlines.js';
import { DumpPages } from '../src/checks/dump-pages.js';
import type { Ledger } from '../src/checks/ledger.js';
import { systemKey } from '../src/checks/system-records.js';
import { ledgerOf, lifetime, put, stamp, times } from './ledgers.js';

const lifetimeOf = (...parts: Uint8Array[]) => ({
  key: systemKey('lifetime', 'k'),
  value: Buffer.concat(parts),
});
const touch = (due: number) => lifetimeOf(Buffer.of(64 + 8), times(due), Buffer.alloc(9));

/** Returns the indexes after which `test` holds for the key `k`. */
function indexesWith(test: typeof hasExpired, { entries }: Ledger): number[] {
  return entries.map(({ index }) => index).filter((index) => test(entries, 'k', index));
}

describe('a key in the ledger', () => {
  it('has expired from the stamp that reaches its deadline until the next put', () => {
    const ledger = ledgerOf([put('k'), lifetime('k', 100)], [stamp(99)], [stamp(100)], [put('k')]);
    expect(indexesWith(hasDeadline, ledger)).toEqual([1, 2, 3]);
    expect(indexesWith(hasExpired, ledger)).toEqual([3]);
    expect(indexesWith(hasHadDeadline, ledger)).toEqual([1, 2, 3]);
  });

  it('has the deadline of its last touch', () => {
    const ledger = ledgerOf([put('k')], [touch(50)], [touch(100)], [stamp(50)], [stamp(100)]);
    expect(indexesWith(hasDeadline, ledger)).toEqual([2, 3, 4, 5]);
    expect(indexesWith(hasExpired, ledger)).toEqual([5]);
    expect(indexesWith(hasHadDeadline, ledger)).toEqual([1, 2, 3, 4, 5]);
  });

  it('expires by the real-time clock if a Redis client has set the deadline', () => {
    const expiry = lifetimeOf(times(100, 0), Buffer.of(1));
    const ledger = ledgerOf([put('k'), expiry], [stamp(100, 99)], [stamp(100, 100)]);
    expect(indexesWith(hasExpired, ledger)).toEqual([3]);
  });

  it('has no deadline if it belongs to a session', () => {
    const ledger = ledgerOf([put('k'), lifetimeOf(Buffer.alloc(12))], [stamp(100)]);
    expect(indexesWith(hasDeadline, ledger)).toEqual([]);
  });
});

describe('a dump that leaves out a key', () => {
  const problemOf = (ledger: Ledger, isStale: boolean) =>
    new DumpPages(ledger, { least: () => 0, maxBytes: 100, isStale }).add({
      index: ledger.index,
      count: 0,
      pairs: new Uint8Array(),
    });
  const expiring = (now: number) => ledgerOf([put('k'), lifetime('k', 100)], [stamp(now)]);

  it('is right only if the key has expired', () => {
    expect(problemOf(expiring(100), false)).toBeUndefined();
    expect(problemOf(expiring(99), false)).toBe('missing: k at 2');
  });

  it('is right at the level stale if the key has a time to live', () => {
    expect(problemOf(expiring(99), true)).toBeUndefined();
    expect(problemOf(ledgerOf([put('k')]), true)).toBe('missing: k at 1');
  });
});
