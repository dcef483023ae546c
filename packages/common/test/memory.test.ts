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
  [128, 64, 32, 32],
  [24_000, 560, 256, 136],
])('with %i MiB and a heap of %i, a limit of 256 MiB is %i, or %i on the heap', (...given) => {
  const [mib, heapMib, ofBuffers, ofHeap] = given;
  const scale = scaleOf(mib, heapMib);
  expect([scale.ofBuffers(FULL) / MIB, scale.ofHeap(FULL) / MIB]).toEqual([ofBuffers, ofHeap]);
});

it('says what lifts a limit only if that was lowered', () => {
  expect(scaleOf(4_096, 2_048).advice(FULL, FULL)).toBe('');
  expect(scaleOf(512, 259).advice(1, FULL)).toMatch(/has 512 MiB of memory.* with 1920 MiB/);
  expect(scaleOf(4_096, 259).advice(1, FULL)).toMatch(/--max-old-space-size.* with 960 MiB/);
});
