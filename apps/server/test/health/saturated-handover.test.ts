// @module-tag long

import { limitedBandwidth } from '@dle/virtual';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { RawConnection } from '../redis/raw-connection.js';
import { startHarmedCluster } from './harms.js';

onVirtualTime();

const JOBS = Array.from({ length: 1_000 }, (_, at) => `job ${at}`);
const VALUE = new Uint8Array(10_000);

/** The 50 writers keep a backlog of 2 or of 2.5 seconds at the leader. */
it.each([
  ['transfer', 500],
  ['transfer', 400],
  ['stop', 400],
])('a %s at %i kB/s fails no call, repeats no pop and costs no lock', async (how, bytesPerMs) => {
  const options = { redisRedeliver: ['jobs'], automaticTransfers: false };
  const { cluster } = await startHarmedCluster(3, () => options);
  const redis = await RawConnection.open(2);
  await redis.send(['RPUSH', 'jobs', ...JOBS]);
  await using holder = cluster.newClient();
  const lock = await holder.lock('lock', { session: await holder.session({ ttlMs: 5_000 }) });
  const { term } = cluster.node(1).status();
  Object.assign(world.network, { plan: { ...world.network.plan, windowBytes: 32_768 } });
  world.network.holdRules.add(limitedBandwidth(world, [1, 2, 3], bytesPerMs));
  let isOver = false;
  const popped: unknown[] = [];
  const write = async (at: number): Promise<void> => {
    await using client = cluster.newClient();
    // The first answer tells the client where the leader is.
    await client.put(`key ${at}`, 'small');
    for (await world.sleep(80 * at); !isOver; await world.sleep(at)) {
      await client.put(`key ${at}`, VALUE, { timeoutMs: 20_000 });
    }
  };
  const pop = async (id: number): Promise<void> => {
    const worker = await RawConnection.open(id);
    for (; !isOver; await world.sleep(30)) popped.push(await worker.send('LPOP jobs'));
  };
  const operate = async (): Promise<void> => {
    await world.sleep(8_000);
    await (how === 'stop' ? cluster.stopNode(1) : cluster.client.transferLeadership(2));
    await world.sleep(4_000);
    isOver = true;
  };
  const writers = Array.from({ length: 50 }, (_, at) => write(at));
  const workers = (how === 'stop' ? [2, 3] : [1, 2, 3]).map(pop);
  await Promise.all([operate(), ...writers, ...workers]);
  await world.sleep(7_000);
  const left = (await redis.send('LRANGE jobs 0 -1')) as string[];
  expect([...popped, ...left].sort()).toEqual(JOBS.toSorted());
  expect(lock.signal.aborted).toBe(false);
  expect(await cluster.leader()).not.toBe(1);
  expect(cluster.node(2).status().term).toBe(term + 1);
});
