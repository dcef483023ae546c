import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { systemClock } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import { describe, expect, test } from 'vitest';
import { TcpServer } from '../../src/index.js';
import { FrameKind } from '../../src/wire/frame.js';
import { encodeFrame } from '../support/frames.js';
import { RecordingLogger } from '../support/recording-logger.js';
import { connectedPair, failure, RawPeer, startServer, until, WELCOME } from '../support/world.js';

function serverAt(host: string, port: number): TcpServer {
  return new TcpServer(
    {
      clock: systemClock,
      logger: new RecordingLogger(),
      acceptor: { hello: () => WELCOME, accepted: () => ({}) },
    },
    { host, port },
  );
}

describe('listen', () => {
  test('a used port fails with DLE_ADDRESS_IN_USE and names the address', async () => {
    const { port, address } = await startServer();
    const error = await failure(serverAt('127.0.0.1', port).listen());
    expect(error).toMatchObject({ code: 'DLE_ADDRESS_IN_USE' });
    expect(error.message).toBe(
      `another process listens on ${address} already: stop it, or choose another port`,
    );
  });

  test('a host that is not an address of this machine fails with DLE_INVALID_ARGUMENT', async () => {
    // 192.0.2.0/24 is reserved for documentation (RFC 5737).
    const error = await failure(serverAt('192.0.2.1', 0).listen());
    expect(error).toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
    expect(error.message).toContain('192.0.2.1');
  });
});

describe('close', () => {
  test('close answers the accepted requests and accepts no more', async () => {
    let answer = (): void => {};
    const served: unknown[] = [];
    const { rpc, server } = await connectedPair({
      closeTimeoutMs: 60_000,
      handler: {
        request: (control) => {
          served.push(control.n);
          return new Promise((resolve) => {
            answer = () => resolve({ control, raw: new Uint8Array(300_000) });
          });
        },
      },
    });
    const first = rpc.request({ n: 1 });
    await until(() => served.length === 1);
    const closing = server.close();
    const second = failure(rpc.request({ n: 2 }));
    answer();
    expect((await first).raw).toHaveLength(300_000);
    expect(await second).toMatchObject({ code: 'DLE_CONNECTION_LOST', effect: 'none' });
    await closing;
    expect(served).toEqual([1]);
    expect(rpc.closedReason!.message).toContain('the server is closing');
  });

  test('close waits at most closeTimeoutMs for a handler', async () => {
    const clock = new ManualClock();
    const { rpc, server, peer } = await connectedPair({
      clock,
      closeTimeoutMs: 700,
      handler: { request: () => new Promise(() => {}) },
    });
    const asked = failure(rpc.request({}));
    await until(() => peer.requestCount === 1);
    const closing = server.close();
    await until(() => clock.delays.includes(700));
    clock.pass(699);
    expect(peer.closedReason).toBeUndefined();
    clock.pass(1);
    await closing;
    expect(await asked).toMatchObject({ code: 'DLE_CONNECTION_LOST', effect: 'unknown' });
  });

  test('after close, the outcome is unknown for exactly the requests that were accepted', async () => {
    const clock = new ManualClock();
    const { rpc, server, peer } = await connectedPair({
      clock,
      closeTimeoutMs: 700,
      handler: { request: () => new Promise(() => {}) },
    });
    // Messages, and requests that no longer wait, must not shift the count.
    const abandoned = new AbortController();
    const ask = (signal?: AbortSignal) => failure(rpc.request({}, undefined, signal && { signal }));
    rpc.send({});
    const accepted = [ask(abandoned.signal), ask()];
    await until(() => peer.requestCount === 2);
    const closing = server.close();
    const unread = [ask(), ask(abandoned.signal), ask()];
    abandoned.abort();
    await until(() => rpc.bufferedBytes === 0 && clock.delays.includes(700));
    clock.pass(700);
    await closing;
    const errors = await Promise.all([accepted[1]!, unread[0]!, unread[2]!]);
    expect(errors.map(({ effect }) => effect)).toEqual(['unknown', 'none', 'none']);
  });

  test('close leaves no socket, listener or timer', async () => {
    const clock = new ManualClock();
    const { server, port, client } = await connectedPair({ clock });
    const stranger = new RawPeer(port);
    await until(() => server.stats().connections === 2);
    await client.close();
    await server.close();
    await stranger.closed;
    expect(clock.delays).toEqual([]);
    expect(server.stats().connections).toBe(0);
    const refused = connect({ host: '127.0.0.1', port });
    const [error] = await once(refused, 'error');
    expect(error.code).toBe('ECONNREFUSED');
    await server.close();
  });

  test('a hello during close is refused', async () => {
    const { server, port, rpc, peer, logger } = await connectedPair({
      closeTimeoutMs: 60_000,
      handler: { request: () => new Promise(() => {}) },
    });
    rpc.request({}).catch(() => {});
    const late = new RawPeer(port);
    await until(() => server.stats().connections === 2 && peer.requestCount === 1);
    const closing = server.close();
    late.hello();
    expect(await late.heard(FrameKind.refusal)).toMatchObject({ code: 'DLE_CLOSED' });
    expect(logger.at('warn')).toEqual([]);
    rpc.close();
    await closing;
  });
});

test('stats count open, accepted and refused connections', async () => {
  const { server, port, client } = await connectedPair();
  expect(server.stats()).toEqual({ connections: 1, welcomed: 1, refused: 0, usedBytes: 0 });
  const bad = new RawPeer(port).say(Buffer.alloc(64, 1));
  await bad.closed;
  // After the end of only its connection, the client would open another one.
  await client.close();
  await until(() => server.stats().connections === 0);
  expect(server.stats()).toEqual({ connections: 0, welcomed: 1, refused: 1, usedBytes: 0 });
});

test('a connection reset before the hello does not affect the server', async () => {
  const { port, rpc } = await connectedPair();
  for (let round = 0; round < 50; round++) {
    const socket = connect({ host: '127.0.0.1', port });
    await once(socket, 'connect');
    socket.write(encodeFrame(FrameKind.hello, 0, {}).subarray(0, round));
    socket.resetAndDestroy();
  }
  expect((await rpc.request({ n: 1 })).control).toEqual({ n: 1 });
});

test('a server can use a port that another process has released', async () => {
  const other = createServer();
  await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
  const { port } = other.address() as { port: number };
  await new Promise((resolve) => other.close(resolve));
  const server = serverAt('127.0.0.1', port);
  expect(await server.listen()).toEqual({ host: '127.0.0.1', port });
  await server.close();
});
