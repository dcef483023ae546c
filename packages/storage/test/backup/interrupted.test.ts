// @module-tag long

import { rounds, testSeeds } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import { LogStore } from '../../src/index.js';
import { History } from '../support/damaged.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { pairsOf } from '../support/pairs.js';
import { stride } from '../support/stride.js';

const BACKUP = '/backup';
const RESTORED = '/restored';

const STRIDE = stride(7);
const SEEDS = rounds(3);

const QUIET = {
  segmentSize: 4_096,
  durability: 'none',
  idleFlushMs: 60_000,
  compaction: { automatic: false, bytesPerSecond: 0 },
} as const;

type Content = ReadonlyMap<string, Uint8Array>;

/** Creates a small store with all kinds of files. */
async function makeStore(machine: Machine, history: History, writes = 30): Promise<void> {
  const store = await LogStore.open(DIRECTORY, QUIET, machine);
  await history.write(store, writes);
  await store.compact();
  await history.write(store, writes);
  await store.verify();
  await store.close();
}

/** Returns the files in `directory` and below. */
function filesOf({ vfs }: Machine, directory: string): Content {
  const paths = vfs.paths.filter((path) => path.startsWith(`${directory}/`));
  return new Map(paths.map((path) => [path, vfs.contentOf(path)]));
}

/** Creates a machine that has `files` on its disk, all flushed. */
async function machineWith(files: Content, seed: number): Promise<Machine> {
  const machine = new Machine(seed);
  const directories = new Set<string>();
  for (const [path, bytes] of files) {
    const file = machine.vfs.createSync(path);
    file.writeSync([bytes], 0);
    await file.datasync();
    await file.close();
    directories.add(path.slice(0, path.lastIndexOf('/')));
  }
  for (const directory of directories) await machine.vfs.syncDirectory(directory);
  return machine;
}

async function contentOf(machine: Machine, directory: string): Promise<Map<string, string>> {
  const store = await LogStore.open(directory, QUIET, machine);
  try {
    expect((await store.verify()).damage).toEqual([]);
    return await pairsOf(store);
  } finally {
    await store.close();
  }
}

/**
 * Runs `work` again and again and crashes the machine in a later operation each time, until the
 * work is complete. A thorough run tries every operation. `check` gets each machine after its
 * restart. Returns about how many operations the work has.
 */
async function crashEverywhere(
  files: Content,
  work: (machine: Machine, begin: () => void) => Promise<void>,
  check: (machine: Machine, at: number) => Promise<void>,
): Promise<number> {
  for (let at = 1; ; at += STRIDE) {
    const machine = await machineWith(files, at);
    const kind = at % 3 === 0 ? 'killAtOperation' : 'crashAtOperation';
    const outcome = await work(machine, () => machine.vfs.plan({ [kind]: at })).then(
      () => 'done',
      () => 'interrupted',
    );
    if (!machine.vfs.down) {
      expect(outcome).toBe('done');
      return at - 1;
    }
    machine.vfs.restart();
    try {
      await check(machine, at);
    } catch (cause) {
      throw new Error(`operation ${at}: ${machine.vfs.end?.operation}`, { cause });
    }
  }
}

describe('a crash in any operation', () => {
  it('of a backup leaves a complete one or an unfinished one that can continue', async () => {
    const history = new History();
    const first = new Machine();
    await makeStore(first, history);
    const times = await crashEverywhere(
      filesOf(first, DIRECTORY),
      async (machine, begin) => {
        const store = await LogStore.open(DIRECTORY, QUIET, machine);
        begin();
        await store.backup(BACKUP);
        machine.vfs.plan({});
        await store.close();
      },
      async (machine) => {
        const names = await machine.vfs.list(BACKUP);
        if (names.includes('backup.unfinished')) {
          await expect(LogStore.open(BACKUP, QUIET, machine)).rejects.toThrow(/unfinished backup/);
        } else if (names.some((name) => name.endsWith('.segment'))) {
          expect(await contentOf(machine, BACKUP)).toEqual(history.values);
        }
        const store = await LogStore.open(DIRECTORY, QUIET, machine);
        await store.backup(BACKUP);
        // A crash loses nothing of a complete backup.
        machine.vfs.restart();
        expect(await contentOf(machine, BACKUP)).toEqual(history.values);
        expect(await contentOf(machine, DIRECTORY)).toEqual(history.values);
      },
    );
    expect(times).toBeGreaterThan(30);
  });

  it('of a second backup does not ruin the older one', async () => {
    const history = new History();
    const first = new Machine();
    await makeStore(first, history);
    const store = await LogStore.open(DIRECTORY, QUIET, first);
    await store.backup(BACKUP);
    const older = new Map(history.values);
    await history.write(store, 30);
    await store.compact();
    await store.close();
    const files = new Map([...filesOf(first, DIRECTORY), ...filesOf(first, BACKUP)]);
    const times = await crashEverywhere(
      files,
      async (machine, begin) => {
        const again = await LogStore.open(DIRECTORY, QUIET, machine);
        begin();
        await again.backup(BACKUP);
        machine.vfs.plan({});
        await again.close();
      },
      async (machine) => {
        const before = filesOf(machine, BACKUP);
        await LogStore.restore(BACKUP, RESTORED, {}, machine);
        expect(filesOf(machine, BACKUP)).toEqual(before);
        expect([older, history.values]).toContainEqual(await contentOf(machine, RESTORED));
        const again = await LogStore.open(DIRECTORY, QUIET, machine);
        const { files } = await again.backup(BACKUP);
        machine.vfs.restart();
        expect(filesOf(machine, BACKUP).size).toBe(files);
        expect(await contentOf(machine, BACKUP)).toEqual(history.values);
      },
    );
    expect(times).toBeGreaterThan(30);
  });

  it('of a backup leaves one that can continue after more writes', async () => {
    const history = new History();
    const first = new Machine();
    await makeStore(first, history);
    const files = filesOf(first, DIRECTORY);
    const times = await crashEverywhere(
      files,
      async (machine, begin) => {
        const store = await LogStore.open(DIRECTORY, QUIET, machine);
        begin();
        await store.backup(BACKUP);
        machine.vfs.plan({});
        await store.close();
      },
      async (machine, at) => {
        const values = new Map(history.values);
        const store = await LogStore.open(DIRECTORY, QUIET, machine);
        await store.del([...values.keys()][0]!);
        values.delete([...values.keys()][0]!);
        await store.put('since', `${at}`, { durability: 'flush' });
        values.set('since', `${at}`);
        if (at % 2 === 0) await store.compact();
        await store.backup(BACKUP);
        machine.vfs.restart();
        expect(await contentOf(machine, BACKUP)).toEqual(values);
        expect(await contentOf(machine, DIRECTORY)).toEqual(values);
      },
    );
    expect(times).toBeGreaterThan(30);
  });

  it('of a restore leaves a complete store or an unfinished one that can continue', async () => {
    const history = new History();
    const first = new Machine();
    await makeStore(first, history);
    const store = await LogStore.open(DIRECTORY, QUIET, first);
    await store.backup(BACKUP);
    await store.close();
    const times = await crashEverywhere(
      filesOf(first, BACKUP),
      async (machine, begin) => {
        begin();
        await LogStore.restore(BACKUP, RESTORED, {}, machine);
        machine.vfs.plan({});
      },
      async (machine) => {
        const names = await machine.vfs.list(RESTORED);
        const isDone = !names.includes('restore.unfinished') && names.includes('manifest');
        if (!isDone) {
          if (names.includes('restore.unfinished')) {
            const opening = LogStore.open(RESTORED, QUIET, machine);
            await expect(opening).rejects.toThrow(/unfinished restore/);
          }
          await LogStore.restore(BACKUP, RESTORED, {}, machine);
          machine.vfs.restart();
        }
        expect(await contentOf(machine, RESTORED)).toEqual(history.values);
        expect(await contentOf(machine, BACKUP)).toEqual(history.values);
      },
    );
    expect(times).toBeGreaterThan(60);
  });

  it('of a repair leaves one that can continue, with the same report', async () => {
    const history = new History();
    const first = new Machine();
    await makeStore(first, history, 28);
    const files = new Map(filesOf(first, DIRECTORY));
    const segments = [...files.keys()].filter((path) => path.endsWith('.segment')).sort();
    // Only the hint file still has the keys of this segment.
    files.set(segments[0]!, files.get(segments[0]!)!.slice().fill(0, 200));
    const whole = await machineWith(files, 1);
    const expected = await LogStore.repair(DIRECTORY, {}, whole);
    expect(expected.lost.length).toBeGreaterThan(0);
    const content = await contentOf(whole, DIRECTORY);
    const times = await crashEverywhere(
      files,
      async (machine, begin) => {
        begin();
        await LogStore.repair(DIRECTORY, {}, machine);
        machine.vfs.plan({});
      },
      async (machine) => {
        const { earlier, ...report } = await LogStore.repair(DIRECTORY, {}, machine);
        // The first repair may have been complete. Its report is then an earlier one.
        const [told = report] = earlier;
        expect({ ...told, earlier: [] }).toEqual(expected);
        machine.vfs.restart();
        expect(await contentOf(machine, DIRECTORY)).toEqual(content);
        const aside = filesOf(machine, `${DIRECTORY}/damaged`);
        for (const [path, bytes] of files) {
          if (path.endsWith('/reserve')) continue;
          expect(aside.get(path.replace(DIRECTORY, `${DIRECTORY}/damaged`))).toEqual(bytes);
        }
      },
    );
    expect(times).toBeGreaterThan(100);
  });
});

it('a repair that was killed in its last step still reports the losses', async () => {
  const history = new History();
  const machine = new Machine();
  await makeStore(machine, history);
  await machine.vfs.unlink((await machine.segments())[0]!);
  const isLast = (what: string): boolean => /^unlink .*repair\.unfinished$/.test(what);
  machine.vfs.plan({ killAtOperation: 1, counts: isLast });
  await expect(LogStore.repair(DIRECTORY, {}, machine)).rejects.toThrow('the process is gone');
  machine.vfs.restart();
  const { damage, lost, earlier } = await LogStore.repair(DIRECTORY, {}, machine);
  expect({ damage, lost }).toEqual({ damage: [], lost: [] });
  expect(earlier).toMatchObject([{ keptAside: `${DIRECTORY}/damaged` }]);
  expect(earlier[0]!.lost.length).toBeGreaterThan(0);
});

describe('the marker of an operation that was killed before the flush', () => {
  const hasRenamed = (what: string, previous = ''): boolean =>
    /^rename .*unfinished/.test(previous) && what.startsWith('flush ');

  /**
   * Kills `work` after the rename of its marker. Then repeats it, and crashes the machine when it
   * creates the first segment.
   */
  async function interruptTwice(machine: Machine, work: () => Promise<unknown>): Promise<void> {
    const createsSegment = (what: string): boolean => /^(link|create|rename) .*segment$/.test(what);
    machine.vfs.plan({ killAtOperation: 1, counts: hasRenamed });
    await expect(work()).rejects.toThrow('the process is gone');
    machine.vfs.restart();
    machine.vfs.plan({ crashAtOperation: 1, counts: createsSegment });
    await expect(work()).rejects.toThrow('the process is gone');
    machine.vfs.restart();
  }

  it('survives a crash during the next backup or restore', async () => {
    for (const seed of testSeeds(SEEDS)) {
      const machine = new Machine(seed);
      const backUp = async (): Promise<void> => {
        const store = await LogStore.open(DIRECTORY, QUIET, machine);
        await store.backup(BACKUP);
        await store.close();
      };
      await interruptTwice(machine, backUp);
      expect(await machine.vfs.list(BACKUP)).toContain('backup.unfinished');
      await backUp();
      await interruptTwice(machine, () => LogStore.restore(BACKUP, RESTORED, {}, machine));
      expect(await machine.vfs.list(RESTORED)).toContain('restore.unfinished');
    }
  });

  it('does not come back to name the incomplete files of the next backup', async () => {
    for (const seed of testSeeds(4 * SEEDS)) {
      const machine = new Machine(seed);
      const backUp = async (value: string): Promise<void> => {
        const store = await LogStore.open(DIRECTORY, QUIET, machine);
        await store.put('key', value, { durability: 'flush' });
        await store.backup(BACKUP);
        await store.close();
      };
      await backUp('first');
      const hasRemoved = (_: string, previous = ''): boolean =>
        /^unlink .*unfinished$/.test(previous);
      machine.vfs.plan({ killAtOperation: 1, counts: hasRemoved });
      await expect(backUp('second')).rejects.toThrow('the process is gone');
      machine.vfs.restart();
      machine.vfs.plan({ crashAtOperation: 1, counts: (what) => /^flush .*\.new$/.test(what) });
      await expect(backUp('third')).rejects.toThrow('the process is gone');
      machine.vfs.restart();
      await LogStore.restore(BACKUP, RESTORED, {}, machine);
      expect(await contentOf(machine, RESTORED)).toEqual(new Map([['key', 'second']]));
    }
  });

  it('survives a crash during the next repair', async () => {
    for (const seed of testSeeds(SEEDS)) {
      const machine = new Machine(seed);
      await makeStore(machine, new History());
      await machine.vfs.unlink((await machine.segments())[0]!);
      await interruptTwice(machine, () => LogStore.repair(DIRECTORY, {}, machine));
      expect(await machine.vfs.list(DIRECTORY)).toContain('repair.unfinished');
    }
  });
});
