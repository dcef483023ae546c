// @module-tag long

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { SeededRandom, systemClock } from '@dle/common';
import { FaultLog } from '@dle/common/internal';
import { turns } from '@dle/common/test-support';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { nodeSockets, type PeerTls, TcpClient, TcpServer } from '../../src/index.js';
import type { DirectIo } from '../../src/sockets/shortcuts.js';
import { mismatchOf, TlsSockets, tlsOf } from '../../src/tls/tls.js';
import { RecordingLogger } from '../support/recording-logger.js';
import { CLIENT_HELLO, failure, until, WELCOME } from '../support/world.js';

let directory: string;

/** Creates a self-signed certificate. */
function certificate(name: string): { cert: Buffer; key: Buffer; ca: Buffer } {
  const path = (end: string): string => join(directory, `${name}.${end}`);
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];
  const names = `subjectAltName=DNS:${name},IP:127.0.0.1`;
  const files = ['-keyout', path('key'), '-out', path('crt')];
  const words = ['req', '-x509', ...key, '-subj', `/CN=${name}`, '-addext', names, ...files];
  execFileSync('openssl', words, { stdio: 'ignore' });
  const cert = readFileSync(path('crt'));
  return { cert, key: readFileSync(path('key')), ca: cert };
}

let localhost: ReturnType<typeof certificate>;
let other: ReturnType<typeof certificate>;

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'dle-net-tls-'));
  localhost = certificate('localhost');
  other = certificate('other');
});
afterAll(() => rmSync(directory, { recursive: true }));

async function startServer(sockets: TlsSockets) {
  const shown: (PeerTls | undefined)[] = [];
  const server = new TcpServer(
    {
      clock: systemClock,
      logger: new RecordingLogger(),
      sockets,
      acceptor: {
        hello: (_, __, tls) => {
          shown.push(tls);
          return WELCOME;
        },
        accepted: () => ({ request: (control, raw) => ({ control, raw }) }),
      },
    },
    { host: '127.0.0.1', port: 0 },
  );
  const { port } = await server.listen();
  onTestFinished(() => server.close());
  return { server, port, shown };
}

function clientOf(port: number, sockets = nodeSockets, host = '127.0.0.1'): TcpClient {
  const client = new TcpClient(
    { clock: systemClock, random: new SeededRandom(1), logger: new RecordingLogger(), sockets },
    { addresses: [`${host}:${port}`], hello: () => CLIENT_HELLO },
  );
  onTestFinished(() => client.close());
  return client;
}

/** Returns the first message of a TLS client. */
async function clientHello(): Promise<Buffer> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as { port: number };
  const socket = new TlsSockets({}).connect({ host: '127.0.0.1', port });
  socket.on('error', () => {});
  const [peer] = (await once(server, 'connection')) as [Socket];
  const [bytes] = (await once(peer, 'data')) as [Buffer];
  peer.destroy();
  server.close();
  return bytes;
}

/** Starts a TLS handshake, stops in the middle of it, and keeps the connection open. */
async function stuckAt(port: number): Promise<Socket> {
  const hello = await clientHello();
  const socket = connect({ host: '127.0.0.1', port });
  onTestFinished(() => void socket.destroy());
  socket.on('error', () => {});
  socket.write(hello.subarray(0, hello.length / 2));
  return socket;
}

test('one port accepts connections with and without TLS and reads their certificates', async () => {
  const { port, shown } = await startServer(new TlsSockets(localhost));
  const raw = new Uint8Array(8 << 20).fill(7);
  const ways = [nodeSockets, new TlsSockets({ ca: localhost.ca }), new TlsSockets(localhost)];
  for (const sockets of ways) {
    const rpc = await clientOf(port, sockets).connect();
    const answer = await rpc.request({ n: 1 }, raw);
    expect(answer.control).toEqual({ n: 1 });
    expect(Buffer.compare(answer.raw, raw)).toBe(0);
  }
  const none = { certificate: undefined, problem: undefined };
  const its = { problem: undefined, certificate: expect.objectContaining({ ca: true }) };
  expect(shown).toEqual([undefined, none, its]);
});

test('a reader that pauses after each chunk still holds up the sender', async () => {
  const sockets = new TlsSockets(localhost);
  let arrived: (Socket & DirectIo) | undefined;
  const listening = await sockets.listen(
    { host: '127.0.0.1', port: 0 },
    { arrived: (socket) => (arrived = socket as Socket), failed: () => {} },
  );
  const sender = sockets.connect({ host: '127.0.0.1', port: listening.port });
  const reader = await until(() => arrived);
  for (const socket of [sender, reader] as Socket[]) socket.on('error', () => {});
  onTestFinished(() => {
    for (const socket of [sender, reader]) socket.destroy();
    return listening.close();
  });
  // Each write is a record, and each record a chunk. One read of the system brings many of them.
  const send = (error?: Error | null): void => {
    if (!error) sender.write(Buffer.alloc(1_000), send);
  };
  send();
  const waiting: number[] = [];
  const take = (): void => {
    reader.pause();
    if (waiting.push(reader.readableLength) < 200) setTimeout(() => reader.resume(), 1);
  };
  reader.on('data', take);
  reader.lend?.(take);
  await until(() => waiting.length >= 200);
  expect(Math.max(...waiting)).toBeLessThan(256 * 1024);
});

test('the error says why a client does not trust the server', async () => {
  const { port } = await startServer(new TlsSockets(localhost));
  const why = async (client: TcpClient): Promise<string> => {
    // The first attempt has as long as it needs. Only the second call has a timeout.
    client.connect().catch(() => {});
    await until(() => client.lastError);
    return (await failure(client.connect({ timeoutMs: 1 }))).message;
  };
  const sockets = new TlsSockets({ ca: other.ca });
  expect(await why(clientOf(port, sockets))).toContain('its certificate is self-signed');
  const { port: another } = await startServer(new TlsSockets({ ...other, ca: localhost.ca }));
  expect(await why(clientOf(another, sockets, 'localhost'))).toContain(
    'its certificate is for other, 127.0.0.1, and not for localhost',
  );
});

test('a client with optional TLS logs once why a connection does not use it', async () => {
  const { port } = await startServer(new TlsSockets(localhost));
  const logger = new RecordingLogger();
  const sockets = new TlsSockets({ ca: other.ca }, nodeSockets);
  // Short faults are not logged. The fallback to a connection without TLS is logged nevertheless.
  const faults = new FaultLog({ clock: systemClock, logger }, { lastingMs: 60_000 });
  onTestFinished(() => faults.clear());
  const messages = (): string[] => logger.lines.map(({ message }) => message);
  const speak = async (): Promise<void> => {
    const client = new TcpClient(
      { clock: systemClock, random: new SeededRandom(1), logger, sockets, faults },
      { addresses: [`127.0.0.1:${port}`], hello: () => CLIENT_HELLO },
    );
    await client.connect();
    await client.close();
  };
  await speak();
  await speak();
  const told = messages().filter((message) => message.includes('TLS'));
  expect(told).toEqual([expect.stringContaining('is connected without TLS: its certificate is')]);
  sockets.update({ ca: localhost.ca });
  await speak();
  expect(messages().some((message) => message.endsWith('is connected with TLS'))).toBe(true);
});

test('new certificates apply to the next connections, and invalid ones change nothing', async () => {
  const sockets = new TlsSockets(localhost);
  const { port } = await startServer(sockets);
  const first = await clientOf(port, new TlsSockets({ ca: localhost.ca })).connect();
  expect(() => sockets.update({ ...localhost, cert: other.cert })).toThrow('do not match');
  await clientOf(port, new TlsSockets({ ca: localhost.ca })).connect();
  sockets.update(other);
  await clientOf(port, new TlsSockets({ ca: other.ca })).connect();
  expect((await first.request({ n: 2 })).control).toEqual({ n: 2 });
});

test.each([
  ['localhost.', 'localhost'],
  ['Zürich.example', 'xn--zrich-kva.example'],
])('the host %s is sent and checked as %s', async (host, name) => {
  const own = certificate(name);
  const server = createTlsServer(own).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as { port: number };
  const socket = new TlsSockets({ ca: own.ca }).connect({ host: '127.0.0.1', port }, host);
  const [[accepted]] = await Promise.all([
    once(server, 'secureConnection'),
    once(socket as Socket, 'secureConnect'),
  ]);
  expect(mismatchOf(host, tlsOf(socket)!.certificate!)).toBeUndefined();
  socket.destroy();
  expect(accepted.on('error', () => {}).servername).toBe(name);
});

test.each(['ended', 'reset', 'ended with TLS'])(
  'connections that are %s at once are closed over several turns',
  async (how) => {
    const sockets = new TlsSockets(localhost);
    const [count, perTurn] = [200, 64];
    let [arrived, closed] = [0, 0];
    const way = how === 'ended with TLS' ? sockets : nodeSockets;
    const listening = await way.listen(
      { host: '127.0.0.1', port: 0 },
      {
        arrived: (socket) => {
          arrived++;
          // The listener of a port does its work here.
          const close = (): void => {
            closed++;
            socket.destroy();
          };
          socket.on('end', close);
          socket.on('error', close);
          socket.resume();
        },
        failed: () => {},
      },
    );
    const address = { host: '127.0.0.1', port: listening.port };
    const clients = Array.from({ length: count }, () => way.connect(address) as Socket);
    await until(() => arrived === count);
    for (const client of clients) {
      if (how === 'reset') client.resetAndDestroy();
      else client.destroy();
    }
    let most = 0;
    while (closed < count) {
      const before = closed;
      await turns(1);
      most = Math.max(most, closed - before);
    }
    // The first one does not wait.
    expect(most).toBeLessThanOrEqual(perTurn + 1);
    await listening.close();
  },
);

test('a stalled handshake is closed after five seconds', async () => {
  const { port } = await startServer(new TlsSockets(localhost));
  const socket = await stuckAt(port);
  const since = performance.now();
  await once(socket, 'close');
  expect(performance.now() - since).toBeGreaterThan(4_000);
}, 30_000);

test('a server can close during handshakes', async () => {
  const { server, port } = await startServer(new TlsSockets(localhost));
  const sockets = await Promise.all([stuckAt(port), stuckAt(port)]);
  await until(() => sockets.every((socket) => socket.bytesWritten > 0));
  await clientOf(port, new TlsSockets({ ca: localhost.ca })).connect();
  const since = performance.now();
  await server.close();
  expect(performance.now() - since).toBeLessThan(4_000);
});
