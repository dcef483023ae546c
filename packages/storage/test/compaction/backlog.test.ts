// @module-tag long

import { turns } from '@dle/common/test-support';
import { expect, it, vi } from 'vitest';
import { CompactionBacklog } from '../../src/compaction/backlog.js';
import type { LogStore, LogStoreOptions } from '../../src/index.js';
import { backlogOf } from '../../src/internal.js';
import { fairPause } from '../../src/shared/fair-pause.js';
import { Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const MIB = 1024 * 1024;
const VALUE = new Uint8Array(MIB);

/** The clock of a machine stands still, so its store compacts only when writes wait for that. */
function open(options: LogStoreOptions = {}, machine = new Machine()): Promise<LogStore> {
  const compaction = { bytesPerSecond: 0 };
  return openStore(machine, { segmentSize: 2 * MIB, compaction, ...options });
}

/** Returns the largest size that the files have had, in MiB. */
async function write(store: LogStore, puts: number, keys = 1): Promise<number> {
  let most = 0;
  for (let put = 0; put < puts; put++) {
    await store.put(`key ${put % keys}`, VALUE);
    most = Math.max(most, store.stats().bytes / MIB);
  }
  return most;
}

it.each(['flush', 'none'] as const)(
  'a writer does not outrun compaction: %s',
  async (durability) => {
    await using store = await open({ durability });
    expect(await write(store, 30)).toBeLessThan(22);
  },
);

it('no write waits in a store that grows, or from which most has been deleted', async () => {
  await using store = await open();
  await write(store, 24, 24);
  await store.clear();
  await write(store, 4);
  expect(store.stats().compaction.bytesFreed).toBe(0);
});

it('no write waits for a compaction that is turned off', async () => {
  await using store = await open({ compaction: { automatic: false } });
  expect(await write(store, 24)).toBeGreaterThan(24);
});

it('writes go on if upkeep fails', async () => {
  const machine = new Machine();
  await using store = await open({}, machine);
  const rename = machine.vfs.rename.bind(machine.vfs);
  vi.spyOn(machine.vfs, 'rename').mockImplementation((from, to) =>
    to.endsWith('.directory') ? Promise.reject(new Error('no hint file')) : rename(from, to),
  );
  expect(await write(store, 20)).toBeGreaterThan(20);
});

it('writes that wait succeed when the store is closed', async () => {
  const store = await open();
  const writes = Array.from({ length: 24 }, () => store.put('key', VALUE));
  while (backlogOf(store).cleared === undefined) await turns(1);
  await store.close();
  await Promise.all(writes);
});

it('writes go on in step with a long job, and do not wait for its end', () => {
  const { clock } = new Machine();
  const sizes = { files: 0, live: 100 * MIB, retained: 0, segment: 4 * MIB };
  const backlog = new CompactionBacklog({
    clock,
    sizes: () => sizes,
    advance: () => new Promise(() => {}),
  });
  const waits: number[] = [];
  backlog.onWaited = (ms) => waits.push(ms);
  for (; waits.length < 3; sizes.files += sizes.segment) {
    for (backlog.check(); backlog.cleared !== undefined; backlog.examined(MIB)) clock.pass(1);
  }
  expect(waits).toEqual([12, 12, 12]);
});

it.each([
  [0, 100],
  [30, 10],
])('100 steps of upkeep between turns of %i ms take %i turns', async (turnMs, expected) => {
  let [now, count] = [0, 0];
  const defer = (callback: () => void): void => {
    now += turnMs;
    count++;
    callback();
  };
  const pause = fairPause({ now: () => now, defer, setTimer: () => () => {} });
  for (let step = 0; step < 100; step++, now++) await pause();
  expect(count).toBe(expected);
});
