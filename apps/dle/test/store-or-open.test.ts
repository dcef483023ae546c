// @module-tag long

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
/** Tries each row of the table "LogStore or open" in docs/store.md. */
import { temporaryFolder } from '@dle/common/test-support';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { type Client, LogStore, open, utf8 } from '../dist/index.js';
import { rowsOf } from './support/tables.js';

const ENTRY = new URL('../dist/index.js', import.meta.url);
const MIB = 2 ** 20;
const INVALID = 'DLE_INVALID_ARGUMENT';

let folder: string;
let store: LogStore;
let db: Client;

beforeEach(async () => {
  folder = temporaryFolder(onTestFinished);
  store = await LogStore.open(join(folder, 'store'));
  db = await open(join(folder, 'db'), { requestTimeoutMs: 60_000 });
  await Promise.all([store.put('a', '1'), db.put('a', '1')]);
});

afterEach(async () => {
  await Promise.all([store.close(), db.close()]);
});

/** Returns the code of the call's error, or `ok`. */
async function outcome(call: () => unknown): Promise<string> {
  try {
    await call();
    return 'ok';
  } catch (thrown) {
    return (thrown as { code: string }).code;
  }
}

const texts = () => [store.space('', utf8), db.space('', utf8)] as const;
const keysOf = (length: number): string[] => Array.from({ length }, (_, at) => `many/${at}`);
const batch = (keys: string[], value: string | Buffer = '') =>
  store.batch(keys.map((key) => ({ type: 'put', key, value })));
const txn = (keys: string[], value: string | Buffer = '') =>
  db.txn({ do: keys.map((put) => ({ put, value })) });
const revision = expect.toSatisfy((value: number) => value > 0);

const ROWS: Record<string, () => Promise<void>> = {
  'synchronous reads': async () => {
    const keys = store.keys();
    const found = [store.getSync('a'), store.getManySync(['a']), store.has('a'), keys.nextvSync(1)];
    await keys.close();
    expect(found.map(String)).toEqual(['1', '1', 'true', 'a']);
    expect(['getSync', 'getManySync'].filter((name) => name in db)).toEqual([]);
    expect((await db.live('', utf8)).get('a')).toBe('1');
  },
  'several reads from one moment': async () => {
    const snapshot = store.snapshot();
    await store.put('a', '2');
    expect(`${await store.get('a', { snapshot })}`).toBe('1');
    snapshot.close();
    expect('snapshot' in db).toBe(false);
    const { results } = await texts()[1].txn({ do: [{ get: 'a' }, { get: 'b' }] });
    expect(results).toMatchObject([{ value: '1' }, { value: undefined }]);
  },
  'writes without a flush': async () => {
    const options = { durability: 'none' } as const;
    expect(await outcome(() => store.put('a', '2', options))).toBe('ok');
    expect(await outcome(() => db.put('a', '2', options as never))).toBe(INVALID);
  },
  'largest key, value and atomic write': async () => {
    const limits = [
      [store, 32 * 1024, 128 * MIB],
      [db, 4_096, 8 * MIB],
    ] as const;
    for (const [one, keyBytes, valueBytes] of limits) {
      const put = (key: number, value: number) =>
        outcome(() => one.put(Buffer.alloc(key), Buffer.alloc(value)));
      expect([await put(keyBytes, 1), await put(1, valueBytes)]).toEqual(['ok', 'ok']);
      expect(await put(keyBytes + 1, 1)).toBe('DLE_KEY_TOO_LARGE');
      expect(await put(1, valueBytes + 1)).toBe('DLE_VALUE_TOO_LARGE');
    }
    const mib = Buffer.alloc(MIB);
    await Promise.all([txn(keysOf(10_000)), txn(keysOf(11), mib)]);
    await Promise.all([batch(keysOf(10_001)), batch(keysOf(13), mib)]);
    expect(await outcome(() => txn(keysOf(10_001)))).toBe('DLE_LIMIT');
    expect(await outcome(() => txn(keysOf(13), mib))).toBe('DLE_LIMIT');
    await expect(batch(Array(2 ** 20 + 1).fill('a'))).rejects.toThrow(/1,?048,?576/);
    await expect(batch(keysOf(320), mib)).rejects.toThrow(/320 MiB|335,?544,?320/);
  },
  'processes that write': async () => {
    const program = `
      import { LogStore, open } from '${ENTRY}';
      console.log(await LogStore.open('store').catch((error) => error.code));
      await (await open('db')).put('a', 'other');`;
    const words = ['--input-type=module', '--eval', program];
    const { stdout } = await promisify(execFile)(process.execPath, words, { cwd: folder });
    expect([stdout, `${await db.get('a')}`]).toEqual(['DLE_LOCKED\n', 'other']);
  },
  'indexes, and transactions that read': async () => {
    expect(['table', 'transact'].filter((name) => name in store)).toEqual([]);
    const copies = await db.table('copies', { key: ['id'], indexes: { text: ['text'] } });
    await db.transact(async (tx) => tx.put(copies, { id: 1, text: `${await tx.get('a')}` }));
    expect(await copies.by.text.get(`${await db.get('a')}`)).toMatchObject({ id: 1 });
  },
  'expiry, watches, locks, queues': async () => {
    expect(await outcome(() => store.put('a', '2', { ttlMs: 1 } as never))).toBe(INVALID);
    expect(['watch', 'lock', 'queue'].filter((name) => name in store)).toEqual([]);
    const after = (await db.put('a', '2', { ttlMs: 1 })).revision;
    for await (const { changes } of db.watch({ key: 'a' }, { after })) {
      expect(changes).toMatchObject([{ type: 'del' }]);
      break;
    }
    expect(await db.withLock('lock', () => db.tryLock('lock'))).toBeUndefined();
    expect(await db.queue('jobs', utf8).add('job')).toMatchObject({ added: true });
  },
  'result of `put` and `del`': async () => {
    expect([await store.put('a', '2'), await store.del('a')]).toEqual([undefined, undefined]);
    expect(await db.put('a', '2')).toMatchObject({ revision });
    expect(await db.del('a')).toMatchObject({ revision, existed: true });
  },
  'result of `has`': async () => {
    expect(store.has('b')).toBe(false);
    await expect(db.has('b')).resolves.toBe(false);
  },
  'result of `getMany`': async () => {
    const [values, entries] = await Promise.all(texts().map((one) => one.getMany(['a', 'b'])));
    expect(values).toEqual(['1', undefined]);
    expect(entries).toMatchObject([{ value: '1' }, { value: undefined }]);
  },
  'result of `update`': async () => {
    const [ofStore, ofDb] = texts();
    const renew: Parameters<typeof ofStore.update>[1] = (value) => value && `${value}!`;
    expect(await ofStore.update('a', renew)).toBe('1!');
    expect(await ofStore.update('b', renew)).toBeUndefined();
    expect(await ofDb.update('a', renew)).toMatchObject({ revision, value: '1!' });
    expect(await ofDb.update('b', renew)).toMatchObject({ revision: 0, value: undefined });
  },
  'function of `update`': async () => {
    expect(await outcome(() => store.update('a', (async () => '2') as never))).toBe(INVALID);
    const seen: string[] = [];
    await db.update('a', async (value) => {
      if (seen.push(`${value}`) === 1) await db.put('a', '2');
      return '3';
    });
    expect(seen).toEqual(['1', '2']);
    let runs = 0;
    const count = () => `${++runs}`;
    await Promise.all([store.update('a', count), store.put('a', '2'), store.update('a', count)]);
    expect(runs).toBe(2);
  },
  'order of `update`': async () => {
    await Promise.all([store.update('a', () => 'update'), store.put('a', 'put')]);
    await Promise.all([db.update('a', () => 'update'), db.put('a', 'put')]);
    expect([`${await store.get('a')}`, `${await db.get('a')}`]).toEqual(['put', 'update']);
  },
  'a value with its position in the log': async () => {
    expect([store.getEntry('a'), store.getEntry('b')]).toMatchObject([
      { index: revision },
      undefined,
    ]);
    expect([await db.entry('a'), await db.entry('b')]).toMatchObject([
      { revision },
      { revision: 0 },
    ]);
  },
  'range scans': async () => {
    const [ofStore, ofDb] = texts();
    await Promise.all([ofStore.put('b', '2'), ofDb.put('b', '2')]);
    const last = { limit: 1, reverse: true };
    expect(await ofStore.iterator(last).all()).toEqual([['b', '2']]);
    expect(await ofStore.keys({ limit: -1 }).all()).toEqual(['a', 'b']);
    expect(await Array.fromAsync(ofDb.range({}, last))).toMatchObject([
      { key: 'b', value: '2', revision },
    ]);
    const all = await Array.fromAsync(ofDb.range({}, { limit: Infinity, keysOnly: true }));
    expect(all).toMatchObject(['a', 'b'].map((key) => ({ key, value: undefined })));
    expect(await outcome(() => Array.fromAsync(db.range(last as never)))).toBe(INVALID);
    expect(await outcome(() => Array.fromAsync(db.range({}, { limit: -1 })))).toBe(INVALID);
  },
  'atomic writes': async () => {
    const absent = { key: 'a', absent: true } as const;
    expect(await store.batch([{ type: 'del', key: 'a' }], { if: absent })).toBe(false);
    expect(await db.txn({ if: [absent], do: [{ del: 'a' }] })).toMatchObject({ succeeded: false });
  },
  'one key twice in an atomic write': async () => {
    await store.batch(['2', '3'].map((value) => ({ type: 'put', key: 'a', value })));
    expect(`${store.getSync('a')}`).toBe('3');
    expect(await outcome(() => txn(['a', 'a']))).toBe(INVALID);
  },
  'deleting a range': async () => {
    const [keys, range] = [keysOf(10_001), { prefix: 'many/' }];
    await Promise.all([batch(keys), txn(keys.slice(0, 1)), txn(keys.slice(1))]);
    await store.clear(range);
    expect(await outcome(() => db.deleteRange(range))).toBe('DLE_LIMIT');
    expect([await store.count(range), await db.count(range)]).toEqual([0, 10_001]);
    expect(await db.deleteRange(range, { inParts: true })).toMatchObject({ deleted: 10_001 });
  },
  'keys that begin with the bytes `ff 64 6c 65`': async () => {
    const key = Buffer.from('ff646c6500', 'hex');
    expect(await outcome(() => store.put(key, ''))).toBe('ok');
    expect(await outcome(() => db.put(key, ''))).toBe(INVALID);
  },
};

it('each row of the table is tried', () => {
  const rows = rowsOf('store.md', 'difference').filter((cells) => cells.length > 1);
  expect(rows.map(([title]) => title)).toEqual(Object.keys(ROWS));
});

it.each(Object.entries(ROWS))('%s', (_, attempt) => attempt());

it('open and LogStore refuse the directory of the other', async () => {
  await Promise.all([store.close(), db.close()]);
  await expect(open(join(folder, 'store'))).rejects.toThrow(/dle-store/);
  expect(await outcome(() => LogStore.open(join(folder, 'db')))).toMatch(/^DLE_/);
});
