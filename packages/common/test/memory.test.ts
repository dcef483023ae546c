import { expect, it } from 'vitest';
import { MemoryScale } from '../src/memory.js';

const MIB = 1024 * 1024;
const FULL = 256 * MIB;
const scaleOf = (mib: number, heapMib: number) =>
  new MemoryScale({ bytes: mib * MIB, heapBytes: heapMib * MIB });

it.each([
  [24_000, 4_144, 256, 256],
  [1_950, 1_000, 256, 256],
  [1_024, 524, 116, 116],
  [512, 259, 36, 36],
  [384, 200, 24, 24],
  [256, 130, 16, 16],
  [128, 64, 16, 16],
  [24_000, 64, 256, 32],
  [24_000, 560, 256, 136],
])('with %i MiB and a heap of %i, a limit of 256 MiB is %i, or %i on the heap', (...given) => {
  const [mib, heapMib, ofBuffers, ofHeap] = given;
  const scale = scaleOf(mib, heapMib);
  expect([scale.ofBuffers(FULL) / MIB, scale.ofHeap(FULL) / MIB]).toEqual([ofBuffers, ofHeap]);
});

it('gives no advice if the limit was not lowered', () => {
  expect(scaleOf(4_096, 2_048).advice(FULL, FULL, 2 * FULL)).toBe('');
});

it.each([37, 100, 256])('names the least memory or heap with which %i MiB fit', (mib) => {
  const needs = (scale: MemoryScale, has: string): number => {
    const advice = scale.advice(scale.ofHeap(FULL), FULL, mib * MIB);
    expect(advice).toContain(has);
    return Number(/needs at least (\d+) MiB/.exec(advice)![1]);
  };
  const fits = (scale: MemoryScale): boolean => scale.ofHeap(FULL) >= mib * MIB;
  const memory = needs(scaleOf(512, 259), 'has 512 MiB of memory');
  expect([scaleOf(memory - 1, 4_096), scaleOf(memory, 4_096)].map(fits)).toEqual([false, true]);
  const heap = needs(scaleOf(4_096, 200), 'has a heap of 200 MiB (--max-old-space-size)');
  expect([scaleOf(4_096, heap - 1), scaleOf(4_096, heap)].map(fits)).toEqual([false, true]);
});

it('names no memory for a call that passes the full limit', () => {
  expect(scaleOf(512, 259).advice(36 * MIB, FULL, FULL + 1)).toBe(
    `. This node has 512 MiB of memory; the limit grows up to ${FULL} with 1920 MiB`,
  );
});
