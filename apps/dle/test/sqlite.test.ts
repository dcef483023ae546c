// @module-tag long

import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Client, createNode, type DleNode, sqliteMachine, verifyMachine } from '../dist/index.js';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

type Driver = new (
  file: string,
) => { prepare(sql: string): { all(): object[] }; exec(sql: string): void; close(): void };
type Sql = Record<string, string>;

const REPOSITORY = join(import.meta.dirname, '../../..');
const BETTER = join(REPOSITORY, '.cache/sqlite/node_modules/better-sqlite3');
const hasBetter = existsSync(join(BETTER, 'prebuilds'));
const DRIVERS: [string, Driver | undefined][] = [
  ['better-sqlite3', hasBetter ? createRequire(import.meta.url)(BETTER) : undefined],
  ['node:sqlite', DatabaseSync],
];
const NEVER = { snapshotAfterBytes: 2 ** 30 };

let folder: string;
let node: DleNode;
let client: Client;
let names = 0;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dle-sqlite-'));
  node = await createNode({ port: 0, dataDir: join(folder, 'node') });
  client = new Client({ endpoints: [node.address], requestTimeoutMs: 90_000 });
});

afterAll(async () => {
  await client.close();
  await node.close();
  rmSync(folder, { recursive: true, force: true });
});

for (const [title, driver] of DRIVERS) {
  const test = (name: string, run: () => Promise<void> | void): void =>
    it.runIf(driver)(`${name} (needs ${title})`, run);
  const Database = driver!;
  const newFile = (): string => join(folder, `${++names}.db`);
  const open = (migrations: Sql, commands: Sql, file = newFile()) => {
    const machine = sqliteMachine({ Database, file, migrations, commands });
    onTestFinished(() => machine.close());
    return machine;
  };
  /** Returns a function that starts copies of a new machine. */
  const newMachine = () => {
    const name = `m${++names}`;
    return async (machine: ReturnType<typeof open>, options: object = NEVER) => {
      const errors: unknown[] = [];
      const onError = (error: unknown) => errors.push(error);
      const copy = await client.replicate(name, machine, { onError, ...options });
      onTestFinished(async () => {
        await copy.close();
        expect(errors).toEqual([]);
      });
      const rows = async (sql: string): Promise<unknown[][]> => {
        await copy.sync();
        return machine.db.prepare(sql).all().map(Object.values);
      };
      return { copy, rows, name };
    };
  };

  describe(title, () => {
    test('an error of SQL rejects its command alone, in early and late copies', async () => {
      const migrations = {
        1: `CREATE TABLE item (id INTEGER PRIMARY KEY, name TEXT UNIQUE ON CONFLICT ROLLBACK);
            CREATE TABLE part (item REFERENCES item DEFERRABLE INITIALLY DEFERRED);
            CREATE TABLE counted (id INTEGER PRIMARY KEY AUTOINCREMENT, n INT CHECK (n > 0)) STRICT;
            CREATE TABLE trace (what);
            CREATE TRIGGER guard BEFORE INSERT ON item BEGIN
              SELECT CASE new.name WHEN 'a;' THEN RAISE(ROLLBACK, 'rolled back') END;
              SELECT RAISE(FAIL, 'failed') WHERE new.name = 'f';
            END; -- the end`,
      };
      const cases: [sql: string, message: string][] = [
        ["INSERT INTO item VALUES ('text', 'x')", 'datatype mismatch'],
        ["INSERT INTO item (name) VALUES ('first')", 'UNIQUE'],
        ["INSERT INTO item (name) VALUES ('a;')", 'rolled back'],
        ["INSERT INTO item (name) VALUES ('e'), ('f')", 'failed'],
        ['INSERT INTO part VALUES (999)', 'FOREIGN KEY'],
        ['INSERT INTO counted (n) VALUES (0)', 'CHECK'],
        ["INSERT INTO counted (n) VALUES ('x')", 'cannot store TEXT'],
        ['INSERT INTO counted VALUES (9223372036854775807, 1)', 'a rowid must be less'],
        ['UPDATE item SET id = 9223372036854775807 WHERE id = 1', 'a rowid must be less'],
        ['INSERT INTO absent VALUES (1)', 'no such table'],
        ['SELECT FROM', 'syntax error'],
        ["SELECT json('{')", 'malformed JSON'],
        ['SELECT abs(-9223372036854775807 - 1)', 'overflow'],
        ['SELECT zeroblob(2000000000)', 'too big'],
        ['SELECT randomblob(2000000000)', 'at most'],
        ["SELECT datetime('now', 'LocalTime')", 'time zone'],
        ["DELETE FROM item WHERE 0; SELECT fail('no item') WHERE changes() = 0", 'no item'],
      ];
      const commands = {
        ...Object.fromEntries(cases.map(([sql]) => [sql, `INSERT INTO trace VALUES (1); ${sql}`])),
        add: 'INSERT INTO item (name) VALUES (:name)',
      };
      const start = newMachine();
      const first = await start(open(migrations, commands));
      await first.copy.submit(['add', { name: 'first' }]);
      // They travel together, so that a rollback could take the others with it.
      const calls = cases.flatMap(([sql], name) => [
        first.copy.submit([sql]).catch((error: Error) => error.message),
        first.copy.submit(['add', { name }]),
      ]);
      expect(await Promise.all(calls)).toEqual(
        cases.flatMap(([, message], at) => [
          expect.stringContaining(message),
          { rows: [], changes: 1, lastInsertRowid: at + 2 },
        ]),
      );
      for (const { rows } of [first, await start(open(migrations, commands))]) {
        const names = ['first', ...cases.keys()].map((name) => [`${name}`]);
        expect(await rows('SELECT name FROM item ORDER BY id')).toEqual(names);
        expect(await rows('SELECT * FROM trace UNION SELECT * FROM part')).toEqual([]);
      }
    });

    test('time and random numbers are the same in all copies, also in defaults and triggers', async () => {
      const migrations = {
        1: `CREATE TABLE event (a DEFAULT CURRENT_TIMESTAMP, b DEFAULT (hex(randomblob(8))), c);
            CREATE TABLE day (at); CREATE INDEX by_day ON day (date(at));
            CREATE TRIGGER echo AFTER INSERT ON day BEGIN
              INSERT INTO event (c) VALUES (unixepoch('subsec') || random());
            END;
            INSERT INTO event (c) VALUES (julianday())`,
      };
      const commands = {
        add: `INSERT INTO event (c) VALUES (last_insert_rowid() || changes()), (random() % 1000000),
                (strftime('%f', :time)), (datetime('NOW', '+1 day', 'subsec')), (CURRENT_TIME)`,
        day: 'INSERT INTO day VALUES (:at)',
        clock:
          "SELECT unixepoch() AS now, date('2024-02-28', '+1 day') AS day, random() AS one, random() AS two",
      };
      const start = newMachine();
      const first = await start(open(migrations, commands));
      const before = Math.floor(Date.now() / 1_000);
      const { now, day, one, two } = (await first.copy.submit(['clock'])).rows[0]!;
      expect([Number(now) >= before, Number(now) <= Date.now() / 1_000]).toEqual([true, true]);
      expect([day, one === two]).toEqual(['2024-02-29', false]);
      await first.copy.submit(['day', { at: new Date(0) }]);
      await expect(first.copy.submit(['day', { at: 'now' }])).rejects.toThrow('an index');
      await first.copy.submit(['add', { time: 'now' }]);
      const events = await first.rows('SELECT * FROM event');
      expect(new Set(events.map(([, random]) => random)).size).toBe(7);
      expect(events[2]![2]).toBe('00');
      await expect.poll(() => Date.now() / 1_000, { timeout: 5_000 }).toBeGreaterThan(before + 2);
      const late = await start(open(migrations, commands));
      expect(await late.rows('SELECT * FROM event')).toEqual(events);
    });

    test('a migration runs once between the commands, and old code runs beside the new', async () => {
      const old = {
        1: `CREATE TABLE guest (id INTEGER PRIMARY KEY, name);
            CREATE TABLE seat (guest REFERENCES guest ON DELETE CASCADE)`,
      };
      const add =
        'INSERT INTO guest (name) VALUES (:name); INSERT INTO seat VALUES (last_insert_rowid())';
      const next = {
        ...old,
        2: `CREATE TABLE new (id INTEGER PRIMARY KEY, name, city DEFAULT 'none');
            INSERT INTO new (id, name) SELECT id, name || '!' FROM guest;
            DROP TABLE guest; ALTER TABLE new RENAME TO guest`,
      };
      const newer = { add: 'INSERT INTO guest (name, city) VALUES (:name, :city)' };
      const start = newMachine();
      const first = await start(open(old, { add }));
      for (const name of ['a', 'a']) await first.copy.submit(['add', { name }]);
      for (const [sql, message] of [
        ['CREATE TABLE half (x); CREATE UNIQUE INDEX once ON guest (name)', 'UNIQUE'],
        ['DELETE FROM guest', 'FOREIGN KEY'],
        ['CREATE TEMP TABLE mine (x)', 'TEMP'],
      ]) {
        const failing = start(open({ ...old, 2: sql! }, newer));
        await expect(failing).rejects.toThrow(new RegExp(`migration 2 has failed.*${message}`));
      }
      const both = await Promise.all([0, 1].map(() => start(open(next, newer), {})));
      await both[0]!.copy.submit(['add', { name: 'b', city: 'Bern' }]);
      await first.copy.submit(['add', { name: 'c' }]);
      const replayed = await start(open(next, newer));
      await both[1]!.copy.submit(['add', { name: 'd', city: undefined }]);
      for (const { rows } of [first, ...both, replayed, await start(open(old, { add }))]) {
        expect((await rows('SELECT name, city FROM guest')).join(' ')).toBe(
          'a!,none a!,none b,Bern c,none d,',
        );
        expect(await rows('SELECT * FROM seat')).toEqual([[1], [2], [4]]);
        await expect(rows('SELECT * FROM half')).rejects.toThrow('no such table');
      }
      const edited = start(open({ ...old, 2: 'CREATE TABLE other (x)' }, newer));
      await expect(edited).rejects.toThrow('migration 2 has run with other SQL');
    });

    test('a copy that was away restores over its file, and keeps rowids and values', async () => {
      const migrations = { 1: 'CREATE TABLE note (value)' };
      const commands = {
        add: 'INSERT INTO note VALUES (@value) RETURNING value, typeof(value) AS type',
        thin: 'DELETE FROM note WHERE rowid % 2',
      };
      const [start, file] = [newMachine(), newFile()];
      const away = open(migrations, commands, file);
      await (await start(away)).copy.close();
      away.close();
      const { copy, rows, name } = await start(open(migrations, commands), {
        snapshotAfterBytes: 1,
      });
      const values = [1, 1.5, true, 2n ** 62n, new Date(0), Uint8Array.of(7), new Uint8Array(0)];
      const results = await Promise.all(values.map((value) => copy.submit(['add', { value }])));
      expect(results.map(({ rows }) => Object.values(rows[0]!).join())).toEqual([
        ...['1,integer', '1.5,real', '1,integer', `${2n ** 62n},integer`],
        ...['1970-01-01T00:00:00.000Z,text', expect.stringMatching(/blob$/), ',blob'],
      ]);
      const again = open(migrations, commands, file);
      const restore = vi.spyOn(again, 'restoreChunks');
      const floor = async () => {
        await copy.submit(['add', { value: 'x'.repeat(100_000) }]);
        await copy.submit(['thin']);
        return JSON.parse(`${(await client.get(`machine/${name}/head`)) ?? '{}'}`);
      };
      await vi.waitUntil(async () => (await floor()).floor > again.applied!.slice(-33), 90_000);
      const all = 'SELECT rowid, hex(value) FROM note';
      expect(await (await start(again)).rows(all)).toEqual(await rows(all));
      expect(restore).toHaveBeenCalled();
      await copy.close();
      expect(readdirSync(folder).filter((one) => one.includes('snapshot'))).toEqual([]);
    });

    test('a copy that ends between two commands of a group applies none twice', async () => {
      const migrations = { 1: 'CREATE TABLE note (text CHECK (text))' };
      const commands = { add: 'INSERT INTO note VALUES (:text)' };
      const [start, file] = [newMachine(), newFile()];
      const writer = await start(open(migrations, commands));
      await Promise.allSettled([1, 0, 2, 3].map((text) => writer.copy.submit(['add', { text }])));
      await writer.copy.close();
      const failing = open(migrations, commands, file);
      const { apply } = failing;
      let calls = 0;
      failing.apply = (...given) => {
        if (++calls < 5) return apply(...given);
        throw Object.assign(new Error('database or disk is full'), { code: 'SQLITE_FULL' });
      };
      await expect(start(failing)).rejects.toMatchObject({ details: { command: 4 } });
      failing.close();
      const foreign = newMachine()(open(migrations, commands, file));
      await expect(foreign).rejects.toMatchObject({ details: { reason: 'foreignState' } });
      const { rows } = await start(open(migrations, commands, file));
      expect(await rows('SELECT * FROM note')).toEqual([[1], [2], [3]]);
    });

    test('errors of the disk or process are fatal, and so is a second copy on one file', async () => {
      const [migrations, file] = [{ 1: 'CREATE TABLE note (text)' }, newFile()];
      const [one, other] = [open(migrations, {}, file), open(migrations, {}, file)];
      const local = { IOERR_WRITE: 778, FULL: 13, BUSY: 5, NOMEM: 7, CORRUPT: 11, READONLY: 8 };
      for (const [name, errcode] of Object.entries(local)) {
        const errors = [{ code: `SQLITE_${name}` }, { code: 'ERR_SQLITE_ERROR', errcode }];
        expect(errors.map(one.isFatal!), name).toEqual([true, true]);
      }
      const start = newMachine();
      const { rows } = await start(one);
      await expect(rows('DELETE FROM note RETURNING *')).rejects.toThrow('readonly');
      const context = { revision: 2 ** 40, now: 0, version: 1 };
      const call = () => other.apply([0, 'SELECT 1', []] as never, context);
      expect(call).toThrow('another replica has changed the file');
    });

    test('what cannot work is refused before it reaches the cluster', async () => {
      const migrations = { 1: 'CREATE TABLE note (text)' };
      const refused = ['COMMIT', 'SELECT 1; PRAGMA foreign_keys = 0', "ATTACH 'x' AS y", 'VACUUM'];
      refused.push('DROP TABLE note', 'SELECT ?', 'SELECT total_changes()', '-- nothing');
      refused.push('SELECT * FROM pragma_page_count', 'DELETE FROM "DLE_progress"');
      for (const sql of refused)
        expect(() => open(migrations, { sql }), sql).toThrow('command sql');
      expect(() => open({ 2: 'SELECT 1' }, {})).toThrow('numbers from 1');
      const file = newFile();
      const foreign = new Database(file);
      foreign.exec(migrations[1]);
      foreign.close();
      expect(() => open(migrations, {}, file)).toThrow('the file has tables');
      const machine = open(migrations, { add: "INSERT INTO note VALUES (:text || ':no; ?')" });
      const { copy } = await newMachine()(machine);
      const { revision } = copy;
      for (const command of [
        ['ad'],
        'add',
        ['add'],
        ['add', { text: {} }],
        ['add', { text: 2n ** 63n }],
      ]) {
        const call = copy.submit(command as never);
        await expect(call).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
      }
      expect(copy.revision).toBe(revision);
    });

    test('verifyMachine finds no difference', async () => {
      const migrations = { 1: 'CREATE TABLE note (text UNIQUE, at DEFAULT (random()))' };
      const commands = { add: 'INSERT INTO note (text) VALUES (:text)' };
      const list = ['a', 'b', 'a'].map((text) => ['add', { text }] as const);
      await verifyMachine(() => open(migrations, commands), list);
    });
  });
}
