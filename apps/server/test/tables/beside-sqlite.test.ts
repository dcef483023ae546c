/** Gives a table and SQLite the same random calls. */
import { DatabaseSync } from 'node:sqlite';
import { isDleError, type Transaction, typed } from '@dle/client';
import { onVirtualTime } from '@dle/virtual/testing';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { start, WHOLE } from './support.js';

onVirtualTime();

const org = fc.constantFrom('', 'a', 'a b', 'a/b', 'é');
const id = fc.integer({ min: -2, max: 2 });
const score = fc.constantFrom(null, -10, -1.5, 0, 2, 2.5, 10, 1e12);
const row = fc.record(
  { org, id, slug: fc.constantFrom(null, 'x', 'x!', 'y'), score },
  { noNullPrototype: true },
);
type Row = typeof row extends fc.Arbitrary<infer Value> ? Value : never;

const write = fc.record({ kind: fc.constantFrom('insert', 'put', 'put', 'update', 'del'), row });
const read = fc.record({
  org,
  low: fc.option(
    fc.tuple(
      fc.constantFrom('gt', 'gte'),
      score.filter((one) => one !== null),
    ),
  ),
  high: fc.option(
    fc.tuple(
      fc.constantFrom('lt', 'lte'),
      score.filter((one) => one !== null),
    ),
  ),
  reverse: fc.boolean(),
  limit: fc.integer({ min: 1, max: 3 }),
});
const step = fc.record({ writes: fc.array(write, { minLength: 1, maxLength: 4 }), read });

const KEY = 'org = :org AND id = :id';
const INSERT = 'INSERT INTO t VALUES (:org, :id, :slug, :score)';
const STATEMENTS = {
  insert: INSERT,
  put: `${INSERT} ON CONFLICT (org, id) DO UPDATE SET slug = :slug, score = :score`,
  update: `UPDATE t SET slug = :slug WHERE ${KEY}`,
  del: `DELETE FROM t WHERE ${KEY}`,
};
const SIGNS = { gt: '>', gte: '>=', lt: '<', lte: '<=' };

it('a table answers as SQLite does', async () => {
  const { db } = await start();
  const table = await db.table('t', {
    schema: typed<Row>(),
    key: ['org', 'id'],
    indexes: { score: ['org', 'score'] },
    unique: { slug: ['org', 'slug'] },
  });
  const perform = (tx: Transaction, kind: keyof typeof STATEMENTS, record: Row) => {
    const key = [record.org, record.id] as const;
    if (kind === 'update') return tx.update(table, key, (one) => ({ ...one, slug: record.slug }));
    return kind === 'del'
      ? tx.del(table, key)
      : kind === 'put'
        ? tx.put(table, record)
        : tx.insert(table, record);
  };
  const same = fc.asyncProperty(fc.array(step, { minLength: 15, maxLength: 30 }), async (steps) => {
    await table.clear([]);
    using sqlite = new DatabaseSync(':memory:', { allowUnknownNamedParameters: true });
    sqlite.exec('CREATE TABLE t (org, id, slug, score, PRIMARY KEY (org, id), UNIQUE (org, slug))');
    const select = (rest: string, ...values: string[]) =>
      sqlite
        .prepare(`SELECT * FROM t ${rest}`)
        .all(...values)
        .map((one) => ({ ...one }));
    for (const { writes, read } of steps) {
      sqlite.exec('BEGIN');
      let isTaken = false;
      try {
        for (const { kind, row } of writes) sqlite.prepare(STATEMENTS[kind]).run(row);
      } catch (thrown) {
        expect(String(thrown)).toContain('UNIQUE');
        isTaken = true;
      }
      sqlite.exec(isTaken ? 'ROLLBACK' : 'COMMIT');
      const outcome = await db
        .transact((tx) => void writes.map(({ kind, row }) => perform(tx, kind, row)))
        .catch((thrown) => isDleError(thrown, 'DLE_DUPLICATE') || thrown);
      expect(outcome ?? false).toBe(isTaken);

      const bounds = [read.low, read.high].filter((bound) => bound !== null);
      const tests = bounds.map(([name, value]) => `AND score ${SIGNS[name]} ${value}`).join(' ');
      const order = read.reverse ? 'score DESC, id DESC' : 'score, id';
      const expected = select(`WHERE org = ? ${tests} ORDER BY ${order}`, read.org);
      const within = Object.fromEntries(bounds);
      const paged: Row[] = [];
      let after: string | undefined;
      do {
        const { reverse, limit } = read;
        const page = await table.by.score.page([read.org], { ...within, reverse, limit, after });
        paged.push(...page.items);
        after = page.cursor;
      } while (after !== undefined);
      expect(paged).toEqual(expected);
      expect(await table.by.score.count([read.org], within)).toBe(expected.length);
    }
    expect(await Array.fromAsync(table.range())).toEqual(select('ORDER BY org, id'));
    expect(await Array.fromAsync(table.by.slug.range())).toEqual(select('ORDER BY org, slug, id'));
    for (const name of ['score', 'slug']) expect(await table.verify(name)).toMatchObject(WHOLE);
  });
  await fc.assert(same, { numRuns: 20 });
});
