// @module-tag long

import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { toBytes } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { type Floor, LogStore, type LogStoreOptions } from '../../src/index.js';
import { EntryBatchBuilder } from '../../src/internal.js';
import type { SnapshotExport } from '../../src/snapshot/snapshot-export.js';
import type { SnapshotImporter } from '../../src/snapshot/snapshot-importer.js';
import { Member } from '../replicated/member.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { pairsOf } from '../support/pairs.js';
import { stride } from '../support/stride.js';

const OPTIONS: LogStoreOptions = {
  replicated: true,
  segmentSize: 4_096,
  compaction: { automatic: false, bytesPerSecond: 0 },
};
/** Every how many operations a crash is tested. */
const STRIDE = stride(4);

const refused = expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT', effect: 'none' });

/** Returns a member with replaced entries, sorted tables and a floor. */
async function source(actions = 120): Promise<Member> {
  const member = new Member(3);
  await member.open();
  for (let action = 0; action < actions; action++) await member.act();
  await member.settle();
  await member.commit(member.store.log.lastIndex);
  member.store.apply(member.store.log.lastIndex);
  return member;
}

function floorOf({ index, term, state }: SnapshotExport): Floor {
  return { index, term, state };
}

async function transfer(
  snapshot: SnapshotExport,
  importer: SnapshotImporter,
  maxBytes = 900,
): Promise<void> {
  while (!importer.isComplete) await importer.write(await snapshot.read(importer.after, maxBytes));
}

/** Writes entries and a vote to the store that the snapshot will replace. */
async function fill(store: LogStore): Promise<void> {
  const builder = new EntryBatchBuilder(1, 1);
  for (let key = 0; key < 20; key++) {
    builder.put(toBytes(`old ${key}`), toBytes('x'.repeat(300)));
    builder.endEntry();
  }
  store.log.append(builder.finish());
  store.log.setLocalState('vote', toBytes('term 7, for 2'));
  await store.flush();
  store.log.setCommit(20);
  store.apply(20);
}

async function expectInstalled(
  store: LogStore,
  snapshot: SnapshotExport,
  content: object,
): Promise<void> {
  const { log, floor } = store;
  expect(floor).toEqual(floorOf(snapshot));
  expect([log.firstIndex, log.lastIndex, log.commit]).toEqual([
    snapshot.index + 1,
    snapshot.index,
    snapshot.index,
  ]);
  expect(store.appliedIndex).toBe(snapshot.index);
  expect(log.termAt(snapshot.index)).toBe(snapshot.term);
  expect(await pairsOf(store)).toEqual(content);
  expect(Buffer.from(log.localState('vote')!).toString()).toBe('term 7, for 2');
  expect((await store.verify()).damage).toEqual([]);
}

describe('the snapshot of a replicated store', () => {
  it('copies a chunk before the caller can transfer its memory to another thread', async () => {
    const member = await source();
    const content = await pairsOf(member.store);
    const snapshot = member.store.exportSnapshot(toBytes('state'));
    const machine = new Machine();
    const old = await LogStore.open(DIRECTORY, OPTIONS, machine);
    const options = { storeId: old.log.storeId, floor: floorOf(snapshot), segmentSize: 4_096 };
    const importer = await LogStore.beginImport(DIRECTORY, options, machine);
    const chunk = await snapshot.read(undefined, 1e6);
    const writing = importer.write(chunk);
    for (let turn = 0; turn < 6; turn++) await Promise.resolve();
    const { records } = chunk;
    structuredClone(records, { transfer: [records.buffer as ArrayBuffer] });
    await writing;
    expect(importer.isComplete).toBe(true);
    await old.close();
    await importer.finish(old.log.localStates());
    const store = await LogStore.open(DIRECTORY, OPTIONS, machine);
    expect(await pairsOf(store)).toEqual(content);
    await store.close();
  });

  it('does not change while the store is written to and compacted', async () => {
    const member = await source();
    const { store } = member;
    const content = await pairsOf(store);
    const snapshot = store.exportSnapshot(toBytes('the voters'));
    expect([snapshot.index, snapshot.term]).toEqual([
      store.appliedIndex,
      store.log.termAt(store.appliedIndex),
    ]);
    const first = await snapshot.read(undefined, 500);
    for (let action = 0; action < 100; action++) await member.act();
    await member.settle();
    await member.commit(store.log.lastIndex);
    store.apply(store.log.lastIndex);
    await member.raiseFloor(store.appliedIndex);
    await member.compact();
    expect(await snapshot.read(undefined, 500)).toEqual(first);
    const machine = new Machine();
    const old = await LogStore.open(DIRECTORY, OPTIONS, machine);
    await fill(old);
    const { storeId } = old.log;
    const importer = await LogStore.beginImport(
      DIRECTORY,
      { storeId, floor: floorOf(snapshot), segmentSize: 4_096 },
      machine,
    );
    await transfer(snapshot, importer);
    const localStates = old.log.localStates();
    await expect(importer.finish(localStates)).rejects.toMatchObject({ code: 'DLE_LOCKED' });
    await old.close();
    await importer.finish(localStates);
    const standalone = LogStore.open(DIRECTORY, { segmentSize: 4_096 }, machine);
    await expect(standalone).rejects.toEqual(refused);
    const installed = await LogStore.open(DIRECTORY, OPTIONS, machine);
    expect(installed.log.storeId).toBe(storeId);
    await expectInstalled(installed, snapshot, content);
    snapshot.close();
    await expect(snapshot.read(undefined, 500)).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    // The new store accepts entries, floors and compactions.
    const builder = new EntryBatchBuilder(snapshot.index + 1, snapshot.term);
    builder.put(toBytes('new'), toBytes('value'));
    builder.endEntry();
    installed.log.append(builder.finish());
    await installed.flush();
    installed.log.setCommit(snapshot.index + 1);
    installed.apply(snapshot.index + 1);
    await installed.setFloor({
      index: snapshot.index + 1,
      term: snapshot.term,
      state: toBytes('later'),
    });
    await installed.compact();
    await installed.close();
    const again = await LogStore.open(DIRECTORY, OPTIONS, machine);
    expect(await pairsOf(again)).toEqual(new Map([...content, ['new', 'value']]));
    expect((await again.verify()).damage).toEqual([]);
    expect(machine.vfs.paths.filter((path) => path.includes('import'))).toEqual([]);
    await again.close();
    await store.close();
  });

  it('refuses chunks that are repeated, out of order, damaged, or newer than the floor', async () => {
    const member = await source();
    const snapshot = member.store.exportSnapshot(toBytes(''));
    const machine = new Machine();
    const options = { storeId: '0'.repeat(32), floor: floorOf(snapshot) };
    const importer = await LogStore.beginImport(DIRECTORY, options, machine);
    const second = LogStore.beginImport(DIRECTORY, options, machine);
    await expect(second).rejects.toMatchObject({ code: 'DLE_LOCKED' });
    const first = await snapshot.read(undefined, 600);
    const next = await snapshot.read(first.next, 600);
    await expect(importer.write(next)).rejects.toEqual(refused);
    for (let byte = 0; byte < first.records.length; byte += 7) {
      const records = Uint8Array.from(first.records);
      records[byte]! ^= 4;
      await expect(importer.write({ ...first, records })).rejects.toMatchObject({
        code: expect.stringMatching(/^DLE_(CORRUPT|FORMAT)$/),
      });
    }
    await expect(importer.write({ ...first, next: toBytes('zz') })).rejects.toEqual(refused);
    await expect(importer.finish(new Map())).rejects.toEqual(refused);
    expect(importer.after).toBeUndefined();
    await importer.write(first);
    expect(importer.after).toEqual(first.next);
    await expect(importer.write(first)).rejects.toEqual(refused);
    await importer.write(next);
    await transfer(snapshot, importer);
    await expect(importer.write(next)).rejects.toEqual(refused);
    await importer.abandon();
    await expect(importer.write(first)).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    const low = { ...options, floor: { index: 1, term: 1, state: new Uint8Array(0) } };
    const other = await LogStore.beginImport(DIRECTORY, low, machine);
    await expect(other.write(await snapshot.read(undefined, 1e6))).rejects.toMatchObject({
      code: 'DLE_CORRUPT',
    });
    await other.close();
    await member.store.close();
  });

  it('has at least one record in each chunk, and needs an applied entry', async () => {
    const member = await source();
    const snapshot = member.store.exportSnapshot(toBytes(''));
    let [after, records] = [undefined as Uint8Array | undefined, 0];
    for (; ; records++) {
      const chunk = await snapshot.read(after, 1);
      if (chunk.next === undefined) break;
      after = chunk.next;
    }
    expect(records + 1).toBe((await pairsOf(member.store)).size);
    await expect(snapshot.read(undefined, 0)).rejects.toEqual(refused);
    await member.store.close();
    await expect(snapshot.read(undefined, 1)).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    const empty = await LogStore.open('/empty', OPTIONS, new Machine());
    expect(() => empty.exportSnapshot(toBytes(''))).toThrow(refused);
    await empty.close();
  });

  it('can be empty', async () => {
    const machine = new Machine();
    const store = await LogStore.open(DIRECTORY, OPTIONS, machine);
    const builder = new EntryBatchBuilder(1, 3);
    builder.delete(toBytes('missing'));
    builder.endEntry();
    store.log.append(builder.finish());
    await store.flush();
    store.apply(1);
    const snapshot = store.exportSnapshot(toBytes('state'));
    const other = new Machine();
    const options = { storeId: 'a'.repeat(32), floor: floorOf(snapshot) };
    const importer = await LogStore.beginImport(DIRECTORY, options, other);
    await transfer(snapshot, importer);
    await importer.finish(new Map([['vote', toBytes('term 7, for 2')]]));
    const installed = await LogStore.open(DIRECTORY, OPTIONS, other);
    await expectInstalled(installed, snapshot, new Map());
    await installed.close();
    await store.close();
  });

  it('replaces the old store completely or not at all if the machine crashes', async () => {
    const member = await source(60);
    const content = await pairsOf(member.store);
    const snapshot = member.store.exportSnapshot(toBytes('the voters'));
    const [outcomes, old] = [new Set<boolean>(), new Map<string, string>()];
    for (let key = 0; key < 20; key++) old.set(`old ${key}`, 'x'.repeat(300));
    let resumed = 0;
    for (let at = 1, over = false; !over; at += STRIDE) {
      const machine = new Machine(at);
      let finished = false;
      const run = async (plan: boolean): Promise<void> => {
        const store = await LogStore.open(DIRECTORY, OPTIONS, machine);
        if (store.floor.index > 0) return store.close();
        if (store.log.lastIndex === 0) await fill(store);
        if (plan) {
          const kind = at % 3 === 0 ? 'killAtOperation' : 'crashAtOperation';
          machine.vfs.plan({ [kind]: at });
        }
        const { storeId } = store.log;
        const options = { storeId, floor: floorOf(snapshot), segmentSize: 4_096 };
        const importer = await LogStore.beginImport(DIRECTORY, options, machine);
        if (importer.after !== undefined) resumed++;
        await transfer(snapshot, importer);
        const localStates = store.log.localStates();
        await store.close();
        await importer.finish(localStates);
        finished = true;
        await (await LogStore.open(DIRECTORY, OPTIONS, machine)).close();
      };
      const outcome = await run(true).catch((thrown: unknown) => thrown);
      over = !machine.vfs.down;
      if (over) expect(outcome).toBeUndefined();
      machine.vfs.restart();
      const store = await LogStore.open(DIRECTORY, OPTIONS, machine);
      const isInstalled = store.floor.index > 0;
      outcomes.add(isInstalled);
      if (finished) expect(isInstalled).toBe(true);
      if (isInstalled) await expectInstalled(store, snapshot, content);
      else if (store.appliedIndex === 20) {
        expect(await pairsOf(store)).toEqual(new Map([...old].sort()));
      }
      await store.close();
      await run(false);
      const last = await LogStore.open(DIRECTORY, OPTIONS, machine);
      await expectInstalled(last, snapshot, content);
      await last.close();
    }
    expect(outcomes).toEqual(new Set([true, false]));
    expect(resumed).toBeGreaterThan(10 / STRIDE);
    await member.store.close();
  });

  it('is received again from the start if received files are missing', async () => {
    const member = await source();
    const snapshot = member.store.exportSnapshot(toBytes(''));
    const machine = new Machine();
    const options = { storeId: 'a'.repeat(32), floor: floorOf(snapshot), segmentSize: 4_096 };
    const begun = await LogStore.beginImport(DIRECTORY, options, machine);
    await transfer(snapshot, begun);
    await begun.close();
    const [first] = machine.vfs.paths.filter((path) => path.endsWith('.sorted'));
    await machine.vfs.unlink(first!);
    const importer = await LogStore.beginImport(DIRECTORY, options, machine);
    expect(importer.isComplete).toBe(false);
    expect(importer.after).toBeUndefined();
    await transfer(snapshot, importer);
    await importer.finish(new Map([['vote', toBytes('term 7, for 2')]]));
    const installed = await LogStore.open(DIRECTORY, OPTIONS, machine);
    await expectInstalled(installed, snapshot, await pairsOf(member.store));
    await installed.close();
    await member.store.close();
  });

  it('is received to the end after the disk was full', async () => {
    const member = await source();
    const snapshot = member.store.exportSnapshot(toBytes(''));
    const machine = new Machine();
    const options = { storeId: 'a'.repeat(32), floor: floorOf(snapshot), segmentSize: 4_096 };
    const importer = await LogStore.beginImport(DIRECTORY, options, machine);
    let times = 0;
    while (!importer.isComplete) {
      machine.vfs.capacityBytes = machine.vfs.usedBytes + 16_000;
      await transfer(snapshot, importer).catch((thrown: unknown) => {
        expect(thrown).toMatchObject({ code: 'DLE_DISK_FULL' });
        times++;
      });
    }
    machine.vfs.capacityBytes = Number.POSITIVE_INFINITY;
    expect(times).toBeGreaterThan(0);
    await importer.finish(new Map([['vote', toBytes('term 7, for 2')]]));
    const installed = await LogStore.open(DIRECTORY, OPTIONS, machine);
    await expectInstalled(installed, snapshot, await pairsOf(member.store));
    await installed.close();
    await member.store.close();
  });
});

describe('on a real file system', () => {
  let directory: string;
  beforeEach(() => {
    directory = temporaryFolder(onTestFinished);
  });

  it('a snapshot replaces a store', async () => {
    const member = await source();
    const snapshot = member.store.exportSnapshot(toBytes('the voters'));
    const place = join(directory, 'store');
    const old = await LogStore.open(place, OPTIONS);
    await fill(old);
    const { storeId } = old.log;
    const options = { storeId, floor: floorOf(snapshot), segmentSize: 4_096 };
    let importer = await LogStore.beginImport(place, options);
    await importer.write(await snapshot.read(undefined, 6_000));
    await importer.close();
    importer = await LogStore.beginImport(place, options);
    await transfer(snapshot, importer);
    const localStates = old.log.localStates();
    await expect(importer.finish(localStates)).rejects.toMatchObject({ code: 'DLE_LOCKED' });
    await old.close();
    await importer.finish(localStates);
    await expect(LogStore.beginImport(place, options)).rejects.toEqual(refused);
    const installed = await LogStore.open(place, OPTIONS);
    await expectInstalled(installed, snapshot, await pairsOf(member.store));
    await installed.close();
    // The machine has crashed after the last step, before the marker was removed.
    await writeFile(join(place, 'import.unfinished'), JSON.stringify({ step: 'install' }));
    const again = await LogStore.open(place, OPTIONS);
    await expectInstalled(again, snapshot, await pairsOf(member.store));
    await again.close();
    expect(await readdir(place)).not.toContain('import.draft');
    await member.store.close();
  });
});
