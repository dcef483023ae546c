// @module-tag long

/** Runs each program of examples/, and does to it what examples/README.md suggests. */

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@dle/server/test-support';
import { ProcessCluster } from '@dle/server/testing';
import { afterAll, beforeAll, describe, expect, it, type TestContext, vi } from 'vitest';
import { Client, json } from '../dist/index.js';
import { copyExamples, EXAMPLES, ExampleRun } from './support/example-run.js';

const PATIENCE = { timeout: 120_000, interval: 50 };
const hasSqlite = existsSync(join(EXAMPLES, 'node_modules/better-sqlite3/prebuilds'));

let cluster: ProcessCluster;
let client: Client;
let folder: string;

beforeAll(async () => {
  folder = copyExamples();
  cluster = await ProcessCluster.create({ redis: true });
  cluster.startAll();
  client = new Client({ endpoints: cluster.endpoints, requestTimeoutMs: PATIENCE.timeout });
  await cluster.leader(PATIENCE.timeout);
}, 2 * PATIENCE.timeout);

afterAll(async () => {
  await client.close();
  await cluster.destroy();
  rmSync(folder, { recursive: true, force: true });
});

function start(test: TestContext, command: string, variables = {}): ExampleRun {
  const run = new ExampleRun(folder, command.split(' '), {
    DLE_ENDPOINTS: cluster.endpoints.join(),
    REDIS_SENTINELS: cluster.redisPorts.map((port) => `127.0.0.1:${port}`).join(),
    ...variables,
  });
  test.onTestFinished(() => run.kill());
  return run;
}

const put = (key: string, value: string) => client.put(key, value, { exactlyOnce: true });

it('the README has the command of each example', () => {
  const readme = readFileSync(join(EXAMPLES, 'README.md'), 'utf8');
  const named = Array.from(readme.matchAll(/`node (\S+\.ts)/g), ([, name]) => name);
  const files = readdirSync(EXAMPLES).filter((name) => name.endsWith('.ts'));
  expect(new Set(named)).toEqual(new Set(files));
});

// Three of these mostly wait for timeouts.
describe.concurrent('on a healthy cluster', () => {
  it('worker: a job counts once if its worker is killed, and ends before a stop', async (test) => {
    const orders = client.queue('orders', json());
    const invoice = (id: string) => join(folder, `data/invoices/${id}.txt`);
    // A handler cannot end while its invoice is a pipe without a reader.
    mkdirSync(join(folder, 'data/invoices'), { recursive: true });
    execFileSync('mkfifo', [invoice('order-2')]);
    const killed = start(test, 'worker.ts');
    await killed.prints(/order-2: started/);
    await killed.prints(/revenue: 1200 cents/);
    await vi.waitUntil(async () => (await orders.counts()).failed === 1, PATIENCE);
    await killed.kill();
    rmSync(invoice('order-2'));

    const next = start(test, 'worker.ts');
    await next.prints(/order-1: was added before/);
    await next.prints(/order-2: started again, because its worker was lost/);
    await next.prints(/revenue: 2000 cents/);
    expect(readFileSync(invoice('order-2'), 'utf8')).toBe('Bob owes 800 cents\n');
    expect(await orders.get('order-3')).toMatchObject({ state: 'failed', tries: 1 });

    await orders.add({ customer: 'Cy', cents: 500 }, { id: 'last' });
    await next.prints(/last: started/);
    // Ctrl-C arrives twice under npm and pnpm.
    next.signal('SIGINT');
    await next.prints(/stopping after the running jobs/);
    await next.stop('SIGINT');
    expect(String(await client.get('total/revenue'))).toBe('2500');
  });

  it('tracing: a call is a span in that of its request or job', async (test) => {
    const run = start(test, 'tracing.ts');
    await run.prints(/queue.add: span \w+ in (\w+), ok.*sign up: span \1 in none/s);
    await run.prints(/increment: span \w+ in (\w+), ok.*process greetings: span \1 in none, ok/s);
    await run.prints(/process greetings: .*the name is empty/);
    await run.stop('SIGTERM');
  });

  it('leader election: the write of a paused leader is refused', async (test) => {
    const runs = [start(test, 'leader-election.ts'), start(test, 'leader-election.ts')];
    for (const run of runs) await run.prints(/waiting to lead/);
    const report = () => client.space('report/', json<{ token: number }>()).get('latest');
    const wrote = /wrote the report with token (\d+)/;
    // A pause that falls into a write ends without a further write, and so without a refusal.
    while (!runs.some(({ output }) => output.includes('refused'))) {
      const from = runs.map(({ output }) => output.length);
      const isWriting = ({ output }: ExampleRun, at: number) => wrote.test(output.slice(from[at]));
      const old = await vi.waitUntil(() => runs.find(isWriting), PATIENCE);
      old.signal('SIGSTOP');
      const next = runs.find((run) => run !== old)!;
      const [, token] = await next.prints(wrote, next.output.length);
      old.signal('SIGCONT');
      await old.prints(/waiting to lead/, old.output.lastIndexOf('wrote the report'));
      expect((await report())?.token).toBeGreaterThanOrEqual(Number(token));
    }
    await Promise.all(runs.map((run) => run.stop('SIGTERM')));
    expect(await client.get('leader/report')).toBeUndefined();
  });

  it('without a cluster, each example says how to start one', async (test) => {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const names = ['worker', 'leader-election', 'feature-flags', 'bullmq'];
    const runs = [...names, ...(hasSqlite ? ['sqlite'] : [])].map((name) =>
      start(test, `${name}.ts`, { DLE_ENDPOINTS: address, REDIS_SENTINELS: address }),
    );
    for (const run of runs) {
      expect(await run.ended).toBe(1);
      expect(run.output).toMatch(/Start a cluster with "npx dle up.*\n$/);
    }
  });

  it('web server: one request gets a name, and no click is lost in a kill', async (test) => {
    const [port] = await freePorts(1);
    const variables = { HOST: '127.0.0.1', PORT: `${port}`, DATA_DIR: 'data/links' };
    const ask = async (path: string, url?: string) => {
      const headers = { connection: 'close', 'content-type': 'application/json' };
      const write = url === undefined ? {} : { method: 'PUT', body: JSON.stringify({ url }) };
      const options = { redirect: 'manual', headers, ...write } as const;
      const response = await fetch(`http://127.0.0.1:${port}${path}`, options);
      return { status: response.status, text: await response.text() };
    };
    const killed = start(test, 'web-server.ts', variables);
    await killed.prints(/links on disk: 0/);
    const claims = await Promise.all(['a', 'b'].map((to) => ask('/links/x', `https://${to}.test`)));
    expect(claims.map(({ status }) => status).sort()).toEqual([200, 409]);
    expect(await ask('/links/y', 'javascript:0')).toMatchObject({ status: 400 });
    expect(await ask('/go/y')).toMatchObject({ status: 404 });
    const clicks = await Promise.all(Array.from({ length: 20 }, () => ask('/go/x')));
    expect(clicks.filter(({ status }) => status === 302)).toHaveLength(20);
    await killed.kill();

    const next = start(test, 'web-server.ts', variables);
    await next.prints(/links on disk: 1/);
    expect(JSON.parse((await ask('/links/x')).text)).toMatchObject({ clicks: 20 });
    await next.stop('SIGTERM');
  });

  it.runIf(hasSqlite)(
    'SQLite: a seat is sold once, and all copies have the same rows (needs better-sqlite3)',
    async (test) => {
      const ada = start(test, 'sqlite.ts');
      await ada.prints(/ada has seat 7A/);
      // The other copies begin with the early snapshot.
      await vi.waitUntil(() => client.get('machine/seats/head'), PATIENCE);
      await ada.kill();
      const bob = start(test, 'sqlite.ts bob 7A');
      await bob.prints(/7A is taken by ada/);

      const runs = [bob, start(test, 'sqlite.ts eve 7B'), start(test, 'sqlite.ts ada 7C')];
      const rows = /.*'7A'.*'ada'.*\n.*'7B'.*'eve'.*\n.*'7C'.*'ada'.*\n/;
      const tables = await Promise.all(runs.map(async (run) => (await run.prints(rows))[0]));
      expect(new Set(tables).size).toBe(1);
      await Promise.all(runs.map((run) => run.stop('SIGINT')));
    },
  );
});

// The last three tests kill nodes.
it('Quadstore: the graph outlasts a killed leader and a restart', async (test) => {
  const run = start(test, 'quadstore.ts');
  await run.prints(/^1 people/m);
  const leader = cluster.server(await cluster.leader(PATIENCE.timeout));
  await leader.stop('SIGKILL');
  await run.prints(/people/, run.output.length);
  await run.stop('SIGTERM');
  leader.start();
  const added = run.output.match(/people/g)!.length;
  const next = start(test, 'quadstore.ts');
  expect((await next.prints(/(\d+) people/))[1]).toBe(String(added));
  await next.stop('SIGINT');
  await cluster.converged(PATIENCE.timeout);
});

it('BullMQ: every job is done although the node of the client is killed', async (test) => {
  const run = start(test, 'bullmq.ts');
  await run.prints(/order 1: done/);
  await cluster.server(1).stop('SIGKILL');
  const last = run.output.match(/: added/g)!.length + 2;
  await run.prints(new RegExp(`order ${last}: added`));
  const receipts = join(folder, 'data/receipts');
  const written = () => readdirSync(receipts).map((name) => readFileSync(join(receipts, name)));
  const orders = Array.from({ length: last }, (_, at) => `order ${at + 1}\n`);
  await expect.poll(() => written().map(String), PATIENCE).toEqual(expect.arrayContaining(orders));
  await run.stop('SIGTERM');
});

it('feature flags: a rollout only adds users, and outlasts the cluster', async (test) => {
  const run = start(test, 'feature-flags.ts');
  await run.prints(/on for 0 of 8/);
  const set = async (flag: string, printed: RegExp) => {
    const { length } = run.output;
    await put('flag/new-search', flag);
    await run.prints(printed, length);
  };
  await set('{"percent":25}', /\[ada,gus\]/);
  await set('{"percent":"all"}', /new-search is invalid, and so off/);
  await set('{"percent":50}', /\[ada,bob,fay,gus\]/);
  const { length } = run.output;
  await cluster.stopAll('SIGKILL');
  await run.prints(/the flags stay as they are/, length);
  await run.prints(/\[ada,bob,fay,gus\]/, length);
  await run.stop('SIGTERM');
});

it.for([
  ['keyv.ts', /minute: undefined/, /minute: \d{4}-/],
  ['better-auth.ts', /signed in: Ada/, /already exists.*signed in: Ada/s],
] as const)('%s finds what its last run has stored', async ([name, ...outputs], test) => {
  for (const output of outputs) {
    const run = start(test, name);
    expect([await run.ended, run.output]).toEqual([0, expect.stringMatching(output)]);
  }
});
