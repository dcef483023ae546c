import { once } from 'node:events';
import { connect } from 'node:net';
import { DleError, SeededRandom } from '@dle/common';
import { afterEach, expect, test } from 'vitest';
import type { Command, Protocol } from '../src/index.js';
import { ScanCursors } from '../src/port/keys/scan-cursors.js';
import { encodeCommand, RawClient } from '../src/testing/raw-client.js';
import {
  type MemoryServer,
  type MemoryServerOptions,
  startMemoryServer,
} from './support/memory-server.js';

const opened: { close(): void }[] = [];
afterEach(() => {
  for (const one of opened.splice(0)) one.close();
});

async function start(options?: MemoryServerOptions): Promise<MemoryServer> {
  const server = await startMemoryServer(options);
  opened.push(server);
  return server;
}

async function open({ backend }: MemoryServer): Promise<RawClient> {
  const client = await RawClient.connect(backend.own);
  opened.push(client);
  return client;
}

function words(line: string): Buffer[] {
  return line.split(' ').map((word) => Buffer.from(word));
}

/** Sends the commands at once, and returns the replies without the ends of lines. */
async function send(client: RawClient, ...lines: string[]): Promise<string[]> {
  const replies = await client.send(lines.map(words));
  return replies.map((reply) => reply.toString().trimEnd().replaceAll('\r\n', ' '));
}

test('a key expires for all commands', async () => {
  let now = 1_000_000;
  const server = await start({ now: () => now });
  const client = await open(server);
  await send(client, 'SET a 5 PX 1000', 'SET b 1', 'WATCH a');
  expect(await send(client, 'TTL a', 'PTTL a', 'DBSIZE')).toEqual([':1', ':1000', ':2']);
  now += 999;
  expect(await send(client, 'GET a', 'TTL a', 'EXISTS a')).toEqual(['$1 5', ':0', ':1']);
  now += 1;
  expect(await send(client, 'DBSIZE', 'KEYS *', 'TYPE a')).toEqual([':1', '*1 $1 b', '+none']);
  expect(await send(client, 'SCAN 0')).toEqual(['*2 $1 0 *1 $1 b']);
  expect(await send(client, 'MULTI', 'GET b', 'EXEC')).toEqual(['+OK', '+QUEUED', '*-1']);
  expect(await send(client, 'INCR a', 'TTL a')).toEqual([':1', ':-1']);
});

test('values decide whether SET and DELEX take effect', async () => {
  const client = await open(await start());
  expect(await send(client, 'SET k a IFEQ a', 'SET k a')).toEqual(['$-1', '+OK']);
  expect(await send(client, 'SET k b IFEQ x', 'SET k b IFEQ a GET')).toEqual(['$-1', '$1 a']);
  expect(await send(client, 'SET k c NX IFEQ b', 'SET k c IFEQ')).toEqual([
    '-ERR syntax error',
    '-ERR syntax error',
  ]);
  expect(await send(client, 'DELEX k IFEQ a', 'DELEX k IFNE b', 'GET k')).toEqual([
    ':0',
    ':0',
    '$1 b',
  ]);
  expect(await send(client, 'DELEX k IFEQ b', 'DELEX k', 'DELEX k IFEQ')).toEqual([
    ':1',
    ':0',
    '-ERR syntax error',
  ]);
});

test('SCAN begins anew at a small cursor, which Redis accepts too', async () => {
  const client = await open(await start());
  const [, fromZero, fromOther] = await send(client, 'MSET a 1 b 1', 'SCAN 0', 'SCAN 12345');
  expect(fromOther).toBe(fromZero);
});

test('CONFIG SET accepts only the default of hz', async () => {
  expect(await send(await open(await start()), 'CONFIG SET hz 10', 'CONFIG SET hz 11')).toEqual([
    '+OK',
    expect.stringContaining("can't set immutable config"),
  ]);
});

test('SCAN returns each key once, in any number of pages', async () => {
  const client = await open(await start());
  const keys = Array.from({ length: 95 }, (_, at) => `k${at}`);
  await send(client, ...keys.map((key) => `SET ${key} 1`), 'SET other 1');
  const found: string[] = [];
  let cursor = '0';
  do {
    const [reply] = await send(client, `SCAN ${cursor} MATCH k* COUNT 10`);
    const [, , next, , ...items] = reply!.split(' ');
    found.push(...items.filter((item) => item.startsWith('k')));
    cursor = next!;
    expect(Number(cursor)).toBeLessThan(Number.MAX_SAFE_INTEGER);
  } while (cursor !== '0');
  expect(found.sort()).toEqual(keys.sort());
  expect(
    await send(client, 'SCAN 123456789', 'SCAN x', 'MULTI', 'SCAN 0 COUNT 95', 'EXEC'),
  ).toEqual([
    expect.stringMatching(/^\*2 \$\d+ \d+ \*10 \$2 k0 /),
    '-ERR invalid cursor',
    '+OK',
    '+QUEUED',
    expect.stringMatching(/^\*1 \*2 \$\d+ \d+ \*95 /),
  ]);
});

test('a page of SCAN has at most 10,000 keys', async () => {
  const client = await open(await start());
  await send(client, `MSET ${Array.from({ length: 10_001 }, (_, at) => `${at} x`).join(' ')}`);
  const [reply] = await send(client, 'SCAN 0 COUNT 20000');
  expect(reply!.slice(0, 40)).toMatch(/^\*2 \$\d+ [1-9]\d* \*10000 /);
});

test('the last 65,536 cursors are remembered', () => {
  const cursors = new ScanCursors(1, new SeededRandom(1));
  const [first, second] = Array.from({ length: 65_537 }, () => cursors.add(Uint8Array.of(1)));
  expect([cursors.find(first!), cursors.find(second!)]).toEqual([undefined, Uint8Array.of(1)]);
});

test('a subscriber that does not read loses its connection, and the publisher goes on', async () => {
  const server = await start();
  const subscriber = connect(server.backend.own).on('error', () => {});
  subscriber.write('SUBSCRIBE news\r\n');
  await once(subscriber, 'readable');
  const publisher = await open(server);
  const message = [...words('PUBLISH news'), Buffer.alloc(1024 * 1024)];
  let sent = 0;
  while (sent < 200 && `${await publisher.send([message])}` === ':1\r\n') sent++;
  subscriber.destroy();
  // The operating system takes some as well.
  expect(sent).toBeGreaterThanOrEqual(32);
  expect(sent).toBeLessThan(200);
});

test('a client that has not given its password can do nothing else', async () => {
  const server = await start({ password: 'secret' });
  const client = await open(server);
  const refused = '-NOAUTH Authentication required.';
  expect(await send(client, 'GET a', 'MULTI', 'SUBSCRIBE a', 'PING')).toEqual([
    refused,
    refused,
    refused,
    refused,
  ]);
  expect(await send(client, 'HELLO 3', 'AUTH wrong', 'AUTH secret', 'PING')).toEqual([
    expect.stringMatching(/^-NOAUTH HELLO must be called/),
    '-WRONGPASS invalid username-password pair or user is disabled.',
    '+OK',
    '+PONG',
  ]);
  expect(await send(client, 'RESET', 'PING', 'HELLO 3 AUTH default secret', 'GET a')).toEqual([
    '+RESET',
    refused,
    expect.stringMatching(/^%7 .* proto :3 /),
    '_',
  ]);
  const other = await open(server);
  await expect(other.send([Array(11).fill(Buffer.from('x'))])).resolves.toEqual([
    Buffer.from('-ERR Protocol error: unauthenticated multibulk length\r\n'),
  ]);
});

test('after a wrong SELECT, no command reaches another database than the client thinks', async () => {
  const client = await open(await start());
  const error = '-ERR DB index is out of range';
  expect(await send(client, 'SELECT 16', 'SET a 1', 'PING', 'SELECT 0', 'GET a')).toEqual([
    error,
    error,
    '+PONG',
    '+OK',
    '$-1',
  ]);
});

test.each([
  ['SELECT 16', 'MULTI', 'FLUSHDB', 'EXEC'],
  ['MULTI', 'SELECT 16', 'FLUSHDB', 'EXEC'],
  ['MULTI', 'SELECT 0', 'SELECT 16', 'SET a 2', 'EXEC', 'SET a 3'],
  ['SELECT 16', 'MULTI', 'DEL a', 'SELECT 0', 'EXEC'],
  ['SELECT 16', 'MULTI', 'SELECT 0', 'DISCARD', 'FLUSHDB'],
])('a transaction in a wrong database leaves database 0 alone: %s, %s, %s', async (...lines) => {
  const server = await start();
  const [owner, other] = [await open(server), await open(server)];
  await send(owner, 'SET a 1');
  expect((await send(other, ...lines)).at(-1)).toMatch(/^-(EXECABORT|ERR DB index)/);
  expect(await send(owner, 'GET a')).toEqual(['$1 1']);
});

test('a transaction can return to database 0', async () => {
  const client = await open(await start());
  const replies = await send(client, 'SELECT 16', 'MULTI', 'SELECT 0', 'SET a 1', 'EXEC', 'GET a');
  expect(replies.slice(-2)).toEqual(['*2 +OK +OK', '$1 1']);
});

test('a transaction with keys that are too long changes nothing', async () => {
  const client = await open(await start());
  const long = 'x'.repeat(5_000);
  const error = '-ERR string exceeds maximum allowed size (proto-max-bulk-len)';
  expect(await send(client, 'MULTI', 'SET a 1', `SET ${long} 1`, 'EXEC', 'GET a')).toEqual([
    '+OK',
    '+QUEUED',
    '+QUEUED',
    error,
    '$-1',
  ]);
  expect(await send(client, `MSET b 1 ${long} 1`, 'GET b')).toEqual([error, '$-1']);
});

test('the longest value is stored and returned', async () => {
  const client = await open(await start());
  const value = Buffer.alloc(8 * 1024 * 1024, 'value');
  const [stored, found] = await client.send([[...words('SET a'), value], words('GET a')]);
  expect(String(stored)).toBe('+OK\r\n');
  expect(found!.subarray(10, -2).equals(value)).toBe(true);
});

test('a member that is too long is refused, and the connection goes on', async () => {
  const client = await open(await start());
  const long = [...words('RPUSH a'), Buffer.alloc(9 * 1024 * 1024)];
  const replies = await client.send([long, words('GET a')]);
  expect(replies.map(String)).toEqual([
    '-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n',
    '$-1\r\n',
  ]);
});

test('a command that fails says whether clients may repeat it', async () => {
  const server = await start();
  const client = await open(server);
  const failures: DleError[] = [
    new DleError('DLE_UNAVAILABLE', 'no leader', { retryable: true }),
    new DleError('DLE_OUTCOME_UNKNOWN', 'the leader was lost', { effect: 'unknown' }),
    new DleError('DLE_DISK_FULL', 'the disk is full'),
    new DleError('DLE_FORBIDDEN', 'not allowed'),
  ];
  server.backend.watch = async () => {
    throw failures.shift()!;
  };
  const replies: string[] = [];
  // The first two failures end their connections.
  while (failures.length > 2) replies.push(...(await send(await open(server), 'WATCH a')));
  while (failures.length > 0) replies.push(...(await send(client, 'WATCH a')));
  expect([...replies, ...(await send(client, 'PING'))]).toEqual([
    '-LOADING no leader',
    '-ERR DLE_OUTCOME_UNKNOWN the leader was lost',
    '-OOM the disk is full',
    '-NOPERM not allowed',
    '+PONG',
  ]);
});

test('a transaction does not run if its WATCH has failed', async () => {
  const server = await start();
  const client = await open(server);
  server.backend.watch = async () => {
    throw new DleError('DLE_UNAVAILABLE', 'no leader', { retryable: true });
  };
  const transaction = ['MULTI', 'INCR a', 'EXEC'];
  expect((await send(await open(server), 'WATCH a', ...transaction)).at(-1)).toBe('*-1');
  server.backend.watch = () => Promise.reject(new DleError('DLE_FORBIDDEN', 'not allowed'));
  await send(client, 'WATCH a');
  expect((await send(client, ...transaction)).at(-1)).toBe('*-1');
  expect((await send(client, ...transaction)).at(-1)).toBe('*1 :1');
});

test('a node that is cut off names no master, however a client asks', async () => {
  const server = await start();
  const client = await open(server);
  const questions = ['GET-MASTER-ADDR-BY-NAME dle', 'MASTERS', 'MASTER dle'];
  const ask = () => send(client, ...questions.map((question) => `SENTINEL ${question}`));
  for (const reply of await ask()) expect(reply).toContain(`${server.port}`);
  server.backend.isCutOff = true;
  expect(await ask()).toEqual(['*-1', '*0', '-ERR No such master with that name']);
});

test('tools find what they look for in INFO, CLIENT and HELP', async () => {
  const server = await start();
  const [client, subscriber] = [await open(server), await open(server)];
  const [id] = await send(client, 'CLIENT ID');
  await send(subscriber, 'SUBSCRIBE news');
  const [info, own, byType, byId, wrong, help] = await send(
    client,
    ...['INFO', 'CLIENT INFO', 'CLIENT LIST TYPE pubsub', `CLIENT LIST ID ${id!.slice(1)} 99`],
    ...['CLIENT LIST ALL', 'CLIENT HELP'],
  );
  expect(info).toMatch(/uptime_in_seconds:\d+ .* used_memory:[1-9]\d+ /);
  // redis-py fails without one of them.
  const facts = 'id age idle db sub psub multi qbuf qbuf-free obl argv-mem oll omem tot-mem';
  for (const fact of facts.split(' ')) expect(own).toMatch(new RegExp(` ${fact}=-?\\d`));
  expect(byType!.match(/flags=./g)).toEqual(['flags=P']);
  expect(byId!.match(/flags=./g)).toEqual(['flags=N']);
  expect(wrong).toBe('-ERR syntax error');
  expect(help).toContain('+SETNAME');
});

test('the exporter for Prometheus finds the totals of the port', async () => {
  const server = await start();
  await send(await open(server), 'SET a x', 'INCR a', 'PING');
  const client = await open(server);
  expect((await send(client, 'INFO stats'))[0]).toMatch(
    /total_connections_received:2 total_commands_processed:3 .* total_error_replies:1 /,
  );
  expect(`${await client.send([words('LATENCY LATEST')])}`).toBe('*0\r\n');
});

test('a transaction with too large a reply changes nothing', async () => {
  const client = await open(await start());
  await client.send([[...words('SET big'), Buffer.alloc(8 * 1024 * 1024)]]);
  const replies = await send(
    client,
    'MULTI',
    'INCR a',
    ...Array(33).fill('GET big'),
    'EXEC',
    'GET a',
  );
  expect(replies.at(-2)!.slice(0, 60)).toMatch(
    /^-ERR DLE_LIMIT a reply can have at most 268435456/,
  );
  expect(replies.at(-1)).toBe('$-1');
});

test('an unexpected error of the store ends one command, not the server', async () => {
  const server = await start();
  const client = await open(server);
  server.backend.endpoints = () => {
    throw new Error('no endpoints');
  };
  expect(await send(client, 'INFO', 'PING')).toEqual(['-ERR DLE_INTERNAL no endpoints', '+PONG']);
});

test.each<Protocol>([2, 3])('messages reach all subscribers (RESP%i)', async (protocol) => {
  const server = await start();
  const [subscriber, publisher] = [await open(server), await open(server)];
  await send(subscriber, `HELLO ${protocol}`, 'SUBSCRIBE news', 'PSUBSCRIBE n*');
  expect(await send(publisher, 'PUBLISH news hi', 'PUBLISH other hi')).toEqual([':2', ':0']);
  const sign = protocol === 2 ? '*' : '>';
  expect((await subscriber.receive(2)).map(String)).toEqual([
    `${sign}3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$2\r\nhi\r\n`,
    `${sign}4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$2\r\nhi\r\n`,
  ]);
  subscriber.close();
  while ((await send(publisher, 'PUBLISH news hi'))[0] !== ':0');
});

test('commands of a transaction do not run alone after the connection was lost', async () => {
  const server = await start();
  const other = await open(server);
  const run = server.backend.run.bind(server.backend);
  let finish: (() => void) | undefined;
  server.backend.run = (steps, options, done) => {
    finish = () => run(steps, options, done);
  };
  const client = connect(server.backend.own);
  const lines = ['MULTI', 'EXEC', 'MULTI', ...Array(40).fill('INCR a')];
  client.write(Buffer.concat(lines.map((line) => encodeCommand(words(line)))));
  while (finish === undefined) await send(other, 'PING');
  client.resetAndDestroy();
  while (!/connected_clients:1 /.test((await send(other, 'INFO clients'))[0]!));
  server.backend.run = run;
  finish();
  expect(await send(other, 'GET a')).toEqual(['$-1']);
});

test('messages of a pipeline are on their way together, in order with its writes', async () => {
  const server = await start();
  const client = await open(server);
  const waiting: (() => void)[] = [];
  server.backend.ask = async ([, channel]: Command = []) => {
    await new Promise<void>((resolve) => {
      waiting.push(resolve);
      if (waiting.length === 3) for (const arrive of waiting.splice(0)) arrive();
    });
    // So many subscribers are at another node.
    return [[channel!]];
  };
  const messages = ['PUBLISH 1 x', 'PUBLISH 2 x', 'PUBLISH 3 x'];
  expect(await send(client, 'INCR a', ...messages, 'INCR a', 'PING', ...messages)).toEqual([
    ...[':1', ':1', ':2', ':3'],
    ...[':2', '+PONG', ':1', ':2', ':3'],
  ]);
});

test('a client that does not read its replies takes little memory', async () => {
  const server = await start();
  const writer = await open(server);
  await writer.send([[...words('SET big'), Buffer.alloc(1024 * 1024)]]);
  let runs = 0;
  const run = server.backend.run.bind(server.backend);
  server.backend.run = (steps, options, done) => {
    run(steps, options, (replies) => {
      runs += replies.length;
      done(replies);
    });
  };
  const socket = connect(server.backend.own);
  await once(socket, 'connect');
  const count = 200;
  socket.write(Buffer.concat(Array(count).fill(encodeCommand(words('GET big')))));
  // Meanwhile, another client is served.
  const other = await open(server);
  for (let round = 0; round < 200; round++) await send(other, 'PING');
  expect(runs).toBeLessThan(100);
  let received = 0;
  for await (const chunk of socket) {
    received += (chunk as Buffer).length;
    if (received === count * (1024 * 1024 + 12)) break;
  }
  expect(runs).toBe(count);
});

test('a giant pipeline waits in the socket while its commands run', async () => {
  const server = await start();
  const finish: (() => void)[] = [];
  const run = server.backend.run.bind(server.backend);
  server.backend.run = (steps, options, done) => finish.push(() => run(steps, options, done));
  const socket = connect(server.backend.own);
  await once(socket, 'connect');
  opened.push({ close: () => socket.destroy() });
  const command = encodeCommand([...words('SET a'), Buffer.alloc(10_000)]);
  const count = 5_000;
  socket.write(Buffer.concat(Array(count).fill(command)));
  const other = await open(server);
  for (let round = 0; round < 200; round++) await send(other, 'PING');
  // Most of the 50 MB are still here: the server has stopped reading.
  expect(socket.writableLength).toBeGreaterThan(0);
  let received = 0;
  socket.on('data', (chunk: Buffer) => {
    received += chunk.length;
  });
  while (received < count * 5) {
    finish.shift()?.();
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(received).toBe(count * 5);
});
