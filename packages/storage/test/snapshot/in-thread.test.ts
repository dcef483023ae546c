// @module-tag long

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SeededRandom, toBytes } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import type { SnapshotExport } from '../../src/snapshot/snapshot-export.js';

// Only the built package has a thread.
const built = (path: string) => import(new URL(`../../dist/${path}`, import.meta.url).href);
const { LogStore } = (await built('index.js')) as typeof import('../../src/index.js');
const { EntryBatchBuilder, NodeVfs, RecordView } = (await built(
  'internal.js',
)) as typeof import('../../src/internal.js');

const OPTIONS = {
  replicated: true,
  segmentSize: 256 * 1024,
  compaction: { automatic: false, bytesPerSecond: 0 },
  scrub: { automatic: false },
};
const root = fs.mkdtempSync(join(tmpdir(), 'dle-snapshot-'));
const original = join(root, 'original');
/** The pairs of the store as `key=value`, in key order. */
let expected: string[];

beforeAll(async () => {
  await using store = await LogStore.open(original, OPTIONS);
  const [random, model] = [new SeededRandom(1), new Map<string, string>()];
  for (let index = 1; index <= 60; index++) {
    const builder = new EntryBatchBuilder(index, 1);
    for (let count = 0; count < 500; count++) {
      const key = `key ${10_000 + (random.nextUint32() % 20_000)}`;
      if (count % 10 === 0) {
        builder.delete(toBytes(key));
        model.delete(key);
      } else {
        model.set(key, `${index} ${count}`.padEnd(60, '.'));
        builder.put(toBytes(key), toBytes(model.get(key)!));
      }
    }
    builder.endEntry();
    store.log.append(builder.finish());
    await store.flush();
    store.log.setCommit(index);
    store.apply(index);
    if (index !== 30) continue;
    await store.setFloor({ index, term: 1, state: EMPTY_BYTES });
    await store.compact();
  }
  expected = Array.from(model, ([key, value]) => `${key}=${value}`).sort();
}, 60_000);

afterAll(() => fs.rmSync(root, { recursive: true }));

async function openCopy() {
  const directory = fs.mkdtempSync(join(root, 'copy-'));
  fs.cpSync(original, directory, { recursive: true });
  const store = await LogStore.open(directory, OPTIONS);
  onTestFinished(() => store.close());
  const names = fs.readdirSync(directory).sort();
  const sorted = join(directory, names.find((name) => name.endsWith('.sorted'))!);
  return { store, sorted, snapshot: store.exportSnapshot(EMPTY_BYTES) };
}

async function pairsIn(snapshot: SnapshotExport, from?: string): Promise<string[]> {
  const pairs: string[] = [];
  let after = from === undefined ? undefined : toBytes(from);
  do {
    const { records, next } = await snapshot.read(after, 100_000);
    const record = new RecordView(records);
    while (record.end < records.length) {
      record.read(record.end);
      pairs.push(`${Buffer.from(record.key)}=${Buffer.from(record.value)}`);
    }
    after = next;
  } while (after !== undefined);
  return pairs;
}

function damage(path: string): void {
  const file = fs.openSync(path, 'r+');
  fs.writeSync(file, Buffer.alloc(2_000, 0x55), 0, 2_000, 9_000);
  fs.closeSync(file);
}

it('an export has the newest value of each key, from any key on', async () => {
  const { snapshot } = await openCopy();
  for (const after of [undefined, 'key 25', expected[7_000]!.slice(0, 9), 'z']) {
    const rest = expected.filter((pair) => pair.slice(0, 9) > (after ?? ''));
    expect(await pairsIn(snapshot, after)).toEqual(rest);
  }
});

it('the main thread opens no segment and reads no record, at either end', async () => {
  const { store, snapshot } = await openCopy();
  const options = { storeId: store.log.storeId, floor: snapshot };
  const importer = await LogStore.beginImport(join(root, 'quiet'), options);
  const moves = vi.spyOn(RecordView.prototype, 'moveTo');
  const reads = vi.spyOn(RecordView.prototype, 'read');
  const opens = vi.spyOn(NodeVfs.prototype, 'openSync');
  onTestFinished(() => void vi.restoreAllMocks());
  while (!importer.isComplete) await importer.write(await snapshot.read(importer.after, 100_000));
  await importer.close();
  expect(moves.mock.calls.length + reads.mock.calls.length).toBe(0);
  expect(opens.mock.calls.filter(([path]) => path.endsWith('.sorted'))).toEqual([]);
});

it.each([
  ['damaged', damage],
  ['truncated', (path: string) => fs.truncateSync(path, 9_000)],
])('an export names a segment that is %s', async (_, harm) => {
  const { snapshot, sorted } = await openCopy();
  harm(sorted);
  const error = { code: 'DLE_CORRUPT', details: { file: sorted } };
  await expect(pairsIn(snapshot)).rejects.toMatchObject(error);
});

it('an export is complete despite a damaged hint file, which it reports', async () => {
  const { store, snapshot, sorted } = await openCopy();
  const file = sorted.replace('.sorted', '.directory');
  const found: string[] = [];
  store.onDamage((damage) => found.push(damage.file));
  damage(file);
  expect(await pairsIn(snapshot)).toEqual(expected);
  expect(found).toEqual([file]);
});

it('a read that has begun ends well if the export and the store are closed', async () => {
  const { store, snapshot } = await openCopy();
  const reading = snapshot.read(undefined, Number.MAX_SAFE_INTEGER);
  snapshot.close();
  await store.close();
  expect((await reading).count).toBe(expected.length);
  await expect(snapshot.read(undefined, 1)).rejects.toMatchObject({ code: 'DLE_CLOSED' });
});

it('an import continues after its process was killed', async () => {
  const program = join(import.meta.dirname, '../support/importing.mjs');
  const target = join(root, 'killed');
  const starts: string[] = [];
  for (const chunks of ['3', '4', 'all']) {
    const child = spawn(process.execPath, [program, original, target, chunks]);
    child.stdout.on('data', (text) => starts.push(`${text}`));
    const [code] = await once(child, 'close');
    expect(code === 0).toBe(chunks === 'all');
  }
  expect(new Set(starts).size).toBe(3);
  await using store = await LogStore.open(target, OPTIONS);
  expect(await pairsIn(store.exportSnapshot(EMPTY_BYTES))).toEqual(expected);
  expect((await store.verify()).damage).toEqual([]);
}, 60_000);
