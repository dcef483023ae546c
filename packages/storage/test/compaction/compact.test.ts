// @module-tag long

import { readdir, readFile, readlink, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { DleError } from '@dle/common';
import { describe, expect, it, vi } from 'vitest';
import { Background } from '../../src/background/background.js';
import type {
  CompactionHost,
  CompactionOrder,
  CompactionOutcome,
  CompactionOutput,
} from '../../src/compaction/compaction-order.js';
import { SegmentMaps } from '../../src/files/segment-maps.js';
import type { LogStore } from '../../src/index.js';
import { NodeFile } from '../../src/vfs/node-file.js';
import { Desk, keyOf } from '../support/compacting.js';
import { textOf } from '../support/stores.js';

const KEYS = 2_000;
const textFor = (n: number): string => `value ${n}`.padEnd(40, '.');

async function filesOf(directory: string): Promise<Map<string, number>> {
  const names = await readdir(directory);
  const sizes = names.map(async (name) => (await stat(join(directory, name))).size);
  return new Map(
    await Promise.all(sizes.map(async (size, at) => [names[at]!, await size] as const)),
  );
}

/** Returns the deleted files in `directory` that the process still has open or mapped. */
async function unlinkedAndHeld(directory: string): Promise<string[]> {
  const links = (await readdir('/proc/self/fd')).map((fd) =>
    readlink(`/proc/self/fd/${fd}`).catch(() => ''),
  );
  const maps = (await readFile('/proc/self/maps', 'utf8')).split('\n');
  const held = [...(await Promise.all(links)), ...maps];
  return held.filter((path) => path.includes(directory) && path.endsWith('(deleted)'));
}

describe('compact', () => {
  const desk = new Desk();

  it('leaves one sorted run of live records, and frees the other space', async () => {
    const store = await desk.open();
    for (let time = 0; time < 3; time++) await desk.put(0, KEYS, (n) => `${time} ${textFor(n)}`);
    await desk.delete(0, 1_000);
    for (let n = 0; n < KEYS; n += 7) store.getSync(keyOf(n));
    const before = store.stats().bytes;
    const seen = new Set<boolean>();
    await store.compact({ onProgress: () => seen.add(store.stats().isCompacting) });
    expect([...seen, store.stats().isCompacting]).toEqual([true, false]);
    const { bytes, liveBytes, sortedRuns, segments, snapshots, compaction } = store.stats();
    expect(sortedRuns).toBe(1);
    expect(bytes).toBeLessThan(liveBytes * 1.05 + 4_096);
    expect(compaction).toMatchObject({ jobs: 1, failed: 0, bytesFreed: expect.any(Number) });
    expect(compaction.bytesFreed).toBeGreaterThan(before - 2 * 4_096);
    expect(snapshots.pinnedBytes).toBe(0);
    const files = await filesOf(desk.directory);
    const names = [...files.keys()].filter((name) => /\.(?:segment|sorted)$/.test(name));
    expect(names).toHaveLength(segments);
    expect(names.reduce((sum, name) => sum + files.get(name)!, 0)).toBe(bytes);
    for (let n = 0; n < KEYS; n++) {
      const expected = n < 1_000 ? undefined : `2 ${textFor(n)}`;
      expect(textOf(store.getSync(keyOf(n)))).toBe(expected);
    }
    expect((await store.verify()).damage).toEqual([]);
  });

  it('keeps no deleted file open, not even one that was read at the start', async () => {
    const before = await desk.open();
    await desk.put(0, KEYS, (n) => `old ${textFor(n)}`);
    await before.close();
    const store = await desk.open();
    await desk.put(0, KEYS, textFor);
    await store.compact();
    expect(await unlinkedAndHeld(desk.directory)).toEqual([]);
  });

  it('leaves almost nothing after all keys were deleted', async () => {
    const store = await desk.open();
    await desk.put(0, KEYS, textFor);
    await desk.delete(0, KEYS);
    await store.compact();
    expect(store.stats()).toMatchObject({ keys: 0, liveBytes: 0, sortedRuns: 0, segments: 1 });
    const files = await filesOf(desk.directory);
    for (const name of ['reserve', 'flushed']) files.delete(name);
    expect([...files.values()].reduce((sum, size) => sum + size, 0)).toBeLessThan(8_192);
    const again = await desk.open();
    expect(again.stats().keys).toBe(0);
  });

  it.runIf(process.platform === 'linux')(
    'keeps no memory for deleted files (needs Linux)',
    async () => {
      const store = await desk.open();
      await desk.put(0, KEYS, textFor);
      await desk.put(0, KEYS, textFor);
      const reads: unknown[] = [];
      for (let n = 0; n < KEYS; n++) reads.push(store.getSync(keyOf(n)), store.get(keyOf(n)));
      await Promise.all(reads);
      await store.compact();
      expect(await unlinkedAndHeld(desk.directory)).toEqual([]);
    },
  );

  it.runIf(process.platform === 'linux')('keeps no large deleted files (needs Linux)', async () => {
    const store = await desk.open({ segmentSize: 16 * 1024 * 1024 });
    const LARGE_KEYS = 160;
    for (const letter of ['a', 'b']) {
      await desk.put(0, LARGE_KEYS, () => letter.repeat(256 * 1024));
      for (let n = 0; n < LARGE_KEYS; n++) store.getSync(keyOf(n));
    }
    await store.compact();
    expect(await unlinkedAndHeld(desk.directory)).toEqual([]);
    expect(textOf(store.getSync(keyOf(7)))).toBe('b'.repeat(256 * 1024));
  });

  it.runIf(process.env.DLE_NATIVE === 'require' && process.platform === 'linux')(
    'loads the pages of its output before the first read (needs a C compiler)',
    async () => {
      const store = await desk.open();
      await desk.put(0, KEYS, textFor);
      await store.compact();
      const maps = (await readFile('/proc/self/smaps', 'utf8')).split(/^(?=[0-9a-f]+-[0-9a-f]+ )/m);
      const sorted = maps.filter((map) => /\.sorted\n/.test(map) && map.includes(desk.directory));
      const resident = sorted.map((map) => Number(/^Rss: +(\d+) kB/m.exec(map)?.[1]) * 1024);
      const files = await filesOf(desk.directory);
      const sizes = [...files].filter(([name]) => name.endsWith('.sorted')).map(([, size]) => size);
      const sum = (numbers: number[]): number =>
        numbers.reduce((total, number) => total + number, 0);
      expect(sizes.length).toBeGreaterThan(0);
      expect(sum(resident)).toBeGreaterThanOrEqual(sum(sizes));
    },
  );

  it('reads the live records of a file that is partly unreadable', async () => {
    const store = await desk.open();
    await desk.put(0, KEYS, textFor);
    await desk.delete(0, 10);
    const whole = vi.spyOn(NodeFile.prototype, 'read').mockImplementation(function (
      this: NodeFile,
      target: Uint8Array,
      position: number,
    ) {
      if (target.length < 1024 * 1024) return Promise.resolve(this.readSync(target, position));
      return Promise.reject(new DleError('DLE_IO', 'a sector is gone'));
    });
    await store.compact().finally(() => whole.mockRestore());
    expect(store.stats()).toMatchObject({ sortedRuns: 1, keys: KEYS - 10 });
    for (let n = 10; n < KEYS; n += 7) expect(textOf(store.getSync(keyOf(n)))).toBe(textFor(n));
  });

  it.runIf(process.env.DLE_NATIVE === 'require')(
    'updates the keys of a finished file even if the background thread has ended (needs a C compiler)',
    async () => {
      const store = await desk.open();
      await desk.put(0, KEYS, textFor);
      const { prefault } = SegmentMaps.prototype;
      vi.spyOn(SegmentMaps.prototype, 'prefault').mockImplementationOnce(async function (
        this: SegmentMaps,
        slot: number,
      ) {
        await setTimeout(100);
        await prefault.call(this, slot);
      });
      const { compact } = Background.prototype;
      vi.spyOn(Background.prototype, 'compact').mockImplementationOnce(function (
        this: Background,
        order: CompactionOrder,
        host: Omit<CompactionHost, 'stopped'>,
      ) {
        let end: (outcome: CompactionOutcome) => void;
        const done = new Promise<CompactionOutcome>((resolve) => {
          end = resolve;
        });
        const finished = (output: CompactionOutput): Promise<void> => {
          void host.finished(output);
          end({ complete: false, dropped: 0, bytesRead: 0, bytesWritten: 0 });
          // The thread has ended, so the question is never answered.
          return new Promise(() => {});
        };
        return { ...compact.call(this, order, { ...host, finished }), done };
      });
      await store.compact().finally(() => vi.restoreAllMocks());
      expect(store.stats()).toMatchObject({ sortedRuns: 1, keys: KEYS });
      for (let n = 0; n < KEYS; n++) expect(textOf(store.getSync(keyOf(n)))).toBe(textFor(n));
    },
  );

  it('does nothing if there is nothing to free', async () => {
    const store = await desk.open();
    await store.compact();
    await desk.put(0, 1_000, textFor);
    await store.compact();
    const { compaction } = store.stats();
    const files = await filesOf(desk.directory);
    await store.compact();
    expect(store.stats().compaction).toEqual(compaction);
    expect(await filesOf(desk.directory)).toEqual(files);
  });

  it('reports its progress', async () => {
    const store = await desk.open();
    await desk.put(0, 6_000, textFor);
    await desk.put(0, 6_000, textFor);
    const said: { readonly doneBytes: number; readonly totalBytes: number }[] = [];
    await store.compact({ onProgress: (progress) => said.push(progress) });
    expect(said.length).toBeGreaterThan(2);
    for (const [at, { doneBytes, totalBytes }] of said.entries()) {
      expect(doneBytes).toBeGreaterThan(said[at - 1]?.doneBytes ?? 0);
      expect(doneBytes).toBeLessThanOrEqual(totalBytes);
    }
    expect(said.at(-1)!.doneBytes).toBeGreaterThan(said.at(-1)!.totalBytes * 0.3);
  });

  it('rejects with the reason of its signal, and nothing is lost', async () => {
    const store = await desk.open();
    await desk.put(0, KEYS, textFor);
    const { compaction } = store.stats();
    const reason = new Error('not now');
    const signal = AbortSignal.abort(reason);
    await expect(store.compact({ signal })).rejects.toBe(reason);
    expect(store.stats().compaction).toEqual(compaction);
    expect(await desk.compactInPart()).toMatchObject({ name: 'AbortError' });
    const { jobs, bytesWritten } = store.stats().compaction;
    expect(jobs).toBe(0);
    expect(bytesWritten).toBeGreaterThan(0);
    const check = (opened: LogStore): void => {
      for (let n = 0; n < KEYS; n += 11) expect(textOf(opened.getSync(keyOf(n)))).toBe(textFor(n));
    };
    check(store);
    check(await desk.open());
  });

  it('is stopped when the store closes, and nothing is lost', async () => {
    const store = await desk.open();
    await desk.put(0, KEYS, textFor);
    const compacting = store.compact({ onProgress: () => void store.close() });
    await expect(compacting).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    await store.close();
    await expect(store.compact()).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    const again = await desk.open();
    expect(again.stats().keys).toBe(KEYS);
    expect((await again.verify()).damage).toEqual([]);
  });

  it('does not affect views, pending reads and snapshots', async () => {
    const store = await desk.open();
    await desk.put(0, KEYS, textFor);
    const views = Array.from({ length: 100 }, (_, n) => store.getView(keyOf(n))!);
    const reads = Array.from({ length: 1_000 }, (_, n) => store.get(keyOf(n)));
    const snapshot = store.snapshotKeys();
    await desk.put(0, KEYS, () => 'new');
    await store.compact();
    expect(store.stats().snapshots.pinnedBytes).toBeGreaterThan(0);
    await store.compact();
    for (const [n, view] of views.entries()) expect(textOf(view)).toBe(textFor(n));
    for (const [n, value] of (await Promise.all(reads)).entries()) {
      expect(textOf(value)).toBe(textFor(n));
    }
    let pairs = 0;
    for (let page = snapshot.next(10_000); page.length > 0; page = snapshot.next(10_000)) {
      for (const { value } of page) expect(textOf(value)).toMatch(/^value /);
      pairs += page.length;
    }
    expect(pairs).toBe(KEYS);
    snapshot.close();
    expect(store.stats().snapshots.pinnedBytes).toBe(0);
  });
});
