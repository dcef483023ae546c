// @module-tag long

/** Runs the examples of docs/replicate.md that need several processes, and kills these. */

import { type ChildProcess, execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { rounds, temporaryFolder } from '@dle/common/test-support';
import { freePorts } from '@dle/server/test-support';
import { Certificates, ProcessCluster } from '@dle/server/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Client, createNode, type NodeOptions } from '../dist/index.js';

vi.setConfig({ testTimeout: 240_000 });

const REPOSITORY = join(import.meta.dirname, '../../..');
const SQLITE = join(REPOSITORY, '.cache/sqlite/node_modules/better-sqlite3');
const hasSqlite = existsSync(join(SQLITE, 'prebuilds'));
const PATIENCE = { timeout: 90_000, interval: 50 };

/** Returns a folder in which dle is installed, with the files that the manual shows. */
function newFolder(): string {
  const folder = temporaryFolder(onTestFinished);
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(join(REPOSITORY, 'apps/dle'), join(folder, 'node_modules/dle'));
  symlinkSync(SQLITE, join(folder, 'node_modules/better-sqlite3'));
  const page = readFileSync(join(REPOSITORY, 'docs/replicate.md'), 'utf8');
  for (const [, name, source] of page.matchAll(/^```js\n\/\/ (\w+\.mjs)\n(.*?)^```/gms)) {
    writeFileSync(join(folder, name!), source!);
  }
  return folder;
}

function run(folder: string, file: string, words: readonly unknown[]): ChildProcess {
  const child = fork(file, words.map(String), { cwd: folder, execArgv: [] });
  onTestFinished(() => kill(child));
  return child;
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill('SIGKILL')) await once(child, 'exit');
}

it('three processes of one application are a service that outlives each of them', async () => {
  const folder = newFolder();
  const ports = await freePorts(6);
  const peers = ports.slice(3).map((port) => `127.0.0.1:${port}`);
  const start = (at: number) => run(folder, 'counter.mjs', [at + 1, ports[at], ...peers]);
  const ask = async (at: number, method: string): Promise<string> =>
    (await fetch(`http://127.0.0.1:${ports[at]}`, { method })).text();
  const children = [0, 1, 2].map(start);
  for (const at of [0, 1, 2]) await expect.poll(() => ask(at, 'GET'), PATIENCE).toBe('0\n');
  for (const at of [0, 1, 2]) {
    await kill(children[at]!);
    const other = (at + 1) % 3;
    await expect.poll(() => ask(other, 'GET'), PATIENCE).toBe(`${at}\n`);
    // On a slow machine, the answer may be a timeout after the command has taken effect.
    expect([`${at + 1}\n`, 'DLE_OUTCOME_UNKNOWN\n']).toContain(await ask(other, 'POST'));
    children[at] = start(at);
    await expect.poll(() => ask(at, 'GET'), PATIENCE).toBe(`${at + 1}\n`);
  }
});

interface Report {
  readonly booked?: [rowid: number, seat: string, guest: string];
  readonly rows?: [rowid: number, seat: string, guest: string, ...rest: string[]][];
  readonly applies?: number;
  readonly restores?: number;
}

it.runIf(hasSqlite)(
  'SQLite files end equal while copies and leaders are killed (needs better-sqlite3)',
  { tags: 'release' },
  async () => {
    const folder = newFolder();
    copyFileSync(new URL('support/book-seats.mjs', import.meta.url), join(folder, 'book.mjs'));
    const cluster = await ProcessCluster.create();
    onTestFinished(() => cluster.destroy());
    cluster.startAll();
    await cluster.leader(PATIENCE.timeout);
    const booked: NonNullable<Report['booked']>[] = [];
    const start = (at: number): ChildProcess =>
      run(folder, 'book.mjs', [`${at}.db`, cluster.endpoints]).on('message', (report: Report) => {
        if (report.booked !== undefined) booked.push(report.booked);
      });
    const progress = (): Promise<void> => {
      const { length } = booked;
      return expect.poll(() => booked.length, PATIENCE).toBeGreaterThan(length + 200);
    };
    const ask = (child: ChildProcess, request: string): Promise<Report> =>
      new Promise((resolve, reject) => {
        child.on('message', (report: Report) => report.booked ?? resolve(report));
        child.once('exit', (code) => reject(new Error(`a copy has ended with ${code}`)));
        child.send(request);
      });

    const children = [0, 1, 2].map(start);
    const client = cluster.client();
    onTestFinished(() => client.close());
    // After a kill, the next snapshot may have to wait for the lock of the killed copy.
    await expect.poll(() => client.get('machine/bookings/head'), PATIENCE).toBeDefined();
    for (let round = 0; round < 2 + rounds(0.4); round++) {
      await progress();
      const leader = cluster.server(await cluster.leader(PATIENCE.timeout));
      await Promise.all([leader.stop('SIGKILL'), kill(children[round % 3]!)]);
      leader.start();
      await progress();
      children[round % 3] = start(round % 3);
    }
    await Promise.all(children.map((child) => ask(child, 'stop')));
    const late = start(3);
    await ask(late, 'stop');
    const reports = await Promise.all([...children, late].map((child) => ask(child, 'report')));
    const rows = reports[0]!.rows!;
    for (const report of reports) expect(report.rows).toEqual(rows);
    expect(reports[3]!.restores).toBeGreaterThan(0);
    expect(booked.map(([rowid]) => rows[rowid - 1]?.slice(0, 3))).toEqual(booked);
    // Each guest is one command. Most have no seat, so only this shows a second apply.
    expect(new Set(rows.map(([, , guest]) => guest)).size).toBe(rows.length);

    await kill(late);
    const again = run(folder, 'book.mjs', ['3.db', cluster.endpoints, 'idle']);
    expect(await ask(again, 'report')).toEqual({ rows, applies: 0, restores: 0 });
  },
);

it.runIf(hasSqlite)('the SQLite example sells a seat once (needs better-sqlite3)', async () => {
  const folder = newFolder();
  const [port] = await freePorts(1);
  await nodeWithClient({ port: port!, dataDir: join(folder, 'node') });
  const source = readFileSync(join(folder, 'bookings.mjs'), 'utf8');
  expect(source.trimEnd().split('\n').length).toBeLessThan(20);
  writeFileSync(join(folder, 'bookings.mjs'), source.replace(':9001', `:${port}`));
  const book = (guest: string) =>
    promisify(execFile)(process.execPath, ['bookings.mjs', guest], { cwd: folder });
  expect((await book('ada')).stdout).toContain("guest: 'ada'");
  expect((await book('bob')).stdout).toMatch(/UNIQUE constraint failed.*guest: 'ada'/s);
});

it('dle machine skips a command that stops every copy, and resolves a difference', async () => {
  const [port] = await freePorts(1);
  const client = await nodeWithClient({ port: port!, dataDir: newFolder() });
  const dle = async (...words: unknown[]): Promise<string> => {
    const line = [...words.map(String), '--endpoints', `127.0.0.1:${port}`, '--timeout', '90s'];
    const program = join(REPOSITORY, 'apps/dle/bin/dle.js');
    return (await promisify(execFile)(process.execPath, [program, 'machine', ...line])).stdout;
  };
  const fragile = () => ({ ...counterOn({ total: 0 }), apply: (text: string) => JSON.parse(text) });
  const copy = await client.replicate('m', fragile());
  const closed = copy.closed.catch((error) => error);
  await Promise.allSettled([copy.submit('1'), copy.submit('{')]);
  const { revision, command } = (await closed).details;
  expect(await dle('skip', 'm', revision, command)).toContain('command 2 of revision');
  expect(await (await client.replicate('m', fragile(), { onError() {} })).submit('3')).toBe(3);
  await client.put('machine/m/differs', JSON.stringify({ revision, command }));
  expect(await dle('resolve', 'm')).toBe('the replicas take snapshots again\n');
  expect(await client.get('machine/m/differs')).toBeUndefined();
});

/** Returns a counter that stores itself in `disk`. */
function counterOn(disk: { total: number; applied?: string }) {
  return {
    apply: (amount: number) => (disk.total += amount),
    snapshot: () => `${disk.total}`,
    restore: (bytes: Uint8Array) => (disk.total = Number(bytes)),
    applied: disk.applied,
    transaction(applied: string, change: () => void): void {
      change();
      disk.applied = applied;
    },
    isFatal: () => true,
  };
}

async function nodeWithClient(options: NodeOptions, tls?: { ca: Buffer }): Promise<Client> {
  const node = await createNode(options);
  const client = new Client({ endpoints: [node.address], tls, requestTimeoutMs: PATIENCE.timeout });
  onTestFinished(async () => {
    await client.close();
    await node.close();
  });
  return client;
}

it('a machine continues after a restore or a load, over TLS, but not with its old file', async () => {
  const folder = newFolder();
  const [first, second, third] = await freePorts(3);
  const dle = (...words: string[]) =>
    promisify(execFile)(process.execPath, [join(REPOSITORY, 'apps/dle/bin/dle.js'), ...words], {
      cwd: folder,
    });
  const at = (port: number | undefined) => ['--endpoints', `127.0.0.1:${port}`, '--timeout', '90s'];
  const client = await nodeWithClient({ port: first!, dataDir: join(folder, 'first') });
  const disk = { total: 0 };
  const writer = await client.replicate('m', counterOn({ total: 0 }), { snapshotAfterBytes: 500 });
  for (let count = 0; count < 30; count++) await writer.submit(1);
  await writer.close();
  const [, dump] = await Promise.all([dle('backup', 'b', ...at(first)), dle('dump', ...at(first))]);
  await (await client.replicate('m', counterOn(disk))).submit(1_000);

  writeFileSync(join(folder, 'dump.jsonl'), dump.stdout);
  const loaded = await nodeWithClient({ port: second!, dataDir: join(folder, 'second') });
  await dle('load', 'dump.jsonl', ...at(second));
  await dle('restore', 'b', '--data-dir', 'third', '--advertise', `127.0.0.1:${third}`);
  const files = new Certificates(folder);
  files.authority();
  files.make('node');
  const [tlsCert, tlsKey, tlsCa] = ['node.crt', 'node.key', 'ca.crt'].map((one) => files.path(one));
  const tls = { tls: 'required', tlsCert: tlsCert!, tlsKey: tlsKey!, tlsCa: tlsCa! } as const;
  const restored = await nodeWithClient(
    { port: third!, dataDir: join(folder, 'third'), ...tls },
    { ca: readFileSync(tlsCa!) },
  );
  for (const other of [loaded, restored]) {
    const refusal = { code: 'DLE_COPY_STOPPED', details: { reason: 'foreignState' } };
    await expect(other.replicate('m', counterOn(disk))).rejects.toMatchObject(refusal);
    expect(await (await other.replicate('m', counterOn({ total: 0 }))).submit(2)).toBe(32);
    expect(await (await other.replicate('m', counterOn({ total: 0 }))).submit(3)).toBe(35);
  }
});

it('a copy keeps its process running, and ends it when it stops', async () => {
  const folder = newFolder();
  const [port] = await freePorts(1);
  const client = await nodeWithClient({ port: port!, dataDir: folder });
  const source = `
    import { readFileSync } from 'node:fs';
    import { Client } from 'dle';
    const client = new Client({ endpoints: ['127.0.0.1:${port}'], requestTimeoutMs: 90_000 });
    const apply = () => readFileSync('absent');
    await client.replicate('m', { apply, snapshot() {}, restore() {} });
    await client.put('ready', '');`;
  const words = ['--input-type=module', '--eval', source];
  const ended = promisify(execFile)(process.execPath, words, { cwd: folder });
  onTestFinished(() => kill(ended.child));
  const failure = ended.catch((error) => error);
  await expect.poll(() => client.get('ready'), PATIENCE).toBeDefined();
  await (await client.replicate('m', counterOn({ total: 0 }))).submit(1);
  expect(await failure).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/stopped.*ENOENT/),
  });
});
