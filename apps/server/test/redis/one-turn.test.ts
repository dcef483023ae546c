import type { Clock } from '@dle/common';
import { overrideVfs, withFlush } from '@dle/storage/test-support';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

it('a leader begins to flush a lone write at the end of the turn in which it arrives', async () => {
  /** How many deferred callbacks lie between an event and the code that runs now. */
  let turns = 0;
  const flushes: number[] = [];
  const adminToken = 'a-token-of-at-least-thirty-two-characters';
  const { cluster, redis } = await startRedisCluster(3, { adminToken }, (nodes, id) => {
    if (id !== 1) return nodes.startNode(id);
    const own = (): Clock => nodes.processOf(id).components.clock;
    const clock: Clock = {
      now: () => own().now(),
      setTimer: (callback, delayMs) => own().setTimer(callback, delayMs),
      defer: (callback) => {
        const next = turns + 1;
        own().defer(() => {
          turns = next;
          callback();
          turns = 0;
        });
      },
    };
    const vfs = overrideVfs(nodes.disks[0]!.vfs, {}, (file) =>
      withFlush(file, () => {
        flushes.push(turns);
        return file.datasync();
      }),
    );
    return nodes.startNode(id, {}, { clock, vfs });
  });
  await using client = cluster.newClient({ token: adminToken });
  const writes = {
    put: () => client.put('key', 'value'),
    set: () => redis.set('text', 'value', 'EX', 60),
    hset: () => redis.hset('hash', 'field', world.now),
  };
  for (const [name, write] of Object.entries(writes)) {
    // The first write opens a connection or a session.
    await write();
    await world.sleep(20);
    flushes.length = 0;
    await write();
    expect(flushes, name).toEqual([1]);
  }
});
