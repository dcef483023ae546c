import { expect, it } from 'vitest';
import { dropIdleLarge, releaseLarge, takeLarge } from '../src/large-buffers.js';

it('keeps only 4 MiB of released buffers', () => {
  const takeMany = () => Array.from({ length: 40 }, () => takeLarge(256 * 1024)!);
  const first = takeMany();
  first.forEach(releaseLarge);
  const released = new Set(first.map(({ buffer }) => buffer));
  expect(takeMany().filter(({ buffer }) => released.has(buffer))).toHaveLength(16);
});

it('gives up released buffers only when none is wanted for a whole period', () => {
  const reuse = (periods: number): boolean => {
    const bytes = takeLarge(900 * 1024)!;
    releaseLarge(bytes);
    for (let period = 0; period < periods; period++) dropIdleLarge();
    return takeLarge(900 * 1024)!.buffer === bytes.buffer;
  };
  expect([reuse(1), reuse(2)]).toEqual([true, false]);
});
