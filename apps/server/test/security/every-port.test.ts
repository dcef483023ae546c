// @module-tag long

import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { silentLogger, systemClock, systemRandom } from '@dle/common';
import { turns } from '@dle/common/test-support';
import { PROTOCOL_RANGE, type Sockets, TcpClient } from '@dle/net';
import { TlsSockets } from '@dle/net/internal';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { FORMING_LANE } from '../../src/cluster/peers/identify.js';
import type { NodeOptions } from '../../src/index.js';
import { Certificates } from '../../src/testing/index.js';
import { eventually } from '../support/eventually.js';
import { type Identity, type PortName, type Raw, readDoc, ThreePorts } from './ports.js';

/** A running node renames some small files at any time. */
function readIfThere(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code !== 'ENOENT') throw thrown;
    return Buffer.alloc(0);
  }
}

const PORTS: readonly PortName[] = ['dle', 'redis', 'http'];
const MIB = 1024 * 1024;
const adminToken = 'the-token-of-än-administrator';

const root = mkdtempSync(join(tmpdir(), 'dle-certificates-'));
const files = new Certificates(root);
beforeAll(() => {
  files.authority();
  files.authority('other');
  files.make('node');
  files.make('client', { purposes: 'clientAuth' });
  files.make('foreign', { purposes: 'clientAuth', by: 'other' });
});
afterAll(() => rmSync(root, { recursive: true }));

function withTls(more: NodeOptions = {}): NodeOptions {
  const [tlsCert, tlsKey, tlsCa] = ['node.crt', 'node.key', 'ca.crt'].map((one) => files.path(one));
  return { tls: 'required', tlsCert: tlsCert!, tlsKey: tlsKey!, tlsCa: tlsCa!, ...more };
}

/** TLS for a client, with the certificate `name` if there is one. */
function shows(name?: string): NonNullable<Identity['tls']> {
  const read = (file: string): Buffer => readFileSync(files.path(file));
  const own = name === undefined ? {} : { cert: read(`${name}.crt`), key: read(`${name}.key`) };
  return { ca: read('ca.crt'), ...own };
}

function asMember(node: ThreePorts, sockets?: Sockets, logger = silentLogger): Promise<unknown> {
  const hello = {
    protocol: PROTOCOL_RANGE,
    role: 'member',
    lane: FORMING_LANE,
    level: NEWEST_CLUSTER_VERSION,
  } as const;
  const client = new TcpClient(
    { clock: systemClock, random: systemRandom, logger, ...(sockets && { sockets }) },
    { addresses: [`127.0.0.1:${node.ports.dle}`], hello: () => hello },
  );
  onTestFinished(() => client.close());
  return client.connect();
}

function hears({ heard }: Pick<Raw, 'heard'>, pattern: RegExp): Promise<true> {
  return eventually(`${pattern}`, () => pattern.test(heard()));
}

async function send(node: ThreePorts, port: PortName, bytes: Uint8Array): Promise<Raw> {
  const raw = await node.open(port);
  raw.socket.write(bytes);
  return raw;
}

interface Rule {
  /** How the rule begins in SECURITY.md, or its row in the first part of docs/limits.md. */
  readonly texts: readonly string[];
  readonly check?: (port: PortName) => Promise<void>;
  /** Why the rule cannot apply to a port. */
  readonly not?: Partial<Record<PortName, string>>;
}

function noPort(why: string): Record<PortName, string> {
  return { dle: why, redis: why, http: why };
}

const NO_MEMBERS = 'members do not connect to it';

const RULES: Readonly<Record<string, Rule>> = {
  'clients need TLS 1.3': {
    texts: ['TLS 1.3 protects', 'These rules hold at every port'],
    async check(port) {
      const node = await ThreePorts.start(withTls());
      expect(await (await node.visit(port)).put('key', 'plain')).toMatch(/with TLS|requires TLS/);
      expect(await (await node.visit(port, { tls: shows() })).get('key')).not.toBe('plain');
      expect(await (await node.visit(port, { tls: shows() })).put('other', 'x')).toBe('OK');
      const address = { host: '127.0.0.1', port: node.ports[port] };
      const old = connectTls({ ...address, ...shows(), maxVersion: 'TLSv1.2' });
      await expect(once(old, 'secureConnect')).rejects.toThrow();
    },
  },

  'clients need a certificate if the node asks for one, and health checks need nothing': {
    texts: ['With `--tls-client-ca`'],
    async check(port) {
      const node = await ThreePorts.start(withTls({ tlsClientCa: files.path('ca.crt') }));
      await node.client({ tls: shows('client') }).put('key', 'secret');
      const get = async (tls: Identity['tls']) => (await node.visit(port, { tls })).get('key');
      for (const tls of [undefined, shows(), shows('foreign')]) {
        expect(await get(tls)).toMatch(/TLS|certificate/);
      }
      expect(await get(shows('client'))).toMatch(
        port === 'http' ? /use the command dle/ : /^secret$/,
      );
      expect((await fetch(`http://127.0.0.1:${node.ports.http}/readyz`)).status).toBe(200);
      if (port === 'http') return;
      const refused = new RegExp(`refused_total{port="${port}",reason="tls"`);
      expect(await node.metric(refused)).toBeGreaterThanOrEqual(3);
    },
  },

  'a certificate for clients makes no member': {
    texts: ['Only a node with a certificate'],
    not: { redis: NO_MEMBERS, http: NO_MEMBERS },
    async check() {
      const node = await ThreePorts.start(withTls());
      await asMember(node, new TlsSockets(shows('node')));
      asMember(node, new TlsSockets(shows('client'))).catch(() => {});
      await hears({ heard: () => node.log.join() }, /does not belong to a member/);
    },
  },

  'a token allows what its role allows, until it is revoked': {
    texts: ['A client reads and writes what the role'],
    async check(port) {
      const node = await ThreePorts.start({ adminToken });
      const admin = node.client({ token: adminToken });
      await admin.put('closed', 'secret');
      await admin.access.setRole('shop', { read: ['open'], write: ['open'] });
      const { token, id } = await admin.access.createToken({ role: 'shop' });
      const get = async (token?: string) => (await node.visit(port, { token })).get('closed');
      expect(await get(adminToken)).toBe('secret');
      expect(await get()).toMatch(/UNAUTHENTICATED|NOAUTH/);
      expect(await get('wrong')).toMatch(/UNAUTHENTICATED|WRONGPASS/);
      const shop = await node.visit(port, { token });
      expect(await shop.get('closed')).toMatch(/FORBIDDEN|NOPERM/);
      expect(await shop.put('closed2', 'x')).toMatch(/FORBIDDEN|NOPERM/);
      expect(await shop.put('open', 'value')).toBe('OK');
      await admin.access.revokeToken(id);
      expect(await shop.get('open')).toMatch(/UNAUTHENTICATED|NOAUTH/);
    },
  },

  'the console has a login': {
    texts: ['The console sends a token only'],
    not: {
      dle: 'the client chooses where its token goes',
      redis: 'the same',
      http: 'it needs a browser: the tests of the console check it',
    },
  },

  'no token is stored, and no token, key or value is logged': {
    texts: ['The cluster stores the SHA-256'],
    async check(port) {
      const node = await ThreePorts.start({ adminToken });
      const { token } = await node
        .client({ token: adminToken })
        .access.createToken({ role: 'admin' });
      const visitor = await node.visit(port, { token });
      expect(await visitor.put('private-key', 'private-value')).toBe('OK');
      await (await node.visit(port, { token: 'private-wrong' })).get('private-key');
      const log = node.log.join();
      const hex = Buffer.from('private').toString('hex');
      for (const secret of [token, adminToken, 'private', hex]) expect(log).not.toContain(secret);
      const stored = readdirSync(node.dataDir, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map((entry) => join(entry.parentPath, entry.name))
        .map(readIfThere);
      expect(stored.some((bytes) => bytes.includes('private-value'))).toBe(true);
      expect(stored.some((bytes) => bytes.includes(token))).toBe(false);
    },
  },

  'a secret is no flag': {
    texts: ['A secret is never a flag'],
    not: noPort('it is about the command line'),
  },

  'keys and values have a largest size': {
    texts: ['key, value'],
    async check(port) {
      const node = await ThreePorts.start();
      const visitor = await node.visit(port);
      const tooLarge = /TOO_LARGE|exceeds maximum allowed size/;
      expect(await visitor.put('k'.repeat(4_096), 'x')).toBe('OK');
      expect(await visitor.put('k'.repeat(4_097), 'x')).toMatch(tooLarge);
      // The console takes less.
      const refusal = port === 'http' ? /has more than/ : tooLarge;
      // Redis strings can be longer, but not under the longest keys.
      const key = port === 'redis' ? 'k'.repeat(4_096) : 'key';
      expect(await visitor.put(key, 'x'.repeat(8 * MIB + 1))).toMatch(refusal);
    },
  },

  'clients share one limit for connections, and members and health checks get through': {
    texts: ['client connections of all ports'],
    async check(port) {
      const node = await ThreePorts.start({}, { maxConnections: 4 });
      await node.client().put('key', 'value');
      const bytes = await node.bytesOf(port, 'key');
      const connections = /^dle_connections{port="(dle|redis)"/;
      // The client keeps its connection.
      await eventually('one connection', async () => (await node.metric(connections)) === 1);
      for (const other of ['dle', 'redis', 'redis'] as const) await node.open(other);
      await eventually('a full node', async () => (await node.metric(connections)) === 4);
      const refusal = {
        dle: /already has 4 connections/,
        redis: /^-ERR max number of clients reached\r\n$/,
        http: /^HTTP\/1.1 503 .*already has 4 connections/s,
      };
      await hears(await send(node, port, bytes), refusal[port]);
      for (let count = 0; count < 100; count++) await node.open(port);
      await asMember(node);
      expect((await fetch(`http://127.0.0.1:${node.ports.http}/readyz`)).status).toBe(200);
      expect(await node.metric(/^dle_connections{/)).toBeLessThanOrEqual(4 + 64 + 1);
      expect(await node.metric(/refused_total.*"limit"/)).toBeGreaterThan(30);
    },
  },

  'the oldest HTTP connection gives way': {
    texts: ['HTTP connections'],
    not: { dle: 'its connections are never closed for others', redis: 'the same' },
    async check(port) {
      const node = await ThreePorts.start();
      const oldest = await node.open(port);
      for (let count = 0; count < 256; count++) await node.open(port);
      await oldest.closed;
      expect(await node.metric(/^dle_connections{/)).toBe(256);
    },
  },

  'a connection has to authenticate in time': {
    texts: ['time to authenticate'],
    async check(port) {
      const node = await ThreePorts.start({ adminToken });
      const bytes = (token?: string) => node.bytesOf(port, 'key', undefined, token);
      const [none, wrong, right] = [await bytes(), await bytes('wrong'), await bytes(adminToken)];
      const silent = await node.open(port);
      // Each HTTP request is checked by itself, so the deadline is for the first one.
      const refused = port === 'http' ? [] : [none, wrong];
      const strangers = [silent, await send(node, port, right.subarray(0, 9))];
      for (const one of refused) strangers.push(await send(node, port, one));
      const known = await send(node, port, right);
      await hears(known, /./);
      if (port === 'dle') {
        // Those that have sent a request get another interval.
        for (const stranger of strangers.slice(2)) await hears(stranger, /UNAUTHENTICATED/);
        node.clock.endDeadlines();
        await node.client({ token: adminToken }).get('key');
      }
      node.clock.endDeadlines();
      await Promise.all(strangers.map(({ closed }) => closed));
      expect(silent.heard()).toMatch(
        /no hello within|^-NOAUTH no valid AUTH within|^HTTP\/1.1 408/,
      );
      const timeouts = await node.metric(new RegExp(`port="${port}",reason="timeout"`));
      expect(timeouts).toBe(strangers.length);
      expect(known.socket.destroyed).toBe(false);
    },
  },

  'TCP keep-alive is on, also below TLS': {
    texts: ['connection to a machine that is gone'],
    async check(port) {
      const spy = vi.spyOn(Socket.prototype, 'setKeepAlive');
      onTestFinished(() => spy.mockRestore());
      for (const options of [{}, withTls()]) {
        const node = await ThreePorts.start(options);
        await node.open(port);
        const isOwn = (socket: unknown) => (socket as Socket).localPort === node.ports[port];
        await eventually('keep-alive', () => spy.mock.contexts.some(isOwn));
        expect(spy.mock.calls[spy.mock.contexts.findIndex(isOwn)]).toEqual([true, 60_000]);
      }
    },
  },

  'a silent connection is closed': {
    texts: ['connection without any message'],
    not: {
      redis: 'pools and subscribers stay silent for hours, as at Redis',
      http: 'it is the timeout of the socket, which runs on real time and takes 30 s',
    },
    async check(port) {
      const node = await ThreePorts.start();
      const raw = await send(node, port, await node.bytesOf(port, 'key'));
      await hears(raw, /./);
      await eventually('the end', () => {
        node.clock.endDeadlines();
        return raw.socket.destroyed;
      });
    },
  },

  'incomplete requests use the memory of all clients, and are closed when it is short': {
    texts: ['memory for the requests and responses of all clients', 'Strangers can use only'],
    async check(port) {
      const node = await ThreePorts.start({}, { maxSharedBytes: 2 * MIB });
      const value = 'x'.repeat(500_000);
      const bytes = (await node.bytesOf(port, 'key', value)).subarray(0, -10);
      const used = () => node.metric(/^dle_client_memory_bytes/);
      const stuck: Raw[] = [];
      for (let count = 1; count <= 3; count++) {
        stuck.push(await send(node, port, bytes));
        await eventually('used memory', async () => (await used()) > count * 499_000);
      }
      // Another port notices it.
      const other = await node.visit(port === 'redis' ? 'dle' : 'redis');
      expect(await other.put('small', 'x')).toBe('OK');
      const large = other.put('large', 'x'.repeat(MIB));
      await Promise.race(stuck.map(({ closed }) => closed));
      expect(await large).toMatch(port === 'redis' ? /^OK$/ : /^-LOADING .* the limit is 2097152/);
      expect(node.log.join()).toContain('connections without progress');
      expect(await node.metric(/^dle_client_memory_refusals_total/)).toBeGreaterThan(1);
    },
  },

  'a client that sends much and reads nothing takes little memory': {
    texts: ['responses that wait on one connection', 'requests in progress on one connection'],
    async check(port) {
      const node = await ThreePorts.start();
      const client = node.client();
      await client.put('key', Buffer.alloc(MIB));
      const one = await node.bytesOf(port, 'key');
      // The hello is sent once. The same id for each request is no concern of the node.
      const request = port === 'dle' ? one.subarray(one.lastIndexOf(one.subarray(0, 2))) : one;
      const raw = await node.open(port);
      raw.socket.pause().write(Buffer.concat([one, ...Array(80).fill(request)]));
      const used = () => node.metric(/^dle_client_memory_bytes/);
      await eventually('responses that wait', async () => (await used()) > MIB / 2);
      for (let round = 0; round < 30; round++) await client.get('key');
      expect(await used()).toBeLessThan({ dle: 34, redis: 7, http: 2 }[port] * MIB);
    },
  },

  'work for clients continues in the next turn when its time is up': {
    texts: ['time for the requests of all clients'],
    async check(port) {
      const node = await ThreePorts.start();
      const bytes = {
        dle: await node.bytesOf('dle', 'key'),
        redis: 'PING\r\n',
        http: 'GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n',
      }[port];
      const all = await Promise.all(Array.from({ length: 40 }, () => node.open(port)));
      const open = new RegExp(`^dle_connections{port="${port}"`);
      await eventually('all connections', async () => (await node.metric(open)) >= 40);
      node.clock.stepMs = 5;
      for (const { socket } of all) socket.write(bytes);
      let most = 0;
      for (let answered = 0; answered < all.length;) {
        await turns(1);
        const before = answered;
        answered = all.filter(({ heard }) => heard() !== '').length;
        most = Math.max(most, answered - before);
      }
      node.clock.stepMs = 0;
      expect(most).toBeLessThan(10);
    },
  },

  'the cluster has limits of its own': {
    texts: ['members', 'writes that wait for a majority', 'reads that wait for the leader'],
    not: noPort('Raft applies them behind the ports, and cannot tell which way a request has come'),
  },

  'the socket of a directory admits only those who may write it': {
    texts: ['The socket of a [directory]'],
    not: noPort('it is no port, and the tests of `open` check it'),
  },

  'ranges and dumps keep a cursor': {
    texts: [
      'ranges, counts and dumps of several pages',
      'time that a loop over a range or dump spends on one entry',
    ],
    not: {
      dle: 'the tests of ranges and dumps check it',
      redis: 'SCAN keeps a position, and no view of the store',
      http: 'the console reads one page for each request',
    },
  },

  'a node serves only a few backups at once': {
    texts: ['backups that are read from one node'],
    not: {
      dle: 'the tests of backups check it',
      redis: 'no command reads a backup',
      http: 'no path reads a backup',
    },
  },

  'each request and each refused token counts once in the metrics': {
    texts: [],
    async check(port) {
      const node = await ThreePorts.start({ adminToken });
      const visitor = await node.visit(port, { token: adminToken });
      await visitor.put('key', 'value');
      const read = '{op="(get|read|redisRead)"';
      const counts = () =>
        Promise.all([
          node.metric(new RegExp(`^dle_requests_total${read},outcome="ok"`)),
          node.metric(new RegExp(`^dle_request_duration_seconds_count${read}`)),
        ]);
      const [requests, durations] = await counts();
      for (let count = 0; count < 5; count++) expect(await visitor.get('key')).toBe('value');
      expect(await counts()).toEqual([requests + 5, durations + 5]);
      const failures = () => node.metric(/^dle_auth_failures_total/);
      expect(await failures()).toBe(0);
      await (await node.visit(port, { token: 'wrong' })).get('key');
      expect(await failures()).toBe(1);
      await (await node.visit(port)).get('key');
      // A page asks without a login to learn that it needs one.
      if (port !== 'http') expect(await failures()).toBe(2);
    },
  },
};

for (const [name, { check, not }] of Object.entries(RULES)) {
  const ports = PORTS.filter((port) => not?.[port] === undefined);
  if (ports.length > 0)
    describe(name, () => it.each(ports)('at the %s port', (port) => check!(port)));
}

it('the table has each rule of SECURITY.md and each limit of the manual', () => {
  const security = readDoc('SECURITY.md').split('## What it does not')[0]!;
  const limits = readDoc('docs/limits.md').split('\n| **')[1]!;
  const promised = [...security.matchAll(/^- (.*)/gm), ...limits.matchAll(/^\| (.*?) \|/gm)];
  const texts = Object.values(RULES).flatMap((rule) => rule.texts);
  const starts = promised.map(([, line]) => texts.find((text) => line!.startsWith(text)) ?? line);
  expect(starts.sort()).toEqual(texts.sort());
});

it.each(['off', 'optional'] as const)(
  'with TLS %s and without tokens, a Redis client may stay silent',
  async (tls) => {
    // The wait for the first byte of TLS runs on real time.
    const setTimeout = Socket.prototype.setTimeout;
    const spy = vi.spyOn(Socket.prototype, 'setTimeout').mockImplementation(function (
      this: Socket,
      ms,
      callback,
    ) {
      return setTimeout.call(this, ms === 5_000 && callback ? 1 : ms, callback);
    });
    onTestFinished(() => spy.mockRestore());
    const node = await ThreePorts.start(tls === 'off' ? {} : withTls({ tls }));
    const [silent, other] = [await node.open('redis'), await node.open('redis')];
    await eventually('both clients', () => {
      other.socket.write('CLIENT LIST\r\n');
      return /\nid=\d+ .*\nid=/.test(other.heard());
    });
    node.clock.endDeadlines();
    silent.socket.write('PING\r\n');
    await hears(silent, /^\+PONG\r\n$/);
  },
);

it.each([undefined, 'wrong'])(
  'a client with the token %s is not left in doubt about its writes at the deadline',
  async (token) => {
    const node = await ThreePorts.start({ adminToken });
    const [client, admin] = [node.client({ token }), node.client({ token: adminToken })];
    const codes = new Set<unknown>();
    let calls = 0;
    let isOver = false;
    const writing = Array.from({ length: 2 }, async () => {
      for (; !isOver; calls++) await client.put('key', '').catch(({ code }) => codes.add(code));
    });
    for (let round = 0; round < 3; round++) {
      const before = calls;
      await eventually('further writes', () => calls > before + 4);
      node.clock.endDeadlines();
      await admin.get('key');
    }
    isOver = true;
    await Promise.all(writing);
    expect([...codes]).toEqual(['DLE_UNAUTHENTICATED']);
    expect(await node.metric(/reason="timeout"/)).toBe(0);
  },
);

it('the console reads no value for which there may be no memory, and still lists keys', async () => {
  const node = await ThreePorts.start({}, { maxSharedBytes: 4 * MIB });
  const { revision } = await node.client().put('a', 'value');
  const status = async (path: string) =>
    (await fetch(`http://127.0.0.1:${node.ports.http}/console/${path}`)).status;
  const paths = ['keys', 'value?key=61', 'download?key=61', `changes?after=${revision - 1}`];
  expect(await Promise.all(paths.map(status))).toEqual([200, 503, 503, 503]);
  expect(await node.metric(/^dle_requests_total{op="(get|read|watch)"/)).toBe(0);
});

it('the latency plot of the console includes Redis commands', async () => {
  const node = await ThreePorts.start();
  const raw = await send(node, 'redis', Buffer.from('SET a 1\r\nGET a\r\nPING\r\n'));
  await hears(raw, /PONG/);
  const response = await fetch(`http://127.0.0.1:${node.ports.http}/console/latency`);
  expect(await response.json()).toMatchObject({ requests: [{ count: 3 }] });
});
