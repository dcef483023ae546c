/** What `ClassicLevel` does beyond the suite of abstract-level, and where `DleLevel` differs. */

import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { AbstractLevel } from 'abstract-level';
import { ClassicLevel } from 'classic-level';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { LogStore } from '../../dist/index.js';
import { DleLevel, type DleLevelOptions } from '../../dist/level.js';

const place = temporaryFolder(afterAll);
const newFolder = () => mkdtempSync(join(place, 'folder-'));

async function opened(options?: DleLevelOptions, folder = newFolder()): Promise<DleLevel> {
  const db = new DleLevel(folder, options);
  onTestFinished(() => db.close());
  await db.open();
  return db;
}

it('is an AbstractLevel with all that ClassicLevel supports, except its own methods', async () => {
  const db = await opened({ cacheSize: 1, compression: false, writeBufferSize: 1 });
  await using classic = new ClassicLevel(newFolder());
  expect(db).toBeInstanceOf(AbstractLevel);
  expect(db.supports).toEqual({ ...classic.supports, additionalMethods: { compactRange: true } });
  await db.put('a', '1');
  expect(await db.get('a', { fillCache: false })).toBe('1');
  expect(await db.iterator({ highWaterMarkBytes: 0 }).all()).toEqual([['a', '1']]);
});

it.each([
  [undefined, undefined, true],
  [undefined, false, false],
  [false, undefined, false],
  [false, true, true],
])('with sync %s, a write with sync %s is flushed: %s', async (byDefault, sync, isFlushed) => {
  const open = vi.spyOn(LogStore, 'open');
  onTestFinished(() => open.mockRestore());
  const db = await opened({ sync: byDefault });
  const store: LogStore = await open.mock.results[0]!.value;
  for (const write of [
    () => db.put('a', '1', { sync }),
    () => db.del('a', { sync }),
    () => db.batch([{ type: 'put', key: 'b', value: '2' }], { sync }),
    () => db.batch().put('c', '3').write({ sync }),
    () => db.sublevel('part').put('d', '4', { sync } as object),
  ]) {
    await write();
    expect(store.log.flushed === store.log.accepted).toBe(isFlushed);
  }
});

it('a second database in a directory fails with LEVEL_LOCKED, until the first closes', async () => {
  const first = await opened();
  const second = new DleLevel(first.location);
  const error = { code: 'LEVEL_DATABASE_NOT_OPEN', cause: { code: 'LEVEL_LOCKED' } };
  await expect(second.open()).rejects.toMatchObject(error);
  const unawaited = first.put('a', '1');
  await first.close();
  await unawaited;
  await second.open();
  expect(await second.get('a')).toBe('1');
  await second.close();
});

it('refuses a folder of LevelDB, says how to move it, and leaves it untouched', async () => {
  const folder = newFolder();
  const classic = new ClassicLevel(folder);
  await classic.put('a', '1');
  await classic.close();
  const files = () => readdirSync(folder).map((name) => [name, readFileSync(join(folder, name))]);
  const before = files();
  const warned = once(process, 'warning');
  const message = expect.stringMatching(/LevelDB.*copy the entries.*level\.md/);
  await expect(new DleLevel(folder).open()).rejects.toMatchObject({ cause: { message } });
  expect(await warned).toMatchObject([{ message }]);
  expect(files()).toEqual(before);
});

it('other files in a directory are no database', async () => {
  const folder = newFolder();
  writeFileSync(join(folder, '.gitkeep'), '');
  await expect(opened({ createIfMissing: false }, folder)).rejects.toThrow();
  expect(readdirSync(folder)).toEqual(['.gitkeep']);
  await opened({ errorIfExists: true }, folder);
});

it('refuses what dle cannot store with a clear error, and writes nothing of the batch', async () => {
  const db = await opened();
  const good = { type: 'put', key: 'a', value: '1' } as const;
  for (const [key, value, code, message] of [
    ['k'.repeat(32_769), '', 'LEVEL_INVALID_KEY', /32768/],
    ['k', 'v'.repeat(2 ** 27 + 1), 'LEVEL_INVALID_VALUE', /134217728/],
    ['\ud83d', '', 'DLE_INVALID_ARGUMENT', /half a surrogate pair/],
  ] as const) {
    const error = { code, message: expect.stringMatching(message) };
    await expect(db.put(key, value)).rejects.toMatchObject(error);
    await expect(db.batch([good, { type: 'put', key, value }])).rejects.toMatchObject(error);
  }
  await expect(db.batch(new Array(1_048_577).fill(good))).rejects.toThrow(/1048577 operations/);
  expect(await db.keys().all()).toEqual([]);
});

it('a damaged record fails with LEVEL_CORRUPTION', async () => {
  const db = await opened();
  await db.put('a', 'the value to damage');
  const name = readdirSync(db.location).find((one) => one.endsWith('.segment'))!;
  const file = readFileSync(join(db.location, name));
  file[file.indexOf('to damage')]!++;
  writeFileSync(join(db.location, name), file, { flag: 'r+' });
  const error = { code: 'LEVEL_CORRUPTION', cause: { code: 'DLE_CORRUPT' } };
  await expect(db.get('a')).rejects.toMatchObject(error);
  await expect(db.values().all()).rejects.toMatchObject(error);
});

it('a chained batch copies its bytes, so a program can reuse a buffer', async () => {
  const db = await opened();
  const [batch, bytes] = [db.batch(), Buffer.from('a')];
  for (; bytes[0]! < 0x63; bytes[0]!++) {
    batch.put(bytes, bytes, { keyEncoding: 'buffer', valueEncoding: 'buffer' });
  }
  await batch.write();
  expect(Object.fromEntries(await db.iterator().all())).toEqual({ a: 'a', b: 'b' });
});

it('results that were read ahead before a seek do not count towards the limit', async () => {
  const db = await opened();
  await db.batch([...'abcdef'].map((key) => ({ type: 'put', key, value: '' })));
  const keys = db.keys({ limit: 3 });
  await keys.next();
  keys.seek('d');
  expect(await keys.all()).toEqual(['d', 'e']);
});

it.each<[string, (db: DleLevel) => Promise<unknown>]>([
  ['get', (db) => db.get('a')],
  ['has', (db) => db.has('a')],
  ['keys', (db) => db.keys().all()],
])('a loop of %s lets timers run', async (_, read) => {
  const db = await opened();
  let hasFired = false;
  setTimeout(() => {
    hasFired = true;
  });
  for (let calls = 0; calls < 1e6 && !hasFired; calls++) await read(db);
  expect(hasFired).toBe(true);
});

it('refuses a place that is neither a directory nor a client', () => {
  for (const wrong of ['', undefined, Promise.resolve()]) {
    expect(() => new DleLevel(wrong as string)).toThrow(/directory, or the result of await/);
  }
});

it('gte overrides gt, and lte overrides lt, as in Level', async () => {
  const db = await opened();
  await db.batch([...'abcde'].map((key) => ({ type: 'put', key, value: '' })));
  const range = { gte: 'b', gt: 'c', lt: 'c', lte: 'd' };
  expect(await db.keys(range).all()).toEqual([...'bcd']);
  await db.clear(range);
  expect(await db.keys().all()).toEqual([...'ae']);
});

it('a refused bound or target does not hang a database that is still opening', async () => {
  const db = new DleLevel(newFolder());
  const sought = db.keys();
  sought.seek('\ud83d');
  const refused = [db.keys({ gte: '\ud83d' }).all(), sought.next(), db.clear({ lt: '\ud83d' })];
  const outcomes = Promise.allSettled(refused);
  await db.put('a', '1');
  const failed = { status: 'rejected', reason: { code: 'DLE_INVALID_ARGUMENT' } };
  expect(await outcomes).toMatchObject([failed, failed, failed]);
  expect(await db.keys().all()).toEqual(['a']);
  await db.close();
});

it('returns a Buffer for the encoding view, as ClassicLevel does', async () => {
  const db = await opened({ keyEncoding: 'view', valueEncoding: 'view' });
  const bytes = Uint8Array.of(1) as never;
  await db.put(bytes, bytes);
  const found = [await db.get(bytes), ...(await db.iterator().all()).flat()];
  expect(found.map(Buffer.isBuffer)).toEqual([true, true, true]);
});

it.each([true, false])('compactRange compacts, with compression: %s', async (compression) => {
  const db = new DleLevel(newFolder(), { compression });
  // Both calls wait for the database to open, and close waits for them.
  await Promise.all([
    db.put('a', 'old'),
    db.put('a', 'x'.repeat(100_000)),
    db.compactRange('a', 'z'),
  ]);
  await Promise.all([db.compactRange('a', 'z'), db.close()]);
  await expect(db.compactRange('a', 'z')).rejects.toMatchObject({
    code: 'LEVEL_DATABASE_NOT_OPEN',
  });
  await using store = await LogStore.open(db.location, { readOnly: true });
  const { sortedRuns, liveBytes } = store.stats();
  expect([sortedRuns, liveBytes < 100_000]).toEqual([1, compression]);
});

it('a seek with one next reads one value', async () => {
  const db = await opened();
  await db.batch([...'abcdefghij'].map((key) => ({ type: 'put', key, value: key })));
  const store = await LogStore.open(newFolder());
  const nextv = vi.spyOn(Object.getPrototypeOf(store.iterator()), 'nextv');
  onTestFinished(() => nextv.mockRestore());
  await store.close();
  const iterator = db.iterator();
  iterator.seek('b');
  expect(await iterator.next()).toEqual(['b', 'b']);
  expect(nextv.mock.calls).toEqual([[1]]);
});
