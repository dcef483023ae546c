// @module-tag long

import { crc32 } from 'node:zlib';
import { DleError } from '@dle/common';
import { putRequest } from '@dle/protocol';
import { addressOf } from '@dle/virtual';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';
import { interceptSteps, type RedisCluster, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const IDS = [1, 2, 3];
const COUNT = 1_500;

/** Runs pops, increments and reads of a group at all nodes during `change`, and counts outside. */
async function expectNoLoss(
  { cluster, connect, redis }: RedisCluster,
  change: () => Promise<void>,
) {
  const all = Array.from({ length: COUNT }, (_, at) => `${at}`);
  const filling = redis.pipeline().rpush('list', ...all);
  for (const one of all) filling.xadd('stream', '*', 'n', one);
  await filling.xgroup('CREATE', 'stream', 'group', 0).exec();
  const got = { popped: [] as string[], increments: 0, entries: 0 };
  const errors = new Set<string>();
  const calls: ((client: Redis) => Promise<unknown>)[] = [
    async (client) => got.popped.push((await client.rpop('list'))!),
    async (client) => got.popped.push((await client.brpop('list', 0))![1]),
    (client) => client.incr('n').then(() => got.increments++),
    (client) =>
      client
        .xreadgroup('GROUP', 'group', 'one', 'COUNT', 1, 'BLOCK', 0, 'STREAMS', 'stream', '>')
        .then(() => got.entries++),
  ];
  // Each command is then in flight for a long time.
  for (const id of IDS) world.network.slowDown(id, 60);
  let isOver = false;
  const work = async (id: number, call: (typeof calls)[number]): Promise<void> => {
    while (!isOver) {
      const client = connect(id).on('error', () => {});
      try {
        while (!isOver) await call(client);
      } catch (thrown) {
        errors.add((thrown as Error).message.replace(/^(LOADING) .*/, '$1'));
        await world.sleep(200);
      }
      client.disconnect();
    }
  };
  const workers = IDS.flatMap((id) => calls.map((call) => work(id, call)));
  await world.until('the first pops', () => got.popped.length > 10);
  await change();
  isOver = true;
  await Promise.all(workers);
  errors.delete('LOADING');
  expect([...errors]).toEqual(['Connection is closed.']);
  const last = connect(await cluster.leader());
  const left = await last.lrange('list', 0, -1);
  expect([...left, ...got.popped].sort()).toEqual(all.sort());
  expect(Number(await last.get('n'))).toBe(got.increments);
  expect(await last.xpending('stream', 'group')).toHaveProperty('0', got.entries);
}

it('a rolling restart loses no element, and runs no command without a reply', async () => {
  const started = await startRedisCluster(3);
  const { cluster } = started;
  await expectNoLoss(started, async () => {
    for (const id of [3, 1, 2]) {
      await cluster.stopNode(id);
      await cluster.startNode(id);
      await world.sleep(800);
    }
  });
});

it.each([1, 2])('the same holds when node %d is removed', async (id) => {
  const started = await startRedisCluster(3);
  await expectNoLoss(started, async () => {
    await started.cluster.client.removeMember(id);
    await world.sleep(1_000);
  });
});

it('a removed node does not retry a command of unknown outcome for long', async () => {
  const { cluster, connect } = await startRedisCluster(3);
  const client = connect(2).on('error', () => {});
  await client.incr('n');
  const spy = interceptSteps((_call, settle) =>
    settle(new DleError('DLE_OUTCOME_UNKNOWN', 'the leader changed', { effect: 'unknown' })),
  );
  const reply = client.incr('n').catch((error: Error) => error.message);
  await world.until('an attempt', () => spy.mock.calls.length > 0);
  await cluster.client.removeMember(2);
  const removedAt = world.clock.now();
  expect(await reply).toContain('DLE_OUTCOME_UNKNOWN');
  expect(world.clock.now() - removedAt).toBeLessThan(4_000);
});

it('a client that goes on sending gets all replies, however late it reads them', async () => {
  const { cluster, connect } = await startRedisCluster(3);
  const socket = world.process().components.sockets.connect({ host: addressOf(2), port: 6_379 });
  let received = '';
  socket.on('data', (chunk) => {
    received += Buffer.from(chunk);
  });
  socket.on('error', () => {});
  socket.pause();
  const closed = new Promise<void>((resolve) => socket.once('close', resolve));
  let stopped: Promise<void> | undefined;
  for (let at = 0; at < 100; at++) {
    if (at === 20) stopped = cluster.stopNode(2);
    socket.write(Buffer.from('INCR n\r\n'));
    await world.sleep(20);
  }
  socket.resume();
  await Promise.all([closed, stopped]);
  expect(received).toMatch(new RegExp(`:${await connect(1).get('n')}\r\n$`));
});

it.each([
  ['a leader without a successor stops', 2, 1, 'stop'],
  ['a follower stops', 3, 2, 'stop'],
  ['a follower is removed', 3, 2, 'remove'],
])('no put has an unknown outcome when %s', async (_name, size, id, how) => {
  const cluster = await VirtualCluster.start(size, { electionTimeoutMs: 2_000 });
  onTestFinished(() => cluster.close());
  await cluster.client.transferLeadership(1);
  // The connection stays with this node, where a client would move to the leader.
  const rpc = await cluster.connect(id);
  const [key, value] = [Buffer.from('key'), Buffer.alloc(0)];
  const { control, raw } = putRequest([{ key, value, checksum: crc32(key) }]);
  for (let host = 1; host <= size; host++) world.network.slowDown(host, 150);
  const unknown: string[] = [];
  let acknowledged = 0;
  let isOver = false;
  const loops = Array.from({ length: 8 }, async (_, loop) => {
    await world.sleep(loop * 37);
    while (!isOver) {
      await rpc.request(control, raw).then(
        () => acknowledged++,
        (error: DleError) => {
          if (error.effect === 'unknown') unknown.push(error.message);
          return world.sleep(10);
        },
      );
    }
  });
  await world.sleep(1_000);
  await (how === 'stop' ? cluster.stopNode(id) : cluster.client.removeMember(id));
  await world.sleep(2_000);
  isOver = true;
  await Promise.all(loops);
  expect(acknowledged).toBeGreaterThan(8);
  expect(unknown).toEqual([]);
});
