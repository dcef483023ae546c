// @module-tag long

import { json, NoRetryError, RetryAfterError } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, vi } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';
import { application, drained, forever, listed, QUIET } from './support.js';

onVirtualTime();

/** Adds a job for each state, without an id and with one. Returns the ids by state. */
async function fill(cluster: VirtualCluster): Promise<[string, string][]> {
  const { queue } = application(cluster);
  const ids: [string, string][] = [];
  const add = async (state: string, delayMs = 0): Promise<void> => {
    ids.push([state, (await queue.add(state, { delayMs, priority: 7 })).id]);
    ids.push([state, (await queue.add(state, { delayMs, id: `${state}/é` })).id]);
    await world.sleep(100);
  };
  const handler = (job: string) =>
    job === 'failed' ? Promise.reject(new NoRetryError()) : forever();
  await queue.work(handler, { concurrency: 2, ttlMs: 60_000, ...QUIET });
  for (const state of ['failed', 'running', 'ready']) await add(state);
  await add('later', 600_000);
  return ids;
}

it('counts, gets and removes jobs in every state without a scan, also after a restart', async () => {
  const cluster = await VirtualCluster.start(3);
  const ids = await fill(cluster);
  const { client, queue } = application(cluster);
  await client.queue('empty', json()).pause();
  // These only look like keys of a queue.
  await client.put('queue/mine/ready/1', 'text');
  await client.put('queue/mine/held/worker-1/2', 'text');
  const none = { ready: 0, later: 0, running: 0, failed: 0, workers: 0, paused: false };
  const counts = [
    { ...none, name: 'empty', paused: true },
    { name: 'jobs', ready: 2, later: 2, running: 2, failed: 2, workers: 1, paused: false },
  ];
  expect(await client.queues()).toEqual(counts);
  for (const id of [1, 2, 3]) cluster.killNode(id);
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id)));
  const range = vi.spyOn(client, 'range');
  expect(await client.queues()).toEqual(counts);
  for (const [state, id] of ids) {
    expect(await queue.get(id)).toMatchObject({ id, state, job: state });
    expect([await queue.remove(id), await queue.get(id)]).toEqual([true, undefined]);
  }
  expect([await queue.remove('auto-1'), await queue.retry('other')]).toEqual([false, 0]);
  expect(await queue.counts()).toEqual({ ...none, name: 'jobs', workers: 1 });
  expect(range).not.toHaveBeenCalled();
  expect(await client.range({ prefix: 'queue/jobs/' }).next()).toMatchObject({
    value: { key: expect.toSatisfy((key) => `${key}`.includes('/owner/')) },
  });
});

it('get finds a job at every moment while it moves between states', async () => {
  const cluster = await VirtualCluster.start(3);
  const { queue } = application(cluster);
  const { id } = await queue.add('moves');
  let runs = 0;
  const handler = () => Promise.reject(new RetryAfterError(++runs % 20 === 0 ? 1 : 0));
  await application(cluster).queue.work(handler);
  const states = new Set<unknown>();
  while (runs < 45) states.add((await queue.get(id))?.state);
  expect([...states].sort()).toEqual(['later', 'ready', 'running']);
});

it('adds jobs in a transaction and in done: all or none, once, and in order', async () => {
  const cluster = await VirtualCluster.start(3);
  const { client, queue } = application(cluster);
  const jobs = [queue.adding('a'), queue.adding('b', { id: 'b' }), queue.adding('c', { id: 'b' })];
  const order = {
    if: [{ key: 'order', absent: true } as const],
    do: [{ put: 'order', value: '' }, ...jobs, queue.adding('d')],
  };
  const { results } = await client.txn(order);
  expect(results).toEqual([
    undefined,
    expect.stringMatching(/^auto-\d+$/),
    'b',
    false,
    expect.any(String),
  ]);
  expect((await client.txn(order)).succeeded).toBe(false);
  expect(await queue.get(results[4] as string)).toMatchObject({ job: 'd' });
  const started: string[] = [];
  await queue.work(async (job, { done, tries }) => {
    started.push(job);
    if (job !== 'a') return;
    done(queue.adding(`after attempt ${tries}`));
    if (tries === 0) throw new Error('once');
    // The end of the job is on its way when the leader dies.
    const leader = await cluster.leader();
    void world.sleep(1).then(() => cluster.killNode(leader));
  }, QUIET);
  await drained(queue);
  expect(started).toEqual(['a', 'b', 'd', 'a', 'after attempt 1']);
});

it('a handler can refuse a retry, or name its time without using up an attempt', async () => {
  const { queue } = application(await VirtualCluster.start(1));
  await queue.add('never');
  await queue.add('after');
  const times: number[] = [];
  const handler = (job: string): void => {
    if (job === 'never') throw new NoRetryError('no such user', { cause: new Error('404') });
    if (times.push(world.now) < 4) throw new RetryAfterError(5_000);
  };
  const onError = vi.fn();
  await queue.work(handler, { tries: 2, onError });
  await drained(queue);
  expect(times.map((time) => Math.floor((time - times[0]!) / 5_000))).toEqual([0, 1, 2, 3]);
  expect(await listed(queue)).toEqual(['failed never 1']);
  expect((await queue.list().next()).value?.error).toBe('no such user: 404');
  expect(onError).toHaveBeenCalledOnce();
});

it('changes that are refused do not repeat the side effects of their job', async () => {
  const { queue, client } = application(await VirtualCluster.start(1));
  const space = client.space('sent/', json());
  await client.put('text', 'no number');
  for (const job of ['date', 'counter', 'changed']) await queue.add(job);
  const steps: string[] = [];
  await queue.work((job, { done }) => {
    steps.push(job);
    const value = { at: job === 'date' ? new Date() : 1 };
    done(job === 'counter' ? { increment: 'text' } : { space, put: job, value });
    steps.push('accepted');
    value.at = 2;
  }, QUIET);
  await drained(queue);
  expect(steps).toEqual(['date', 'counter', 'accepted', 'changed', 'accepted']);
  expect(await listed(queue)).toEqual(['failed date 1', 'failed counter 1']);
  expect((await queue.list().next()).value?.error).toContain('msgpack()');
  expect(await space.get('changed')).toEqual({ at: 1 });
});

it('an attempt fails at its time limit, whatever its handler does then', async () => {
  const { queue, client, sleep } = application(await VirtualCluster.start(1));
  await queue.add('hangs');
  await queue.add('returns');
  await queue.add('has more time', { jobTimeoutMs: 5_000 });
  const signals: AbortSignal[] = [];
  await queue.work(
    async (job, { signal, done }) => {
      signals.push(signal);
      done({ put: job, value: '' });
      await (job === 'hangs' ? forever() : sleep(1_500));
    },
    { jobTimeoutMs: 1_000, tries: 1, ...QUIET },
  );
  await drained(queue);
  expect(await listed(queue)).toEqual(['failed hangs 1', 'failed returns 1']);
  expect(signals.map(({ reason }) => reason?.code)).toEqual([
    'DLE_TIMEOUT',
    'DLE_TIMEOUT',
    undefined,
  ]);
  expect(await client.get('returns')).toBeUndefined();
});

it('add keeps its timeoutMs and its signal when the cluster is down', async () => {
  const cluster = await VirtualCluster.start(1);
  const { queue } = application(cluster);
  await queue.add('first');
  cluster.killNode(1);
  await world.sleep(100);
  const [began, controller] = [world.now, new AbortController()];
  await expect(queue.add('a', { timeoutMs: 300 })).rejects.toMatchObject({ code: 'DLE_TIMEOUT' });
  void world.sleep(100).then(() => controller.abort());
  const { signal } = controller;
  await expect(queue.add('b', { signal })).rejects.toMatchObject({ code: 'DLE_ABORTED' });
  expect(world.now - began).toBeLessThan(500);
});

it('a role with the prefix of one queue can use that queue and no other', async () => {
  const cluster = await VirtualCluster.start(1);
  const admin = cluster.newClient({ token: (await cluster.client.access.createToken()).token });
  await admin.access.setRole('jobs', { read: ['queue/jobs/'], write: ['queue/jobs/'] });
  await admin.access.setRole('reader', { read: ['queue/'] });
  const clientOf = async (role: string) =>
    cluster.newClient({ token: (await admin.access.createToken({ role })).token });
  const [client, reader] = [await clientOf('jobs'), await clientOf('reader')];
  const [queue, other] = [client.queue('jobs', json<string>()), client.queue('jobs2', json())];
  await queue.add('a', { id: 'a', delayMs: 100 });
  expect(await reader.queues()).toMatchObject([{ name: 'jobs', later: 1 }]);
  const readOnly = reader.queue('jobs', json());
  const refused = await Promise.allSettled([
    client.queues(),
    other.counts(),
    other.get('a'),
    other.add(1),
    other.add(1, { delayMs: 5 }),
    other.work(() => {}),
    client.txn({ do: [queue.adding('b'), other.adding(1)] }),
    readOnly.add(1),
    readOnly.remove('a'),
  ]);
  expect(refused).toMatchObject(refused.map(() => ({ reason: { code: 'DLE_FORBIDDEN' } })));
  const started: string[] = [];
  await queue.work((job) => started.push(job));
  await drained(queue);
  expect(started).toEqual(['a']);
});

it('the limits of one call hold for the jobs that it adds', async () => {
  const { client, queue } = application(await VirtualCluster.start(1));
  const many = Array.from({ length: 6_000 }, (_, id) => queue.adding('', { id: `${id}` }));
  await expect(client.txn({ do: many })).rejects.toMatchObject({ code: 'DLE_LIMIT' });
  const long = client.queue('q'.repeat(70_000), json());
  await expect(long.add(1)).rejects.toMatchObject({ code: 'DLE_KEY_TOO_LARGE' });
  expect(await client.queues()).toEqual([]);
});

it('a job that only waits for long does not stall, and close lets it end', async () => {
  const { queue, sleep } = application(await VirtualCluster.start(1));
  await queue.add('slow');
  const handler = vi.fn(() => sleep(30_000));
  const worker = await queue.work(handler, { ttlMs: 5_000, concurrency: 2 });
  await world.sleep(15_000);
  await worker.close({ timeoutMs: 60_000 });
  expect([handler.mock.calls.length, await listed(queue)]).toEqual([1, []]);
});

it('a delayed job that is removed and added again with its id runs once, at its new time', async () => {
  const { queue } = application(await VirtualCluster.start(1));
  await queue.add('old', { id: 'reminder', delayMs: 1_000 });
  await queue.remove('reminder');
  await queue.add('new', { id: 'reminder', delayMs: 5_000 });
  const started: string[] = [];
  await queue.work((job) => started.push(job));
  await world.sleep(4_900);
  expect(started).toEqual([]);
  await drained(queue);
  expect(started).toEqual(['new']);
});

it('with keepMs: 0, a job can add its successor under its own id', async () => {
  const { client } = await VirtualCluster.start(1);
  const queue = client.queue('ticks', json<number>(), { keepMs: 0 });
  const started: number[] = [];
  await queue.add(0, { id: 'tick' });
  await queue.work((tick, { done }) => {
    started.push(tick);
    done(queue.adding(tick + 1, { id: 'tick', delayMs: tick < 2 ? 100 : 60_000 }));
  });
  await world.sleep(3_000);
  expect(started).toEqual([0, 1, 2]);
  expect(await queue.get('tick')).toMatchObject({ state: 'later', job: 3 });
});

it('list misses no job, and repeats none, while jobs change their state', async () => {
  const { queue } = application(await VirtualCluster.start(1));
  await queue.add('due soon', { delayMs: 1_000 });
  for (const job of ['first', 'second']) await queue.add(job);
  const seen: string[] = [];
  for await (const { state, job } of queue.list()) {
    if (seen.push(`${state} ${job}`) === 1) await queue.work(forever);
    await world.sleep(3_000);
  }
  expect(seen).toEqual(['ready first', 'ready second', 'later due soon']);
});
