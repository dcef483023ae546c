// @module-tag long

import { systemClock } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished, vi } from 'vitest';
import { CompactionJob } from '../../src/compaction/compaction-job.js';
import type { CompactionHost, CompactionOrder } from '../../src/compaction/compaction-order.js';
import { SortedWriter } from '../../src/compaction/sorted-writer.js';
import { LogStore, nativeStatus } from '../../src/index.js';
import { NodeFile } from '../../src/vfs/node-file.js';
import { NodeVfs } from '../../src/vfs/node-vfs.js';

const KEYS = 12_000;
const SEGMENT = 16 * 1024 * 1024;

it.runIf(nativeStatus().loaded)(
  'a job that shares its thread with requests copies and writes little between two pauses',
  async () => {
    const directory = temporaryFolder(onTestFinished);
    const compaction = { automatic: false };
    const store = await LogStore.open(directory, { segmentSize: SEGMENT, compaction });
    const sessionOf = (n: number) => `${n * 7_919} ${'{"cookie":true}'.padEnd(200, `${n}.`)}`;
    await Promise.all(Array.from({ length: KEYS }, (_, n) => store.put(`${n}`, sessionOf(n))));
    const { storeId } = store.log;
    await store.log.rollOver();
    await store.verify();
    await store.close();

    let kept = 0;
    const host: CompactionHost = {
      stopped: false,
      areLive: async ({ count }) => new Uint8Array(count).fill(1),
      begin: async () => ({ id: 99, slot: 99 }),
      copied: () => {},
      progress: () => {},
      finished: async ({ header }) => {
        kept += header.keys;
      },
    };
    const order: CompactionOrder = {
      directory,
      storeId,
      inputs: [{ id: 1, kind: 'log', run: 0, slot: 0, firstIndex: 1 }],
      others: [],
      keepTombstones: false,
      run: 1,
      compresses: true,
      segmentBytes: SEGMENT,
      seed: { low: 1, high: 2 },
      bytesPerSecond: 0,
    };
    const add = vi.spyOn(SortedWriter.prototype, 'add');
    const write = vi.spyOn(NodeFile.prototype, 'writeSync');
    onTestFinished(() => void vi.restoreAllMocks());
    const steps: number[] = [];
    const pause = async (): Promise<void> => {
      const added = add.mock.calls.map(([records]) => records);
      const written = write.mock.calls.flatMap(([parts]) => parts);
      steps.push([...added, ...written].reduce((sum, { length }) => sum + length, 0));
      vi.clearAllMocks();
    };
    const components = { vfs: new NodeVfs(), clock: systemClock, host, pause, sharesThread: true };
    await new CompactionJob(components, order).run();
    await pause();
    // The first segment of a store has 2 MiB, which is enough for a dictionary and more.
    expect(kept).toBeGreaterThan(8_000);
    expect(Math.max(...steps)).toBeLessThan(140_000);
  },
);
