import { expect, it } from 'vitest';
import { sizeText, trendText } from '../page/format.js';

it('a size has at most three digits', () => {
  const sizes = [999, 9_960, 999_999, 75e9, 2e12];
  expect(sizes.map(sizeText)).toEqual(['999 B', '10 KB', '1.0 MB', '75 GB', '2.0 TB']);
});

/** The text for a disk of 10 GB, of which `used(minute)` megabytes are taken. */
function trendOf(minutes: number, used: (minute: number) => number): string {
  const history = Array.from({ length: minutes + 1 }, (_, minute) => 10e9 - 1e6 * used(minute));
  return trendText(history, minutes * 60_000);
}

it('says when a disk will be full', () => {
  const text = '6.0 GB less an hour: full in 40 min 0 s at this rate';
  expect(trendOf(60, (minute) => 100 * minute)).toBe(text);
  // Neither first allocations nor an earlier quiet time change the rate.
  expect(trendOf(30, (minute) => (minute && 3_000) + 100 * minute)).toBe(text);
  expect(trendOf(60, (minute) => 4_500 + 100 * Math.max(0, minute - 45))).toBe(text);
  // A slow log takes one segment at a time.
  expect(trendOf(60, (minute) => 64 * Math.floor(minute / 10))).toContain('384 MB less an hour');
});

it.each<[string, number, (minute: number) => number]>([
  ['the first allocations of a node', 20, (minute) => Math.min(72, 15 * minute)],
  ['a compaction that is running', 60, (minute) => 500 * Math.max(0, minute - 57)],
  ['compactions that free what was written', 59, (minute) => 50 * (minute % 20)],
  ['one large file', 60, (minute) => (minute < 50 ? 0 : 2_000)],
  ['space that is freed', 60, (minute) => -minute],
  ['a disk that lasts for months', 60, (minute) => minute / 100],
])('takes %s for no trend', (_, minutes, used) => {
  expect(trendOf(minutes, used)).toBe(`not filling up in the last ${minutes} min`);
});

it('sees no trend in the first minutes after a start', () => {
  expect(trendOf(5, (minute) => 15 * minute)).toBe('too early for a trend');
});
