import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { DELETE_KEY, typed } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { INVALID, ISSUES, Issue, issue, keysOf, start, WHOLE } from './support.js';

onVirtualTime();

const idsOf = (records: readonly { id: number }[]) => records.map(({ id }) => id);

describe('a table', () => {
  it('stores its keys in the described format', async () => {
    const { db, issues } = await start();
    await issues.insert({ org: 'a b', id: 17, slug: 'x', at: new Date(0) });
    await issues.insert({ org: 'a b', id: -1, slug: null });
    expect(await keysOf(db, '')).toEqual([
      "table/issues/by/slug/'a!_b !null -8:8~ ",
      "table/issues/by/slug/'a!_b 'x ",
      "table/issues/by/status/'a!_b 'open @1970-01-01T00:00:00.000Z 2:17 ",
      'table/issues/definition',
      "table/issues/record/'a!_b -8:8~ ",
      "table/issues/record/'a!_b 2:17 ",
    ]);
  });

  it('names the index whose value is taken, and writes nothing', async () => {
    const { issues } = await start();
    await issues.insert(issue(1));
    await expect(issues.insert(issue(2, { slug: 's1' }))).rejects.toMatchObject({
      code: 'DLE_DUPLICATE',
      message: `table "issues": another record has org 'a', slug 's1' in the unique index "slug"`,
      details: { table: 'issues', index: 'slug' },
    });
    await expect(issues.insert(issue(1, { slug: 'x' }))).rejects.toThrow('in its key');
    expect(await issues.count()).toBe(1);
  });

  it('gives a unique value to one of many clients', async () => {
    const { cluster, issues } = await start(3);
    const insert = async (_: unknown, id: number) =>
      (await cluster.newClient().table('issues', ISSUES)).insert(issue(id, { slug: 'x' }));
    const outcomes = await Promise.allSettled(Array.from({ length: 8 }, insert));
    expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
    expect(await issues.count()).toBe(1);
  });

  it('keeps the order of writes to one record that are not awaited', async () => {
    const { issues } = await start();
    await Promise.all([
      issues.insert(issue(1)),
      issues.update(['a', 1], (one) => ({ ...one, body: 'x' })),
      issues.del(['a', 1]),
      issues.insert(issue(1, { body: 'y' })),
      issues.update(['a', 1], async (one) => ({ ...one, body: `${one.body}z` })),
    ]);
    expect(await issues.get(['a', 1])).toMatchObject({ body: 'yz' });
  });

  it.each(['a stall', 'an async schema'])('keeps that order through %s', async (cause) => {
    const { cluster, db } = await start();
    const slow = Issue.refine(({ id }) => world.sleep(100 - id).then(() => true));
    const issues = await db.table('issues', {
      ...ISSUES,
      schema: cause === 'a stall' ? Issue : slow,
    });
    if (cause === 'a stall') cluster.processOf(1).pause(1_500);
    await Promise.all([
      issues.put(issue(1)),
      issues.del(['a', 1]),
      issues.put(issue(2)),
      issues.update(['a', 2], (one) => ({ ...one, body: 'x' })),
    ]);
    expect((await issues.page()).items).toMatchObject([{ id: 2, body: 'x' }]);
  });

  it('fails the writes of one record together if the cluster is down', async () => {
    const { cluster, issues } = await start();
    cluster.killNode(1);
    const began = world.now;
    await Promise.allSettled(
      Array.from({ length: 50 }, () => issues.put(issue(1), { timeoutMs: 1_000 })),
    );
    expect(world.now - began).toBeLessThan(2_500);
  });

  it('stores a record as it was at the call, also in a further attempt', async () => {
    const { cluster, issues } = await start();
    await cluster.newClient().table('issues', { ...ISSUES, indexes: { body: ['body'] } });
    const reused = issue(0, { slug: null });
    await Promise.all(
      [1, 2, 3].map((id) => issues.put(Object.assign(reused, { id: reused.at!.setTime(id) }))),
    );
    expect((await issues.by.status.page()).items.map(({ at }) => at!.getTime())).toEqual([1, 2, 3]);
  });

  it('maintains its indexes if the function of an update changes its argument', async () => {
    const { issues } = await start();
    await issues.insert(issue(1));
    await issues.update(['a', 1], (one) => Object.assign(one, { status: 'closed' as const }));
    expect(await issues.by.status.count(['a', 'closed'])).toBe(1);
    expect(await issues.verify('status')).toMatchObject(WHOLE);
  });

  it('refuses what is no key, record or prefix', async () => {
    const { issues } = await start();
    await issues.insert(issue(1));
    const unset = undefined as never;
    for (const call of [
      () => issues.get(['a'] as never),
      () => issues.page([unset]),
      () => issues.clear(unset),
      () => issues.page(['a', 1], { gt: 1 as never }),
      () => issues.insert({ org: 1 } as never),
      () => issues.update(['a', 1], (one) => ({ ...one, id: 2 })),
      () => issues.update(['a', 1], () => unset),
    ]) {
      await expect(call()).rejects.toMatchObject(INVALID);
    }
    await expect(issues.insert(issue(2, { slug: 'x'.repeat(4_000) }))).rejects.toThrow('"slug"');
    expect(await issues.count()).toBe(1);
  });

  it('reports its changes with their keys', async () => {
    const { issues } = await start();
    const events = issues.watch(['a']);
    await issues.insert(issue(1, { org: 'ab' }));
    const { value } = await issues.insert(issue(1));
    await issues.update(['a', 1], () => DELETE_KEY);
    expect((await events.next()).value).toMatchObject({ changes: [{ key: ['a', 1], value }] });
    expect((await events.next()).value).toMatchObject({
      changes: [{ type: 'del', key: ['a', 1] }],
    });
    await events.return();
  });

  it('is cleared by prefix, and dropped with all its keys', async () => {
    const { db, issues } = await start();
    await db.transact((tx) => {
      for (let id = 0; id < 1_500; id++) tx.insert(issues, issue(id, { org: id % 2 ? 'a' : 'b' }));
    });
    expect(await issues.clear(['a'])).toBe(750);
    expect(await issues.verify('slug')).toMatchObject({ ...WHOLE, records: 750 });
    await issues.drop();
    expect(await keysOf(db, '')).toEqual([]);
    await expect(issues.insert(issue(1))).rejects.toThrow('has been dropped');
  });

  it('says how many records a clear has deleted before it failed', async () => {
    const { cluster, db, issues } = await start();
    await db.transact((tx) => {
      for (let id = 0; id < 1_500; id++) tx.insert(issues, issue(id));
    });
    const stop = new AbortController();
    const other = await cluster.newClient().table('issues', ISSUES);
    const first = other.watch().next();
    await world.sleep(100);
    const failure = issues.clear([], { signal: stop.signal }).catch((thrown) => thrown);
    await first;
    await world.sleep(1);
    stop.abort();
    const { effect, details } = await failure;
    expect(effect).toBe('unknown');
    expect(details.deleted).toBeGreaterThan(0);
    expect(await issues.count()).toBeLessThanOrEqual(1_500 - details.deleted);
  });

  it('says how many records a drop has deleted before its last step failed', async () => {
    const { db, issues } = await start();
    await db.transact((tx) => {
      for (let id = 0; id < 10; id++) tx.insert(issues, issue(id));
    });
    const stop = new AbortController();
    vi.spyOn(db, 'txn').mockImplementationOnce((...call) => {
      stop.abort();
      return db.txn(...call);
    });
    const failure = { code: 'DLE_ABORTED', effect: 'unknown', details: { deleted: 10 } };
    await expect(issues.drop({ signal: stop.signal })).rejects.toMatchObject(failure);
    expect(await issues.count()).toBe(0);
  });

  it('needs a role for its own prefix, whose reads follow no link out of it', async () => {
    const { cluster, db, issues } = await start();
    await issues.insert(issue(1));
    const admin = cluster.newClient({
      token: (await db.access.createToken({ role: 'admin' })).token,
    });
    const as = async (name: string, read: string[], write: string[] = []) => {
      await admin.access.setRole(name, { read, write });
      const { token } = await admin.access.createToken({ role: name });
      return cluster.newClient({ token }).table('issues', ISSUES);
    };
    const writer = await as('writer', ['table/issues/'], ['table/issues/']);
    await writer.insert(issue(2), { ttlMs: 60_000 });
    const reader = await as('reader', ['table/issues/']);
    expect(idsOf((await reader.by.slug.page()).items)).toEqual([1, 2]);
    await expect(reader.del(['a', 1])).rejects.toMatchObject({ code: 'DLE_FORBIDDEN' });
    const narrow = await as('narrow', ['table/issues/by/', 'table/issues/definition']);
    await expect(narrow.by.slug.page()).rejects.toMatchObject({ code: 'DLE_FORBIDDEN' });
  });

  it('has the types of its definition', async () => {
    const { db, issues } = await start();
    expectTypeOf(await issues.get(['a', 1])).toEqualTypeOf<z.output<typeof Issue> | undefined>();
    const users = await db.table('users', {
      schema: typed<{ name: string; tags: string[] }>(),
      key: ['name'],
    });
    expect(await users.get('ada')).toBeUndefined();
    void (() => [
      issues.by.status.page(['a', 'open'], { lt: new Date() }),
      issues.page([], { gte: 'a' }),
      issues.page(undefined, { gte: 'a' }),
      db.transact((tx) => tx.get(issues.by.slug, ['a', 'x'])),
      // @ts-expect-error the wrong order
      issues.get([1, 'a']),
      // @ts-expect-error a bound of the wrong type
      issues.by.status.page(['a', 'open'], { lt: 1 }),
      // @ts-expect-error no such status
      issues.by.status.count(['a', 'new']),
      // @ts-expect-error no such field
      issues.update(['a', 1], (one) => ({ ...one, staus: 'closed' })),
      // @ts-expect-error no such field
      db.transact((tx) => tx.update(issues, ['a', 1], (one) => ({ ...one, staus: 'closed' }))),
      issues.update(['a', 1], (one) => (one.body ? DELETE_KEY : { ...one, status: 'closed' })),
      db.transact((tx) => tx.update(issues, ['a', 1], (one) => ({ ...one, status: 'closed' }))),
      db.table('t', {
        schema: typed<{ id: 1 } | { id: 2; at: Date }>(),
        key: ['id'],
        indexes: { at: ['at'] },
      }),
      db.transact((tx) => tx.update(users, 'ada', (one) => ({ name: one.name, tags: ['a'] }))),
      db.transact((tx) => tx.update(users, 'ada', () => DELETE_KEY)),
      users.update('ada', async (one) => ({ ...one, tags: [...one.tags, 'a'] })),
      // @ts-expect-error no such index
      issues.by.title,
      // @ts-expect-error not unique
      db.transact((tx) => tx.get(issues.by.status, ['a', 'open', new Date()])),
      // @ts-expect-error a record of another table
      db.transact((tx) => tx.insert(issues, { name: 'ada', tags: [] })),
      // @ts-expect-error the wrong order
      db.transact((tx) => tx.del(issues, [1, 'a'])),
      // @ts-expect-error no such field
      db.table('t', { schema: Issue, key: ['id'], indexes: { title: ['title'] } }),
      // @ts-expect-error an array is no key
      db.table('t', { schema: typed<{ tags: string[] }>(), key: ['tags'] }),
    ]);
  });
});

describe('a schema', () => {
  const Price = z.object({ id: z.int(), cents: z.number().transform((euros) => euros * 100) });

  it('transforms each field once, and the index has what is stored', async () => {
    const { db } = await start();
    const prices = await db.table('p', {
      schema: Price,
      key: ['id'],
      indexes: { cents: ['cents'] },
    });
    await prices.insert({ id: 1, cents: 2 });
    await prices.update(1, (price) => ({ ...price }));
    expect(await prices.by.cents.get(200)).toEqual({ id: 1, cents: 200 });
  });

  it('derives a field again from a changed one, and transforms no nested one twice', async () => {
    const { db } = await start();
    const schema = z
      .object({ id: z.int(), mail: z.string(), price: Price })
      .transform((user) => ({ ...user, lower: user.mail.toLowerCase() }));
    const users = await db.table('u', { schema, key: ['id'], unique: { lower: ['lower'] } });
    await users.insert({ id: 1, mail: 'Ada', price: { id: 1, cents: 2 } });
    await users.update(1, (user) => ({ ...user, mail: 'Bob', price: { ...user.price, id: 2 } }));
    expect(await users.by.lower.get('bob')).toMatchObject({ price: { id: 2, cents: 200 } });
  });

  it('of an older program drops no nested field of a newer one', async () => {
    const { db } = await start();
    const schema = z.object({ id: z.int(), inner: z.object({ a: z.int() }) });
    await (await db.table('t', { key: ['id'] })).insert({ id: 1, inner: { a: 1, b: 2 } });
    const old = await db.table('t', { schema, key: ['id'] });
    await old.put((await old.get(1))!);
    await old.update(1, (one) => ({ ...one, inner: { ...one.inner, a: 3 } }));
    expect(await old.get(1)).toEqual({ id: 1, inner: { a: 3, b: 2 } });
  });

  it('of an older program drops no field of a newer one', async () => {
    const { db, issues } = await start();
    const schema = Issue.omit({ slug: true });
    const old = await db.table('issues', { schema, key: ['org', 'id'] });
    await issues.insert(issue(1));
    await old.update(['a', 1], (one) => ({ ...one, body: 'x' }));
    await old.put({ ...(await old.get(['a', 1]))!, body: 'y' });
    expect(await issues.by.slug.get(['a', 's1'])).toMatchObject({ body: 'y' });
  });

  it('adds its defaults to older records, and hides none that it rejects', async () => {
    const { db, issues } = await start();
    const loose = await db.table('issues', { key: ['org', 'id'] });
    await loose.insert({ org: 'a', id: 1, body: 5 });
    await loose.insert({ org: 'a', id: 2 });
    expect(await Array.fromAsync(issues.range())).toEqual([
      { org: 'a', id: 1, body: 5 },
      { org: 'a', id: 2, status: 'open' },
    ]);
  });

  it('can be asynchronous', async () => {
    const { db } = await start();
    const schema = z.object({ id: z.int() }).refine(async ({ id }) => id > 0);
    const table = await db.table('t', { schema, key: ['id'] });
    await table.insert({ id: 1 });
    await expect(table.insert({ id: 0 })).rejects.toMatchObject(INVALID);
    expect(await table.getMany([0, 1])).toEqual([undefined, { id: 1 }]);
  });
});

describe('a time to live', () => {
  it('ends a record with its entries, also with those that an update or a build has added', async () => {
    const { db, issues } = await start();
    await issues.insert(issue(1), { ttlMs: 10_000 });
    await world.sleep(3_000);
    await issues.update(['a', 1], (one) => ({ ...one, slug: 'x' }));
    await (await db.table('issues', { ...ISSUES, indexes: { at: ['at'] } })).ready();
    const keys = (await keysOf(db, 'table/issues/')).filter((key) => !key.endsWith('definition'));
    const left = (await db.getMany(keys)).map(({ ttlMs }) => ttlMs);
    expect(left).toEqual([left[0], left[0], left[0], left[0]]);
    await world.sleep(left[0]!);
    await issues.insert(issue(2, { slug: 'x' }));
    expect(idsOf((await issues.by.status.page()).items)).toEqual([2]);
  });

  it.each([undefined, 60_000])(
    'that a put replaces by %s is replaced in the entries',
    async (ttlMs) => {
      const { issues } = await start();
      await issues.insert(issue(1), { ttlMs: 1_000 });
      await issues.put(issue(1), { ttlMs });
      await world.sleep(5_000);
      expect([await issues.by.slug.count(), await issues.by.status.count()]).toEqual([1, 1]);
    },
  );
});

describe('a page', () => {
  it('takes one request, and its cursor leads to no other tenant', async () => {
    const { issues } = await start();
    for (const org of ['a', 'a/b', 'b'])
      for (const id of [1, 2, 3]) await issues.insert(issue(id, { org }));
    const requests: unknown[] = [];
    const note = (message: unknown) => void requests.push(message);
    subscribe('tracing:dle:call:start', note);
    onTestFinished(() => void unsubscribe('tracing:dle:call:start', note));
    const { cursor } = await issues.by.status.page(['b'], { limit: 1 });
    expect(requests).toHaveLength(1);
    for (const after of [cursor, 'AA', '__8', 'fg']) {
      for (const reverse of [false, true]) {
        const { items } = await issues.by.status.page(['a'], { after, reverse });
        expect(items.filter(({ org }) => org !== 'a')).toEqual([]);
      }
    }
    for (const after of ['%', 'A'.repeat(9_000), {} as string])
      await expect(issues.page([], { after })).rejects.toMatchObject(INVALID);
  });

  it('and a long range show one moment, at a follower too', async () => {
    const { cluster, db, issues } = await start(3);
    const body = 'x'.repeat(20_000);
    await db.transact((tx) => {
      for (let id = 0; id < 200; id++) tx.insert(issues, issue(id, { body }));
    });
    const far = await cluster.clientOf((await cluster.followers())[0]).table('issues', ISSUES);
    const seen: number[] = [];
    for await (const { id, status } of far.by.status.range(['a', 'open'], { level: 'follower' })) {
      expect(status).toBe('open');
      seen.push(id);
      if (id % 10 > 0) continue;
      await issues.del(['a', 199 - id]);
      await issues.update(['a', 198 - id], (one) => ({ ...one, status: 'closed' }));
    }
    expect(seen).toEqual(Array.from({ length: 200 }, (_, id) => id));
    expect((await far.by.status.page(['a', 'open'], { limit: 170 })).items).toHaveLength(160);
  });
});
