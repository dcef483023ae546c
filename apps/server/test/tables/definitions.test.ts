import type { Client } from '@dle/client';
import { silentLogger } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { INVALID, ISSUES, Issue, issue, keysOf, start, WHOLE } from './support.js';

onVirtualTime();

const NEWER = { ...ISSUES, indexes: { body: ['body'] } } as const;
const RECORDS = 1_600;

async function startFilled(size?: number) {
  const started = await start(size);
  await started.db.transact((tx) => {
    for (let id = 0; id < RECORDS; id++) tx.insert(started.issues, issue(id, { body: `b${id}` }));
  });
  return started;
}

it.each(['indexes', 'unique'])(
  'a new one of the %s is built beside an older program',
  async (kind) => {
    const { cluster, issues } = await startFilled(3);
    let isBuilt = false;
    const write = async (_: unknown, first: number): Promise<void> => {
      for (let turn = 0; !isBuilt; turn++) {
        const id = (first * 397 + turn * 13) % RECORDS;
        await issues.update(['a', first], (one) => ({ ...one, at: new Date(turn) }));
        if (turn % 3 === 0) await issues.del(['a', id]);
        else await issues.put(issue(id, { body: `${first} ${turn}` }));
      }
    };
    const writing = Promise.all(Array.from({ length: 4 }, write));
    const definition = { key: ['org', 'id'], [kind]: { body: ['body'] } } as const;
    const newer = await cluster.newClient().table('issues', definition);
    const progress: unknown[] = [];
    await newer.ready({ onProgress: ({ records }) => progress.push(records) });
    isBuilt = true;
    await writing;
    expect(progress).toEqual(expect.arrayContaining([500, 1_000]));
    expect(await newer.verify('body')).toMatchObject(WHOLE);
    expect((await issues.indexes()).map(({ name }) => name)).toEqual(['status', 'slug', 'body']);
  },
);

it('a build survives a kill, writes no record, and reads wait for it', async () => {
  const { cluster, db, issues } = await startFilled();
  const { revision } = await db.put('mark', '');
  const process = world.process();
  const killed = await cluster.newClient({}, process).table('issues', NEWER);
  await new Promise((resolve) => {
    killed
      .ready({ onProgress: ({ records }) => records === 500 && resolve(process.kill()) })
      .catch(() => {});
  });
  expect((await issues.indexes())[2]).toMatchObject({ state: 'building', records: 500 });
  const newer = await db.table('issues', NEWER);
  await expect(newer.by.body.count([], { timeoutMs: 100 })).rejects.toThrow('its build goes on');
  expect(await newer.by.body.get(`b${RECORDS - 1}`)).toMatchObject({ id: RECORDS - 1 });
  const records = await Array.fromAsync(db.range({ prefix: 'table/issues/record/' }));
  expect(records.filter((one) => one.revision > revision)).toEqual([]);
  expect(await keysOf(db, 'table/issues/build/')).toEqual([]);
});

const RANKED = {
  ...ISSUES,
  schema: Issue.extend({ rank: z.int().default(3) }),
  indexes: { rank: ['rank'], both: ['status', 'rank'] },
} as const;

it('a new index has the older records under the default that their reads show', async () => {
  const { cluster, issues } = await startFilled();
  await issues.put(issue(0), { ttlMs: 60_000 });
  const ranked = await cluster.newClient().table('issues', RANKED);
  await ranked.put({ ...issue(1), rank: 1 });
  const counts = () => Promise.all([ranked.by.rank.count([3]), ranked.by.both.count(['open', 3])]);
  expect(await counts()).toEqual([RECORDS - 1, RECORDS - 1]);
  await world.sleep(61_000);
  expect(await counts()).toEqual([RECORDS - 2, RECORDS - 2]);
  for (const name of ['rank', 'both', 'status', 'slug']) {
    expect(await ranked.verify(name)).toMatchObject(WHOLE);
  }

  await issues.insert(issue(RECORDS));
  expect(await ranked.verify('rank')).toMatchObject({ missing: 1 });
  await ranked.rebuild('rank');
  expect(await counts()).toEqual([RECORDS - 1, RECORDS - 1]);
});

it('a build stores defaults although an older program keeps updating some records', async () => {
  const { cluster, issues } = await startFilled();
  let isBuilt = false;
  const write = async (_: unknown, id: number): Promise<void> => {
    for (let turn = 0; !isBuilt; turn++) {
      await issues.update(['a', id], (one) => ({ ...one, at: new Date(turn) }));
    }
  };
  const writing = Promise.all(Array.from({ length: 4 }, write));
  const indexes = { rank: ['rank'] } as const;
  const ranked = await cluster.newClient().table('issues', { ...RANKED, indexes });
  await ranked.ready().finally(() => (isBuilt = true));
  await writing;
  expect(await ranked.by.rank.count([3])).toBe(RECORDS);
  expect(await ranked.verify('status')).toMatchObject(WHOLE);
});

it('a new unique index stores a generated default once, and names a record with a taken one', async () => {
  const { cluster, issues } = await start();
  const db = cluster.newClient({ logger: silentLogger });
  for (const id of [1, 2]) await issues.insert(issue(id));
  let last = 0;
  const schema = Issue.extend({ code: z.int().default(() => ++last), rank: z.int().default(3) });
  const unique = { code: ['code'], rank: ['rank'] } as const;
  const coded = await db.table('issues', { schema, key: ['org', 'id'], unique });
  const { items } = await coded.by.code.page();
  expect(items).toEqual(await Array.fromAsync(coded.range()));
  expect(items).toHaveLength(2);
  await expect(coded.by.rank.get(3)).rejects.toMatchObject({
    code: 'DLE_DUPLICATE',
    message: expect.stringContaining("the record [ 'a', 2 ]"),
  });
});

it('a unique index over duplicates names them, and is built once they are mended', async () => {
  const { cluster, issues } = await startFilled();
  await issues.update(['a', 900], (one) => ({ ...one, body: 'b7' }));
  const warnings: string[] = [];
  const logger = {
    debug() {},
    info() {},
    error() {},
    warn: (_: object, text: string) => void warnings.push(text),
  };
  const db: Client = cluster.newClient({ logger });
  const newer = await db.table('issues', { ...ISSUES, unique: { body: ['body'] } });
  await expect(newer.by.body.get('b1')).rejects.toMatchObject({
    code: 'DLE_DUPLICATE',
    message: expect.stringContaining("[ 'a', 7 ] and [ 'a', 900 ]"),
  });
  expect(warnings).toEqual([expect.stringContaining('"body" of "issues" is not built')]);
  await issues.update(['a', 900], (one) => ({ ...one, status: 'closed' }));
  await issues.del(['a', 900]);
  expect(await newer.by.body.get('b7')).toMatchObject({ id: 7 });
  expect(await newer.verify('body')).toMatchObject(WHOLE);
});

it('a record that does not fit into a new index stops its build, and not its writes', async () => {
  const { cluster, issues } = await start();
  await issues.insert(issue(1, { body: 'x'.repeat(5_000) }));
  const newer = await cluster.newClient({ logger: silentLogger }).table('issues', NEWER);
  await expect(newer.ready()).rejects.toThrow("Change or delete the record [ 'a', 1 ]");
  await issues.update(['a', 1], (one) => ({ ...one, status: 'closed' }));
  await issues.update(['a', 1], (one) => ({ ...one, body: 'short' }));
  expect(await newer.by.body.count()).toBe(1);
});

it('a definition changes no key and no index that is stored', async () => {
  const { db } = await start();
  for (const change of [
    { key: ['id'] },
    { indexes: { status: ['at'] } },
    { indexes: { slug: ['org', 'slug'] }, unique: {} },
  ])
    await expect(db.table('issues', { ...ISSUES, ...change } as never)).rejects.toMatchObject(
      INVALID,
    );
});

it('a dropped index leaves no key, and its reads fail in other programs', async () => {
  const { cluster, db, issues } = await startFilled();
  const [one, other] = await Promise.all(
    [1, 2].map(() => cluster.newClient().table('issues', ISSUES)),
  );
  await issues.dropIndex('slug');
  await expect(one!.by.slug.page()).rejects.toThrow('has been dropped');
  await expect(other!.by.slug.count()).rejects.toThrow('has been dropped');
  await one!.insert(issue(-1, { slug: 's1' }));
  expect(await keysOf(db, 'table/issues/by/slug/')).toEqual([]);
});

it('an index whose drop was interrupted is built again without its old entries', async () => {
  const { cluster, db, issues } = await startFilled();
  const process = world.process();
  void (await cluster.newClient({}, process).table('issues', ISSUES))
    .dropIndex('slug')
    .catch(() => {});
  while ((await db.count({ prefix: 'table/issues/by/slug/' })) === RECORDS);
  process.kill();
  await issues.del(['a', 999]);
  const again = await db.table('issues', ISSUES);
  expect(await again.by.slug.count()).toBe(RECORDS - 1);
});

it('verify finds what plain writes have broken, and rebuild mends it', async () => {
  const { db, issues } = await startFilled();
  await db.del("table/issues/record/'a 1:1 ");
  await db.del("table/issues/by/slug/'a 's2 ");
  await db.put("table/issues/by/slug/'a 's3 ", "'a 1:4 ");
  await db.put("table/issues/by/slug/'z ", 'x'.repeat(5_000));
  expect(await issues.verify('slug')).toMatchObject({ stale: 3, missing: 1 });
  expect(await issues.rebuild('slug')).toMatchObject({ stale: 3, missing: 2, duplicates: [] });
  expect(await issues.verify('slug')).toMatchObject({ ...WHOLE, records: RECORDS - 1 });
});
