import { expect, it } from 'vitest';
import { LogStore } from '../../src/index.js';
import { batchOf, DIRECTORY, Machine } from '../support/logs.js';
import { crashStore, openStore } from '../support/stores.js';

const REPLICATED = { replicated: true };

async function write(store: LogStore, index: number, bytes: number): Promise<void> {
  store.log.append(batchOf(index, 1, `value ${index}`.padEnd(bytes)));
  store.log.setCommit(index);
  await store.flush();
  store.apply(index);
}

it('a segment whose first flush has failed keeps its size after recovery and a crash', async () => {
  const machine = new Machine();
  const store = await openStore(machine, REPLICATED);
  await write(store, 1, 3_000);
  machine.vfs.unflushable = (path) => path.endsWith('2.segment');
  await expect(write(store, 2, 2_000)).rejects.toMatchObject({ code: 'DLE_STORAGE_POISONED' });
  await store.close();
  machine.vfs.unflushable = undefined;
  const recovered = await openStore(machine, REPLICATED);
  expect(recovered.log.lastIndex).toBe(2);
  await recovered.close();
  const [, second] = await machine.segments();
  const size = machine.vfs.sizeOf(second!);
  machine.vfs.restart();
  expect(machine.vfs.sizeOf(second!)).toBe(size);
});

it('a hint file is created again if its segment has lost allocated space', async () => {
  const machine = new Machine();
  const store = await openStore(machine, REPLICATED);
  for (const index of [1, 2, 3]) await write(store, index, 3_000);
  await store.close();
  const [first] = await machine.segments();
  machine.vfs.damage(first!, machine.vfs.contentOf(first!).subarray(0, 3_584));
  await using again = await crashStore(machine, REPLICATED);
  expect((await again.verify()).damage).toEqual([]);
  expect(again.stats().keyFiles).toMatchObject({ built: 1, loaded: 1 });
});

it('the hint files above the floor are loaded before the first range scan', async () => {
  const machine = new Machine();
  const store = await openStore(machine, REPLICATED);
  for (let index = 1; index <= 20; index++) await write(store, index, 3_000);
  await store.close();
  await using again = await crashStore(machine, REPLICATED);
  expect(again.stats().keyFiles).toMatchObject({ built: 0, loaded: 19 });
});

/** Returns the number of segments that 48 MiB fill at this speed. */
async function segmentsAt(msPerMib: number): Promise<number> {
  const machine = new Machine();
  await using store = await LogStore.open(DIRECTORY, REPLICATED, machine);
  for (let index = 1; index <= 192; index++) {
    machine.clock.pass(msPerMib / 4);
    await write(store, index, 256 * 1024 - 200);
  }
  return store.stats().segments;
}

it('a log that grows fast has fewer and larger segments', async () => {
  expect(await segmentsAt(2_000)).toBeGreaterThanOrEqual(22);
  expect(await segmentsAt(20)).toBeLessThanOrEqual(9);
});
