// @module-tag long

import { Client } from '@dle/client';
import { silentLogger, systemClock, systemRandom } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import { findAsset } from '@dle/console';
import type { KeysView } from '@dle/console/internal';
import { expect, it, onTestFinished } from 'vitest';
import { openServices } from '../../src/node/node-services.js';
import { resolveOptions } from '../../src/node/options.js';
import { ConcurrencyLimit } from '../../src/ports/http/console/concurrency-limit.js';
import { fileAnswer } from '../../src/ports/http/console/files.js';
import { listChanges, SEARCH_MS } from '../../src/ports/http/console/keys-view.js';
import type { HttpRequest } from '../../src/ports/http/http-port.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { ask, type ConsoleCluster, startConsoles } from './console-cluster.js';

const ADMIN = 'a-token-of-an-administrator';

async function start(...options: Parameters<typeof startConsoles>): Promise<ConsoleCluster> {
  const cluster = await startConsoles(...options);
  onTestFinished(cluster.close);
  return cluster;
}

it('foreign web pages cannot use the console, whatever name they give the node', async () => {
  const { urls, client } = await start(1);
  const url = urls[0]!;
  const { host, port } = new URL(url);
  for (const path of ['', 'console/cluster', 'console/keys']) {
    const rebound = await ask(url + path, { host: `evil.example:${port}` });
    expect(rebound).toMatchObject({ status: 403, body: expect.stringContaining('--http-names') });
    expect((await ask(url + path, { host: `localhost:${port}` })).status).toBe(200);
  }
  expect((await ask(`${url}livez`, { host: 'evil.example' })).status).toBe(200);
  const write = JSON.stringify({ key: '6b', value: 'v', revision: 0 });
  const origins = { 'https://evil.example': 403, null: 403, [`http://${host}`]: 200 };
  for (const [origin, status] of Object.entries(origins)) {
    const answer = await ask(`${url}console/write`, { origin }, write);
    expect(answer.status).toBe(status);
    expect(await client.get('k')).toEqual(status === 200 ? expect.anything() : undefined);
  }
});

it('looking changes nothing', async () => {
  const { urls, client, nodes } = await start(1);
  const { revision } = await client.put('k', 'v');
  const paths = [
    'cluster',
    'latency',
    'keys',
    'value?key=6b',
    'download?key=6b',
    'changes?after=1',
  ];
  for (const path of paths) expect((await ask(`${urls[0]}console/${path}`)).status).toBe(200);
  expect(nodes[0]!.status().applied).toBe(revision);
});

it('invalid requests get an answer that says so, and change nothing', async () => {
  const { urls } = await start(1);
  const url = urls[0]!;
  const bodies = ['', '{', '[]', '{"key":7,"revision":0}', `{"key":"${'00'.repeat(600_000)}"}`];
  for (const body of bodies) {
    expect((await ask(`${url}console/write`, {}, body)).status).toBe(400);
  }
  for (const path of ['keys?prefix=xy', 'value?key=f', 'changes?after=soon', 'download?key=00']) {
    expect((await ask(`${url}console/${path}`)).status).toBe(400);
  }
  expect((await ask(`${url}console/else`)).status).toBe(404);
  expect((await ask(`${url}console/cluster`, {}, '{}')).status).toBe(404);
});

it('the page may load only its own files, and keeps them while they do not change', async () => {
  const { urls } = await start(1);
  const { headers, body } = await ask(urls[0]!);
  expect(body).toContain('<script');
  expect(headers['content-security-policy']).toMatch(
    /^default-src 'none'; script-src 'self' 'sha256-\S+'; /,
  );
  expect(headers['content-encoding']).toBeUndefined();
  const again = await ask(urls[0]!, { 'if-none-match': `${headers.etag}` });
  expect(again).toMatchObject({ status: 304, body: '' });
});

it('a person can do what the role of the token allows', async () => {
  const { urls, client } = await start(1, { adminToken: ADMIN });
  const url = urls[0]!;
  await client.access.setRole('reader', { read: ['open/'] });
  const { token } = await client.access.createToken({ role: 'reader' });
  await client.put('open/key', 'value');
  expect(await ask(`${url}console/cluster`)).toMatchObject({ status: 401 });
  expect(await ask(`${url}console/login`, {}, 'a-token-that-nobody-knows')).toMatchObject({
    status: 401,
  });
  const { headers } = await ask(`${url}console/login`, {}, token);
  const [cookie] = headers['set-cookie'] as [string];
  expect(cookie).toMatch(/^dle-\w+=[\w-]+; Max-Age=43200; HttpOnly; SameSite=Strict$/);
  expect(cookie).not.toContain(token);
  const as = { cookie: cookie.split(';')[0]! };
  expect((await ask(`${url}console/cluster`, as)).status).toBe(200);
  const prefix = Buffer.from('open/').toString('hex');
  const found = await ask(`${url}console/keys?prefix=${prefix}`, as);
  expect((JSON.parse(found.body) as KeysView).keys).toHaveLength(1);
  expect((await ask(`${url}console/keys`, as)).status).toBe(403);
  expect((await ask(`${url}console/latency`, as)).status).toBe(403);
  const write = JSON.stringify({ key: `${prefix}6b`, value: 'v', revision: 0 });
  expect((await ask(`${url}console/write`, as, write)).status).toBe(403);
});

it('a file is unpacked once, however often it is requested', () => {
  const answer = (encodings: string) => {
    const request = { method: 'GET', headers: { 'accept-encoding': encodings } } as HttpRequest;
    return fileAnswer(request, findAsset('/console.js')!, []).body;
  };
  expect(answer('identity')).toBe(answer('gzip;q=0'));
  expect(answer('br, GZIP;q=0.5')).toBe(findAsset('/console.js')!.gzipped);
});

it('requests for keys run a few at a time, and too many are refused', async () => {
  const limit = new ConcurrencyLimit(2);
  const ends: (() => void)[] = [];
  const task = () => new Promise<void>((_, reject) => ends.push(() => reject(new Error('failed'))));
  const all = Promise.allSettled(Array.from({ length: 18 }, () => limit.run(task)));
  await expect(limit.run(task)).rejects.toMatchObject({ code: 'DLE_OVERLOADED' });
  for (let ended = 0; ended < 18; ended++) {
    expect(ends).toHaveLength(Math.min(18, ended + 2));
    ends[ended]!();
    await new Promise(setImmediate);
  }
  await all;
  expect(await limit.run(async () => 'free')).toBe('free');
});

it('a search for changes ends in time, and says that it has left some out', async () => {
  const [port] = await freePorts(1);
  await using client = new Client(`127.0.0.1:${port}`);
  const clock = new ManualClock();
  const search = listChanges({ client, clock }, new URLSearchParams('after=1'), 5);
  clock.pass(SEARCH_MS);
  expect(await search).toEqual({ revision: 5, changes: [], hasGap: true });
});

it('a node that is opening its data tells a page to ask another one', async () => {
  const [port] = await freePorts(1);
  const parts = { clock: systemClock, random: systemRandom, logger: silentLogger };
  const services = await openServices(parts, resolveOptions({ http: port! }), {});
  onTestFinished(() => services.close());
  expect((await ask(`http://127.0.0.1:${port}/console/cluster`)).status).toBe(503);
});
