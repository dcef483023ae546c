import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { hintFileName } from '../../src/hint-files/hint-file-format.js';
import type { LogStore } from '../../src/index.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { crashStore, openStore, textOf } from '../support/stores.js';

/** Compaction would replace the segments of the log that these tests look at. */
const WHOLE_LOG = { compaction: { automatic: false } } as const;

type Model = Map<string, string>;

/** Writes and deletes keys until some segments are sealed and have hint files. */
async function fill(store: LogStore, model: Model, from: number, count: number): Promise<void> {
  for (let i = from; i < from + count; i++) {
    const key = `key ${(i * 7) % 29}`;
    if (i % 5 === 4) {
      await store.del(key);
      model.delete(key);
    } else {
      const value = `${i}`.padEnd(i % 200, '.');
      await store.put(key, value);
      model.set(key, value);
    }
  }
}

function expectModel(store: LogStore, model: Model): void {
  expect(store.stats().keys).toBe(model.size);
  for (let i = 0; i < 29; i++) {
    expect(textOf(store.getSync(`key ${i}`))).toBe(model.get(`key ${i}`));
  }
}

async function filled(machine: Machine): Promise<Model> {
  const model: Model = new Map();
  const store = await openStore(machine, WHOLE_LOG);
  await fill(store, model, 0, 150);
  await store.close();
  return model;
}

const hintFiles = async ({ vfs }: Machine): Promise<string[]> =>
  (await vfs.list(DIRECTORY)).filter((name) => name.endsWith('.directory')).sort();

describe('hint files', () => {
  it('are created for sealed segments, and read in their place', async () => {
    const machine = new Machine();
    const model = await filled(machine);
    const segments = await machine.segments();
    expect(await hintFiles(machine)).toHaveLength(segments.length - 1);
    // Damages a value in the first segment. A start that reads the segment would fail.
    const first = machine.vfs.contentOf(segments[0]!);
    machine.vfs.flipBit(segments[0]!, Buffer.from(first).indexOf('key ') + 5, 0);
    const store = await openStore(machine, WHOLE_LOG);
    expect(store.stats().keyFiles).toMatchObject({
      loaded: segments.length - 1,
      damaged: 0,
      failed: 0,
    });
    expectModel(store, model);
    expect((await store.verify()).damage).toMatchObject([{ file: segments[0] }]);
    await store.close();
  });

  it('are created after a crash if they are missing or damaged', async () => {
    const machine = new Machine();
    const model = await filled(machine);
    const names = await hintFiles(machine);
    await machine.vfs.unlink(`${DIRECTORY}/${names[0]}`);
    await machine.vfs.syncDirectory(DIRECTORY);
    // Damages the header of one hint file and a block of another.
    machine.vfs.flipBit(`${DIRECTORY}/${names[1]}`, 50, 3);
    machine.vfs.flipBit(`${DIRECTORY}/${names[2]}`, 200, 3);
    const store = await crashStore(machine, WHOLE_LOG);
    expectModel(store, model);
    const { damage, harmless } = await store.verify();
    expect(damage).toEqual([]);
    expect(harmless.map(({ file }) => file)).toEqual(
      names.slice(1, 3).map((name) => `${DIRECTORY}/${name}`),
    );
    expect(store.stats().keyFiles).toMatchObject({ damaged: 2, built: 3, failed: 0 });
    await fill(store, model, 150, 40);
    await store.close();
    const again = await openStore(machine, WHOLE_LOG);
    expectModel(again, model);
    expect(again.stats().keyFiles.loaded).toBe((await machine.segments()).length - 1);
    await again.close();
  });

  it('are ignored if they do not belong to their segments', async () => {
    const machine = new Machine();
    const model = await filled(machine);
    const [first, second] = await hintFiles(machine);
    const { vfs } = machine;
    // Simulates a user who has copied one hint file over another.
    const content = vfs.contentOf(`${DIRECTORY}/${second}`);
    await vfs.unlink(`${DIRECTORY}/${first}`);
    const file = vfs.createSync(`${DIRECTORY}/${first}`);
    file.writeSync([content], 0);
    await file.close();
    const store = await openStore(machine, WHOLE_LOG);
    expectModel(store, model);
    expect(store.stats().keyFiles.damaged).toBe(1);
    await store.close();
  });

  it('are deleted if they are drafts or their segments are missing', async () => {
    const machine = new Machine();
    await filled(machine);
    const stale = ['00000000000000ff.directory', '0000000000000001.directory.tmp'];
    for (const name of stale) await machine.vfs.createSync(`${DIRECTORY}/${name}`).close();
    const store = await openStore(machine, WHOLE_LOG);
    const names = await machine.vfs.list(DIRECTORY);
    expect(names.filter((name) => stale.includes(name))).toEqual([]);
    await store.close();
  });

  it('of an unfinished compaction do not share their id with a new log segment', async () => {
    const machine = new Machine();
    const model = await filled(machine);
    const before = await openStore(machine, WHOLE_LOG);
    await before.compact();
    await before.put('key 0', 'last');
    model.set('key 0', 'last');
    const idsOf = (names: readonly string[]): number[] =>
      names.flatMap((name) => (/^[0-9a-f]{16}\./.test(name) ? Number.parseInt(name, 16) : []));
    machine.vfs.restart();
    const id = Math.max(...idsOf(await machine.vfs.list(DIRECTORY))) + 1;
    await machine.vfs.createSync(`${DIRECTORY}/${hintFileName(id)}`).close();
    const store = await openStore(machine, WHOLE_LOG);
    await fill(store, model, 150, 50);
    expect(idsOf(await machine.vfs.list(DIRECTORY))).not.toContain(id);
    expectModel(store, model);
    await store.close();
  });

  it('that cannot be created are not needed, and are created at the next start', async () => {
    const machine = new Machine();
    const model: Model = new Map();
    const store = await openStore(machine, WHOLE_LOG);
    await fill(store, model, 0, 40);
    await store.verify();
    machine.vfs.unwritable = (path) => path.includes('.directory');
    await fill(store, model, 40, 30);
    await store.verify();
    expect(store.stats().keyFiles.failed).toBeGreaterThan(0);
    expectModel(store, model);
    await store.close();
    machine.vfs.unwritable = undefined;
    const again = await openStore(machine, WHOLE_LOG);
    expectModel(again, model);
    await again.verify();
    expect(await hintFiles(machine)).toHaveLength((await machine.segments()).length - 1);
    await again.close();
  });

  it('of damaged segments are not attempted repeatedly', async () => {
    const machine = new Machine();
    const model: Model = new Map();
    const store = await openStore(machine, WHOLE_LOG);
    await fill(store, model, 0, 60);
    machine.vfs.unwritable = (path) => path.includes('.directory');
    await fill(store, model, 60, 60);
    await store.verify();
    machine.vfs.unwritable = undefined;
    const [damaged] = (await machine.segments()).slice(-2);
    machine.vfs.flipBit(damaged!, 100, 0);
    await fill(store, model, 120, 30);
    await store.verify();
    const { failed } = store.stats().keyFiles;
    await fill(store, model, 150, 40);
    await store.verify();
    expect(store.stats().keyFiles.failed).toBe(failed);
    expect(store.stats().keys).toBe(model.size);
    await store.close();
  });

  it('restore the same keys as the segments, for random writes and segment sizes', async () => {
    const operation = fc.record({
      key: fc.string({ maxLength: 3 }),
      value: fc.option(fc.uint8Array({ maxLength: 900 }), { nil: undefined }),
    });
    await fc.assert(
      fc.property(
        fc.array(fc.array(operation, { minLength: 1, maxLength: 40 }), { maxLength: 4 }),
        async (lives) => {
          const machine = new Machine();
          const model = new Map<string, Uint8Array>();
          for (const operations of lives) {
            const store = await openStore(machine, WHOLE_LOG);
            for (const { key, value } of operations) {
              if (value === undefined) model.delete(key);
              else model.set(key, value);
              await (value === undefined ? store.del(key) : store.put(key, value));
            }
            await store.close();
          }
          const store = await openStore(machine, WHOLE_LOG);
          expect(store.stats().keys).toBe(model.size);
          for (const [key, value] of model) {
            expect(Buffer.compare(store.getSync(key)!, value)).toBe(0);
          }
          expect((await store.verify()).damage).toEqual([]);
          await store.close();
        },
      ),
      { numRuns: 60 },
    );
  });
});
