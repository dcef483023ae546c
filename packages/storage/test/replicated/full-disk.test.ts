import { SeededRandom, toBytes } from '@dle/common';
import { turns } from '@dle/common/test-support';
import { ManualClock } from '@dle/common/testing';
import { beforeEach, describe, expect, it } from 'vitest';
import { LogStore } from '../../src/index.js';
import { type EntryBatch, EntryBatchBuilder } from '../../src/internal.js';
import { MemVfs } from '../../src/testing/index.js';
import { DIRECTORY } from '../support/logs.js';

const KEYS = 200;
const SEGMENT_BYTES = 16_384;
const VALUE = new Uint8Array(200);
const TERM = 1;
const full = expect.objectContaining({ code: 'DLE_DISK_FULL', retryable: true, effect: 'none' });

let clock: ManualClock;
let vfs: MemVfs;
let store: LogStore;

const open = (random = new SeededRandom(5)): Promise<LogStore> =>
  LogStore.open(
    DIRECTORY,
    { replicated: true, segmentSize: SEGMENT_BYTES, tailCacheBytes: 0 },
    { vfs, clock, random },
  );

/** Lets time pass, so that background work of the store runs. */
async function pass(ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 100) {
    clock.pass(100);
    await turns(20);
  }
}

/** Appends and applies an entry with one record, as Raft does. */
async function write(key: number, isDelete: boolean): Promise<void> {
  const index = store.log.lastIndex + 1;
  const builder = new EntryBatchBuilder(index, TERM);
  if (isDelete) builder.delete(toBytes(`key ${key}`));
  else builder.put(toBytes(`key ${key}`), VALUE);
  builder.endEntry();
  const batch: EntryBatch = builder.finish();
  expect(batch.deletesOnly).toBe(isDelete);
  store.reserve(batch.bytes.length, isDelete ? 'vital' : 'ordinary');
  await store.log.whenFlushed(store.log.append(batch));
  store.log.setCommit(index);
  store.apply(index);
}

/** Allows compaction of all applied entries. */
const raiseFloor = () =>
  store.setFloor({ index: store.appliedIndex, term: TERM, state: new Uint8Array(0) });

/** Repeats `work` until the disk has space, while time passes and the floor goes up. */
async function untilSpace(work: () => Promise<void>): Promise<void> {
  for (let tries = 0; tries < 20; tries++) {
    try {
      return await work();
    } catch (thrown) {
      expect(thrown).toEqual(full);
    }
    await raiseFloor().catch((thrown: unknown) => expect(thrown).toEqual(full));
    await pass(5_000);
  }
  throw new Error('the disk stays full');
}

beforeEach(async () => {
  clock = new ManualClock();
  const random = new SeededRandom(5);
  vfs = new MemVfs({ random, clock });
  store = await open(random);
  for (let key = 0; key < KEYS; key++) await write(key, false);
  await raiseFloor();
  await pass(2_000);
  expect(vfs.paths.some((path) => path.endsWith('/reserve'))).toBe(true);
  vfs.capacityBytes = vfs.usedBytes + 4 * SEGMENT_BYTES;
  await expect(async () => {
    for (;;) await write(0, false);
  }).rejects.toEqual(full);
});

describe('a full disk', () => {
  it('accepts deletes, and after compaction puts again', async () => {
    let deleted = 0;
    await untilSpace(async () => {
      for (; deleted < KEYS / 2; deleted++) await write(2 * deleted + 1, true);
    });
    await untilSpace(raiseFloor);
    let put = 0;
    await untilSpace(async () => {
      for (; put < KEYS / 4; put++) await write(2 * put, false);
    });
    expect(store.stats().keys).toBe(KEYS / 2);
    await store.close();
  });

  it('compacts overwritten values without any deletes', async () => {
    // All entries have the same key, so only one record below the floor is live.
    await untilSpace(() => write(0, false));
    expect(store.stats().compaction.bytesFreed).toBeGreaterThan(0);
    await store.close();
  });

  it('accepts deletes after a start without a reserve and without space for hint files', async () => {
    await store.close();
    const hintFiles = vfs.paths.filter((path) => path.endsWith('.directory'));
    const reserve = vfs.paths.filter((path) => path.endsWith('/reserve'));
    for (const path of [...hintFiles.slice(-4), ...reserve]) await vfs.unlink(path);
    vfs.capacityBytes = vfs.usedBytes + SEGMENT_BYTES;
    vfs.unwritable = (path) => path.includes('.directory');
    store = await open();
    await pass(100);
    for (let key = 0; key < KEYS; key++) await write(key, true);
    expect(store.stats().keys).toBe(0);
    await store.close();
  });
});
