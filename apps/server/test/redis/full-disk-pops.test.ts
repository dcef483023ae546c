// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { RawConnection } from './raw-connection.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

it.for([
  { count: 200, bytes: 500, redisAtMostOnce: ['jobs'] },
  { count: 200, bytes: 500, redisAtMostOnce: [] },
  // These pops free next to nothing, so the space of their own entries must be used again.
  // Together, their entries are larger than two segments.
  { count: 1_000, bytes: 20, redisAtMostOnce: [] },
  { count: 10, bytes: 25_000, redisAtMostOnce: [] },
])(
  '$count pops of $bytes bytes stall no cluster with full disks, at most once $redisAtMostOnce',
  async (given) => {
    const { count, bytes, redisAtMostOnce } = given;
    const { cluster, redis } = await startRedisCluster(3, {
      segmentSize: 2 ** 18,
      redisAtMostOnce,
    });
    const [job, value] = ['j'.repeat(bytes), 'v'.repeat(25_000)];
    for (let left = count; left > 0; left -= 600)
      await redis.rpush('jobs', ...Array<string>(Math.min(left, 600)).fill(job));
    // Only a store of several segments has a reserve.
    for (let at = 0; at < 40; at++) await redis.set(`value${at}`, value);
    for (const { vfs } of cluster.disks) vfs.capacityBytes = vfs.usedBytes;
    // The leadership moves on until all nodes have found their disks full.
    for (let at = 0; at < 15; at++, await world.sleep(500))
      await (await RawConnection.open(1)).send(`SET filler${at} ${value}`);
    const worker = await RawConnection.open(await cluster.leader());
    expect(await worker.send(`SET filler ${value}`)).toMatch(/^-OOM/);
    let taken = 0;
    for (let refusals = 0; taken < count && refusals < 20;) {
      const reply = await worker.send('RPOP jobs');
      if (reply === job) [taken, refusals] = [taken + 1, 0];
      else {
        expect(reply).toMatch(/^-OOM/);
        refusals++;
        await world.sleep(1_000);
      }
    }
    expect(taken).toBe(count);
    // A member that needs a snapshot would have to give up its data to make room for it.
    const logged = [1, 2, 3].flatMap((id) => cluster.logOf(id).map(({ message }) => message));
    expect(logged.filter((message) => message.includes('snapshot'))).toEqual([]);
    expect(await worker.send('DEL value0')).toBe(1);
  },
);
