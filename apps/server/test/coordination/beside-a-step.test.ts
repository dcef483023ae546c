// @module-tag long

import type { Client } from '@dle/client';
import { keepAliveRequest } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startRedisCluster } from '../redis/redis-cluster.js';
import { endpointOf, type VirtualCluster } from '../support/virtual-cluster.js';

const LONG = { tags: 'long' };

onVirtualTime();

const STEP_MS = 9_000;
const TTL_MS = 5_000;

/** Node 1 leads. */
async function start(size = 3, options = {}): Promise<VirtualCluster> {
  const { cluster } = await startRedisCluster(size, options);
  await world.sleep(1_000);
  return cluster;
}

function clientOf(cluster: VirtualCluster, ids: readonly number[], process = world.process()) {
  return cluster.newClient({ endpoints: ids.map(endpointOf) }, process);
}

async function holdLock(client: Client) {
  const session = await client.session({ ttlMs: TTL_MS });
  return { session, lock: await client.lock('lock', { session }) };
}

const ALL = ['all addresses', 3, [1, 2, 3]] as const;
const LEADER = ['the address of the leader', 3, [1]] as const;
const FOLLOWER = ['the address of a follower', 3, [2]] as const;
const OF_FIVE = ['the address of the leader of five', 5, [1]] as const;

describe.each([
  [...ALL, ['connected', 'new']],
  [...LEADER, ['new']],
  [...FOLLOWER, ['new']],
  [...OF_FIVE, ['connected']],
  ['the only node', 1, [1], ['connected', 'new']],
] as const)('a client with %s', (_, size, ids, kinds) => {
  it.each(kinds)('that is %s waits for a step', async (kind) => {
    const cluster = await start(size);
    await using client = clientOf(cluster, ids);
    const { index } = await (kind === 'new' ? cluster.client : client).put('old', 'value');
    const over = cluster.step(1, STEP_MS);
    const callAll = (key: string) => [
      client.put(key, 'value'),
      client.put(`large ${key}`, new Uint8Array(2 ** 20)),
      client.get('old'),
      client.get('old', { level: 'follower' }),
      client.increment('n'),
      client.lock(`lock ${key}`).then((lock) => lock.release()),
    ];
    const watched = client.watch({ key: 'first' }, { after: index }).next();
    const early = Promise.all(callAll('first'));
    await world.sleep(3_000);
    await Promise.all([over, early, watched, ...callAll('second')]);
    expect((await client.increment('n')).value).toBe(3);
  });
});

// After 1,400 ms, a keep-alive is nearly due.
describe.each([
  [...ALL, 0],
  [...LEADER, 1_400],
  [...FOLLOWER, 1_400],
  [...OF_FIVE, 0],
] as const)('a client with %s', (_, size, ids, ms) => {
  it(`keeps its lock through steps that begin after ${ms} ms`, async () => {
    const cluster = await start(size);
    await using client = clientOf(cluster, ids);
    const { lock } = await holdLock(client);
    await world.sleep(ms);
    const steps = ids.length > 1 ? 6 : 3;
    for (let step = 0; step < steps; step++)
      await cluster.step(1, STEP_MS).then(() => world.sleep(0));
    await world.sleep(2 * TTL_MS);
    expect(lock.signal.aborted).toBe(false);
    await expect(cluster.client.lock('lock', { timeoutMs: 0 })).rejects.toThrow();
  });
});

describe.each([LEADER, FOLLOWER])('a client with %s', (_, size, ids) => {
  it('waits for a step of a minute if its timeout allows it', LONG, async () => {
    const cluster = await start(size, { stepTimeoutMs: 60_000 });
    await using client = clientOf(cluster, ids);
    await client.put('old', 'value');
    await Promise.all([cluster.step(1, 60_000), client.put('key', 'value', { timeoutMs: 70_000 })]);
  });
});

describe.each([
  ['kill', ['locks', 'sessions']],
  ['hang', ['locks']],
  ['partition', ['sessions']],
  ['stop', ['locks']],
  ['transfer', ['sessions']],
] as const)('after a %s of the leader', (fault, kinds) => {
  it.each(kinds)('the first step of the next one costs no %s', LONG, async (kind) => {
    const cluster = await start();
    const signals: AbortSignal[] = [];
    // The keep-alives of these clients are due at all moments of the change.
    for (; signals.length < 16; await world.sleep(70)) {
      const client = clientOf(cluster, [[1, 2, 3], [2], [1, 2, 3], [3]][signals.length % 4]!);
      onTestFinished(() => client.close());
      const session = await client.session({ ttlMs: TTL_MS });
      const held = kind === 'locks' ? await client.lock(`${signals.length}`, { session }) : session;
      signals.push(held.signal);
    }
    if (fault === 'kill') cluster.killNode(1);
    else if (fault === 'hang') cluster.processOf(1).pause(2 * STEP_MS);
    else if (fault === 'partition') cluster.partition(1);
    else if (fault === 'stop') void cluster.stopNode(1);
    else cluster.node(1).internals.consensus!.raft.transfer(2, () => {});
    await world.until('the step', () => {
      const next = [2, 3].find((id) => cluster.node(id).internals.consensus!.coordinator.isLeading);
      if (next !== undefined) void cluster.step(next, STEP_MS);
      return next;
    });
    await world.sleep(STEP_MS + 2 * TTL_MS);
    expect(signals.filter(({ aborted }) => aborted)).toHaveLength(0);
  });
});

it('a write waits for a follower that is busy', LONG, async () => {
  const cluster = await start();
  // It never learns the address of the leader.
  await using client = clientOf(cluster, [2, 3]);
  await client.get('old', { level: 'stale' });
  await world.sleep(5_000);
  const over = [cluster.step(2, STEP_MS), cluster.step(3, 3_000)];
  await Promise.all([...over, client.put('key', 'value')]);
});

it('a client leaves a leader that freezes in a step', LONG, async () => {
  const cluster = await start();
  await using client = clientOf(cluster, [1, 2, 3]);
  const { lock } = await holdLock(client);
  void cluster.step(1, STEP_MS);
  const counted = client.increment('n', 1, { timeoutMs: 20_000 });
  await world.sleep(4_000);
  cluster.processOf(1).pause(20_000);
  const since = world.now;
  expect((await counted).value).toBe(1);
  expect(world.now - since).toBeLessThan(2_500);
  await world.sleep(25_000);
  expect(lock.signal.aborted).toBe(false);
});

it('steady steps do not keep the lock of a dead client', LONG, async () => {
  const cluster = await start();
  const process = world.process();
  await holdLock(clientOf(cluster, [1, 2, 3], process));
  process.kill();
  let isTaken = false;
  void cluster.client.lock('lock').then(
    () => (isTaken = true),
    () => {},
  );
  for (let step = 0; step < 10; step++) await cluster.step(1, 3_000).then(() => world.sleep(20));
  expect(isTaken).toBe(true);
});

describe('the thread of a busy leader', LONG, () => {
  /** Returns a function that sends a keep-alive of a new session to node 2. */
  async function openSession(cluster: VirtualCluster) {
    const process = world.process();
    const session = await clientOf(cluster, [1], process).session({ ttlMs: TTL_MS });
    process.kill();
    const rpc = await cluster.connect(2);
    const { control, raw } = keepAliveRequest(session.id);
    return () => rpc.request(control, raw, { timeoutMs: 3_000 });
  }

  it('renews no session that has ended', async () => {
    const cluster = await start();
    const keepAlive = await openSession(cluster);
    await world.sleep(TTL_MS + 2_000);
    const over = cluster.step(1, STEP_MS);
    await world.sleep(500);
    await expect(keepAlive()).rejects.toMatchObject({ code: 'DLE_UNAVAILABLE' });
    await over;
  });

  it('renews no session without a majority, which may have another leader', async () => {
    const cluster = await start(5);
    const keepAlive = await openSession(cluster);
    const over = cluster.step(1, STEP_MS);
    await world.sleep(500);
    expect((await keepAlive()).control).toEqual({ busy: true });
    world.network.links.split([1, 2], [3, 4, 5]);
    onTestFinished(() => cluster.heal());
    await expect(keepAlive()).rejects.toMatchObject({ code: 'DLE_UNAVAILABLE' });
    await over;
  });
});
