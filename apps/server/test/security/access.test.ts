import type { Client, Grants } from '@dle/client';
import { isDleError, silentLogger } from '@dle/common';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { comparedWatch } from '../support/compared-watch.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;
let admin: Client;
/** All log lines, including those of the level `debug`. */
let logged: string[];
/** Makes keys that do not exist yet. */
let newKeys = 0;

const note = (fields: object, message: string): void =>
  void logged.push(`${message} ${JSON.stringify(fields)}`);
const logger = { ...silentLogger, debug: note, info: note, warn: note, error: note };

const ROLE = 'tested';

function clientWith(token: string | undefined, endpoints = cluster.addresses): Client {
  return cluster.newClient({ endpoints, token });
}

async function clientThat(grants: Grants, at?: string[]): Promise<{ client: Client; id: string }> {
  await admin.access.setRole(ROLE, grants);
  const { token, id } = await admin.access.createToken({ role: ROLE });
  // A follower checks a stale read against its own state, so it has to know the token first.
  await cluster.converged();
  return { client: clientWith(token, at), id };
}

beforeEach(async () => {
  logged = [];
  cluster = new VirtualCluster(3);
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id, {}, { logger })));
  const first = cluster.client;
  await first.put('in/key', 'value');
  await first.put('out/key', 'value');
  admin = clientWith((await first.access.createToken({ note: 'first' })).token);
  await cluster.converged();
});

afterEach(async () => {
  await cluster.close();
  // Whatever a test does, no log contains a token or a key.
  expect(logged.length).toBeGreaterThan(10);
  expect(logged.filter((line) => line.includes('dle_') || line.includes('in/key'))).toEqual([]);
});

async function outcomeOf(call: () => Promise<unknown>): Promise<string> {
  try {
    await call();
    return 'done';
  } catch (thrown) {
    if (!isDleError(thrown)) throw thrown;
    return thrown.code;
  }
}

async function all(iterable: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of iterable);
}

async function firstOf(iterable: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of iterable) return;
}

type Right = 'read' | 'write' | 'readWrite' | 'backup' | 'admin';

/** The right that each call needs. The role covers the keys `in/…`. */
const CALLS: readonly [
  string,
  readonly Right[],
  (client: Client, prefix: string) => Promise<unknown>,
][] = [
  ['get', ['read', 'readWrite'], (client, at) => client.get(`${at}key`)],
  ['get, stale', ['read', 'readWrite'], (client, at) => client.get(`${at}key`, { level: 'stale' })],
  [
    'get, follower',
    ['read', 'readWrite'],
    (client, at) => client.get(`${at}key`, { level: 'follower' }),
  ],
  ['entry', ['read', 'readWrite'], (client, at) => client.entry(`${at}key`)],
  ['getMany', ['read', 'readWrite'], (client, at) => client.getMany(['in/key', `${at}key`])],
  ['range', ['read', 'readWrite'], (client, at) => all(client.range({ prefix: at }))],
  [
    'watch',
    ['read', 'readWrite'],
    (client, at) => firstOf(comparedWatch(client, { prefix: at }, { after: 0 })),
  ],
  ['put', ['write', 'readWrite'], (client, at) => client.put(`${at}new`, '1')],
  [
    'put, once',
    ['write', 'readWrite'],
    (client, at) => client.put(`${at}new`, '1', { exactlyOnce: true }),
  ],
  [
    'put, time to live',
    ['write', 'readWrite'],
    (client, at) => client.put(`${at}new`, '1', { ttlMs: 60_000 }),
  ],
  [
    'put if absent',
    ['readWrite'],
    (client, at) => client.put(`${at}${++newKeys}`, '1', { ifRevision: 0 }),
  ],
  ['del', ['write', 'readWrite'], (client, at) => client.del(`${at}new`)],
  [
    'deleteRange',
    ['write', 'readWrite'],
    (client, at) => client.deleteRange({ prefix: `${at}new` }),
  ],
  ['increment', ['readWrite'], (client, at) => client.increment(`${at}count`)],
  [
    'txn',
    ['readWrite'],
    (client, at) =>
      client.txn({ if: [{ key: `${at}none`, absent: true }], do: [{ put: `${at}x`, value: '1' }] }),
  ],
  [
    'txn, otherwise',
    ['readWrite'],
    (client, at) =>
      client.txn({
        if: [{ key: 'in/none', absent: true }],
        do: [],
        else: [{ put: `${at}x`, value: '1' }],
      }),
  ],
  [
    'lock',
    ['write', 'readWrite'],
    async (client, at) => (await client.lock(`${at}lock`, { timeoutMs: 5_000 })).release(),
  ],
  ['dump', [], (client) => all(client.dump())],
  ['backup', ['backup'], (client) => all(client.backup())],
  ['access', [], (client) => client.access.list()],
  ['transfer', [], (client) => client.transferLeadership(99)],
  ['addMember', [], (client) => client.addMember(1, cluster.addresses[0]!)],
];

const ROLES: Readonly<Record<Exclude<Right, 'admin'>, Grants>> = {
  read: { read: ['in/'] },
  write: { write: ['in/'] },
  readWrite: { read: ['in/'], write: ['in/'] },
  backup: { backup: true },
};

describe.each([0, 1, 2])('through node %i', { tags: 'long' }, (at) => {
  it.each(Object.entries(ROLES))(
    'a client with the right %s can do exactly what the right allows',
    async (right, grants) => {
      const { client } = await clientThat(grants, [cluster.addresses[at]!]);
      for (const [name, rights, call] of CALLS) {
        const isAllowed = rights.includes(right as Right);
        const within = await outcomeOf(() => call(client, 'in/'));
        expect(`${name}: ${within}`).toBe(`${name}: ${isAllowed ? 'done' : 'DLE_FORBIDDEN'}`);
        if (name === 'backup') continue;
        expect(`${name}: ${await outcomeOf(() => call(client, 'out/'))}`).toBe(
          `${name}: DLE_FORBIDDEN`,
        );
      }
    },
  );

  it('a client without a valid token can do nothing', async () => {
    for (const token of [undefined, 'dle_wrong-token-of-some-length']) {
      const client = clientWith(token, [cluster.addresses[at]!]);
      for (const [name, , call] of CALLS) {
        expect(`${name}: ${await outcomeOf(() => call(client, 'in/'))}`).toBe(
          `${name}: DLE_UNAUTHENTICATED`,
        );
      }
      expect(await outcomeOf(() => client.status())).toBe('DLE_UNAUTHENTICATED');
    }
  });
});

it('a grant for one key does not include the next key or a range', async () => {
  const { client } = await clientThat({ read: ['in/a'] });
  const get = (range: object) => outcomeOf(() => all(client.range(range)));
  expect(await get({ prefix: 'in/a' })).toBe('done');
  expect(await get({ gte: 'in/a', lt: 'in/b' })).toBe('done');
  expect(await get({ gte: 'in/a', lt: 'in/b\0' })).toBe('DLE_FORBIDDEN');
  expect(await get({ gte: 'in/a' })).toBe('DLE_FORBIDDEN');
  expect(await get({})).toBe('DLE_FORBIDDEN');
  expect(await outcomeOf(() => firstOf(client.watch({ gte: 'in/a' })))).toBe('DLE_FORBIDDEN');
});

it('no client can read the records of the cluster itself', async () => {
  const { client } = await clientThat({ read: [''] });
  const held = await admin.lock('in/held');
  const lockRecord = Buffer.from('\xffdlelin/held', 'latin1');
  for (const reader of [client, admin]) {
    for (const level of ['linearizable', 'follower', 'stale'] as const) {
      expect(await reader.get(lockRecord, { level })).toBeUndefined();
      expect((await reader.entry(lockRecord, { level }))?.value).toBeUndefined();
    }
    for await (const { key } of reader.range({})) expect(key[0]).not.toBe(0xff);
  }
  await held.release();
});

it('a revoked token ends its open watches, range reads and lock requests', async () => {
  const { client, id } = await clientThat({ read: ['in/'], write: ['in/'] });
  await admin.put('in/large', Buffer.alloc(3_000_000));
  await admin.put('in/larger', Buffer.alloc(3_000_000));
  const held = await admin.lock('in/lock');
  const watch = comparedWatch(client, { prefix: 'in/' });
  const seen = watch.next();
  // The session is now open, so the next lock request is sent at once.
  await (await client.lock('in/first')).release();
  await admin.put('in/seen', '');
  await seen;
  const watching = outcomeOf(() => all(watch));
  const waiting = outcomeOf(() => client.lock('in/lock'));
  const range = client.range({ prefix: 'in/' });
  await range.next();
  await client.get('in/seen');
  await admin.access.revokeToken(id);
  expect(await watching).toBe('DLE_UNAUTHENTICATED');
  await held.release();
  expect(await waiting).toBe('DLE_UNAUTHENTICATED');
  expect(['DLE_UNAUTHENTICATED', 'DLE_CURSOR_LOST']).toContain(await outcomeOf(() => all(range)));
  const other = await admin.lock('in/lock', { timeoutMs: 5_000 });
  await other.release();
});

it('a changed role applies to the next request at every node', async () => {
  const { client } = await clientThat({ read: ['in/'] });
  expect(await outcomeOf(() => client.get('out/key'))).toBe('DLE_FORBIDDEN');
  await admin.access.setRole(ROLE, { read: ['out/'] });
  expect(await outcomeOf(() => client.get('out/key'))).toBe('done');
  expect(await outcomeOf(() => client.get('in/key'))).toBe('DLE_FORBIDDEN');
});

it('the last administrator and roles in use cannot be removed', async () => {
  await clientThat({});
  const { tokens } = await admin.access.list();
  const own = tokens.find((token) => token.note === 'first')!;
  expect(await outcomeOf(() => admin.access.revokeToken(own.id))).toBe('DLE_CONFLICT');
  const [used] = tokens.filter((token) => token.role !== 'admin');
  expect(await outcomeOf(() => admin.access.deleteRole(used!.role))).toBe('DLE_CONFLICT');
  expect(await outcomeOf(() => admin.access.createToken({ role: 'none' }))).toBe(
    'DLE_INVALID_ARGUMENT',
  );
  expect(await outcomeOf(() => admin.access.setRole('admin', {}))).toBe('DLE_CONFLICT');
});

it('a forgotten role does not make a further administrator', async () => {
  const before = await admin.access.list();
  for (const given of [{}, { note: 'web shop' }]) {
    expect(await outcomeOf(() => admin.access.createToken(given))).toBe('DLE_INVALID_ARGUMENT');
  }
  expect((await admin.access.list()).tokens).toHaveLength(before.tokens.length);
  expect(await outcomeOf(() => admin.access.createToken({ role: 'admin' }))).toBe('done');
});
