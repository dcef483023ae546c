import { createServer, type Server, type Socket } from 'node:net';
import { DleError } from '@dle/common';
import { refusingAddress } from '@dle/common/test-support';
import { ManualClock } from '@dle/common/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Rpc, TcpClient } from '../../src/index.js';
import { FrameKind } from '../../src/wire/frame.js';
import { encodeFrame } from '../support/frames.js';
import { RecordingLogger } from '../support/recording-logger.js';
import {
  CLIENT_HELLO,
  connectedPair,
  failure,
  makeClient,
  startProxy,
  startServer,
  until,
  WELCOME,
} from '../support/world.js';

/** Starts a plain TCP server that calls `take` for each connection. */
async function startListener(
  take: (socket: Socket) => void,
  host = '127.0.0.1',
): Promise<{ server: Server; address: string; sockets: Socket[] }> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => {});
    socket.resume();
    take(socket);
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(0, host, resolve);
  });
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const { port } = server.address() as { port: number };
  return { server, address: `${host.includes(':') ? `[${host}]` : host}:${port}`, sockets };
}

/** An address that refuses connections. */
const DEAD_ADDRESS = await refusingAddress();

test('the client reconnects to a server that was restarted at the same address', async () => {
  const first = await startServer();
  const client = makeClient([first.address]);
  const events: string[] = [];
  client.onConnected(() => events.push('connected'));
  client.onDisconnected((_rpc, reason) => events.push(reason.code));
  const rpc = await client.connect();
  await first.server.close();
  await until(() => client.rpc === undefined);
  expect(rpc.closedReason).toMatchObject({ code: 'DLE_CONNECTION_LOST' });
  const second = await startServer({ port: first.port });
  const again = await client.connect();
  expect(again).not.toBe(rpc);
  expect(client.rpc).toBe(again);
  expect(client.lastError).toBeUndefined();
  expect((await again.request({ n: 2 })).control).toEqual({ n: 2 });
  expect(second.rpcs).toHaveLength(1);
  expect(events).toEqual(['connected', 'DLE_CONNECTION_LOST', 'connected']);
});

test('all calls of connect share one connection', async () => {
  const { client, rpc, rpcs } = await connectedPair();
  const all = await Promise.all([client.connect(), client.connect(), client.connect()]);
  expect(new Set(all)).toEqual(new Set([rpc]));
  expect(rpcs).toHaveLength(1);
});

test('onConnected listeners run before connect resolves, and their errors are isolated', async () => {
  const { address } = await startServer();
  const logger = new RecordingLogger();
  const client = makeClient([address], { logger });
  const events: string[] = [];
  client.onConnected(() => {
    throw new Error('oops');
  });
  const remove = client.onConnected(() => events.push('never'));
  remove();
  client.onConnected((rpc: Rpc) => events.push(`listener ${rpc.welcome.node}`));
  await client.connect().then(() => events.push('connect'));
  expect(events).toEqual(['listener 1', 'connect']);
  expect(logger.at('error')).toHaveLength(1);
});

describe('addresses', () => {
  test('the client tries the addresses in turn until a server accepts', async () => {
    const alive = await startServer();
    const clock = new ManualClock();
    // The test clock stands still, so there is no delay within a round.
    const rpc = await makeClient([DEAD_ADDRESS, DEAD_ADDRESS, alive.address], { clock }).connect();
    expect(rpc.remote).toBe(alive.address);
  });

  test('after a lost connection, the client tries the next address first', async () => {
    const [one, two] = [await startServer(), await startServer()];
    const client = makeClient([one.address, two.address]);
    expect((await client.connect()).remote).toBe(one.address);
    one.rpcs[0]!.close();
    await until(() => client.rpc?.remote === two.address);
  });

  test.each(['127.0.0.1', '::1'])(
    'localhost finds a server that listens at %s only',
    async (host) => {
      // Another program could have a port of this number at the other address.
      const { port, server } = await startServer({ host: host === '::1' ? '127.0.0.1' : '::1' });
      await startServer({ host, port });
      await server.close();
      const rpc = await makeClient([`localhost:${port}`]).connect();
      expect((await rpc.request({ n: 1 })).control).toEqual({ n: 1 });
    },
  );

  test('the client connects to an IPv6 address in brackets', async () => {
    const { address } = await startServer({ host: '::1' });
    expect(address).toMatch(/^\[::1\]:/);
    expect((await makeClient([address]).connect()).remote).toBe(address);
  });

  test.each([[[]], [['localhost']], [['localhost:9001', 'x']]])(
    '%j is DLE_INVALID_ARGUMENT',
    (addresses) => {
      expect(() => makeClient(addresses)).toThrow(
        expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' }),
      );
    },
  );

  test('new addresses end the delay before the next attempt', async () => {
    const clock = new ManualClock();
    const alive = await startServer();
    const client = makeClient([DEAD_ADDRESS], {
      clock,
      backoff: { minMs: 60_000, maxMs: 60_000 },
    });
    const waiting = client.connect();
    await until(() => client.lastError);
    client.setAddresses([alive.address]);
    expect((await waiting).remote).toBe(alive.address);
  });
});

describe('back-off', () => {
  /** Longer than all other timers, so that the test can recognize it. */
  const connectTimeoutMs = 2 ** 30;

  /** Resolves when the client waits for its next attempt, with the delays of all timers. */
  function pausing(client: TcpClient, clock: ManualClock): Promise<readonly number[]> {
    return until(() => {
      const { delays } = clock;
      const trying = client.rpc !== undefined || delays.some((delayMs) => delayMs > 2 ** 29);
      return !trying && delays.length > 0 ? delays : undefined;
    });
  }

  test('the delay is random, grows after each failed round, and has a maximum', async () => {
    const clock = new ManualClock();
    let attempts = 0;
    const client = makeClient([DEAD_ADDRESS, DEAD_ADDRESS], {
      clock,
      connectTimeoutMs,
      backoff: { minMs: 100, maxMs: 1_000 },
      hello: () => {
        attempts++;
        return CLIENT_HELLO;
      },
    });
    client.connect({ timeoutMs: 1_000_000 }).catch(() => {});
    const drawn: number[] = [];
    for (let round = 0; round < 12; round++) {
      const [delayMs] = await pausing(client, clock);
      expect(attempts).toBe(2 * (round + 1));
      expect(delayMs).toBeLessThanOrEqual(Math.min(1_000, 100 * 2 ** round));
      drawn.push(delayMs!);
      if (delayMs! > 0) clock.pass(delayMs! - 1);
      expect(attempts).toBe(2 * (round + 1));
      clock.pass(1);
      await until(() => attempts > 2 * (round + 1));
    }
    // The delays are random, and exceed the first bound.
    expect(new Set(drawn).size).toBeGreaterThan(6);
    expect(Math.max(...drawn)).toBeGreaterThan(400);
  });

  test('the delay also grows if the server closes each connection immediately', async () => {
    const clock = new ManualClock();
    const { address, sockets } = await startListener((socket) => {
      socket.end(encodeFrame(FrameKind.welcome, 0, { ...WELCOME }));
    });
    const backoff = { minMs: 1_000, maxMs: 60_000 };
    const client = makeClient([address], { clock, connectTimeoutMs, backoff });
    await client.connect();
    for (let halfSecond = 0; halfSecond < 120; halfSecond++) {
      await pausing(client, clock);
      clock.pass(500);
    }
    // With a constant delay, there would be more than a hundred connections.
    expect(sockets.length).toBeGreaterThan(2);
    expect(sockets.length).toBeLessThan(20);
  });

  test('the delay is short after the loss of a long-lived connection', async () => {
    const clock = new ManualClock();
    const { address, rpcs } = await startServer();
    const backoff = { minMs: 10, maxMs: 1_000 };
    const client = makeClient([address], { clock, connectTimeoutMs, backoff });
    for (let round = 0; round < 10; round++) {
      await client.connect();
      clock.pass(1_000);
      rpcs.at(-1)!.close();
      const [delayMs] = await pausing(client, clock);
      expect(delayMs).toBeLessThanOrEqual(10);
      clock.pass(10);
    }
  });
});

describe('the reason for a failed connection is reported', () => {
  test('a refusal is reported as DLE_HELLO_REFUSED with its cause, and the client retries', async () => {
    let refusals = 0;
    const { address } = await startServer({
      hello: () => {
        if (++refusals <= 2) throw new DleError('DLE_FOREIGN_CLUSTER', 'this is cluster c, not d');
        return WELCOME;
      },
    });
    const logger = new RecordingLogger();
    const client = makeClient([address], { logger });
    const connecting = client.connect();
    const error = await until(() => client.lastError);
    expect(error).toMatchObject({ code: 'DLE_HELLO_REFUSED' });
    expect(error.message).toContain('this is cluster c, not d');
    expect(error.cause).toMatchObject({ code: 'DLE_FOREIGN_CLUSTER' });
    await connecting;
    expect(refusals).toBe(3);
    // A repeated fault is logged as a warning only once.
    expect(logger.at('warn')).toHaveLength(1);
  });

  test('a refused connection is reported as DLE_CONNECTION_LOST, the cause of the timeout', async () => {
    const clock = new ManualClock();
    const client = makeClient([DEAD_ADDRESS], { clock, backoff: { minMs: 500, maxMs: 500 } });
    const connecting = failure(client.connect({ timeoutMs: 200 }));
    const lastError = await until(() => client.lastError);
    expect(lastError).toMatchObject({ code: 'DLE_CONNECTION_LOST' });
    expect(lastError.message).toContain(DEAD_ADDRESS);
    clock.pass(200);
    expect(await connecting).toMatchObject({
      code: 'DLE_TIMEOUT',
      effect: 'none',
      cause: lastError,
    });
  });

  test('after a timeout for the welcome, the client tries the next address', async () => {
    const clock = new ManualClock();
    const mute = await startListener(() => {});
    const alive = await startServer();
    const client = makeClient([mute.address, alive.address], { clock, connectTimeoutMs: 300 });
    const connecting = client.connect();
    await until(() => mute.sockets.length === 1);
    clock.pass(299);
    expect(client.lastError).toBeUndefined();
    clock.pass(1);
    expect((await connecting).remote).toBe(alive.address);
    await until(() => mute.sockets[0]!.destroyed);
  });

  test.each([
    ['something else than a welcome', encodeFrame(FrameKind.request, 1, {})],
    ['a welcome without a node', encodeFrame(FrameKind.welcome, 0, { protocol: 1, instance: 'i' })],
    [
      'a protocol version that was not offered',
      encodeFrame(FrameKind.welcome, 0, { protocol: 2, node: 1, instance: 'i' }),
    ],
    ['a banner of another protocol', Buffer.from('220 mail.example.org ESMTP ready for you')],
  ])('%s: DLE_BAD_FRAME', async (_what, answer) => {
    const { address } = await startListener((socket) => socket.write(answer));
    const client = makeClient([address]);
    client.connect().catch(() => {});
    expect(await until(() => client.lastError)).toMatchObject({ code: 'DLE_BAD_FRAME' });
  });

  test('the error names the address if another program listens there', async () => {
    const answer = 'HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n';
    const { address } = await startListener((socket) => socket.write(answer));
    const client = makeClient([address]);
    client.connect().catch(() => {});
    expect(await until(() => client.lastError)).toMatchObject({
      code: 'DLE_BAD_FRAME',
      message: `${address} is not a dle node`,
    });
  });

  test.each([
    ['magic', 1],
    ['header', 13],
    ['body', 40],
  ])('a welcome with a damaged %s is not taken for another service', async (_where, offset) => {
    const answer = encodeFrame(FrameKind.welcome, 0, { protocol: 1, node: 1, instance: 'i' });
    answer[offset]! ^= 4;
    const { address } = await startListener((socket) => socket.write(answer));
    const client = makeClient([address]);
    client.connect().catch(() => {});
    expect(await until(() => client.lastError)).toMatchObject({
      code: 'DLE_CONNECTION_LOST',
      message: `the network has damaged the answer of ${address}`,
      retryable: true,
    });
  });

  test('an error in the hello callback is not an unhandled rejection', async () => {
    const { address } = await startServer();
    const client = makeClient([address], {
      hello: () => {
        throw new Error('who am I?');
      },
    });
    client.connect().catch(() => {});
    expect((await until(() => client.lastError)).message).toBe('who am I?');
  });
});

describe('waiting for a connection', () => {
  test('an aborted call of connect does not stop the client', async () => {
    const { address } = await startServer();
    const { proxy, address: through } = await startProxy(address);
    proxy.refuse(true);
    const client = makeClient([through]);
    const controller = new AbortController();
    const waiting = failure(client.connect({ signal: controller.signal }));
    controller.abort();
    expect(await waiting).toMatchObject({ code: 'DLE_ABORTED', effect: 'none' });
    proxy.refuse(false);
    const rpc = await until(() => client.rpc);
    expect(await client.connect({ signal: AbortSignal.abort() })).toBe(rpc);
  });

  test('connect rejects with DLE_CLOSED after the client was closed', async () => {
    const client = makeClient([DEAD_ADDRESS]);
    const waiting = failure(client.connect());
    await client.close();
    expect(await waiting).toMatchObject({ code: 'DLE_CLOSED', effect: 'none' });
    expect(await failure(client.connect())).toMatchObject({ code: 'DLE_CLOSED' });
    await client.close();
  });

  test('connect keeps the process running while it waits, and not afterwards', async () => {
    const clock = new ManualClock();
    const timers = (): number =>
      process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length;
    const client = makeClient([DEAD_ADDRESS], { clock });
    // The test runner sets timers of its own, so there must be no event-loop turn between the two
    // measurements.
    const before = timers();
    const waiting = failure(client.connect());
    const during = timers();
    expect(during).toBeGreaterThan(before);
    await until(() => client.lastError);
    await client.close();
    await waiting;
    await until(() => timers() < during);
  });
});

describe('close', () => {
  test('close sends queued frames and stops reconnecting', async () => {
    const heard: unknown[] = [];
    const { client, rpc, rpcs } = await connectedPair({
      handler: { message: ({ n }) => heard.push(n) },
    });
    rpc.send({ n: 1 });
    await client.close();
    await until(() => rpcs[0]!.closedReason);
    expect(heard).toEqual([1]);
    expect(client.rpc).toBeUndefined();
    expect(rpcs).toHaveLength(1);
  });

  test('close ends the current attempt', async () => {
    const mute = await startListener(() => {});
    const client = makeClient([mute.address]);
    client.connect().catch(() => {});
    await until(() => mute.sockets.length === 1);
    await client.close();
    await until(() => mute.sockets[0]!.destroyed);
  });

  test('close before the first connect does nothing', async () => {
    await makeClient([DEAD_ADDRESS]).close();
  });
});

test('the client reconnects after a connection was cut in the middle of a frame', async () => {
  const { address, rpcs } = await startServer();
  const { proxy, address: through } = await startProxy(address);
  const client = makeClient([through]);
  const rpc = await client.connect();
  proxy.toTarget({ hold: true });
  const asked = failure(rpc.request({}, new Uint8Array(1_000_000)));
  proxy.cut();
  expect(await asked).toMatchObject({ code: 'DLE_CONNECTION_LOST' });
  proxy.both({});
  expect((await (await client.connect()).request({ n: 1 })).control).toEqual({ n: 1 });
  expect(rpcs.length).toBe(2);
});
