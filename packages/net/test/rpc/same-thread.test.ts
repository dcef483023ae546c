/** Both sides of a connection run in one thread. */
import { setImmediate } from 'node:timers/promises';
import { DleError, silentLogger, systemClock, systemRandom } from '@dle/common';
import { expect, it, onTestFinished } from 'vitest';
import {
  type Answer,
  type Arrivals,
  DeferredAnswer,
  PROTOCOL_RANGE,
  type Reply,
  type RpcHandler,
  type Sockets,
  TcpClient,
  TcpServer,
} from '../../src/index.js';
import { memorySockets } from '../../src/internal.js';
import { MAX_CLIENT_BODY_BYTES } from '../../src/wire/limits.js';

async function connected(request: NonNullable<RpcHandler['request']>, options = {}) {
  let arrivals: Arrivals;
  const sockets: Sockets = {
    listen: async ({ port }, given) => {
      arrivals = given;
      return { port, close: async () => {} };
    },
    connect: () => {
      const [opening, accepted] = memorySockets();
      arrivals.arrived(accepted);
      return opening;
    },
  };
  const components = { clock: systemClock, random: systemRandom, logger: silentLogger, sockets };
  const acceptor = {
    hello: () => ({ protocol: PROTOCOL_RANGE[1], node: 1, instance: 'one' }),
    accepted: () => ({ request }),
  };
  const server = new TcpServer(
    { ...components, acceptor },
    { host: 'here', port: 1, closeTimeoutMs: 10, ...options },
  );
  await server.listen();
  const hello = () => ({ protocol: PROTOCOL_RANGE, role: 'client', lane: 'client' }) as const;
  const client = new TcpClient(components, { addresses: ['here:1'], hello });
  onTestFinished(async () => void (await Promise.all([client.close(), server.close()])));
  return { server, rpc: await client.connect() };
}

it('requests of any size arrive in their order', async () => {
  const { rpc } = await connected((control, raw) => ({ control, raw }));
  const sizes = [0, 1, 70_000, 5_000_000, 3];
  const asked = sizes.map((size) => rpc.request({ size }, Buffer.alloc(size, size % 251)));
  for (const [at, { control, raw }] of (await Promise.all(asked)).entries()) {
    expect(control).toEqual({ size: sizes[at] });
    expect(Buffer.alloc(sizes[at]!, sizes[at]! % 251).equals(raw)).toBe(true);
  }
});

it('a request is answered at once, with bytes that the caller owns', async () => {
  const stored = Uint8Array.of(1, 2);
  const { rpc } = await connected(() => ({ control: {}, raw: [stored] }));
  // On a busy machine, the greeting uses up the time of its turn.
  await setImmediate();
  const replies: Reply[] = [];
  rpc.ask({}, undefined, { succeed: (reply) => replies.push(reply), fail: () => {} });
  expect([...replies[0]!.raw]).toEqual([1, 2]);
  replies[0]!.raw.fill(0);
  expect([...stored]).toEqual([1, 2]);
});

it('a loop of requests lets timers run', async () => {
  const { rpc } = await connected(() => ({ control: {} }));
  let hasFired = false;
  setTimeout(() => (hasFired = true), 1);
  const endsAt = performance.now() + 5_000;
  while (!hasFired && performance.now() < endsAt) await rpc.request({});
  expect(hasFired).toBe(true);
});

it('a request gets errors, times out, and passes on a late answer', async () => {
  const later = new DeferredAnswer();
  const { rpc } = await connected(({ op }) => {
    if (op === 'wait') return later;
    if (op === 'reject') return Promise.reject(new DleError('DLE_CORRUPT', 'damaged'));
    throw new DleError('DLE_FORBIDDEN', 'no');
  });
  const ask = (op: string, options = {}) => rpc.request({ op }, undefined, options);
  await expect(ask('throw')).rejects.toMatchObject({ code: 'DLE_FORBIDDEN' });
  await expect(ask('reject')).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
  const late: unknown[] = [];
  const options = { timeoutMs: 5, late: ({ control }: Reply) => late.push(control) };
  await expect(ask('wait', options)).rejects.toMatchObject({ code: 'DLE_TIMEOUT' });
  later.answer({ control: { cursor: 'c' } });
  await expect.poll(() => late).toEqual([{ cursor: 'c' }]);
});

it('a request that was read has an unknown effect at a close, also behind an answered one', async () => {
  const seen: unknown[] = [];
  const { rpc, server } = await connected(({ op }) => {
    seen.push(op);
    if (op === 'write') void server.close();
    return op === 'read' ? Promise.resolve({ control: {} }) : new Promise<Answer>(() => {});
  });
  await rpc.request({ op: 'read' });
  await expect(rpc.request({ op: 'write' })).rejects.toMatchObject({ effect: 'unknown' });
  expect(seen).toEqual(['read', 'write']);
});

it('no request passes one that waits for a later turn', async () => {
  const seen: unknown[] = [];
  const { rpc } = await connected(({ at }) => {
    // The first request uses up the time of its turn.
    for (const endsAt = performance.now() + (at === 0 ? 30 : 0); performance.now() < endsAt;);
    seen.push(at);
    return { control: {} };
  });
  const first = [0, 1, 2].map((at) => rpc.request({ at }));
  expect(seen).toEqual([0]);
  await Promise.all([...first, first[1]!.then(() => rpc.request({ at: 3 }))]);
  expect(seen).toEqual([0, 1, 2, 3]);
});

it('requests count in the memory of the server, and wait while too many are in progress', async () => {
  const taken: DeferredAnswer[] = [];
  const { rpc, server } = await connected(() => taken[taken.push(new DeferredAnswer()) - 1]!, {
    maxHandlingBytes: 1_500,
  });
  const asked = [0, 1, 2].map(() => rpc.request({}, new Uint8Array(1_000)));
  expect(taken).toHaveLength(1);
  expect(server.stats().usedBytes).toBeGreaterThan(3_000);
  for (const [at, reply] of asked.entries()) {
    await expect.poll(() => taken.length).toBe(at + 1);
    taken[at]!.answer({ control: { at } });
    expect((await reply).control).toEqual({ at });
  }
  expect(server.stats().usedBytes).toBe(0);
});

it('a request that a closing server has not taken had no effect', async () => {
  const { rpc, server } = await connected(() => new DeferredAnswer(), { maxHandlingBytes: 1 });
  const asked = [0, 1].map(() => rpc.request({}).catch(({ effect }: DleError) => effect));
  await server.close();
  expect(await Promise.all(asked)).toEqual(['unknown', 'none']);
});

it('the handler may keep the bytes of a request, and none are larger than a frame', async () => {
  const kept: Uint8Array[] = [];
  const { rpc } = await connected((_, raw) => ({ control: { count: kept.push(raw) } }));
  const bytes = Uint8Array.of(1, 2);
  await rpc.request({}, bytes);
  bytes.fill(0);
  await expect(rpc.request({}, new Uint8Array(MAX_CLIENT_BODY_BYTES + 1))).rejects.toMatchObject({
    code: 'DLE_FRAME_TOO_LARGE',
  });
  expect(kept.map((raw) => [...raw])).toEqual([[1, 2]]);
});
