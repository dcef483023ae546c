import { expect, it } from 'vitest';
import { TransferWindow } from '../src/transfer-window.js';

/** Returns the sizes of a window on a link that takes `partMs` to carry a part. */
function sizesOn(roundTripMs: number, partMs: number): number[] {
  const window = new TransferWindow();
  return Array.from({ length: 50 }, () => {
    window.answered(Math.max(roundTripMs + partMs, window.size * partMs));
    return window.size;
  });
}

it.each([1, 60, 400])('the window opens on a fast link with a round trip of %i ms', (ms) => {
  expect(sizesOn(ms, 8).at(-1)).toBe(8);
});

it('the window stays open if a busy node delays the answers', () => {
  const window = new TransferWindow();
  for (let count = 0; count < 20; count++) window.answered(count === 0 ? 1 : 600);
  expect(window.size).toBe(8);
});

it('the window stays small on a slow link', () => {
  expect(Math.max(...sizesOn(1, 3_000))).toBe(2);
  expect(Math.max(...sizesOn(1, 300))).toBeLessThanOrEqual(4);
});
