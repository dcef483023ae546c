// @module-tag long

import { json } from '@dle/client';
import { MAX_VALUE_BYTES } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';
import { type Application, application, drained, dump, forever, listed, QUIET } from './support.js';

onVirtualTime();

const names = (word: string, count: number) => Array.from({ length: count }, (_, n) => word + n);

/** Copies all keys into a new cluster, whose revisions begin again. */
async function copied(old: VirtualCluster, pauseMs: number = 0): Promise<VirtualCluster> {
  const load = await dump(old.client);
  await old.close();
  await world.sleep(pauseMs);
  const fresh = await VirtualCluster.start(1);
  await load(fresh.client);
  return fresh;
}

it('a copied queue keeps its jobs in every state, and new ones come after them', async () => {
  const old = await VirtualCluster.start(1);
  const { queue, process } = application(old);
  for (const value of names('', 60)) await old.client.put('other', value);
  await queue.add('fails');
  await queue.add('runs', { id: 'runs' });
  await queue.work((job) => (job === 'runs' ? forever() : Promise.reject()), {
    tries: 1,
    ...QUIET,
  });
  for (const job of names('old', 20)) await queue.add(job);
  const { id } = await queue.add('delayed', { delayMs: 20_000 });
  const dueAt = world.now + 20_000;
  process.kill();
  const mine = application(await copied(old)).queue;
  const added = new Set<string>();
  for (const job of names('new', 100)) added.add((await mine.add(job)).id);
  expect([added.size, added.has(id)]).toEqual([100, false]);
  expect(await mine.get(id)).toMatchObject({ state: 'later', job: 'delayed' });
  await world.sleep(1_000);
  expect(await mine.get('runs')).toMatchObject({ job: 'runs' });
  expect(await mine.counts()).toMatchObject({ running: 0, workers: 0 });
  await mine.retry();
  const started: string[] = [];
  await mine.work((job) => started.push(job));
  await drained(mine);
  expect(started).toEqual(['fails', 'runs', ...names('old', 20), ...names('new', 100), 'delayed']);
  expect(world.now - dueAt).toBeGreaterThan(0);
  expect(world.now - dueAt).toBeLessThan(1_500);
});

it('the id of a job that is done becomes free in a copy too', async () => {
  const old = await VirtualCluster.start(1);
  const queue = old.client.queue('jobs', json<string>(), { keepMs: 10_000 });
  await queue.add('a', { id: 'daily' });
  await queue.work(() => {});
  await drained(queue);
  const mine = application(await copied(old)).queue;
  expect((await mine.add('a', { id: 'daily' })).added).toBe(false);
  await world.sleep(10_000);
  expect((await mine.add('a', { id: 'daily' })).added).toBe(true);
});

it('append overwrites no key, and keeps the order of the writes', async () => {
  const { client } = await VirtualCluster.start(1);
  const keys = names('', 40).map((n) => `log/${n.padStart(16, '0')}`);
  await client.txn({ do: keys.map((put) => ({ put, value: 'copied' })) });
  for (const value of ['a', 'b', 'c']) await client.txn({ do: [{ append: 'log/', value }] });
  const values = await Array.fromAsync(client.range({ prefix: 'log/' }), ({ value }) => `${value}`);
  expect(values.filter((value) => value !== 'copied')).toEqual(['a', 'b', 'c']);
  expect(values).toHaveLength(43);
});

it('a delay counts the time in which the cluster is down, and never ends early', async () => {
  const cluster = await VirtualCluster.start(3);
  const { queue } = application(cluster);
  await queue.add('overdue', { delayMs: 15_000 });
  await queue.add('not yet', { delayMs: 40_000 });
  const addedAt = world.now;
  for (const id of [1, 2, 3]) cluster.killNode(id);
  await world.sleep(20_000);
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id)));
  await cluster.leader();
  await world.sleep(1_500);
  expect(await listed(queue)).toEqual(['ready overdue 0', 'later not yet 0']);
  cluster.killNode(await cluster.leader());
  await world.until('the job', async () => (await queue.counts()).later === 0);
  expect(world.now - addedAt).toBeGreaterThan(39_990);
  expect(world.now - addedAt).toBeLessThan(41_000);
});

it('more jobs than one entry holds become due together, and start in order', async () => {
  const cluster = await VirtualCluster.start(1);
  const { queue, client } = application(cluster);
  const jobs = names('', 1_200);
  const options = (n: number) => ({ delayMs: 5_000 - n, priority: n < 1_190 ? 1 : 9 });
  await client.txn({ do: jobs.map((job, n) => queue.adding(job, options(n))) });
  const started: string[] = [];
  cluster.processOf(1).pause(6_000);
  await queue.work((job) => started.push(job));
  await world.until('the jobs', () => started.length === jobs.length);
  expect(started).toEqual([...jobs.slice(1_190), ...jobs.slice(0, 1_190)]);
  await drained(queue);
  const left = await Array.fromAsync(client.range({ prefix: 'queue/' }), ({ key }) => `${key}`);
  expect(left).toEqual([expect.stringContaining('/owner/')]);
});

it('delays, retries and jobs of lost workers do not wait for a dead worker with a long ttlMs', async () => {
  const cluster = await VirtualCluster.start(1);
  const [slow, quick, { queue }] = [0, 1, 2].map(() => application(cluster)) as Three;
  await slow.queue.work(forever, { ttlMs: 300_000 });
  await queue.add('held for long');
  await quick.queue.work(forever, { ttlMs: 5_000 });
  await queue.add('stalls');
  await world.sleep(100);
  for (const { process } of [slow, quick]) process.kill();
  await world.sleep(7_000);
  expect(await listed(queue, 'ready')).toEqual(['ready stalls 0']);
  await queue.add('delay', { delayMs: 1_000 });
  await queue.add('retry');
  const done: string[] = [];
  await queue.work(
    (job, run) => (job === 'retry' && !run.tries ? Promise.reject() : done.push(job)),
    QUIET,
  );
  await world.sleep(2_500);
  expect(done.sort()).toEqual(['delay', 'retry', 'stalls']);
});

it('a job that a plain put has stored without a position does not block the queue', async () => {
  const { queue, client } = application(await VirtualCluster.start(1));
  await client.put('queue/jobs/ready/1-by-hand', '"by hand"');
  await queue.add('next');
  await queue.work((job) => job === 'next' || Promise.reject(), QUIET);
  await world.sleep(1_000);
  expect(await listed(queue)).toEqual(['failed by hand 1']);
});

it('a stalled job whose record has no room for the stall does not hold up the others', async () => {
  const { queue, client } = application(await VirtualCluster.start(1));
  const key = `queue/jobs/held/worker-2-${'0'.repeat(24)}/40000000000000001`;
  await client.put(key, Buffer.alloc(MAX_VALUE_BYTES));
  await queue.add('due', { delayMs: 1_000 });
  await world.sleep(2_000);
  expect(await queue.counts()).toMatchObject({ ready: 2, later: 0, running: 0 });
});

type Three = [Application, Application, Application];

it.each([1, 2, 5])('a job that ends its process fails alone, with tries: %i', async (tries) => {
  const cluster = await VirtualCluster.start(1);
  const { queue, client } = application(cluster);
  const others = client.queue('others', json<string>());
  for (const job of ['a', 'b', 'poison', 'c']) await queue.add(job);
  await others.add('in another queue');
  const done: string[] = [];
  let kills = 0;
  const supervise = async (): Promise<void> => {
    const own = application(cluster);
    const handler = async (job: string): Promise<void> => {
      await own.sleep(job === 'poison' ? 200 : 1_000);
      if (job !== 'poison') return void done.push(job);
      kills++;
      own.process.kill();
      void world.sleep(7_000).then(supervise);
      await forever();
    };
    await own.queue.work(handler, { concurrency: 10, tries, ttlMs: 5_000 });
    await own.client.queue('others', json<string>()).work(handler, { tries: 1, ttlMs: 5_000 });
  };
  await supervise();
  await drained(queue, 120_000);
  await drained(others);
  expect([...(await listed(queue)), ...(await listed(others))]).toEqual([`failed poison ${kills}`]);
  // The first loss does not tell which job it was.
  expect(kills).toBe(Math.max(2, tries));
  expect(done.sort()).toEqual(['a', 'b', 'c', 'in another queue']);
});

it('a job that a frozen worker gets and never begins runs at another one', async () => {
  const cluster = await VirtualCluster.start(1);
  const [frozen, { queue }] = [application(cluster), application(cluster)];
  const runs: string[] = [];
  await frozen.queue.work(() => runs.push('frozen'), { tries: 1, ...QUIET });
  await world.sleep(100);
  await queue.work((_, { tries, stalls }) => runs.push(`other ${tries} ${stalls}`), { tries: 1 });
  await world.sleep(100);
  frozen.process.pause(20_000);
  await queue.add('pay');
  await world.sleep(25_000);
  expect([runs, await listed(queue)]).toEqual([['other 0 1'], []]);
});

it('with one attempt and one slot, a handler whose worker dies runs at most once', async () => {
  const cluster = await VirtualCluster.start(1);
  const [dying, { queue }] = [application(cluster), application(cluster)];
  let runs = 0;
  await queue.add('pay');
  const die = (): Promise<never> => {
    runs++;
    dying.process.kill();
    return forever();
  };
  await dying.queue.work(die, { tries: 1 });
  await world.until('the run', () => runs > 0);
  await queue.work(() => ++runs, { tries: 1 });
  await drained(queue);
  expect([runs, await listed(queue)]).toEqual([1, ['failed pay 1']]);
});

it('the end of a client costs its jobs nothing, and one that stops at the signal is not done', async () => {
  const cluster = await VirtualCluster.start(1);
  const [ending, { queue }] = [application(cluster), application(cluster)];
  await queue.add('half done');
  await ending.queue.work(
    (_, { signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)),
    { tries: 1 },
  );
  await world.sleep(100);
  await ending.client.close();
  expect(await listed(queue)).toEqual(['ready half done 0']);
});

it('a job that must run alone is not stuck behind one that waits for its result', async () => {
  const cluster = await VirtualCluster.start(1);
  const [dying, { queue, client }] = [application(cluster), application(cluster)];
  await queue.add('child');
  await dying.queue.work(forever, { ttlMs: 5_000 });
  await world.sleep(100);
  dying.process.kill();
  await queue.add('parent');
  await queue.work(
    (job, { done }) =>
      job === 'child'
        ? done({ put: 'result', value: '' })
        : client.txn({ if: [{ key: 'result', exists: true }] }, { waitMs: 600_000 }),
    { tries: 2, concurrency: 2 },
  );
  await drained(queue, 80_000);
  expect(await listed(queue)).toEqual([]);
});

it('the leader leaves keys alone that only look like those of a queue', async () => {
  const { client } = await VirtualCluster.start(1);
  const keys = ['held/worker-1/50000000000000001', 'owner/timer-main', 'owner/worker-eu-west'].map(
    (key) => `queue/mine/${key}`,
  );
  for (const key of keys) await client.put(key, 'mine');
  await world.sleep(2_000);
  const left = await Array.fromAsync(client.range({ prefix: 'queue/' }), ({ key }) => `${key}`);
  expect([left, await client.queues()]).toEqual([keys, []]);
});
