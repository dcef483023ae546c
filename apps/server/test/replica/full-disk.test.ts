// @module-tag long

import { type DleError, SeededRandom } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { startRedisCluster } from '../redis/redis-cluster.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

it.each([false, true])(
  'a cluster with full disks accepts deletes, which free space for new writes (exactlyOnce: %s)',
  async (exactlyOnce) => {
    const options = { segmentSize: 16 * 1024, logRetentionBytes: 4_096 };
    cluster = await VirtualCluster.start(1, options);
    const { client } = cluster;
    const value = 'x'.repeat(1_000);
    const KEYS = 100;
    for (let key = 0; key < KEYS; key++) await client.put(`key ${key}`, value);
    const { vfs } = cluster.disks[0]!;
    vfs.capacityBytes = vfs.usedBytes;
    // New keys until the node itself reports a full disk. Compaction may have freed space after a
    // put was refused.
    let more = 0;
    const put = () => client.put(`more ${more++}`, value, { timeoutMs: 300 });
    await world.until('a node that has no room left', async () => {
      const error = await put().then(
        () => undefined,
        (thrown: DleError) => thrown,
      );
      if (error === undefined) return undefined;
      expect(error).toMatchObject({ code: 'DLE_TIMEOUT', cause: { code: 'DLE_DISK_FULL' } });
      return cluster.node(1).status().reason;
    });
    const limits = { exactlyOnce, timeoutMs: 20_000 };
    for (let key = 0; key < KEYS; key++) await client.del(`key ${key}`, limits);
    await client.put('one more', value, { timeoutMs: 20_000 });
    expect(cluster.node(1).status().reason).toBeUndefined();
  },
);

it('a delete gets through behind more refused puts than a session has slots', async () => {
  cluster = await VirtualCluster.start(1, { segmentSize: 64 * 1024 });
  const client = cluster.newClient();
  await client.put('old', 'x'.repeat(5_000));
  const { vfs } = cluster.disks[0]!;
  vfs.capacityBytes = vfs.usedBytes + 1_000;
  await expect(client.put('large', 'x'.repeat(100_000), { timeoutMs: 500 })).rejects.toThrow();
  // Each put has another timeout, and so a request of its own.
  const puts = Array.from({ length: 4_200 }, (_, at) =>
    client.put(`${at}`, '', { timeoutMs: 60_000 + at }).catch(() => {}),
  );
  expect(await client.del('old')).toMatchObject({ existed: true });
  await Promise.all([client.close({ timeoutMs: 0 }), ...puts]);
});

it('a cluster accepts deletes if the disks of the followers become full first', async () => {
  const options = { segmentSize: 16 * 1024, logRetentionBytes: 4_096 };
  cluster = await VirtualCluster.start(3, options);
  const { client } = cluster;
  const value = 'x'.repeat(1_000);
  const KEYS = 100;
  for (let key = 0; key < KEYS; key++) await client.put(`key ${key}`, value);
  await cluster.converged();
  const leader = await cluster.leader();
  for (const [at, { vfs }] of cluster.disks.entries()) {
    vfs.capacityBytes = vfs.usedBytes + (at + 1 === leader ? 256 * 1024 : 0);
  }
  // More data than the followers can store, while the leader has enough space.
  const puts = Array.from({ length: KEYS }, (_, at) =>
    client.put(`more ${at}`, value, { timeoutMs: 500 }),
  );
  await Promise.allSettled(puts);
  const refusal = await world.until('puts that are refused', () =>
    client.put('one more', value, { timeoutMs: 500 }).then(
      () => undefined,
      // A leader with more data than the others can store gives up its leadership.
      (error: DleError) => (error.code === 'DLE_OUTCOME_UNKNOWN' ? undefined : error),
    ),
  );
  expect(refusal).toMatchObject({ code: 'DLE_TIMEOUT', cause: { code: 'DLE_DISK_FULL' } });
  for (let key = 0; key < KEYS; key++) {
    const del = () => client.del(`key ${key}`, { timeoutMs: 20_000 });
    await del().catch((error: DleError) => {
      expect(error.code).toBe('DLE_OUTCOME_UNKNOWN');
      return del();
    });
  }
  await client.put('one more', value, { timeoutMs: 20_000 });
  await cluster.converged();
});

it('a transaction waits on if the disk refuses the write that has met its condition', async () => {
  cluster = await VirtualCluster.start(1, { segmentSize: 16 * 1024 });
  const [waiter, writer] = [cluster.client, cluster.newClient()];
  await writer.increment('count');
  const began = world.now;
  const take = { if: [{ key: 'key', exists: true }], do: [{ del: 'key' }] } as const;
  const taken = waiter.txn(take, { waitMs: 3_000 });
  await world.sleep(100);
  const { vfs } = cluster.disks[0]!;
  vfs.capacityBytes = vfs.usedBytes;
  const put = writer.txn({ do: [{ put: 'key', value: 'x'.repeat(100_000) }] }, { timeoutMs: 50 });
  await expect(put).rejects.toThrow();
  await world.sleep(100);
  vfs.capacityBytes = Number.POSITIVE_INFINITY;
  expect(await taken).toMatchObject({ succeeded: false });
  expect(world.now - began).toBeGreaterThanOrEqual(3_000);
});

const random = new SeededRandom(1);
const letter = (): string => String.fromCharCode(97 + (random.nextUint32() % 26));
/** Compaction shortens it by a fifth. */
const LARGE = Array.from({ length: 40_000 }, letter).join('').padEnd(50_000, 'x');
const SMALL_FILES = { segmentSize: 256 * 1024, logRetentionBytes: 4_096 };

/** Puts keys until `id` reports a full disk. */
async function fillUp(id: number): Promise<void> {
  let [count, refusals] = [0, 0];
  while (refusals < 3 || !cluster.node(id).status().reason?.includes('disk')) {
    const put = cluster.client.put(`more ${count++}`, LARGE, { timeoutMs: 2_000 });
    refusals = await put.then(
      () => 0,
      () => refusals + 1,
    );
  }
}

async function drain(parts: AsyncIterator<unknown>): Promise<void> {
  while ((await parts.next()).done !== true);
}

it.each(['backup', 'range', 'large Redis reply'])(
  'a %s gives way once it keeps deleted files on a full disk, and not before',
  async (kind) => {
    const started = await startRedisCluster(1, SMALL_FILES);
    cluster = started.cluster;
    const { redis } = started;
    const { client } = cluster;
    const { store } = cluster.node(1).internals;
    const write = async (count: number): Promise<void> => {
      await redis.del('list');
      for (let at = 0; at < count; at++) {
        if (kind === 'large Redis reply') await redis.rpush('list', LARGE);
        else await redis.set(`key${at}`, LARGE, 'EX', 20);
      }
      await redis.expire('list', 20);
    };
    /** Begins the read, and returns the function that finishes it. */
    const begin = async (): Promise<() => Promise<unknown>> => {
      if (kind === 'large Redis reply') {
        const slow = started.connect(1);
        await slow.ping();
        slow.stream.pause();
        const reply = slow.lrange('list', 0, -1);
        await world.sleep(100);
        return () => {
          slow.stream.resume();
          return reply;
        };
      }
      const parts = (kind === 'backup' ? client.backup() : client.range({}))[
        Symbol.asyncIterator
      ]();
      await parts.next();
      return () => drain(parts);
    };
    await write(120);
    const withSpace = await begin();
    await write(120);
    await world.sleep(3_000);
    expect(store.stats().snapshots.pinnedBytes).toBeGreaterThan(0);
    await withSpace();
    await world.sleep(1_000);

    const { vfs } = cluster.disks[0]!;
    vfs.capacityBytes = vfs.usedBytes;
    await fillUp(1);
    const [keepingNothing, keeping] = [await begin(), await begin()];
    await world.sleep(3_000);
    expect(cluster.node(1).status().reason).toMatch(new RegExp(`open reads .${kind}.*: 2`));
    await keepingNothing();
    await world.sleep(20_000);
    await write(60);
    await expect(keeping()).rejects.toThrow(/the disk of the node is full|Connection is closed/);
  },
);

it('a member that cannot catch up does not keep the disk of the leader full', {
  tags: 'long',
}, async () => {
  cluster = await VirtualCluster.start(3, SMALL_FILES);
  const { client } = cluster;
  for (let at = 0; at < 20; at++) await client.put(`key ${at}`, LARGE);
  await cluster.converged();
  const leader = await cluster.leader();
  for (const [at, { vfs }] of cluster.disks.entries()) {
    vfs.capacityBytes = vfs.usedBytes + (at === leader % 3 ? 0 : 60 * LARGE.length);
  }
  await fillUp(leader);
  for (let at = 0; at < 60; at++) await client.del(`more ${at}`, { timeoutMs: 20_000 });
  for (let at = 0; at < 30; at++) await client.put(`new ${at}`, LARGE, { timeoutMs: 20_000 });
});
