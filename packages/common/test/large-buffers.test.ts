import { expect, it } from 'vitest';
import { releaseLarge, takeLarge } from '../src/large-buffers.js';

it('keeps only 4 MiB of released buffers', () => {
  const takeMany = () => Array.from({ length: 40 }, () => takeLarge(256 * 1024)!);
  const first = takeMany();
  first.forEach(releaseLarge);
  const released = new Set(first.map(({ buffer }) => buffer));
  expect(takeMany().filter(({ buffer }) => released.has(buffer))).toHaveLength(16);
});
