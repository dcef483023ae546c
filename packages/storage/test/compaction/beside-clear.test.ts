// @module-tag long
import { turns } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import type { LogStore } from '../../src/index.js';
import { keyOf } from '../support/compacting.js';
import { Machine } from '../support/logs.js';
import { crashStore, openStore, textOf } from '../support/stores.js';

const KEYS = 1_200;
/** Number of keys in a clear, and the distance between two clears. */
const [CLEARED, APART] = [10, 30];

async function filled(machine: Machine, bytesPerSecond: number): Promise<LogStore> {
  const store = await openStore(machine, { compaction: { automatic: false, bytesPerSecond } });
  for (let from = 0; from < KEYS; from += APART) {
    const keys = Array.from({ length: APART }, (_, n) => keyOf(from + n));
    await Promise.all(keys.map((key) => store.put(key, 'value'.padEnd(1_000))));
  }
  return store;
}

it('a clear does not wait for compact, also if that waits for its rate limit', async () => {
  const machine = new Machine();
  const store = await filled(machine, 1_000);
  const compacted = store.compact().catch((thrown: unknown) => thrown);
  while (!store.stats().isCompacting) await turns(1);
  // The clock stands still, so the job cannot end.
  await store.clear({ lt: keyOf(100) });
  expect(store.stats()).toMatchObject({ isCompacting: true, keys: KEYS - 100 });
  await Promise.all([store.close(), machine.clock.run(1_000)]);
  expect(await compacted).toMatchObject({ code: 'DLE_CLOSED' });
  await using again = await openStore(machine);
  expect(await again.count()).toBe(KEYS - 100);
});

it.each([0, 7, 20])('compact runs once beside clears that are %i turns apart', async (pause) => {
  const machine = new Machine();
  const store = await filled(machine, 0);
  const left = new Set(Array.from({ length: KEYS }, (_, n) => keyOf(n)));
  const { bytes } = store.stats();
  const compacted = store.compact();
  while (!store.stats().isCompacting) await turns(1);
  let clears = 0;
  for (; store.stats().isCompacting && clears < KEYS / APART; clears++) {
    // The clears hit keys before and behind the place where the job is.
    const from = (clears * 17 * APART) % KEYS;
    await store.clear({ gte: keyOf(from), lt: keyOf(from + CLEARED) });
    for (let n = 1; n < CLEARED; n++) left.delete(keyOf(from + n));
    await store.put(keyOf(from), 'again');
    expect(store.stats().keys).toBe(left.size);
    await turns(pause);
  }
  await compacted;
  expect(clears).toBeGreaterThan(2);
  expect(store.stats().compaction.bytesWritten).toBeLessThan(bytes);
  await using again = await crashStore(machine, { compaction: { bytesPerSecond: 0 } });
  expect((await again.keys().all()).map(textOf)).toEqual([...left]);
  await again.compact();
  expect(await again.count()).toBe(left.size);
});
