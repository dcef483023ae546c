import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import type { KeysView } from '@dle/console';
import { expect, it, onTestFinished } from 'vitest';
import { ConsoleOrigins } from '../../src/http/console-origins.js';
import { type ConsoleCluster, startConsoles } from './console-cluster.js';

const ADMIN = 'a-token-of-an-administrator';

interface Asked {
  readonly status: number | undefined;
  readonly body: string;
  readonly headers: Readonly<Record<string, unknown>>;
}

/** Sends the headers as they are, also those that `fetch` would change. */
async function ask(
  url: string,
  headers: Readonly<Record<string, string>> = {},
  body?: string,
): Promise<Asked> {
  return new Promise((resolve, reject) => {
    const asking = request(url, { headers, method: body === undefined ? 'GET' : 'POST' });
    asking.on('error', reject).on('response', (response) => {
      const { statusCode: status } = response;
      text(response).then((said) => resolve({ status, body: said, headers: response.headers }));
    });
    asking.end(body);
  });
}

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
    expect(rebound).toMatchObject({ status: 403, body: expect.stringContaining('no name') });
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
  expect(headers['content-security-policy']).toMatch(/^default-src 'none'; script-src 'self'; /);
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
  expect(cookie).toMatch(/^dle-\w+=[\w-]{43}; Path=\/; HttpOnly; SameSite=Strict$/);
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

it('a page finds the consoles that its browser can reach', () => {
  const origins = new ConsoleOrigins(['10.0.0.1:9001']);
  const others = (host: string) => origins.others({ headers: { host }, isEncrypted: false });
  origins.learn(2, { address: '127.0.0.1:9002', http: '127.0.0.1:9102' });
  origins.learn(3, { address: '10.0.0.3:9001', http: '0.0.0.0:9101' });
  origins.learn(4, { address: '10.0.0.4:9001', http: '127.0.0.1:9101' });
  origins.learn(5, { address: '10.0.0.5:9001', http: undefined });
  expect(others('localhost:9101')).toEqual(['http://localhost:9102', 'http://10.0.0.3:9101']);
  expect(others('10.0.0.1:9101')).toEqual(['http://10.0.0.3:9101']);
});
