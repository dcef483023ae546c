// @module-tag long

import { limitedBandwidth } from '@dle/virtual';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { RawConnection } from '../redis/raw-connection.js';
import { startHarmedCluster } from './harms.js';

onVirtualTime();

/** More than the workers can pop during a test. */
const JOBS = Array.from({ length: 2_000 }, (_, at) => `job ${at}`);
const VALUE = new Uint8Array(10_000);
const BYTES_PER_MS = 400;

/**
 * Hands over while writers keep a backlog of `backlogMs` at the leader, node 1. Checks that no
 * job is lost or repeated, and that the lock is kept. Returns what else has happened.
 */
async function underBacklog(backlogMs: number, how: 'transfer' | 'stop', isSudden = false) {
  const options = { redisRedeliver: ['jobs'], automaticTransfers: false };
  const { cluster } = await startHarmedCluster(3, () => options);
  const redis = await RawConnection.open(2);
  await redis.send(['RPUSH', 'jobs', ...JOBS]);
  await using holder = cluster.newClient();
  const lock = await holder.lock('lock', { session: await holder.session({ ttlMs: 5_000 }) });
  const { term } = cluster.node(1).status();
  Object.assign(world.network, { plan: { ...world.network.plan, windowBytes: 32_768 } });
  world.network.holdRules.add(limitedBandwidth(world, [1, 2, 3], BYTES_PER_MS));
  const count = (backlogMs * BYTES_PER_MS) / (2 * VALUE.length);
  const startMs = 8_000 + backlogMs;
  let isOver = false;
  let refusal: unknown;
  const popped: unknown[] = [];
  const failures: unknown[] = [];
  const write = async (at: number): Promise<void> => {
    await using client = cluster.newClient();
    // The first answer tells the client where the leader is.
    await client.put(`key ${at}`, 'small');
    for (
      await world.sleep(isSudden ? startMs - 1_000 : (4_000 * at) / count);
      !isOver;
      await world.sleep(at % 50)
    ) {
      await client
        .put(`key ${at}`, VALUE, { timeoutMs: 30_000 })
        .catch((error: unknown) => failures.push(error));
    }
  };
  const pop = async (id: number): Promise<void> => {
    const worker = await RawConnection.open(id);
    for (; !isOver; await world.sleep(30)) {
      const reply = await worker.send('LPOP jobs');
      (JOBS.includes(reply as string) ? popped : failures).push(reply);
    }
  };
  const operate = async (): Promise<void> => {
    await world.sleep(startMs);
    if (how === 'stop') await cluster.stopNode(1);
    if (how === 'transfer') {
      await cluster.client.transferLeadership(2).catch((error: unknown) => {
        refusal = error;
      });
    }
    await world.sleep(4_000 + backlogMs);
    isOver = true;
  };
  const writers = Array.from({ length: count }, (_, at) => write(at));
  const workers = (how === 'stop' ? [2, 3] : [1, 2, 3]).map(pop);
  await Promise.all([operate(), ...writers, ...workers]);
  await world.sleep(7_000 + backlogMs);
  const left = (await redis.send('LRANGE jobs 0 -1')) as string[];
  expect([...popped, ...left].sort()).toEqual(JOBS.toSorted());
  expect(lock.signal.aborted).toBe(false);
  const hasMoved = (await cluster.leader()) !== 1;
  return { failures, refusal, hasMoved, elections: cluster.node(2).status().term - term };
}

// The promise ends at a backlog of three seconds.
for (const [how, backlogMs, tags] of [
  ['transfer', 2_000, ['release']],
  ['transfer', 3_000, []],
  ['stop', 3_000, []],
  ['stop', 5_000, ['release']],
] as const) {
  const title = `a ${how} with a backlog of ${backlogMs} ms fails no call, repeats no pop and costs no lock`;
  it(title, { tags: [...tags] }, async () => {
    expect(await underBacklog(backlogMs, how)).toEqual({
      failures: [],
      hasMoved: true,
      elections: 1,
    });
  });
}

const REFUSED = {
  refusal: { code: 'DLE_TRANSFER_FAILED', message: expect.stringContaining('reduce the load') },
  hasMoved: false,
  elections: 0,
};

for (const kind of ['lasting', 'sudden']) {
  const tags = kind === 'sudden' ? ['release'] : [];
  it(`a transfer with a ${kind} backlog of 5 s is refused, and disturbs nothing`, {
    tags,
  }, async () => {
    expect(await underBacklog(5_000, 'transfer', kind === 'sudden')).toMatchObject({
      ...REFUSED,
      failures: [],
    });
  });
}

// A write waits at most ten seconds for its commit, so some fail here even without a handover.
it.each([
  ['transfer', REFUSED],
  ['stop', { hasMoved: true, elections: 1 }],
] as const)(
  'a %s with a backlog of 10 s repeats no pop and costs no lock',
  { tags: 'release' },
  async (how, result) => {
    expect(await underBacklog(10_000, how)).toMatchObject(result);
  },
);
