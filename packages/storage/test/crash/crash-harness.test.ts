// @module-tag long

import { rounds } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import { LogStore } from '../../src/index.js';
import { boundMethods, overrideVfs, withFlush } from '../../src/test-support/override-vfs.js';
import type { MemVfs } from '../../src/testing/index.js';
import type { VfsFile } from '../../src/vfs/vfs.js';
import { verifyStore } from './check-files.js';
import { CrashFailure } from './crash-failure.js';
import { type CrashRunOptions, makeWorld, runCrashes } from './crash-run.js';
import { damageHintFiles } from './damage-hint-files.js';
import { Faults } from './faults.js';
import { History } from './history.js';
import { Restores } from './restores.js';
import { runSeeds } from './run-seeds.js';
import { TurnRunner } from './turn-runner.js';
import { BACKUP, DIRECTORY } from './world.js';

/** Each defect must be found within this number of seeds. */
const SEEDS = 60;

/** Number of seeds that are run twice for a comparison. */
const COMPARED = rounds(4);

/** Runs seeds until one fails, and returns its error. */
async function failureOf(options: CrashRunOptions): Promise<unknown> {
  return runSeeds(1, SEEDS, options, () => {}).catch((thrown: unknown) => thrown);
}

describe('the crash harness', () => {
  it('repeats every step with the same seed', async () => {
    const lines: string[][] = [[], []];
    const hashes: string[] = [];
    for (const trace of lines) {
      for (let seed = 1; seed <= COMPARED; seed++) {
        const { hash } = await runCrashes(seed, { trace: (line) => trace.push(line) });
        hashes.push(hash);
      }
    }
    expect(lines[1]).toEqual(lines[0]);
    expect(hashes.slice(COMPARED)).toEqual(hashes.slice(0, COMPARED));
    expect(new Set(hashes).size).toBe(COMPARED);
  });

  it('reports the failed seed, what happened, and how to repeat it', async () => {
    const flushNothing = (vfs: MemVfs) =>
      overrideVfs(vfs, {}, (file) => withFlush(file, async () => {}));
    const failure = await failureOf({ wrapDisk: flushNothing });
    expect(failure).toBeInstanceOf(CrashFailure);
    const { seed, message } = failure as CrashFailure;
    expect(message).toContain(`seed ${seed}: `);
    expect(message).toContain('the machine has crashed');
    expect(message).toContain(`crash-test --seed ${seed} --trace`);
    await expect(runCrashes(seed, { wrapDisk: flushNothing })).rejects.toMatchObject({ message });
  });

  it('detects a disk that loses the names of new files', async () => {
    const wrapDisk = (vfs: MemVfs) => overrideVfs(vfs, { syncDirectory: async () => {} });
    expect(await failureOf({ wrapDisk })).toBeInstanceOf(CrashFailure);
  });

  it('detects a flush that never ends', async () => {
    const wrapDisk = (vfs: MemVfs) =>
      overrideVfs(vfs, {}, (file) => withFlush(file, () => new Promise(() => {})));
    const failure = await failureOf({ wrapDisk });
    expect(failure).toMatchObject({ what: expect.stringContaining('waits forever') });
  });

  it('detects bytes that are read differently from how they were written', async () => {
    const rot = (file: VfsFile): VfsFile =>
      Object.assign(Object.create(boundMethods(file)), {
        readSync: (target: Uint8Array, position: number) => {
          const count = file.readSync(target, position);
          if (count > 64) target[count - 1]! ^= 1;
          return count;
        },
      });
    const failure = await failureOf({ wrapDisk: (vfs) => overrideVfs(vfs, {}, rot) });
    expect(failure).toBeInstanceOf(CrashFailure);
  });

  it('does not report a failed flush as damage of a restored store', async () => {
    for (let call = 1; call <= 40; call++) {
      const world = makeWorld(call, new History(undefined), {});
      const { vfs, time: clock, storeRandom: random, backup, model } = world;
      const patience = new TurnRunner(world);
      const opening = LogStore.open(DIRECTORY, {}, { vfs, clock, random });
      const store = await patience.outcomeOf(opening, 'open');
      await patience.outcomeOf(store.backup(BACKUP), 'backup');
      backup.made = model;
      const faults = new Faults(world, false);
      faults.planFailure('failFlush', call);
      const restoring = new Restores(world, faults, patience).restore();
      // The process may have ended as planned.
      await restoring.catch((thrown: unknown) => expect(vfs.down, `${thrown}`).toBe(true));
    }
  });

  it('damages only the parts of a hint file that the next start reads, and not its fences', async () => {
    const world = makeWorld(9, new History(undefined), {});
    const { vfs, time: clock, storeRandom: random } = world;
    const patience = new TurnRunner(world);
    const components = { vfs, clock, random };
    const put = { type: 'put', value: '' } as const;
    const puts = Array.from({ length: 2_000 }, (_, n) => ({ ...put, key: `key ${n}` }));
    for (let starts = 0; starts < 10; starts++) {
      const options = { segmentSize: 4_096, compaction: { automatic: false } };
      const opening = LogStore.open(DIRECTORY, options, components);
      const store = await patience.outcomeOf(opening, 'open');
      if (starts === 0) {
        await patience.outcomeOf(store.batch(puts), 'a segment of its own');
        await patience.outcomeOf(store.put('key', 'x'.repeat(4_000)), 'the next segment');
      }
      await verifyStore(world, patience, store);
      await patience.outcomeOf(store.close(), 'close');
      damageHintFiles(world);
    }
  });
});
