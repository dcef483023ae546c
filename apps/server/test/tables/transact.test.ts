import { type Client, json, type Transaction } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { INVALID, issue, start } from './support.js';

onVirtualTime();

const numbersOf = (db: Client) => db.space('n/', json<number>());

it('reads and writes keys, namespaces, tables and queues, and sees its own writes', async () => {
  const { db, issues } = await start();
  const [numbers, mails] = [numbersOf(db), db.queue('mails', json<number>())];
  await numbers.put('a', 4, { ttlMs: 60_000 });
  const seen = await db.transact(async (tx) => {
    const id = await tx.update(numbers, 'a', (last = 0) => last + 1);
    tx.insert(issues, issue(id));
    tx.update(issues, ['a', id], (one) => ({ ...one, slug: 'x' }));
    tx.put('key', 'first');
    tx.put('key', 'second');
    tx.add(mails, id);
    return [(await tx.get(issues.by.slug, ['a', 'x']))?.id, `${await tx.get('key')}`];
  });
  expect(seen).toEqual([5, 'second']);
  expect(await numbers.entry('a')).toMatchObject({ value: 5, ttlMs: expect.any(Number) });
  expect([await issues.by.slug.count(), (await mails.counts()).ready]).toEqual([1, 1]);
});

it.each(['update', 'get and put'])(
  '32 callers number without gaps by %s, in two attempts at most',
  async (way) => {
    const { db, issues } = await start(3);
    const numbers = numbersOf(db);
    const next = async (tx: Transaction): Promise<number> => {
      if (way === 'update') return tx.update(numbers, 'a', (last = 0) => last + 1);
      const id = ((await tx.get(numbers, 'a')) ?? 0) + 1;
      await tx.put(numbers, 'a', id);
      return id;
    };
    let attempts = 0;
    const call = async (): Promise<void> => {
      for (let round = 0; round < 5; round++) {
        await db.transact(async (tx) => {
          attempts++;
          await tx.insert(issues, issue(await next(tx)));
        });
      }
    };
    await Promise.all(Array.from({ length: 32 }, call));
    expect([await issues.count(), await numbers.get('a')]).toEqual([160, 160]);
    expect(attempts).toBeLessThanOrEqual(2 * 160);
  },
);

it('is serializable and commits once, in several clients and through failovers', async () => {
  const { cluster, db } = await start(3);
  const names = ['a', 'b', 'c'];
  let [commits, isOver] = [0, false];
  const move = async (_: unknown, at: number): Promise<void> => {
    const client = cluster.newClient({ requestTimeoutMs: 60_000 });
    const numbers = numbersOf(client);
    for (let turn = at; !isOver; turn++, commits++) {
      await client.transact(async (tx) => {
        let sum = 0;
        for (const name of names) sum += (await tx.get(numbers, name)) ?? 0;
        if (sum !== 0) throw new Error('two moments');
        tx.update(numbers, names[turn % 3]!, (value = 0) => value - turn);
        tx.update(numbers, names[(turn + 1) % 3]!, (value = 0) => value + turn);
        tx.update(numbers, 'commits', (value = 0) => value + 1);
      });
      await world.sleep(20);
    }
  };
  const moving = Promise.all(Array.from({ length: 4 }, move));
  for (let round = 0; round < 3; round++) {
    await world.sleep(500);
    const leader = await cluster.leader();
    cluster.killNode(leader);
    await cluster.leader();
    await cluster.startNode(leader);
  }
  isOver = true;
  await moving;
  expect(commits).toBeGreaterThan(20);
  expect(await numbersOf(db).get('commits')).toBe(commits);
});

it.each(['returns', 'throws'])(
  'a function that %s after reads of two moments runs again',
  async (end) => {
    const { db } = await start();
    const numbers = numbersOf(db);
    const found = await db.transact(async (tx) => {
      const first = await tx.get(numbers, 'a');
      if (first === undefined) await Promise.all([numbers.put('a', 1), numbers.put('b', 1)]);
      const both = [first, await tx.get(numbers, 'b')];
      if (end === 'throws' && both[0] !== both[1]) throw new Error('two moments');
      return both;
    });
    expect(found).toEqual([1, 1]);
  },
);

it('a duplicate can be caught, and fails the transaction if nobody waits for it', async () => {
  const { db, issues } = await start();
  await issues.insert(issue(1));
  await db.transact((tx) =>
    tx.insert(issues, issue(2, { slug: 's1' })).catch(() => tx.insert(issues, issue(2))),
  );
  const careless = db.transact((tx) => {
    tx.put('key', '');
    tx.insert(issues, issue(1));
  });
  await expect(careless).rejects.toMatchObject({ code: 'DLE_DUPLICATE' });
  expect([await issues.count(), await db.has('key')]).toEqual([2, false]);
});

it('refuses calls after its end, an async update, and a table of another client', async () => {
  const { cluster, db, issues } = await start();
  const late = await db.transact((tx) => ({ tx }));
  await expect(late.tx.put('key', '')).rejects.toMatchObject({ code: 'DLE_CLOSED' });
  const change = (async () => '') as never;
  await expect(db.transact((tx) => tx.update('key', change))).rejects.toMatchObject(INVALID);
  const foreign = cluster.newClient().transact((tx) => tx.insert(issues, issue(1)));
  await expect(foreign).rejects.toMatchObject(INVALID);
  const byIndex = db.transact((tx) => tx.del(issues.by.slug as never as typeof issues, ['a', 1]));
  await expect(byIndex).rejects.toThrow('not the index "slug"');
});

it('gives up after its timeout, and if its lock is lost', async () => {
  const { db } = await start();
  const doomed = async (tx: Transaction): Promise<void> => {
    await tx.get('key');
    await db.put('key', '');
  };
  const began = world.now;
  await expect(db.transact(doomed, { timeoutMs: 300 })).rejects.toThrow('the key "key"');
  expect(world.now - began).toBeLessThan(1_000);
  const controller = new AbortController();
  const endless = db.transact(() => new Promise(() => {}), { signal: controller.signal });
  controller.abort();
  await expect(endless).rejects.toMatchObject({ code: 'DLE_ABORTED' });
  const lock = await db.lock('l');
  await lock.release();
  await expect(db.transact((tx) => tx.del('key'), { whileHeld: lock })).rejects.toMatchObject({
    code: 'DLE_LOCK_LOST',
  });
});

it('completes a job, once, and not if the job is gone', async () => {
  const { db, issues } = await start();
  const queue = db.queue('q', json<number>());
  const errors: unknown[] = [];
  const runs: number[] = [];
  await queue.work(
    async (id, run) => {
      runs.push(id);
      if (id === 2) await queue.remove(run.id);
      run.done({ put: `done/${id}`, value: '' });
      await run.transact((tx) => tx.insert(issues, issue(id)));
      if (id === 3) throw new Error('too late');
    },
    { onError: (error) => void errors.push((error as Error).message) },
  );
  for (const id of [1, 2, 3, 4]) await queue.add(id, { id: `${id}` });
  await world.sleep(10_000);
  expect(runs).toEqual([1, 2, 3, 4]);
  expect((await issues.page()).items.map(({ id }) => id)).toEqual([1, 3, 4]);
  expect(await db.count({ prefix: 'done/' })).toBe(3);
  expect(errors).toEqual([expect.stringContaining('the job was removed'), 'too late']);
  expect(await queue.add(1, { id: '1' })).toMatchObject({ added: false });
});
