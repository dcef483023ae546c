import { turns } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import type { CompactionOptions, LogStore } from '../../src/index.js';
import { keyOf } from '../support/compacting.js';
import { Machine } from '../support/logs.js';
import { openStore, textOf } from '../support/stores.js';

const KEYS = 100;

async function open(machine: Machine, compaction: CompactionOptions): Promise<LogStore> {
  return openStore(machine, { durability: 'none', compaction });
}

async function overwrite(store: LogStore, times: number, keys: number = KEYS): Promise<void> {
  for (let time = 1; time <= times; time++) {
    const value = `${time}`.padEnd(60, '.');
    await Promise.all(Array.from({ length: keys }, (_, n) => store.put(keyOf(n), value)));
  }
  await store.flush();
}

/** Lets time pass in steps until `isDone`. Returns the elapsed time. */
async function passUntil({ clock }: Machine, stepMs: number, isDone: () => boolean) {
  for (let passed = 0; passed < 600_000; passed += stepMs) {
    if (isDone()) return passed;
    clock.pass(stepMs);
    await turns(80);
  }
  throw new Error('it never comes to an end');
}

describe('automatic compaction', () => {
  it('frees the space of overwritten records, and then stops', async () => {
    const machine = new Machine();
    const store = await open(machine, { bytesPerSecond: 0 });
    await overwrite(store, 8);
    const { bytes } = store.stats();
    await passUntil(machine, 1_000, () => store.stats().bytes < bytes / 3);
    for (let n = 0; n < KEYS; n++)
      expect(textOf(store.getSync(keyOf(n)))).toBe('8'.padEnd(60, '.'));
    const seen: object[] = [];
    for (let time = 0; time < 10; time++) {
      machine.clock.pass(10_000);
      await turns(80);
      seen.push(store.stats().compaction);
    }
    expect(seen[9]).toEqual(seen[5]);
    expect(store.stats().bytes).toBeLessThan(store.stats().liveBytes * 2);
    await store.close();
  });

  it('settles into a few sorted runs, after which reads start no job and no timer runs', async () => {
    const machine = new Machine();
    const compaction = { bytesPerSecond: 0 };
    const store = await openStore(machine, { compaction, scrub: { automatic: false } });
    for (let from = 0; from < 10 * KEYS; from += KEYS / 2) {
      const keys = Array.from({ length: KEYS / 2 }, (_, n) => keyOf(((from + n) * 7) % 1_000));
      await Promise.all(keys.map((key) => store.put(key, key.padEnd(60, '.'))));
      await passUntil(machine, 300, () => machine.clock.delays.length === 0);
    }
    const { sortedRuns, compaction: settled } = store.stats();
    expect([sortedRuns <= 4, (await machine.segments()).length]).toEqual([true, 1]);
    for (let read = 0; read < 1_000; read++) {
      const [first] = await store.keys({ gte: keyOf(read), limit: 1 }).all();
      expect(textOf(first)).toBe(keyOf(read));
    }
    expect([store.stats().compaction, machine.clock.delays.length]).toEqual([settled, 0]);
    await store.close();
  });

  it('continues after a restart, also in a store that was never compacted', async () => {
    const machine = new Machine();
    const old = await open(machine, { automatic: false });
    await overwrite(old, 8);
    await old.close();
    expect(machine.vfs.paths.some((path) => path.endsWith('manifest'))).toBe(false);
    const store = await open(machine, { bytesPerSecond: 0 });
    const { bytes } = store.stats();
    await passUntil(machine, 1_000, () => store.stats().bytes < bytes / 3);
    expect(machine.vfs.paths.some((path) => path.endsWith('manifest'))).toBe(true);
    await store.close();
    const again = await open(machine, { automatic: false });
    expect(again.stats().keys).toBe(KEYS);
    await again.close();
  });

  it('can be switched off', async () => {
    const machine = new Machine();
    const store = await open(machine, { automatic: false });
    await overwrite(store, 8);
    for (let time = 0; time < 20; time++) {
      machine.clock.pass(10_000);
      await turns(40);
    }
    expect(store.stats().compaction).toMatchObject({ jobs: 0, bytesWritten: 0, bytesFreed: 0 });
    await store.close();
  });

  it('respects its rate limit', async () => {
    const machine = new Machine();
    const bytesPerSecond = 100_000;
    const store = await open(machine, { automatic: false, bytesPerSecond });
    // Enough keys for several steps.
    const keys = 9_000;
    await overwrite(store, 1, keys);
    let isDone = false;
    const compacting = store.compact().then(() => {
      isDone = true;
    });
    const passed = await passUntil(machine, 100, () => isDone);
    await compacting;
    const { compaction } = store.stats();
    const wantedMs = ((compaction.bytesRead + compaction.bytesWritten) / bytesPerSecond) * 1_000;
    // The job waits after each step except for the last one, which may be incomplete.
    const stepMs = (wantedMs * 2_048) / keys;
    expect(passed).toBeGreaterThan(wantedMs - 2 * stepMs);
    expect(passed).toBeLessThan(wantedMs + 2 * stepMs);
    await store.close();
  });

  it('gives way to compact(), which would rewrite its outputs anyway', async () => {
    const machine = new Machine();
    const keys = 9_000;
    const first = await open(machine, { automatic: false });
    await overwrite(first, 1, keys);
    // With all hint files there, the next job takes most of the store.
    await passUntil(machine, 100, () => first.stats().keyFiles.built >= first.stats().segments - 1);
    await first.close();
    const store = await open(machine, { bytesPerSecond: 100_000 });
    await passUntil(machine, 100, () => store.stats().isCompacting);
    let isDone = false;
    const compacting = store.compact().then(() => {
      isDone = true;
    });
    await passUntil(machine, 100, () => isDone);
    await compacting;
    const { liveBytes, compaction, sortedRuns } = store.stats();
    expect(compaction).toMatchObject({ jobs: 1, failed: 0 });
    expect(compaction.bytesWritten).toBeLessThan(liveBytes * 1.5);
    expect(sortedRuns).toBe(1);
    expect(await store.keys().all()).toHaveLength(keys);
    await store.close();
  });

  it('refuses an invalid rate limit', async () => {
    for (const bytesPerSecond of [-1, 0.5, Number.NaN]) {
      const opening = open(new Machine(), { bytesPerSecond });
      await expect(opening).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
    }
  });
});
