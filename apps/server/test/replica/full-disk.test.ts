import type { DleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

it('a cluster with full disks accepts deletes, which free space for new writes', async () => {
  const options = { segmentSize: 16 * 1024, logRetentionBytes: 4_096 };
  cluster = await VirtualCluster.start(1, options);
  const { client } = cluster;
  const value = 'x'.repeat(1_000);
  const KEYS = 100;
  for (let key = 0; key < KEYS; key++) await client.put(`key ${key}`, value);
  const { vfs } = cluster.disks[0]!;
  vfs.capacityBytes = vfs.usedBytes;
  // New keys until the node itself reports a full disk. Compaction may have freed space after a put
  // was refused.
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
  for (let key = 0; key < KEYS; key++) await client.del(`key ${key}`, { timeoutMs: 20_000 });
  await client.put('one more', value, { timeoutMs: 20_000 });
  expect(cluster.node(1).status().reason).toBeUndefined();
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
