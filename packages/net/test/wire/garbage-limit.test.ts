import v8 from 'node:v8';
import { afterEach, expect, it, vi } from 'vitest';
import { GarbageLimit } from '../../src/wire/garbage-limit.js';

const MIB = 1024 * 1024;

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

it('the buffers of an application cause no forced collection, and no change of a flag', () => {
  const [gc, setFlags] = [vi.fn(), vi.spyOn(v8, 'setFlagsFromString')];
  vi.stubGlobal('gc', gc);
  const limit = new GarbageLimit(MIB);
  const usual = v8.getHeapStatistics();
  for (const bytes of [0, 100 * MIB]) {
    vi.spyOn(v8, 'getHeapStatistics').mockReturnValue({ ...usual, external_memory: bytes });
    limit.pass(MIB);
  }
  expect([...gc.mock.calls, ...setFlags.mock.calls]).toEqual([]);
});
