import { expect, it } from 'vitest';
import { sizeText, trendText } from '../page/format.js';

it('a size has at most three digits', () => {
  const sizes = [999, 9_960, 999_999, 75e9, 2e12];
  expect(sizes.map(sizeText)).toEqual(['999 B', '10 KB', '1.0 MB', '75 GB', '2.0 TB']);
});

it('says when a disk will be full, unless that is far away or unknown', () => {
  expect(trendText([3e9, 2e9], 3_600_000)).toBe(
    '1.0 GB less in 60 min: full in 2 h 0 min at this rate',
  );
  expect(trendText([2e9, 3e9], 3_600_000)).toContain('not filling up');
  expect(trendText([2e9, 2e9 - 1], 3_600_000)).toContain('not filling up');
  expect(trendText([3e9, 2e9], 1_000)).toContain('too early');
});
