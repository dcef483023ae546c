// @module-tag long

import { DleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, vi } from 'vitest';
import { startRedisCluster } from '../redis/redis-cluster.js';

onVirtualTime();

it.each([
  ['entries', 2 ** 30],
  ['a snapshot', 200_000],
])(
  'a follower that needs %s serves reads soon after its full disk is freed',
  async (_, maxLogBytes) => {
    const options = { segmentSize: 65_536, logRetentionBytes: 100_000, maxLogBytes };
    const { cluster, connect, redis } = await startRedisCluster(3, options);
    const { vfs } = cluster.disks[2]!;
    let count = 0;
    const writeFor = async (ms: number): Promise<void> => {
      for (const end = world.now + ms; world.now < end; await world.sleep(200)) {
        await redis.set(`key ${++count % 50}`, `${count}`.padEnd(10_000));
      }
    };
    const isServing = async (): Promise<boolean> => {
      const reader = connect(3).on('error', () => {});
      const reading = reader.get(`key ${count % 50}`).catch(() => {});
      return Number(await Promise.race([reading, world.sleep(100)])) === count;
    };
    await writeFor(5_000);
    vfs.capacityBytes = 0;
    await writeFor(12_000);
    expect(await isServing()).toBe(false);
    vfs.capacityBytes = Number.POSITIVE_INFINITY;
    const freedAt = world.now;
    while (!(await isServing()) && world.now < freedAt + 60_000) await writeFor(1);
    // A leader repeats a refused snapshot after at most 16 election timeouts.
    expect(world.now - freedAt).toBeLessThan(10_000);
  },
);

it('a follower that a full disk has stopped opens its data as soon as the disk is freed', async () => {
  const { cluster, connect, redis } = await startRedisCluster(3);
  const { vfs } = cluster.disks[2]!;
  // A file system that copies on write needs space even to flush what was allocated before.
  const full = () => Promise.reject(new DleError('DLE_DISK_FULL', 'no space left on device'));
  const flush = vi.spyOn(vfs, 'syncDirectory').mockImplementation(full);
  vfs.capacityBytes = vfs.usedBytes;
  await cluster.failLog(3);
  await world.until('a failed node', () => cluster.node(3).status().role === 'failed');
  await redis.set('key', 'new');
  await world.sleep(1_000);
  flush.mockClear();
  await world.sleep(8_000);
  expect(flush).not.toHaveBeenCalled();
  flush.mockRestore();
  vfs.capacityBytes *= 100;
  await world.sleep(2_000);
  expect(await connect(3).get('key')).toBe('new');
});
