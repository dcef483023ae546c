import { isDleError } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { Socket } from '@dle/net';
import { watchRequest } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { put } from '../support/content.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

/** Number of polls. Each answer has more than 512 KiB. */
const WATCHES = 500;

it('watches of a client that does not read take little memory and lose no change unnoticed', async () => {
  const cluster = await VirtualCluster.start(1);
  onTestFinished(() => cluster.close());
  const value = 'x'.repeat(100_000);
  for (let at = 0; at < 20; at++) await put(cluster.client, `key ${at}`, value);

  const { components } = world.process();
  const connect = vi.spyOn(components.sockets, 'connect');
  const rpc = await cluster.connect(1, components);
  const socket: Socket = connect.mock.results[0]!.value;
  const { watches } = cluster.node(1).internals.consensus!;
  const poll = vi.spyOn(watches, 'poll');
  const before = process.memoryUsage();
  socket.pause();
  const { control, raw } = watchRequest({ gte: EMPTY_BYTES, lt: undefined }, 0, 30_000);
  const answers = Array.from({ length: WATCHES }, () =>
    rpc.request(control, raw).then(
      (reply) => reply.raw.length,
      (thrown: unknown) => thrown,
    ),
  );
  await world.until('answers that wait to be read', () => {
    return poll.mock.calls.length > 0 && watches.size === 0;
  });
  const after = process.memoryUsage();
  expect(after.arrayBuffers - before.arrayBuffers).toBeLessThan(100 * 1024 ** 2);
  socket.resume();
  const ended = await Promise.all(answers);
  const isWhole = (one: unknown) => typeof one === 'number' && one > 500_000;
  const isRefused = (one: unknown) => isDleError(one, 'DLE_OVERLOADED') && one.retryable;
  expect(ended.filter(isWhole).length).toBeGreaterThan(0);
  expect(ended.filter((one) => !isWhole(one) && !isRefused(one))).toEqual([]);
});
