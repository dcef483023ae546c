import { rounds } from '@dle/common/testing';
import type { Vfs } from '@dle/storage/internal';
import { type MemVfs, overrideVfs, withFlush } from '@dle/storage/testing';
import { describe, expect, it } from 'vitest';
import { Coverage, type SimEvent } from '../src/checks/coverage.js';
import { planOf } from '../src/seed-plan.js';
import { runSeed, runSeeds, type SeedReport } from '../src/seed-report.js';
import { shrink } from '../src/shrink.js';
import { simulate } from '../src/simulation.js';

/** At least enough seeds for several occurrences of each fault. */
const SEEDS = Math.max(60, rounds(12));
const LONG = { tags: 'long', timeout: 1_200_000 };
/** Seeds that are likely to meet the faults `splitVoters` and `flipBits`. */
const SEEDS_WITH_RARER_FAULTS = [71, 115];
/** The limit for further seeds in search of one fault. */
const MAX_FURTHER_SEEDS = 60;

/**
 * Returns further seeds whose plans have the fault `event`. Whether a run completes that fault
 * changes with each change of the product, so a fixed seed would not do.
 */
function seedsWith(event: SimEvent): number[] {
  const isPlanned = (seed: number): boolean =>
    planOf(seed).faults.some((one) => `fault: ${one}` === event);
  const further = Array.from({ length: 2_000 }, (_, at) => SEEDS + 1 + at);
  return further.filter(isPlanned).slice(0, MAX_FURTHER_SEEDS);
}

/** Whether any selection of so few seeds should meet the event. */
function isCommon(event: SimEvent): boolean {
  return (event.startsWith('fault: ') && event !== RARE) || COMMON.includes(event);
}

/** Only one of 25 seeds completes all steps of this scenario. */
const RARE: SimEvent = 'fault: overwriteEntries';

const COMMON: readonly SimEvent[] = [
  'crashed in an operation',
  'killed in an operation',
  'leadership transferred',
  'member added',
  'leader replaced',
  'several leaders at once',
  'states compared',
  'put acknowledged',
  'put of unknown outcome',
  'del acknowledged',
  'get answered',
  'dump compared',
  'call done',
  'call refused',
  'session opened',
  'lock granted',
  'watch event',
  'live map read',
  'redis: command answered',
  'redis: command of unknown outcome',
  'redis: collection compared',
  'redis: element delivered',
];

describe('a simulated cluster', () => {
  // The next test has these seeds too. The second one has Redis clients.
  it.each([3, 6])('violates no invariant with seed %i', async (seed) => {
    expect((await runSeed(seed, {})).failure?.message).toBeUndefined();
  });

  it('violates no invariant under faults, and settles without them', LONG, async () => {
    const coverage = new Coverage();
    const failures: string[] = [];
    const note = ({ counts, failure }: SeedReport): void => {
      coverage.add(counts);
      if (failure !== undefined) failures.push(failure.message);
    };
    await runSeeds(1, SEEDS, {}, note);
    for (const seed of SEEDS_WITH_RARER_FAULTS) note(await runSeed(seed, {}));
    const wanted = [...coverage.counts.keys()].filter(isCommon);
    const isMissing = (event: SimEvent): boolean => coverage.counts.get(event) === 0;
    for (const event of wanted.filter(isMissing)) {
      for (const seed of seedsWith(event)) {
        if (!isMissing(event)) break;
        note(await runSeed(seed, {}));
      }
    }
    expect(failures).toEqual([]);
    expect(wanted.filter(isMissing)).toEqual([]);
  });

  it('leaves no gap and runs nothing late for clients that give up', LONG, async () => {
    const coverage = new Coverage();
    const missing = (): SimEvent[] =>
      [...coverage.counts].flatMap(([event, times]) =>
        event.includes('patient: ') && times === 0 ? [event] : [],
      );
    for (let seed = 1; seed <= SEEDS && (seed <= 10 || missing().length > 0); seed++) {
      const { failure, counts } = await runSeed(seed, { redis: 'impatient' });
      expect(failure?.message).toBeUndefined();
      coverage.add(counts);
    }
    expect(missing()).toEqual([]);
  });

  it('moves nothing in healthy but uneven clusters', LONG, async () => {
    for (let seed = 1; seed <= 12; seed++) {
      expect((await runSeed(seed, { redis: 'calm' })).failure?.message).toBeUndefined();
    }
  });

  it('has the same history for the same seed, and a different one for another', LONG, async () => {
    const options = { events: 700 };
    for (const seed of [3, 4, 5, 6]) {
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
