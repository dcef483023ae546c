import { rounds, testSeeds } from '@dle/common/test-support';
import type { Vfs } from '@dle/storage/internal';
import { overrideVfs, withFlush } from '@dle/storage/test-support';
import type { MemVfs } from '@dle/storage/testing';
import { describe, expect, it } from 'vitest';
import { runSeed } from '../src/seed-report.js';
import { shrink } from '../src/shrink.js';
import { simulate } from '../src/simulation.js';

/** The most seeds in search of a failure. */
const SEEDS = 60;
const LONG = { tags: 'long', timeout: 1_200_000 };
const RELEASE = { ...LONG, tags: 'release' };

describe('a simulated cluster', () => {
  // The second seed has Redis clients.
  it.each([3, 6])('violates no invariant with seed %i', async (seed) => {
    expect((await runSeed(seed, {})).failure?.message).toBeUndefined();
  });

  it('accepts a map without an expired key, and the rest of a partial call', RELEASE, async () => {
    expect((await runSeed(41_770_025, {})).failure?.message).toBeUndefined();
    expect((await runSeed(41_770_001, { redis: 'impatient' })).failure?.message).toBeUndefined();
  });

  it('has the same history for the same seed, and a different one for another', LONG, async () => {
    const options = { events: 700 };
    // Seed 6 has Redis clients.
    for (const seed of testSeeds(rounds(1), 6)) {
      const lines: string[] = [];
      const trace = (line: string): void => void lines.push(line);
      const first = await simulate(seed, { ...options, trace });
      const { length } = lines;
      const second = await simulate(seed, { ...options, trace });
      expect(lines.slice(length)).toEqual(lines.slice(0, length));
      expect(second.hash).toBe(first.hash);
      expect(second.events).toBe(first.events);
      expect((await simulate(seed + 10, options)).hash).not.toBe(first.hash);
    }
  });

  it('fails if disks lose flushed data', async () => {
    const forgets = (vfs: MemVfs): Vfs =>
      overrideVfs(vfs, {}, (file) => withFlush(file, async () => {}));
    expect(await firstFailure(forgets)).toMatch(/^seed \d+: /);
  }, 120_000);

  it('can be shrunk to fewer events and faults after a failure', LONG, async () => {
    const forgets = (vfs: MemVfs): Vfs =>
      overrideVfs(vfs, {}, (file) => withFlush(file, async () => {}));
    const options = { wrapDisk: forgets, events: 700 };
    const mostEvents = 10_000;
    const shortened = async (seed: number) => {
      // Shorten only early failures, because their runs are quick.
      const long = await runSeed(seed, { ...options, mostEvents });
      if (long.failure === undefined || long.failure.events > mostEvents) return undefined;
      const shorter = await shrink(long.failure, options, 12);
      expect(shorter.failure.events).toBeLessThanOrEqual(long.failure.events);
      return { seed, ...shorter };
    };
    // Some failures need all faults.
    let seed = 1;
    let found = await shortened(seed);
    while (found === undefined || found.without.length === 0) found = await shortened(++seed);
    const { failure, prefix, without } = found;
    const again = await runSeed(found.seed, { ...options, prefix, without: new Set(without) });
    expect(again.failure).toEqual(failure);
  });

  it('fails if a flush never ends', async () => {
    const hangs = (vfs: MemVfs): Vfs =>
      overrideVfs(vfs, {}, (file) => withFlush(file, () => new Promise(() => {})));
    expect(await firstFailure(hangs)).toMatch(/^seed \d+: /);
  }, 120_000);
});

async function firstFailure(wrapDisk: (vfs: MemVfs) => Vfs): Promise<string | undefined> {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { failure } = await runSeed(seed, { wrapDisk, events: 700 });
    if (failure !== undefined) return failure.message;
  }
  return undefined;
}
