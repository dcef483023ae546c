import { expect, it, onTestFinished, vi } from 'vitest';
import { residentBytes } from '../src/memory.js';

it('the resident memory is known without /proc', () => {
  const rss = vi.spyOn(process.memoryUsage, 'rss').mockImplementation(() => {
    throw new Error('ENOENT: no such file or directory, uv_resident_set_memory');
  });
  onTestFinished(() => rss.mockRestore());
  expect(residentBytes()).toBeGreaterThan(0);
});
