/** Both sides of a connection run in one thread. */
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

const OVERTAKE = { mayOvertake: true };

async function connected(request: NonNullable<RpcHandler['request']>) {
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
    { host: 'here', port: 1, closeTimeoutMs: 10 },
  );
  await server.listen();
  const hello = () => ({ protocol: PROTOCOL_RANGE, role: 'client', lane: 'client' }) as const;
  const client = new TcpClient(components, { addresses: ['here:1'], hello });
  onTestFinished(async () => void (await Promise.all([client.close(), server.close()])));
  return { server, rpc: await client.connect() };
}

it('frames of any size arrive in their order', async () => {
  const { rpc } = await connected((control, raw) => ({ control, raw }));
  const sizes = [0, 1, 70_000, 5_000_000, 3];
  const asked = sizes.map((size) => rpc.request({ size }, Buffer.alloc(size, size % 251)));
  for (const [at, { control, raw }] of (await Promise.all(asked)).entries()) {
    expect(control).toEqual({ size: sizes[at] });
    expect(Buffer.alloc(sizes[at]!, sizes[at]! % 251).equals(raw)).toBe(true);
  }
});

it('a request that may overtake is answered at once, with bytes that the caller owns', async () => {
  const stored = Uint8Array.of(1, 2);
  const { rpc } = await connected(() => ({ control: {}, raw: [stored] }));
  const replies: Reply[] = [];
  rpc.ask({}, undefined, { succeed: (reply) => replies.push(reply), fail: () => {} }, OVERTAKE);
  expect([...replies[0]!.raw]).toEqual([1, 2]);
  replies[0]!.raw.fill(0);
  expect([...stored]).toEqual([1, 2]);
});

it('a loop of such requests lets timers run', async () => {
  const { rpc } = await connected(() => ({ control: {} }));
  let hasFired = false;
  setTimeout(() => (hasFired = true), 1);
  const endsAt = performance.now() + 5_000;
  while (!hasFired && performance.now() < endsAt) await rpc.request({}, undefined, OVERTAKE);
  expect(hasFired).toBe(true);
});

it('such a request gets errors, times out, and passes on a late answer', async () => {
  const later = new DeferredAnswer();
  const { rpc } = await connected(({ op }) => {
    if (op === 'wait') return later;
    if (op === 'reject') return Promise.reject(new DleError('DLE_CORRUPT', 'damaged'));
    throw new DleError('DLE_FORBIDDEN', 'no');
  });
  const ask = (op: string, options = {}) =>
    rpc.request({ op }, undefined, { ...OVERTAKE, ...options });
  await expect(ask('throw')).rejects.toMatchObject({ code: 'DLE_FORBIDDEN' });
  await expect(ask('reject')).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
  const late: unknown[] = [];
  const options = { timeoutMs: 5, late: ({ control }: Reply) => late.push(control) };
  await expect(ask('wait', options)).rejects.toMatchObject({ code: 'DLE_TIMEOUT' });
  later.answer({ control: { cursor: 'c' } });
  await expect.poll(() => late).toEqual([{ cursor: 'c' }]);
});

it('a request that was read has an unknown effect at a close, also behind one without a frame', async () => {
  const seen: unknown[] = [];
  const { rpc, server } = await connected(({ op }) => {
    seen.push(op);
    if (op === 'write') void server.close();
    return op === 'read' ? Promise.resolve({ control: {} }) : new Promise<Answer>(() => {});
  });
  await rpc.request({ op: 'read' }, undefined, OVERTAKE);
  await expect(rpc.request({ op: 'write' })).rejects.toMatchObject({ effect: 'unknown' });
  expect(seen).toEqual(['read', 'write']);
});
