// @module-tag long

import { toBytes } from '@dle/common';
import { lostDataStates, RaftLog } from '@dle/raft';
import { LogStore } from '@dle/storage';
import { EntryBatchBuilder } from '@dle/storage/internal';
import { describe, expect, it } from 'vitest';
import {
  finishStoreReset,
  resetStore,
  resumeStoreReset,
  scheduleStoreReset,
} from '../../src/cluster/data/store-reset.js';
import { diskOf } from '../support/disk.js';

const DIRECTORY = '/node';
const OPTIONS = { replicated: true, segmentSize: 4_096 };
const CEILING = 1_000;
const IN_TIME = Number.POSITIVE_INFINITY;
const STATES = lostDataStates(new Map([['cluster', toBytes('c')]]), CEILING);

/** Creates a store with one value. Returns its id. */
async function damagedStore(disk: ReturnType<typeof diskOf>, value = 'value'): Promise<string> {
  const store = await LogStore.open(DIRECTORY, OPTIONS, disk);
  const builder = new EntryBatchBuilder(1, 1);
  builder.put(toBytes('key'), toBytes(value));
  builder.endEntry();
  store.log.append(builder.finish());
  await store.flush();
  const { storeId } = store.log;
  await store.close();
  return storeId;
}

describe('a store reset', () => {
  it('keeps the identity of the node, even if the machine crashes at any point', async () => {
    let crashes = 0;
    for (let at = 1, over = false; !over; at++) {
      const disk = diskOf(at);
      const storeId = await damagedStore(disk);
      const names = await disk.vfs.list(DIRECTORY);
      const files = names.filter((name) => !name.startsWith('lock')).sort();
      const kind = at % 2 === 0 ? 'killAtOperation' : 'crashAtOperation';
      disk.vfs.plan({ [kind]: at });
      const fresh = { storeId, states: STATES };
      await resetStore(disk, DIRECTORY, fresh, 'it rots', IN_TIME).catch(() => undefined);
      over = !disk.vfs.down;
      if (!over) crashes++;
      disk.vfs.restart();
      const damage = await resumeStoreReset(disk, DIRECTORY);
      const store = await LogStore.open(DIRECTORY, OPTIONS, disk);
      expect(store.log.storeId).toBe(storeId);
      if (damage === undefined) {
        // The reset was not recorded, so the old store is complete.
        expect(over).toBe(false);
        expect(store.log.lastIndex).toBe(1);
      } else {
        expect(damage).toBe('it rots');
        expect(store.log.lastIndex).toBe(0);
        expect(store.log.localStates()).toEqual(STATES);
        const { term, vote, lostData } = await new RaftLog(store).recover();
        expect({ vote, lostData }).toEqual({ vote: 0, lostData: true });
        expect(term).toBeGreaterThan(CEILING);
        // All files are there, whichever had been moved at the crash.
        const aside = disk.vfs.paths.filter((path) => path.includes('/damaged/'));
        expect(aside.map((path) => path.split('/').at(-1)).sort()).toEqual(files);
      }
      await store.close();
      await finishStoreReset(disk.vfs, DIRECTORY);
      expect(disk.vfs.paths.filter((path) => /damaged|repair$/.test(path))).toEqual([]);
      expect(await resumeStoreReset(disk, DIRECTORY)).toBeUndefined();
    }
    expect(crashes).toBeGreaterThan(20);
  });

  it('does nothing after the permit has expired', async () => {
    const disk = diskOf(1);
    const storeId = await damagedStore(disk);
    const before = [...disk.vfs.paths];
    const late = disk.clock.now() - 1;
    const fresh = { storeId, states: STATES };
    expect(await resetStore(disk, DIRECTORY, fresh, 'it rots', late)).toBe(false);
    expect(disk.vfs.paths).toEqual(before);
  });

  it('does not happen later if it could not be recorded', async () => {
    for (let failFlush = 1; ; failFlush++) {
      const disk = diskOf(1);
      const storeId = await damagedStore(disk);
      disk.vfs.plan({ failFlush });
      const fresh = { storeId, states: STATES };
      const isDecided = await scheduleStoreReset(disk, DIRECTORY, fresh, 'it rots', IN_TIME).catch(
        () => false,
      );
      disk.vfs.plan({});
      expect(await resumeStoreReset(disk, DIRECTORY)).toBe(isDecided ? 'it rots' : undefined);
      if (isDecided) return expect(failFlush).toBeGreaterThan(2);
    }
  });

  it('continues if it is recorded already, even if it cannot be recorded again', async () => {
    const disk = diskOf(1);
    const storeId = await damagedStore(disk);
    const fresh = { storeId, states: STATES };
    const decide = (until: number) => scheduleStoreReset(disk, DIRECTORY, fresh, 'it rots', until);
    expect(await decide(IN_TIME)).toBe(true);
    disk.vfs.plan({ failFlush: 1 });
    // Some files may already have been moved.
    expect(await decide(disk.clock.now() - 1)).toBe(true);
    disk.vfs.plan({});
    expect(await resumeStoreReset(disk, DIRECTORY)).toBe('it rots');
  });

  it('keeps the damaged files of the first reset if the node is damaged again before it has caught up', async () => {
    const disk = diskOf(1);
    const storeId = await damagedStore(disk);
    await resetStore(disk, DIRECTORY, { storeId, states: STATES }, 'it rots', IN_TIME);
    const aside = disk.vfs.paths.filter((path) => path.includes('/damaged/'));
    await resetStore(disk, DIRECTORY, { storeId, states: STATES }, 'again', IN_TIME);
    expect(disk.vfs.paths.filter((path) => path.includes('/damaged/'))).toEqual(aside);
    expect(await resumeStoreReset(disk, DIRECTORY)).toBe('again');
  });

  it('deletes the damaged files if the disk is full', async () => {
    const disk = diskOf(1);
    const storeId = await damagedStore(disk, 'x'.repeat(5 * 1024 ** 2));
    const { vfs } = disk;
    vfs.capacityBytes = vfs.usedBytes + 10_000;
    const fresh = { storeId, states: STATES };
    expect(await resetStore(disk, DIRECTORY, fresh, 'it rots', IN_TIME)).toBe(true);
    expect(vfs.paths.filter((path) => path.includes('/damaged/'))).toEqual([]);
    const store = await LogStore.open(DIRECTORY, OPTIONS, disk);
    expect(store.log.localStates()).toEqual(STATES);
    await store.close();
  });
});
