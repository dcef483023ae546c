// @module-tag release

import { Client, json, type Queue } from '@dle/client';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { START_TIMEOUT_MS } from './mixed-cluster.js';
import { loadRelease, type Release } from './releases.js';

const QUIET = { onError: (): void => {} };

/** The steps of one upgrade. Each test continues where the previous one has ended. */
describe('queues of the release c5d1cfb', { timeout: 5 * START_TIMEOUT_MS }, () => {
  let old: Release;
  let cluster: ProcessCluster;
  let delayedId: string;

  const connect = (Kind: typeof Client, name = 'jobs'): [Queue<string>, Client] => {
    const client = new Kind({ endpoints: cluster.endpoints, requestTimeoutMs: START_TIMEOUT_MS });
    onTestFinished(() => client.close());
    return [client.queue(name, json<string>()), client];
  };
  const until = (what: string, isMet: () => Promise<boolean> | boolean) =>
    cluster.eventually(what, async () => (await isMet()) || undefined, START_TIMEOUT_MS);

  beforeAll(async () => {
    old = await loadRelease('c5d1cfb');
    cluster = await ProcessCluster.create({ nodes: 1 });
    cluster.server(1).start(old.server);
    await cluster.converged(START_TIMEOUT_MS);
  }, 5 * START_TIMEOUT_MS);

  afterAll(() => cluster.destroy());

  it('a new client adds and removes jobs at an old node, and names the upgrade for the rest', async () => {
    const [[queue], [before]] = [connect(Client, 'early'), connect(old.Client, 'early')];
    const { id } = await queue.add('removed');
    await queue.add('delayed', { id: 'one', delayMs: 100 });
    expect((await queue.add('again', { id: 'one' })).added).toBe(false);
    expect(await queue.remove(id)).toBe(true);
    const refusal = { code: 'DLE_UNSUPPORTED', message: expect.stringContaining('dle upgrade') };
    await expect(queue.work(() => {})).rejects.toMatchObject(refusal);
    await expect(queue.counts()).rejects.toMatchObject(refusal);
    const started: string[] = [];
    await before.work((job) => started.push(job));
    await until('the job', () => started.length > 0);
    expect(started).toEqual(['delayed']);
  });

  it('its jobs in every state stay whole and get done', async () => {
    const [before, client] = connect(old.Client);
    for (const job of ['failed', 'running', 'ready']) await before.add(job, { id: job });
    let isRunning = false;
    const handler = (job: string): Promise<never> => {
      if (job === 'failed') throw new Error('no paper');
      isRunning = true;
      return new Promise(() => {});
    };
    await before.work(handler, { tries: 1, ...QUIET });
    await until('a job that runs', () => isRunning);
    delayedId = (await before.add('much later', { delayMs: 3_600_000 })).id;
    await before.add('later', { delayMs: 1_000 });
    await client.close();
    await cluster.server(1).stop();
    cluster.server(1).start();
    const [queue] = connect(Client);
    await until('the job that is due', async () => (await queue.counts()).ready === 2);
    expect(await queue.counts()).toMatchObject({ later: 1, running: 1, failed: 1 });
    expect(await queue.get('failed')).toMatchObject({ tries: 1, error: 'no paper' });
    expect(await queue.get(delayedId)).toMatchObject({ state: 'later', job: 'much later' });
    expect(await queue.retry('failed')).toBe(1);
    const started: string[] = [];
    await queue.work((job) => started.push(job));
    await until('all jobs', () => started.length === 4);
    expect(started.sort()).toEqual(['failed', 'later', 'ready', 'running']);
    expect((await queue.add('again', { id: 'ready' })).added).toBe(false);
  });

  it('its clients see the delayed jobs of new ones, and do not start them early', async () => {
    const [[queue], [before]] = [connect(Client), connect(old.Client)];
    const { id } = await queue.add('new', { delayMs: 3_600_000 });
    const started: string[] = [];
    await before.work((job) => started.push(job));
    await queue.add('soon', { delayMs: 1_000 });
    await until('the job', () => started.length > 0);
    expect(started).toEqual(['soon']);
    expect([await before.remove(id), await queue.remove(delayedId)]).toEqual([true, true]);
    expect(await queue.counts()).toMatchObject({ later: 0 });
  });

  it('its workers and producers run beside new ones, and each job ends once', async () => {
    const both = [connect(Client, 'mixed'), connect(old.Client, 'mixed')];
    const ids: string[] = [];
    for (const [at, [queue]] of both.entries()) {
      await queue.work(
        (_, { id, tries, done }) => {
          if (tries === 0) throw new Error('once');
          done({ increment: `ended/${id}` }, { put: `by/${at}`, value: '' });
        },
        { concurrency: 4, pauseMs: 10, ...QUIET },
      );
    }
    for (let n = 0; n < 60; n++) {
      ids.push((await both[n % 2]![0].add('job', { delayMs: n % 3 === 0 ? 50 : 0 })).id);
    }
    const [, client] = both[0]!;
    const keys = [...ids.map((id) => `ended/${id}`), 'by/0', 'by/1'];
    await until('all jobs', async () => (await client.getMany(keys)).every(({ value }) => value));
    const counts = (await client.getMany(keys)).slice(0, -2).map(({ value }) => `${value}`);
    expect(counts).toEqual(ids.map(() => '1'));
  });
});
