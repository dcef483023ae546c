import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import type { LogStore } from '../../src/index.js';
import { keyOf } from '../support/compacting.js';
import { Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const MIB = 1024 * 1024;
const NOISE = createHash('shake128', { outputLength: MIB }).digest();
const OPTIONS = { segmentSize: 16 * 1024 };

/** The clock of a machine stands still, so no timer starts a job. */
async function shortRun(machine: Machine, work: (store: LogStore) => Promise<unknown>) {
  const store = await openStore(machine, OPTIONS);
  await work(store);
  const { compaction } = store.stats();
  await store.close();
  await using after = await openStore(machine, { ...OPTIONS, readOnly: true });
  return { ...after.stats(), compaction };
}

function putAll(store: LogStore, from: number, count: number): Promise<unknown> {
  const value = (n: number): Uint8Array => NOISE.subarray(n * 200, n * 200 + 200);
  return Promise.all(Array.from({ length: count }, (_, n) => store.put(keyOf(from + n), value(n))));
}

it('the files of a store that only short programs overwrite follow its live data', async () => {
  const machine = new Machine();
  for (let run = 0; run < 40; run++) {
    const { bytes, liveBytes } = await shortRun(machine, async (store) => {
      await putAll(store, 0, 40);
      await store.put(`run ${run}`, 'done');
    });
    expect(bytes).toBeLessThan(2 * liveBytes + 3 * OPTIONS.segmentSize);
  }
});

it('a store to which short programs only add keeps few sources', async () => {
  const machine = new Machine();
  for (let run = 0; run < 40; run++) {
    const { sortedRuns } = await shortRun(machine, (store) => putAll(store, 50 * run, 50));
    expect(sortedRuns + (await machine.segments()).length).toBeLessThanOrEqual(10);
  }
});

it('a store that a short program has emptied keeps neither its puts nor its deletes', async () => {
  const machine = new Machine();
  await shortRun(machine, (store) => putAll(store, 0, 2_000));
  const { bytes } = await shortRun(machine, async (store) => {
    await Promise.all(Array.from({ length: 2_000 }, (_, n) => store.del(keyOf((n * 7) % 2_000))));
  });
  expect(bytes).toBeLessThan(2 * OPTIONS.segmentSize);
});

it('a program pays in proportion to its own writes, and one that only reads pays nothing', async () => {
  const machine = new Machine();
  const first = await openStore(machine, { ...OPTIONS, compaction: { automatic: false } });
  await putAll(first, 0, 3_000);
  await first.close();
  const { length } = await machine.segments();
  expect(await shortRun(machine, (store) => store.keys().all())).toMatchObject({ sortedRuns: 0 });
  await shortRun(machine, (store) => putAll(store, 3_000, 70));
  const rewritten = length - (await machine.segments()).length;
  expect([rewritten > 0, rewritten < length / 2]).toEqual([true, true]);
});

it('a program whose few deletes leave much garbage frees it at close', async () => {
  const machine = new Machine();
  await shortRun(machine, async (store) => {
    for (let n = 0; n < 100; n++) await store.put(keyOf(n), NOISE.subarray(n, n + 3_000));
    await store.compact();
  });
  const { bytes, liveBytes } = await shortRun(machine, async (store) => {
    for (let n = 0; n < 100; n++) if (n % 5 > 0) await store.del(keyOf(n));
  });
  expect(bytes).toBeLessThan(1.4 * liveBytes + 2 * OPTIONS.segmentSize);
});

it('deletes that are all that is left of a store do not stay in its active segment', async () => {
  const machine = new Machine();
  await shortRun(machine, async (store) => {
    await putAll(store, 0, 200);
    await store.compact();
    await Promise.all(Array.from({ length: 200 }, (_, n) => store.del(keyOf(n))));
  });
  const hasKey = (path: string) => Buffer.from(machine.vfs.contentOf(path)).includes(keyOf(199));
  expect(machine.vfs.paths.filter(hasKey)).toEqual([]);
});

it('programs that end without close pay with their writes', { tags: 'long' }, async () => {
  const machine = new Machine();
  for (let run = 0; run < 50; run++) {
    const store = await openStore(machine, { segmentSize: 2 * MIB });
    await Promise.all([store.put(`run ${run}`, 'done'), store.put('large', NOISE)]);
    expect(store.stats().bytes).toBeLessThan(26 * MIB);
    machine.vfs.kill();
    machine.vfs.restart();
  }
});
