import { type Client, json, type Lock } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { beforeEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = await VirtualCluster.start(1, { heartbeatIntervalMs: 100 });
});

/** Returns a client whose process freezes for `ms`. The caller continues before any of its timers. */
function freezable() {
  const process = world.process();
  const freeze = async (ms: number): Promise<void> => {
    process.pause();
    await world.sleep(ms);
    process.resume();
  };
  return { client: cluster.newClient({}, process), freeze };
}

const CALLS: Record<string, (client: Client) => Promise<unknown>> = {
  increment: (client) => client.increment('n'),
  put: (client) => client.put('key', 'value'),
  del: (client) => client.del('key'),
  update: (client) => client.update('key', () => 'value'),
  txn: (client) => client.txn({ do: [{ append: 'log/', value: 'line' }] }),
  lock: async (client) => (await client.lock('lock')).release(),
  add: (client) => client.queue('jobs', json()).add('job'),
};

it.each(Object.keys(CALLS))('%s succeeds as the first call after a freeze', async (name) => {
  const { client, freeze } = freezable();
  const call = () => CALLS[name]!(client);
  await call();
  for (const ms of [25_000, 29_600, 37_000]) {
    await freeze(ms);
    // The timers of the client then run while the call is on its way.
    cluster.processOf(1).pause(200);
    await call();
  }
  if (name === 'increment') expect(String(await client.get('n'))).toBe('4');
});

it('a call in a session that has expired during a freeze says that it had no effect', async () => {
  const { client, freeze } = freezable();
  const session = await client.session({ ttlMs: 5_000 });
  await freeze(6_000);
  cluster.processOf(1).pause(200);
  await expect(client.put('key', 'value', { session })).rejects.toMatchObject({
    code: 'DLE_SESSION_ENDED',
    effect: 'none',
  });
});

it.each([3_000, 4_800, 7_000])('a session that took %i ms to open stays alive', async (ms) => {
  const { client, freeze } = freezable();
  await client.put('connected', 'yes');
  const leader = cluster.node(await cluster.leader());
  const { lastIndex } = leader.status();
  const opening = client.session({ ttlMs: 5_000 });
  await world.until('the request', () => leader.status().lastIndex > lastIndex);
  await freeze(ms);
  const session = await opening;
  await client.put('owned', 'value', { session });
  await world.sleep(10_000);
  expect(session.signal.aborted).toBe(false);
  expect(await client.get('owned')).toBeDefined();
});

it.each([
  ['at once', () => {}],
  ['after its timers', () => world.sleep(1_000)],
  ['after its own release', (lock: Lock) => lock.release()],
])('withLock does not succeed if another had the lock, and its work ends %s', async (_, end) => {
  const { client, freeze } = freezable();
  const session = await client.session({ ttlMs: 5_000 });
  const work = async (lock: Lock): Promise<void> => {
    await Promise.all([freeze(8_000), cluster.client.withLock('lock', async () => {})]);
    await end(lock);
  };
  await expect(client.withLock('lock', work, { session })).rejects.toMatchObject({
    code: 'DLE_LOCK_LOST',
    effect: 'unknown',
  });
});

it('withLock succeeds after a short freeze, and if its work releases the lock', async () => {
  const { client, freeze } = freezable();
  const work = async (lock: Lock): Promise<string> => {
    await freeze(8_000);
    await lock.release();
    await freeze(40_000);
    return 'done';
  };
  expect(await client.withLock('lock', work)).toBe('done');
});

it('a client that keeps writing, or has been idle, leaves no old results in the cluster', {
  tags: 'long',
}, async () => {
  const { client } = cluster;
  await client.put('message', 'x'.repeat(200_000));
  await client.txn({ do: [{ get: 'message' }, { del: 'message' }] });
  const { store } = cluster.node(1).internals;
  const largest = async () => Math.max(...(await store.values().all()).map(({ length }) => length));
  expect(await largest()).toBeGreaterThan(200_000);
  for (const ms of [200_000, 200_000, 290_000]) {
    await world.sleep(ms);
    await client.put('key', 'value');
  }
  expect(await largest()).toBeLessThan(1_000);
});
