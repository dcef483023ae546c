import { expect, it } from 'vitest';
import { bestOf, type Candidate } from '../../src/cluster/leader/ranking.js';

const WORST = {
  isAble: false,
  isSlow: true,
  isChosen: false,
  priority: 0,
  isMaster: false,
  isLeader: false,
};
const MERITS: readonly Partial<Candidate>[] = [
  { isAble: true },
  { isSlow: false },
  { isChosen: true },
  { priority: 1 },
  { isMaster: true },
  { isLeader: true },
];

it.each(MERITS)('%o counts for more than all later merits together', (merit) => {
  const one = { ...WORST, id: 1, ...merit };
  const other = Object.assign({ ...WORST, id: 2 }, ...MERITS.slice(MERITS.indexOf(merit) + 1));
  expect([bestOf([one, other]), bestOf([other, one])]).toEqual([one, one]);
});

it('takes the first of equal candidates', () => {
  expect(bestOf([3, 1, 2].map((id) => ({ ...WORST, id })))?.id).toBe(3);
});
