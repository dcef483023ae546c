// @module-tag long

import { DleError } from '@dle/common';
import { turns } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import type { LogStore } from '../../src/index.js';
import { OPTIONS } from '../support/compacting.js';
import { Machine } from '../support/logs.js';
import { openStore, textOf } from '../support/stores.js';

const KEYS = 60;

/** Writes all keys several times. Returns the last value. */
async function overwrite(store: LogStore): Promise<string> {
  const values = ['first', 'second', 'last'].map((text) => text.padEnd(100, '.'));
  for (const value of values) {
    await Promise.all(Array.from({ length: KEYS }, (_, n) => store.put(`key ${n}`, value)));
  }
  await store.flush();
  return values.at(-1)!;
}

function expectAll(store: LogStore, value: string): void {
  expect(store.stats().keys).toBe(KEYS);
  for (let n = 0; n < KEYS; n++) expect(textOf(store.getSync(`key ${n}`))).toBe(value);
}

/**
 * Kills the process when a manifest is renamed, but the new name is not flushed yet. Returns the
 * last value.
 */
async function killBehindRename(machine: Machine): Promise<string> {
  const { vfs } = machine;
  const rename = vfs.rename.bind(vfs);
  // The very first manifest names no files.
  let manifests = 0;
  vfs.rename = async (from, to) => {
    await rename(from, to);
    if (to.endsWith('manifest') && ++manifests === 2) vfs.kill();
  };
  const store = await openStore(machine, OPTIONS);
  const value = await overwrite(store);
  await expect(store.compact()).rejects.toMatchObject({ code: 'DLE_IO' });
  vfs.rename = rename;
  vfs.restart();
  return value;
}

describe('a start after a compaction', () => {
  it('deletes nothing before the manifest is durable', async () => {
    for (let operation = 1, isOpened = false; !isOpened; operation++) {
      const machine = new Machine(operation);
      const value = await killBehindRename(machine);
      machine.vfs.plan({ crashAtOperation: operation });
      isOpened = await openStore(machine, OPTIONS).then(
        () => true,
        () => false,
      );
      machine.vfs.restart();
      const store = await openStore(machine, OPTIONS);
      expectAll(store, value);
      await store.close();
    }
  });

  it('counts sorted tables as segments', async () => {
    const machine = new Machine();
    const store = await openStore(machine, OPTIONS);
    await overwrite(store);
    await store.compact();
    await store.close();
    const again = await openStore(machine, OPTIONS);
    const { segments, bytes } = again.stats();
    const paths = machine.vfs.paths.filter((path) => /\.(?:segment|sorted)$/.test(path));
    expect(segments).toBe(paths.length);
    expect(bytes).toBe(paths.reduce((sum, path) => sum + machine.vfs.sizeOf(path), 0));
    await again.close();
  });
});

describe('compact', () => {
  /** Everything except for the last log segment is sorted and live. */
  function expectTidy({ sortedRuns, bytes, liveBytes }: ReturnType<LogStore['stats']>): void {
    expect(sortedRuns).toBe(1);
    expect(bytes).toBeLessThan(liveBytes + 2 * 4_096);
  }

  it('after an unclean stop includes the last writes', async () => {
    const machine = new Machine();
    const value = await overwrite(await openStore(machine, OPTIONS));
    machine.vfs.restart();
    const store = await openStore(machine, OPTIONS);
    await store.compact();
    expectAll(store, value);
    expectTidy(store.stats());
    await store.close();
  });

  it('includes a segment that is full and not sealed yet', async () => {
    const machine = new Machine();
    const value = await overwrite(await openStore(machine, OPTIONS));
    machine.vfs.restart();
    const store = await openStore(machine, { ...OPTIONS, idleFlushMs: 10 });
    // The hint files that the crash has lost exist again, and an idle frame has begun a segment.
    await store.verify();
    machine.clock.pass(10);
    expect(store.log.flushed).toBeLessThan(store.log.accepted);
    await store.compact();
    expectAll(store, value);
    expect(await machine.segments()).toHaveLength(1);
    await store.close();
  });

  it('ends even if new segments are sealed all the time', async () => {
    const machine = new Machine();
    const store = await openStore(machine, OPTIONS);
    const value = await overwrite(store);
    let isDone = false;
    const compacting = store.compact().then(() => {
      isDone = true;
    });
    for (let n = 0; n < 300 && !isDone; n++) await store.put('other', new Uint8Array(3_500));
    expect(isDone).toBe(true);
    await compacting;
    await store.del('other');
    expectAll(store, value);
    await store.close();
  });

  it('first creates the hint files for which there was no space', async () => {
    const machine = new Machine();
    const { vfs } = machine;
    const store = await openStore(machine, OPTIONS);
    const create = vfs.createSync.bind(vfs);
    vfs.createSync = (path) => {
      if (path.includes('directory')) throw new DleError('DLE_DISK_FULL', 'no room');
      return create(path);
    };
    const value = await overwrite(store);
    await store.compact();
    expect(store.stats()).toMatchObject({ sortedRuns: 0, keyFiles: { built: 0 } });
    vfs.createSync = create;
    await store.compact();
    expectAll(store, value);
    expectTidy(store.stats());
    await store.close();
  });

  it('stops waiting for the job of another call at once', async () => {
    const machine = new Machine();
    const store = await openStore(machine, { ...OPTIONS, compaction: { bytesPerSecond: 1 } });
    const value = await overwrite(store);
    // This job would take hours.
    const slow = store.compact();
    const controller = new AbortController();
    const waiting = store.compact({ signal: controller.signal });
    const ended = expect(waiting).rejects.toThrow('enough');
    await turns(200);
    controller.abort(new Error('enough'));
    await ended;
    expectAll(store, value);
    const closed = expect(slow).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    const closing = store.close();
    // The stopped job does not wait for its rate limit.
    await turns(200);
    machine.clock.pass(100);
    await closing;
    await closed;
  });

  it('is not ended by the signal of another call', async () => {
    const machine = new Machine();
    const store = await openStore(machine, OPTIONS);
    const value = await overwrite(store);
    const controllers = [new AbortController(), new AbortController()];
    const calls = controllers.map(({ signal }, place) =>
      store.compact({ signal, onProgress: () => controllers[1 - place]!.abort() }),
    );
    const outcomes = await Promise.allSettled(calls);
    expect(outcomes.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    expectTidy(store.stats());
    expectAll(store, value);
    await store.close();
  });
});
