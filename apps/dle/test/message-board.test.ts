// @module-tag long

import { rmSync } from 'node:fs';
/** Runs examples/message-board.ts unchanged in two workers: on a directory, and on three nodes. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '@dle/server/test-support';
import { ProcessCluster } from '@dle/server/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { copyExamples, ExampleRun } from './support/example-run.js';

const PRIMARY = join(import.meta.dirname, 'support/two-workers.mjs');
const PATIENCE = { timeout: 60_000, interval: 50 };

interface Post {
  readonly id: number;
  readonly author: string;
  readonly text: string;
}

/** One worker, as its users see it. */
class Worker {
  readonly pid: number;
  readonly address: string;

  constructor(pid: number, address: string) {
    this.pid = pid;
    this.address = address;
  }

  send(path: string, body: object, token = ''): Promise<Response> {
    const headers = { 'content-type': 'application/json', authorization: `Bearer ${token}` };
    return fetch(this.address + path, { method: 'POST', headers, body: JSON.stringify(body) });
  }

  async signUp(name: string): Promise<string> {
    const response = await this.send('/users', { name, mail: `${name}@example.com` });
    return ((await response.json()) as { token: string }).token;
  }

  async post(text: string, token: string): Promise<number> {
    return (await this.send('/posts', { text }, token)).status;
  }

  async pages(query = ''): Promise<Post[][]> {
    const page = (await (await fetch(`${this.address}/posts${query}`)).json()) as Post[];
    return page.length === 0 ? [] : [page, ...(await this.pages(`?before=${page.at(-1)!.id}`))];
  }

  async feed(lastId?: string) {
    const headers = lastId === undefined ? {} : { 'last-event-id': lastId };
    const { body } = await fetch(`${this.address}/feed`, { headers });
    let text = '';
    const read = async (): Promise<void> => {
      for await (const chunk of body!.pipeThrough(new TextDecoderStream())) text += chunk;
    };
    const events = () => [...text.matchAll(/^id: (\d+)\ndata: (.*)\n\n/gm)];
    return {
      ended: read().then(() => 'ended', String),
      text: () => text,
      lastId: () => events().at(-1)![1]!,
      posts: () => events().flatMap(([, , data]): Post[] => JSON.parse(data!)),
    };
  }
}

async function startWorkers(variables: Record<string, string>) {
  const folder = copyExamples();
  const ports = (await freePorts(2)).map(String);
  const run = new ExampleRun(folder, [PRIMARY, 'message-board.ts', ...ports], variables);
  // The workers end with their primary.
  onTestFinished(() => run.kill().then(() => rmSync(folder, { recursive: true, force: true })));
  const workers: Worker[] = [];
  for (const port of ports) {
    const [, pid, address] = await run.prints(new RegExp(`(\\d+) listens at (\\S+:${port})\n`));
    workers.push(new Worker(Number(pid), address!));
  }
  return { run, first: workers[0]!, second: workers[1]! };
}

/** Uses all features, and calls `fail` while posts are being written. */
async function useBoard(
  variables: Record<string, string>,
  fail: (first: Worker) => unknown,
): Promise<void> {
  const { run, first, second } = await startWorkers(variables);
  const [early, whole] = [await first.feed(), await second.feed()];

  const mails = ['ada@example.com', 'Ada@example.com', 'ADA@example.com'];
  const claims = await Promise.all(
    [first, second].flatMap((one) =>
      mails.map((mail) => one.send('/users', { name: 'ada', mail })),
    ),
  );
  expect(claims.map(({ status }) => status).sort()).toEqual([201, 409, 409, 409, 409, 409]);
  const { token } = (await claims.find(({ ok }) => ok)!.json()) as { token: string };
  expect((await first.send('/users', { name: 'bob', mail: 'none' })).status).toBe(400);
  expect(await first.post('forged', '0'.repeat(36))).toBe(401);
  await vi.waitUntil(() => early.posts().length === 1, PATIENCE);
  expect([await first.post('one', token), await second.post('two', token)]).toEqual([201, 201]);
  await vi.waitUntil(() => early.posts().length === 3, PATIENCE);
  const [seen, lastId] = [early.posts(), early.lastId()];

  const numbers = Array.from({ length: 40 }, (_, at) => `${at}`);
  const writer = async (own: string[]): Promise<void> => {
    for (const text of own) {
      const posted = second.post(text, token);
      if (text === '4') await fail(first);
      expect(await posted).toBe(201);
    }
  };
  await Promise.all([0, 10, 20, 30].map((from) => writer(numbers.slice(from, from + 10))));
  await second.signUp('bob');
  const texts = ['Welcome, ada!', 'one', 'two', ...numbers, 'Welcome, bob!'];
  await vi.waitUntil(() => whole.text().includes('Welcome, bob!'), PATIENCE);

  const pages = await second.pages();
  expect(pages.map(({ length }) => length)).toEqual([20, 20, 4]);
  const posts = pages.flat().reverse();
  expect(posts.map(({ text }) => text).sort()).toEqual(texts.sort());
  await expect.poll(whole.posts, PATIENCE).toEqual(posts);
  const resumed = await second.feed(lastId);
  await expect.poll(() => [...seen, ...resumed.posts()], PATIENCE).toEqual(posts);
  const lost = await second.feed('1000000000');
  expect([await lost.ended, lost.text()]).toEqual(['ended', expect.stringContaining('reload')]);

  process.kill(second.pid, 'SIGTERM');
  expect((await run.prints(new RegExp(`${second.pid} has ended with (\\w+)`)))[1]).toBe('0');
  expect(await whole.ended).toBe('ended');
  expect(run.output).not.toMatch(/error|warn/i);
}

it('the message board runs on a directory, and outlasts the worker that held it', () =>
  useBoard({}, ({ pid }) => process.kill(pid, 'SIGKILL')));

it('the message board runs on three nodes, and outlasts their leader', async () => {
  const cluster = await ProcessCluster.create();
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.converged(PATIENCE.timeout);
  await useBoard({ DB: `dle://${cluster.endpoints.join()}` }, async () =>
    cluster.server(await cluster.leader(PATIENCE.timeout)).stop('SIGKILL'),
  );
});

it('a session of the message board lasts while it is used, and then expires', async () => {
  const sessionMs = 4_000;
  const { first, second } = await startWorkers({ SESSION_MS: `${sessionMs}` });
  const unused = await first.signUp('ada');
  const used = await first.signUp('bob');
  for (const end = performance.now() + 1.5 * sessionMs; performance.now() < end; await sleep(200)) {
    expect(await second.post('still here', used)).toBe(201);
  }
  expect(await second.post('too late', unused)).toBe(401);
});
