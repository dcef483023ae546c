import { toBytes } from '@dle/common';
import { turns } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import type { LogStore } from '../../src/index.js';
import { keyOf } from '../support/compacting.js';
import { noise } from '../support/contents.js';
import { Machine } from '../support/logs.js';
import { expectReads } from '../support/read-forms.js';
import { crashStore, openStore } from '../support/stores.js';

const CAPACITY_BYTES = 500_000;
const OPTIONS = { segmentSize: 16_384 };
const MAX_TRIES = 1_000;
const FULL = expect.objectContaining({ code: 'DLE_DISK_FULL', retryable: true, effect: 'none' });

const contentOf = (n: number): Uint8Array => toBytes(`value ${n} `.padEnd((n * 37) % 1_000, '.'));

/**
 * Puts keys from the number `from` on until the disk is full. Returns the first key that was
 * refused.
 */
async function fill(store: LogStore, from: number = 0): Promise<number> {
  for (let n = from; ; n++) {
    try {
      await store.put(keyOf(n), contentOf(n));
    } catch (thrown) {
      expect(thrown).toEqual(FULL);
      return n;
    }
  }
}

/** Repeats `work` until it succeeds, while time passes. Returns how often it was refused. */
async function retrying(machine: Machine, work: () => Promise<void>): Promise<number> {
  for (let refused = 0; refused < MAX_TRIES; refused++) {
    try {
      await work();
      return refused;
    } catch (thrown) {
      expect(thrown).toEqual(FULL);
    }
    machine.clock.pass(100);
    await turns();
  }
  throw new Error('the disk stays full');
}

const inPlace = { copiesOnWrite: false };
const copies = { copiesOnWrite: true };

it.each([inPlace, copies])(
  'a store on a full disk frees space after deletes by itself, and loses nothing: %o',
  async (how) => {
    const machine = new Machine(1, { capacityBytes: CAPACITY_BYTES, ...how });
    const store = await openStore(machine, OPTIONS);
    const count = await fill(store);
    for (let n = 0; n < count; n += 2) await retrying(machine, () => store.del(keyOf(n)));
    let refused = 0;
    for (let n = 0; n < count / 2; n += 2) {
      refused += await retrying(machine, () => store.put(keyOf(n), contentOf(n)));
    }
    // The disk was full again in between, and has free space at the end.
    expect(refused).toBeGreaterThan(0);
    expect(store.stats().compaction.bytesFreed).toBeGreaterThan(0);

    const expectAll = async (opened: LogStore): Promise<void> => {
      for (let n = 0; n < count; n++) {
        const isThere = n % 2 === 1 || n < count / 2;
        await expectReads(opened, toBytes(keyOf(n)), isThere ? contentOf(n) : undefined);
      }
    };
    await expectAll(store);
    const again = await crashStore(machine, OPTIONS);
    await expectAll(again);
    expect((await again.verify()).damage).toEqual([]);
    await again.close();
  },
);

it('frees space also if it was closed without a reserve and the disk is filled at once', async () => {
  const machine = new Machine(1, { capacityBytes: CAPACITY_BYTES });
  const store = await openStore(machine, OPTIONS);
  const count = await fill(store);
  for (let n = 0; n < count; n += 2) await store.del(keyOf(n));
  await store.close();
  expect(machine.vfs.paths.some((path) => path.endsWith('/reserve'))).toBe(false);
  const again = await openStore(machine, OPTIONS);
  const filled = await fill(again);
  await retrying(machine, () => again.del(keyOf(1)));
  await retrying(machine, () => again.put(keyOf(0), contentOf(0)));
  for (let n = 3; n < count; n += 2) {
    await expectReads(again, toBytes(keyOf(n)), contentOf(n));
  }
  expect(filled).toBeLessThan(count);
  await again.close();
});

it('puts after a restart do not take what deletes have left of the reserve', async () => {
  const machine = new Machine(1);
  const store = await openStore(machine, OPTIONS);
  const count = 300;
  for (let n = 0; n < count; n++) await store.put(keyOf(n), noise(n, 500));
  await store.compact();
  await store.close();
  // The state after deletes have used their part of the reserve, and nothing could be freed.
  await machine.vfs.unlink(machine.vfs.paths.find((path) => path.endsWith('/reserve'))!);
  machine.vfs.capacityBytes = machine.vfs.usedBytes + 3.5 * OPTIONS.segmentSize;
  let next = count;
  const again = await openStore(machine, OPTIONS);
  for (let round = 0; round < 3; round++) {
    machine.clock.pass(2_000);
    do await turns();
    while (again.stats().isCompacting);
    await expect(async () => {
      for (; ; next++) await again.put(keyOf(next), noise(next, 500));
    }).rejects.toEqual(FULL);
  }
  for (let n = 0; n < count; n += 2) await retrying(machine, () => again.del(keyOf(n)));
  await retrying(machine, () => again.put(keyOf(0), contentOf(0)));
  await again.close();
});

it('a disk without space for the reserve can still be filled', async () => {
  const machine = new Machine(1, { capacityBytes: CAPACITY_BYTES });
  const store = await openStore(machine, OPTIONS);
  const count = await fill(store);
  await store.close();
  const reserve = machine.vfs.paths.find((path) => path.endsWith('/reserve'));
  if (reserve !== undefined) await machine.vfs.unlink(reserve);
  machine.vfs.capacityBytes = machine.vfs.usedBytes + 2 * OPTIONS.segmentSize;
  const again = await openStore(machine, OPTIONS);
  // All data is live, so compaction can free nothing.
  await retrying(machine, () => again.put(keyOf(count), contentOf(count)));
  await expectReads(again, toBytes(keyOf(count)), contentOf(count));
  await again.close();
});

it('on a copy-on-write file system, puts fail when other programs fill the disk, and the store continues', async () => {
  for (const count of [1, 20, 300]) {
    const machine = new Machine(count, copies);
    const store = await openStore(machine, { segmentSize: 65_536 });
    for (let n = 0; n < count; n++) await store.put(keyOf(n), contentOf(n));
    await turns();
    machine.vfs.capacityBytes = machine.vfs.usedBytes;
    const first = await fill(store, count);
    await expect(store.put('more', 'of it')).rejects.toEqual(FULL);
    expect(store.stats().poisoned).toBe(false);
    machine.vfs.capacityBytes = Number.POSITIVE_INFINITY;
    await retrying(machine, () => store.put('more', 'of it'));
    const again = await crashStore(machine);
    for (let n = 0; n < first; n++) expect(again.has(keyOf(n))).toBe(true);
    expect((await again.verify()).damage).toEqual([]);
    await again.close();
  }
});

it.each([
  { what: 'everything', range: {} },
  { what: 'a range', range: { gte: keyOf(20) } },
])('clear of $what works on a full disk and makes it usable again', async ({ range }) => {
  const machine = new Machine(1, { capacityBytes: CAPACITY_BYTES });
  const store = await openStore(machine, OPTIONS);
  const count = await fill(store);
  await retrying(machine, () => store.clear(range));
  for (let n = 20; n < count; n++) expect(store.has(keyOf(n))).toBe(false);
  for (let n = 20; n < count / 2; n++) {
    await retrying(machine, () => store.put(keyOf(n), contentOf(n)));
  }
  await store.close();
});
