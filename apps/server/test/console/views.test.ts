// @module-tag long

import { connect } from 'node:net';
import { utf8 } from '@dle/client';
import type {
  ClusterView,
  JobsView,
  KeysView,
  LocksView,
  MembersView,
  QueuesView,
  SizeView,
  ValueView,
} from '@dle/console/internal';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../src/testing/process-cluster.js';
import { PATIENCE_MS } from '../support/eventually.js';
import { ask, type ConsoleCluster, logIn, startConsoles } from './console-cluster.js';

const TOKEN = 'a-token-of-an-administrator';
const hex = (key: string): string => Buffer.from(key).toString('hex');
const text = (key: string): string => Buffer.from(key, 'hex').toString();

let cluster: ConsoleCluster;
let redisPort: number;
let admin: { cookie: string };

beforeAll(async () => {
  redisPort = (await freePorts(1))[0]!;
  cluster = await startConsoles(1, { adminToken: TOKEN, redisPort });
  admin = await logIn(cluster.urls[0]!, TOKEN);
});
afterAll(() => cluster.close());

const post = (path: string, body: object, as = admin) =>
  ask(`${cluster.urls[0]}console/${path}`, as, JSON.stringify(body));

async function get<View>(path: string, as = admin): Promise<View> {
  const { status, body } = await ask(`${cluster.urls[0]}console/${path}`, as);
  expect(status, body).toBe(200);
  return JSON.parse(body) as View;
}

/** Returns the folders and keys of all pages. */
async function rowsOf(query: string): Promise<string[]> {
  const rows: string[] = [];
  for (let after = ''; ;) {
    const { keys, folders = [], hasMore, last } = await get<KeysView>(`keys?tree&${query}${after}`);
    rows.push(...[...folders, ...keys.map(({ key }) => key)].map(text));
    if (!hasMore) return rows.sort();
    after = `&after=${last ?? keys.at(-1)!.key}`;
  }
}

async function putAll(keys: readonly string[]): Promise<void> {
  await Promise.all(keys.map((key) => cluster.client.put(key, 'x')));
}

async function redis(commands: readonly string[]): Promise<void> {
  const socket = connect(redisPort, '127.0.0.1');
  socket.write([`AUTH ${TOKEN}`, ...commands, 'QUIT', ''].join('\r\n'));
  expect(Buffer.concat(await socket.toArray()).toString()).not.toMatch(/^-/m);
}

const numbered = (length: number, name: (at: number) => string): string[] =>
  Array.from({ length }, (_, at) => name(at));

describe('the tree of keys', () => {
  it('shows the folders behind a large one, and counts that in steps', async () => {
    const large = numbered(21_000, (at) => `t/a:${100_000 + at}`);
    await putAll([...large, 't/', 't/a', 't//x', 't/b/', 't/b/c/d', 't/z:1']);
    const rows = ['t/', 't//', 't/a', 't/a:', 't/b/', 't/z:'];
    expect(await rowsOf(`prefix=${hex('t/')}`)).toEqual(rows);
    const steps: SizeView[] = [];
    do {
      const after = steps.length === 0 ? '' : `&after=${steps.at(-1)!.last}`;
      steps.push(await get<SizeView>(`size?prefix=${hex('t/a:')}${after}`));
    } while (steps.at(-1)!.last !== undefined);
    expect(steps.length).toBeGreaterThan(1);
    expect(steps.reduce((sum, { keys }) => sum + keys, 0)).toBe(21_000);
    expect(steps.reduce((sum, { bytes }) => sum + bytes, 0)).toBe(21_000 * 11);
  });

  it('has each folder once over all pages, and finds keys by a pattern', async () => {
    const users = numbered(250, (at) => `user:${at}:`);
    await putAll(users.flatMap((user) => [`${user}cart`, `${user}name`]));
    expect(await rowsOf(`prefix=${hex('user:')}`)).toEqual(users.toSorted());
    const carts = users.map((user) => `${user}cart`).sort();
    expect(await rowsOf(`prefix=${hex('user:')}&match=${hex(':cart')}`)).toEqual(carts);
    expect(await rowsOf(`prefix=&match=${hex(':249:')},`)).toEqual([
      'user:249:cart',
      'user:249:name',
    ]);
    // The end of the pattern must not overlap its start.
    expect(await rowsOf(`prefix=${hex('user:1:cart')}&match=${hex('cart')}`)).toEqual([]);
  });
});

describe('a Redis collection', () => {
  it.each([
    ['hash', (at: number) => `HSET hash m${at} v`, 0],
    ['set', (at: number) => `SADD set m${at}`, 0],
    ['list', (at: number) => `RPUSH list m${at}`, 1],
    ['zset', (at: number) => `ZADD zset ${at} m${at}`, 1],
    ['stream', (at: number) => `XADD stream * field m${at}`, 2],
  ])(
    'of type %s is shown in pages, and is never replaced by its label',
    async (key, add, column) => {
      // A scan returns a hash of up to 512 fields at once, as in Redis.
      await redis(numbered(600, add));
      const members: string[] = [];
      for (let from: string | undefined = ''; from !== undefined;) {
        const page: MembersView = await get(`members?key=${hex(key)}&from=${from}`);
        expect(page.length).toBe(600);
        expect(page.rows.length).toBeLessThan(600);
        members.push(...page.rows.map((row) => text(row[column]!.start)));
        from = page.next;
      }
      expect(members.sort()).toEqual(numbered(600, (at) => `m${at}`).sort());
      const { revision, value } = await get<ValueView>(`value?key=${hex(key)}`);
      expect(value?.collection).toBe(key);
      const refused = await post('write', { key: hex(key), value: `(Redis ${key})`, revision });
      expect(refused.body).toContain('is a Redis collection');
      expect((await cluster.client.range({ key }).next()).value?.revision).toBe(revision);
    },
  );

  it.each([
    ['RPUSH', 'x'],
    ['XADD', '* field x'],
  ])('of exactly 200 members (%s) has no empty third page', async (command, rest) => {
    await redis(numbered(200, () => `${command} ${command} ${rest}`));
    const first = await get<MembersView>(`members?key=${hex(command)}`);
    const second = await get<MembersView>(`members?key=${hex(command)}&from=${first.next}`);
    expect([second.rows.length, second.next]).toEqual([100, undefined]);
  });

  it('shows all fields of an entry, and offers all of a cell', async () => {
    await redis([`XADD wide * ${numbered(25, (at) => `f${at} ${at}`).join(' ')}`]);
    const { rows } = await get<MembersView>(`members?key=${hex('wide')}`);
    const rest = 'f20: 20\nf21: 21\nf22: 22\nf23: 23\nf24: 24';
    expect(text(rows[0]!.at(-1)!.start)).toBe(rest);
    const cell = `${cluster.urls[0]}console/member?key=${hex('wide')}&row=0&column=41`;
    expect((await ask(cell, admin)).body).toBe(rest);
  });

  it('with large members has short pages', async () => {
    await redis(numbered(100, () => `RPUSH large ${'x'.repeat(50_000)}`));
    const { rows, next } = await get<MembersView>(`members?key=${hex('large')}`);
    expect(rows.length).toBeLessThan(50);
    expect(next).toBe(`${rows.length}`);
    expect(rows[0]![1]).toEqual({ bytes: 50_000, start: hex('x'.repeat(1_024)) });
  });

  it('is not confused with a string that has the text of a label', async () => {
    await cluster.client.put('label', '(Redis hash)');
    expect((await get<ValueView>(`value?key=${hex('label')}`)).value?.collection).toBeUndefined();
  });
});

it('changes jobs whose names have special characters', async () => {
  const [queue, id] = ['a b&c', 'x/y?z=%2F'];
  const jobs = cluster.client.queue(queue, utf8);
  await jobs.add('x'.repeat(100_000), { id });
  const found = await get<JobsView>(`jobs?${new URLSearchParams({ queue, state: 'ready' })}`);
  expect(found.jobs).toMatchObject([
    { id, job: { bytes: 100_000, start: hex('x'.repeat(1_024)) } },
  ]);
  expect((await post('queue', { queue, action: 'retry', id })).body).toBe('{"jobs":0}');
  expect((await post('queue', { queue, action: 'remove' })).status).toBe(400);
  expect((await post('queue', { action: 'pause' })).status).toBe(400);
  await post('queue', { queue, action: 'pause' });
  expect((await post('queue', { queue, action: 'remove', id })).body).toBe('{"jobs":1}');
  expect(await jobs.counts()).toMatchObject({ ready: 0, paused: true });
});

it('shows a limited role its own prefixes, queues and locks, and nothing else', async () => {
  const { client, urls } = cluster;
  await client.access.setRole('team', { read: ['team/a/', 'team/a/b', 'queue/own/'] });
  const team = await logIn(urls[0]!, (await client.access.createToken({ role: 'team' })).token);
  await Promise.all([client.lock('team/a/lock'), client.lock('team/other')]);
  await Promise.all(['own', 'other'].map((name) => client.queue(name, utf8).add('job')));
  const { folders, isLimited } = await get<KeysView>('keys?tree', team);
  expect([folders?.map(text), isLimited]).toEqual([['queue/own/', 'team/a/'], true]);
  await putAll(['team/a/cart', 'team/a/name', 'team/b/cart']);
  const carts = await get<KeysView>(`keys?tree&match=${hex('cart')}`, team);
  expect(carts.keys.map(({ key }) => text(key))).toEqual(['team/a/cart']);
  expect((await get<QueuesView>('queues', team)).queues).toMatchObject([{ name: 'own', ready: 1 }]);
  expect((await get<LocksView>('locks', team)).locks).toMatchObject([{ key: hex('team/a/lock') }]);
  expect((await get<ClusterView>('cluster', team)).members[0]?.memoryBytes).toBeUndefined();
  for (const path of [
    'size',
    'jobs?queue=other',
    `members?key=${hex('hash')}`,
    'keys?tree&prefix=78',
  ]) {
    expect((await ask(`${urls[0]}console/${path}`, team)).status, path).toBe(403);
  }
  expect((await post('queue', { queue: 'own', action: 'pause' }, team)).status).toBe(403);
});

it('shows the same locks and figures at each node', async () => {
  const { client, urls, close } = await startConsoles(3);
  onTestFinished(close);
  const names = numbered(201, (at) => `lock/${1_000 + at}`);
  const [first] = await Promise.all(names.map((name) => client.lock(name)));
  const listed = await Array.fromAsync(client.locks(), ({ key }) => `${key}`);
  expect(listed).toEqual(names);
  const next = client.lock(names[0]!, { session: await client.session() });
  for (const url of urls) {
    const read = async (path: string) => JSON.parse((await ask(`${url}console/${path}`)).body);
    const held = {
      token: first!.token,
      waiting: 1,
      holder: expect.stringContaining(`pid ${process.pid}`),
    };
    await expect
      .poll(() => read(`locks?prefix=${hex(names[0]!)}`), { timeout: PATIENCE_MS })
      .toMatchObject({ locks: [held] });
    const member = { memoryBytes: expect.any(Number), isOutdated: false };
    await expect
      .poll(() => read('cluster'), { timeout: PATIENCE_MS })
      .toMatchObject({ figures: { keys: 1 }, members: [member, member, member] });
  }
  await first!.release();
  await next;
});
