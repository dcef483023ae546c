// @module-tag long

import { type DleError, json } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';
import { application, drained, forever, listed, QUIET } from './support.js';

onVirtualTime();

function warnings(): string[] {
  const texts: string[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((text) => texts.push(`${text}`));
  onTestFinished(() => spy.mockRestore());
  return texts;
}

/** Starts a worker whose handler blocks its process for 13 s. */
async function busyWorker(cluster: VirtualCluster, tries: number): Promise<DleError[]> {
  const { queue, process, sleep } = application(cluster);
  const errors: DleError[] = [];
  await queue.work(
    async (_, { done }) => {
      process.pause(13_000);
      await sleep(1);
      done({ increment: 'reports' });
    },
    { tries, onError: (error) => errors.push(error as DleError) },
  );
  return errors;
}

it.each([1, 5])('a handler that blocks for longer than ttlMs ends its job (%i)', async (tries) => {
  const cluster = await VirtualCluster.start(1);
  const errors = await busyWorker(cluster, tries);
  const { queue } = application(cluster);
  await queue.add('report');
  await world.sleep(15_000);
  expect([`${await cluster.client.get('reports')}`, errors]).toEqual(['1', []]);
  expect(await listed(queue)).toEqual([]);
});

it('if another worker has got the job meanwhile, the first one names ttlMs', async () => {
  const cluster = await VirtualCluster.start(1);
  const errors = await busyWorker(cluster, 5);
  const { queue } = application(cluster);
  await queue.add('report');
  await world.sleep(100);
  await queue.work((_, { done }) => done({ increment: 'reports' }));
  await world.sleep(15_000);
  expect(`${await cluster.client.get('reports')}`).toBe('1');
  expect(errors).toMatchObject([
    { code: 'DLE_SESSION_ENDED', message: expect.stringContaining('ttlMs (10 s)') },
  ]);
});

it('a worker ends with the reason if another cluster answers', async () => {
  const old = await VirtualCluster.start(1);
  const worker = await application(old).queue.work(() => {});
  const ended = worker.closed.catch((error: unknown) => error);
  old.killNode(1);
  await VirtualCluster.start(1);
  expect(await ended).toMatchObject({ code: 'DLE_FOREIGN_CLUSTER' });
  expect(worker.signal.reason).toBe(await ended);
});

it.each([0, 2_000])('close keeps its time of %i ms when the cluster is down', async (timeoutMs) => {
  const cluster = await VirtualCluster.start(1);
  const { queue, sleep } = application(cluster);
  await queue.add('ends meanwhile');
  await queue.add('hangs');
  const handler = (job: string) => (job === 'hangs' ? forever() : sleep(500));
  const worker = await queue.work(handler, { concurrency: 3 });
  await world.sleep(100);
  cluster.killNode(1);
  const began = world.now;
  await worker.close({ timeoutMs });
  expect(world.now - began).toBeLessThan(timeoutMs + 1_100);
  await cluster.startNode(1);
  const other = application(cluster).queue;
  await other.work(() => {});
  await drained(other);
  expect(await listed(other)).toEqual([]);
});

it('a failed job names the causes of its error', async () => {
  const { queue } = application(await VirtualCluster.start(1));
  const circle = new Error('circle');
  circle.cause = circle;
  const thrown: Record<string, unknown> = {
    'slow down': { status: 429, message: 'slow down' },
    '{"status":503}': { status: 503 },
    'AggregateError: v4: v6': new AggregateError([new Error('v4'), new Error('v6')]),
    'fetch failed: ENOTFOUND': new TypeError('fetch failed', { cause: new Error('ENOTFOUND') }),
    circle,
  };
  for (const text of Object.keys(thrown)) await queue.add(text);
  await queue.work((text) => Promise.reject(thrown[text]), { tries: 1, ...QUIET });
  await drained(queue);
  const errors = await Array.fromAsync(queue.list(), ({ error }) => error);
  expect(errors).toEqual(Object.keys(thrown));
});

it('warns about an onError that rejects, without the control characters of the text', async () => {
  const told = warnings();
  const { queue } = application(await VirtualCluster.start(1));
  await queue.add('job');
  const onError = () => Promise.reject(new Error('no \x1b[2Jlog'));
  await queue.work(() => Promise.reject(new Error('no')), { tries: 1, onError });
  await drained(queue);
  expect(told).toEqual(['queue "jobs": onError has thrown: no \\x1b[2Jlog']);
});

it('more workers than a session has waiting calls wait without a write or a warning', async () => {
  const told = warnings();
  const { client } = await VirtualCluster.start(1);
  let runs = 0;
  const work = (_: unknown, at: number) =>
    client.queue(`customer ${at >> 1}`, json()).work(() => ++runs, { ttlMs: 600_000 });
  await Promise.all(Array.from({ length: 530 }, work));
  await world.sleep(2_000);
  const before = (await client.entry('any')).asOf;
  await world.sleep(12_000);
  expect([(await client.entry('any')).asOf - before, told]).toEqual([0, []]);
  await client.queue('customer 264', json()).add('job');
  await world.until('the job', () => runs === 1);
});

it('refusals name the option, and a time that has passed means now', async () => {
  const { client, queue } = application(await VirtualCluster.start(1));
  expect(() => client.queue('q', json(), { keepMs: -1 })).toThrow(/^keepMs must be from 0/);
  expect(() => client.queue('q', undefined as never)).toThrow(/^queue: the codec/);
  await expect(queue.add('a', { delayMs: Number.NaN })).rejects.toThrow(/^delayMs must/);
  await expect(queue.add('a', { jobTimeoutMs: 0 })).rejects.toThrow(/^jobTimeoutMs must/);
  await expect(queue.work(() => {}, { onError: 1 as never })).rejects.toThrow(/onError must/);
  expect(() => queue.adding('a', { signal: undefined } as never)).toThrow(/signal/);
  await queue.add('a', { delayMs: -3 });
  expect(await listed(queue)).toEqual(['ready a 0']);
});

it('a worker that cannot start leaves no session behind', async () => {
  const cluster = await VirtualCluster.start(1);
  const admin = cluster.newClient({ token: (await cluster.client.access.createToken()).token });
  await admin.access.setRole('reader', { read: ['queue/'] });
  const { token } = await admin.access.createToken({ role: 'reader' });
  const queue = cluster.newClient({ token }).queue('jobs', json());
  const records = () => cluster.node(1).internals.consensus!.replica.store.stats().keys;
  const before = records();
  await expect(queue.work(() => {})).rejects.toMatchObject({ code: 'DLE_FORBIDDEN' });
  await world.sleep(1_000);
  expect(records()).toBe(before);
});
