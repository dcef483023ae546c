import { EMPTY_BYTES, isDleError, silentLogger, systemClock, systemRandom } from '@dle/common';
import { nodeSockets, type Socket, TcpClient } from '@dle/net';
import { watchRequest } from '@dle/protocol';
import { expect, it, onTestFinished, vi } from 'vitest';
import { put } from '../support/content.js';
import { eventually, MemoryCluster } from '../support/memory-cluster.js';

/** Number of polls. Each answer has more than 512 KiB. */
const WATCHES = 500;

it('watches of a client that does not read take little memory and lose no change unnoticed', async () => {
  const cluster = await MemoryCluster.start(1);
  onTestFinished(() => cluster.close());
  const value = 'x'.repeat(100_000);
  for (let at = 0; at < 20; at++) await put(cluster.client, `key ${at}`, value);

  let socket: Socket | undefined;
  const sockets = {
    ...nodeSockets,
    connect: (address: Parameters<typeof nodeSockets.connect>[0]) => {
      socket = nodeSockets.connect(address);
      return socket;
    },
  };
  const components = { clock: systemClock, random: systemRandom, logger: silentLogger, sockets };
  const connection = new TcpClient(components, {
    addresses: [cluster.addresses[0]!],
    hello: () => ({ protocol: [1, 1], role: 'client', lane: 'client' }),
  });
  onTestFinished(() => connection.close());
  const rpc = await connection.connect({ timeoutMs: 5_000 });
  const { watches } = cluster.node(1).internals.consensus!;
  const poll = vi.spyOn(watches, 'poll');
  const before = process.memoryUsage();
  socket!.pause();
  const { control, raw } = watchRequest({ gte: EMPTY_BYTES, lt: undefined }, 0, 30_000);
  const answers = Array.from({ length: WATCHES }, () =>
    rpc.request(control, raw).then(
      (reply) => reply.raw.length,
      (thrown: unknown) => thrown,
    ),
  );
  await eventually('answers that wait to be read', () => {
    return (poll.mock.calls.length > 0 && watches.size === 0) || undefined;
  });
  const after = process.memoryUsage();
  expect(after.arrayBuffers - before.arrayBuffers).toBeLessThan(100 * 1024 ** 2);
  socket!.resume();
  const ended = await Promise.all(answers);
  const isWhole = (one: unknown) => typeof one === 'number' && one > 500_000;
  const isRefused = (one: unknown) => isDleError(one, 'DLE_OVERLOADED') && one.retryable;
  expect(ended.filter(isWhole).length).toBeGreaterThan(0);
  expect(ended.filter((one) => !isWhole(one) && !isRefused(one))).toEqual([]);
}, 30_000);
