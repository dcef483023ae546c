import { MemoryScale } from '@dle/common/internal';
import { expect, it } from 'vitest';
import { StepShares } from '../src/port/step-shares.js';

const MIB = 1024 * 1024;

/** The steps that a single connection may have in flight on a node with so much memory. */
function shareWith(mib: number): number {
  return new StepShares(new MemoryScale({ bytes: mib * MIB, heapBytes: (mib * MIB) / 2 })).share;
}

it('gives a connection 2,048 steps on the smallest node, and 65,536 with 2 GiB', () => {
  expect([256, 400, 512, 2_048].map(shareWith)).toEqual([2_048, 2_048, 8_192, 65_536]);
});

it('never gives a connection fewer steps on a node with more memory', () => {
  const shares = Array.from({ length: 2_048 }, (_, more) => shareWith(256 + more));
  expect(shares).toEqual(shares.toSorted((one, other) => one - other));
});
