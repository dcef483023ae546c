// @module-tag long

import { appendFile, cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { coveringSeeds, rounds } from '@dle/common/test-support';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { LogStore, type RepairReport, type TaskProgress } from '../../src/index.js';
import { OPTIONS } from '../support/compacting.js';
import {
  damageOf,
  expectExact,
  expectNewest,
  expectSaved,
  History,
  wholeRecords,
} from '../support/damaged.js';
import { batchOf, DIRECTORY, Machine } from '../support/logs.js';
import { pairsOf } from '../support/pairs.js';

const SEEDS = rounds(10);

let root = '';
const place = (name: string): string => join(root, name);

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'dle-repair-'));
});
afterEach(() => rm(root, { recursive: true }));

/** Creates a store with log segments and sorted tables. Both hold deletes. */
async function fill(directory: string, history: History): Promise<void> {
  const store = await LogStore.open(directory, { ...OPTIONS, idleFlushMs: 60_000 });
  await history.write(store, 700);
  await store.compact();
  await history.write(store, 300);
  await store.compact();
  await history.write(store, 250);
  await store.verify();
  await store.close();
}

async function contentOf(directory: string): Promise<Map<string, string>> {
  const store = await LogStore.open(directory, OPTIONS);
  try {
    expect((await store.verify()).damage).toEqual([]);
    return await pairsOf(store);
  } finally {
    await store.close();
  }
}

describe('a repair', () => {
  it('changes nothing in an undamaged store, even if its last write is torn', async () => {
    const history = new History();
    await fill(place('store'), history);
    const names = (await readdir(place('store'))).sort();
    expect(await LogStore.repair(place('store'))).toMatchObject({
      damage: [],
      lost: [],
      keptAside: undefined,
    });
    expect((await readdir(place('store'))).sort()).toEqual(names);
    const last = names.filter((name) => name.endsWith('.segment')).at(-1)!;
    await appendFile(join(place('store'), last), 'a write that has been torn');
    expect(await LogStore.repair(place('store'))).toMatchObject({ damage: [], lost: [] });
    expect(await contentOf(place('store'))).toEqual(history.values);
  });

  it('refuses a directory without a store', async () => {
    await expect(LogStore.repair(place('nothing'))).rejects.toMatchObject({
      code: 'DLE_INVALID_ARGUMENT',
    });
  });

  it(`saves all valid records and reports the lost ones, ${SEEDS} times`, async () => {
    const history = new History();
    await fill(place('whole'), history);
    const outcomes = { alone: 0, named: 0, unknown: 0, unharmed: 0 };
    const isCovered = () => Object.values(outcomes).every((times) => times > 0);
    for (const seed of coveringSeeds(SEEDS, SEEDS, isCovered)) {
      const directory = place(`store ${seed}`);
      await cp(place('whole'), directory, { recursive: true });
      const what = await damageOf(directory, seed);
      let report: RepairReport;
      try {
        const whole = await wholeRecords(place('whole'), directory);
        report = await LogStore.repair(directory);
        const found = await contentOf(directory);
        expectNewest(history, found, whole);
        expectSaved(history, found, report);
        await expectExact(history, found, whole, { report, pristine: place('whole') });
      } catch (thrown) {
        throw new Error(`seed ${seed}: ${what}`, { cause: thrown });
      }
      if (report.damage.length === 0) outcomes.alone++;
      else if (report.lost.length === 0) outcomes.unharmed++;
      else if (report.lost.every(({ keys }) => keys !== undefined)) outcomes.named++;
      else outcomes.unknown++;
      // A second repair finds no damage.
      expect((await LogStore.repair(directory)).damage).toEqual([]);
      await rm(directory, { recursive: true });
    }
    for (const [outcome, times] of Object.entries(outcomes)) {
      expect(times, outcome).toBeGreaterThan(0);
    }
  });

  it.each([
    ['the first put', 'first', { saved: 'second', gone: undefined, lost: [] }],
    ['the second put', 'second', { saved: undefined, gone: undefined, lost: ['saved'] }],
    ['the delete', 'delete', { saved: 'second', gone: undefined, lost: [] }],
    ['another write', 'elsewhere', { saved: 'second', gone: undefined, lost: ['large'] }],
  ])(
    'saves the newest valid value if one batch changes a key twice: damage in %s',
    async (_, harmed, expected) => {
      const machine = new Machine();
      const options = { segmentSize: 4_096, compaction: { automatic: false } };
      const store = await LogStore.open(DIRECTORY, options, machine);
      await store.batch([
        { type: 'put', key: 'saved', value: 'first' },
        { type: 'put', key: 'gone', value: 'deleted' },
        { type: 'put', key: 'saved', value: 'second' },
        { type: 'del', key: 'gone' },
      ]);
      // These values begin new segments, so the earlier ones get hint files.
      await store.put('large', 'elsewhere'.repeat(400));
      await store.put('last', 'x'.repeat(4_000));
      await store.verify();
      await store.close();
      const [first, next] = await machine.segments();
      const path = harmed === 'elsewhere' ? next : first;
      const bytes = Buffer.from(machine.vfs.contentOf(path!));
      const at = harmed === 'delete' ? bytes.lastIndexOf('gone') : bytes.lastIndexOf(harmed);
      machine.vfs.flipBit(path!, at, 0);
      const { damage, lost } = await LogStore.repair(DIRECTORY, {}, machine);
      expect(damage).toMatchObject([{ file: path }]);
      const names = lost.flatMap(({ keys }) => keys!.map(({ key }) => Buffer.from(key).toString()));
      expect(names).toEqual(expected.lost);
      const repaired = await LogStore.open(DIRECTORY, options, machine);
      const pairs = await pairsOf(repaired);
      expect([pairs.get('saved'), pairs.get('gone')]).toEqual([expected.saved, expected.gone]);
      await repaired.close();
    },
  );

  it('keeps the damaged files of each repair in a directory of their own', async () => {
    const history = new History();
    await fill(place('store'), history);
    for (const aside of ['damaged', 'damaged-2']) {
      const names = await readdir(place('store'));
      const segment = names.filter((name) => name.endsWith('.segment')).sort()[0]!;
      const path = join(place('store'), segment);
      const bytes = await readFile(path);
      bytes.fill(0, 64, 128);
      await writeFile(path, bytes);
      const { keptAside, lost, damage } = await LogStore.repair(place('store'));
      expect(damage.length).toBeGreaterThan(0);
      // Only a frame header was damaged, which holds no data.
      expect(lost).toEqual([]);
      expect(keptAside).toBe(join(place('store'), aside));
      expect(await readFile(join(keptAside!, segment))).toEqual(bytes);
      expect(await contentOf(place('store'))).toEqual(history.values);
    }
  });

  it('only removes the hint file if nothing else is damaged', async () => {
    const history = new History();
    await fill(place('store'), history);
    const names = (await readdir(place('store'))).sort();
    const directory = names.find((name) => name.endsWith('.directory'))!;
    const path = join(place('store'), directory);
    const bytes = await readFile(path);
    bytes[1_000]! ^= 1;
    await writeFile(path, bytes);
    const { damage, lost, keptAside } = await LogStore.repair(place('store'));
    expect(damage).toMatchObject([{ file: path }]);
    expect({ lost, keptAside }).toEqual({ lost: [], keptAside: undefined });
    const left = names.filter((name) => name !== directory);
    expect((await readdir(place('store'))).sort()).toEqual(left);
    expect(await contentOf(place('store'))).toEqual(history.values);
  });

  it('changes nothing if the disk is full or it is aborted, and can be repeated', async () => {
    const history = new History();
    const machine = new Machine();
    const options = { segmentSize: 4_096, idleFlushMs: 60_000, compaction: { automatic: false } };
    const store = await LogStore.open(DIRECTORY, options, machine);
    await history.write(store, 200);
    await store.verify();
    await store.close();
    machine.vfs.flipBit(`${DIRECTORY}/0000000000000001.segment`, 70, 1);
    const paths = machine.vfs.paths.sort();
    machine.vfs.capacityBytes = machine.vfs.usedBytes + 100_000;
    await expect(LogStore.repair(DIRECTORY, {}, machine)).rejects.toMatchObject({
      code: 'DLE_DISK_FULL',
    });
    machine.vfs.capacityBytes = Number.POSITIVE_INFINITY;
    expect(machine.vfs.paths.sort()).toEqual(paths);
    const controller = new AbortController();
    const { signal } = controller;
    // In the second half, the new store is written.
    const onProgress = ({ doneBytes, totalBytes }: TaskProgress): void => {
      if (doneBytes > totalBytes / 2) controller.abort(new Error('enough'));
    };
    const ended = LogStore.repair(DIRECTORY, { signal, onProgress }, machine);
    await expect(ended).rejects.toThrow('enough');
    expect(machine.vfs.paths.sort()).toEqual(paths);
    expect(machine.vfs.openPaths).toEqual([]);
    const { records } = await LogStore.repair(DIRECTORY, {}, machine);
    expect(records).toBe(history.values.size);
    const again = await LogStore.open(DIRECTORY, options, machine);
    expect(await pairsOf(again)).toEqual(history.values);
    await again.close();
  });
});

it('a repair reports writes after a compaction as lost if their segment is missing', async () => {
  const machine = new Machine();
  const store = await LogStore.open(DIRECTORY, {}, machine);
  await store.put('key', 'old');
  await store.compact();
  await store.put('key', 'new');
  await store.close();
  machine.vfs.restart();
  const last = (await machine.segments()).at(-1)!;
  await machine.vfs.unlink(last);
  const { damage, lost } = await LogStore.repair(DIRECTORY, {}, machine);
  expect(damage).toMatchObject([{ file: last }]);
  expect(lost).toMatchObject([{ file: last, mayBeStale: true }]);
});

it('a repair reports a lost delete between valid records of a batch', async () => {
  const machine = new Machine();
  const store = await LogStore.open(DIRECTORY, {}, machine);
  await store.batch([
    { type: 'put', key: 'key', value: 'deleted' },
    { type: 'del', key: 'key' },
    { type: 'put', key: 'other', value: 'whole' },
  ]);
  await store.close();
  const [path] = await machine.segments();
  const bytes = Buffer.from(machine.vfs.contentOf(path!));
  machine.vfs.flipBit(path!, bytes.lastIndexOf('key'), 0);
  const { lost } = await LogStore.repair(DIRECTORY, {}, machine);
  expect(lost).toMatchObject([{ file: path, length: 40, mayBeStale: true }]);
});

it('a repair replaces a missing flush mark, and keeps all other files', async () => {
  const machine = new Machine();
  const store = await LogStore.open(DIRECTORY, {}, machine);
  await store.put('key', 'value');
  await store.close();
  const mark = `${DIRECTORY}/flushed`;
  await machine.vfs.unlink(mark);
  const [path] = await machine.segments();
  const before = machine.vfs.contentOf(path!);
  await expect(LogStore.open(DIRECTORY, {}, machine)).rejects.toMatchObject({
    code: 'DLE_CORRUPT',
    details: { file: mark, offset: 0 },
  });
  // Without the mark, nothing says whether more entries followed.
  const { damage, lost, keptAside } = await LogStore.repair(DIRECTORY, {}, machine);
  expect(damage).toMatchObject([{ file: mark }]);
  expect(lost).toMatchObject([{ file: path, firstIndex: 2, mayBeStale: true }]);
  expect(keptAside).toBeUndefined();
  expect(machine.vfs.contentOf(path!)).toEqual(before);
  const again = await LogStore.open(DIRECTORY, {}, machine);
  expect(await pairsOf(again)).toEqual(new Map([['key', 'value']]));
  await again.close();
});

describe.each([
  ['missing', undefined],
  ['empty', 0],
  ['shorter than its header', 30],
  ['nothing but its header', 64],
  ['zeros', 'all'],
] as const)('a repair of a store whose newest segment is %s', (_, left) => {
  /** Leaves only this part of the segment. */
  async function cut({ vfs }: Machine, path: string): Promise<void> {
    const whole = vfs.contentOf(path);
    await vfs.unlink(path);
    if (left === undefined) return;
    const bytes = left === 'all' ? new Uint8Array(whole.length) : whole.subarray(0, left);
    const file = vfs.createSync(path);
    file.writeSync([bytes], 0);
    await file.close();
  }

  it.each([
    ['a compaction', 1, true],
    ['a sealed segment', 1, false],
    ['a sealed segment, and the one before it too', 2, false],
  ])('saves the rest and reports the loss: after %s', async (_, count, compacts) => {
    const machine = new Machine();
    const options = { segmentSize: 4_096, compaction: { automatic: false } };
    const store = await LogStore.open(DIRECTORY, options, machine);
    for (let n = 0; n < 20; n++) await store.put(`old ${n}`, 'x'.repeat(500));
    if (compacts) await store.compact();
    await store.put('new', 'y'.repeat(3_900));
    await store.verify();
    await store.close();
    const harmed = (await machine.segments()).slice(-count);
    for (const path of harmed) await cut(machine, path);
    const where = { file: expect.any(String), offset: expect.any(Number) };
    const refusal = { code: 'DLE_CORRUPT', details: where };
    await expect(LogStore.open(DIRECTORY, options, machine)).rejects.toMatchObject(refusal);
    const { damage, lost } = await LogStore.repair(DIRECTORY, {}, machine);
    expect(damage).toHaveLength(1);
    expect(lost).toHaveLength(count);
    // The name of a missing file may be unknown.
    if (left !== undefined) expect(lost.map(({ file }) => file).sort()).toEqual(harmed);
    expect(await LogStore.repair(DIRECTORY, {}, machine)).toMatchObject({ damage: [], lost: [] });
    const repaired = await LogStore.open(DIRECTORY, options, machine);
    const saved = [...(await pairsOf(repaired)).keys()].filter((key) => key.startsWith('old'));
    expect(saved.length).toBeGreaterThanOrEqual(count === 1 ? 20 : 10);
    await repaired.close();
  });
});

it.each([
  ['after valid entries', 4_096, 1, 700],
  ['before the first entry', 64 * 1_024, 0, 70],
])(
  'a repair refuses the store of a cluster member and changes nothing: damage %s',
  async (_, segmentSize, segment, offset) => {
    const machine = new Machine();
    const store = await LogStore.open(DIRECTORY, { replicated: true, segmentSize }, machine);
    for (let index = 1; index <= 20; index++) {
      store.log.append(batchOf(index, 1, `value ${index}`.padEnd(500)));
      await store.flush();
    }
    await store.close();
    machine.vfs.restart();
    machine.vfs.flipBit((await machine.segments())[segment]!, offset, 0);
    const before = [...machine.vfs.paths];
    const refused = LogStore.repair(DIRECTORY, {}, machine);
    await expect(refused).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
    expect(machine.vfs.paths).toEqual(before);
  },
);
