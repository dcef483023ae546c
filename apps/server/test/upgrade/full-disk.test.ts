import { RaftLog } from '@dle/raft';
import { LogStore } from '@dle/storage';
import { EntryBatchBuilder } from '@dle/storage/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { firstConfiguration } from '../../src/state/records/membership.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const SEGMENT_BYTES = 1024 * 1024;

it.each([1, 3])('full disks of %d nodes do not prevent the raise, nor deletes', async (size) => {
  const cluster = new VirtualCluster(size, { segmentSize: SEGMENT_BYTES });
  onTestFinished(() => cluster.close());
  const options = { replicated: true, segmentSize: SEGMENT_BYTES };
  const stores = await Promise.all(
    cluster.disks.map(({ vfs }, at) =>
      LogStore.open(`/data/node-${at + 1}`, options, { vfs, clock: world.clock }),
    ),
  );
  const members = stores.map(({ log }, at) => {
    return { id: at + 1, instance: log.storeId, address: endpointOf(at + 1) };
  });
  for (const store of stores) {
    await new RaftLog(store).bootstrap(firstConfiguration('c', members, 1));
    // The store takes its reserve of disk space as it grows.
    for (const [at, key] of ['\xffdlec', 'large', 'second', 'third'].entries()) {
      const entry = new EntryBatchBuilder(at + 2, 1);
      entry.put(Buffer.from(key, 'latin1'), Buffer.from(at === 0 ? 'mine' : 'x'.repeat(900_000)));
      entry.endEntry();
      store.reserve(SEGMENT_BYTES, 'ordinary');
      await store.log.whenFlushed(store.log.append(entry.finish()));
      await world.sleep(1_000);
    }
    await store.close();
  }
  for (const { vfs } of cluster.disks) {
    expect(vfs.paths.join()).toContain('/reserve');
    vfs.capacityBytes = vfs.usedBytes;
  }
  await Promise.all(members.map(({ id }) => cluster.startNode(id)));
  const { client } = cluster;
  expect(`${await client.get(Buffer.from('ff646c6663', 'hex'))}`).toBe('mine');
  await expect(client.put('new', new Uint8Array(900_000), { timeoutMs: 1_000 })).rejects.toThrow(
    'DLE_DISK_FULL',
  );
  expect(await client.del('large')).toMatchObject({ existed: true });
});
