// @module-tag long

import type { Client } from '@dle/client';
import { SeededRandom } from '@dle/common';
import { rounds } from '@dle/common/test-support';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = await VirtualCluster.start(3);
});

afterEach(() => cluster.close());

const newClient = (): Client => cluster.newClient();

/** Runs `work` in a loop in `count` concurrent tasks while leaders are replaced. */
async function duringChanges(count: number, work: (task: number) => Promise<void>): Promise<void> {
  let isOver = false;
  const tasks = Array.from({ length: count }, async (_, task) => {
    while (!isOver) await work(task);
  });
  const all = Promise.all(tasks);
  const changes = async (): Promise<void> => {
    for (let round = 0; round < rounds(3); round++) {
      const leader = await cluster.leader();
      await world.sleep(30);
      // A leader that stops hands over. One that is killed leaves outcomes unknown.
      if (round % 2 === 0) await cluster.stopNode(leader);
      else cluster.killNode(leader);
      await cluster.leader();
      await cluster.startNode(leader);
    }
  };
  await Promise.race([changes(), all]);
  isOver = true;
  await all;
}

it('each increment counts once while leaders change', async () => {
  const client = newClient();
  let acknowledged = 0;
  await duringChanges(32, async () => {
    await client.increment('n');
    acknowledged++;
  });
  expect(Number(Buffer.from((await client.get('n'))!))).toBe(acknowledged);
});

it('concurrent updates of one key lose nothing', async () => {
  const clients = [newClient(), newClient(), newClient()];
  let acknowledged = 0;
  await duringChanges(clients.length, async (task) => {
    await clients[task]!.update('list', (value) =>
      Buffer.concat([value ?? Buffer.of(), Buffer.of(1)]),
    );
    acknowledged++;
  });
  expect(await clients[0]!.get('list')).toHaveLength(acknowledged);
});

it('a lock has one holder at a time, and its fencing token rises', async () => {
  const clients = [newClient(), newClient(), newClient()];
  let holders = 0;
  let token = 0;
  await duringChanges(6, async (task) => {
    const client = clients[task % clients.length]!;
    await client.withLock('lock', async (lock) => {
      expect([++holders, lock.token > token]).toEqual([1, true]);
      token = lock.token;
      await client.put('guarded', String(token), { whileHeld: lock, exactlyOnce: true });
      holders--;
    });
  });
  expect(token).toBeGreaterThan(0);
});

it('a lock is free after its call was aborted at any moment', async () => {
  const clients = [newClient(), newClient()];
  const random = new SeededRandom(1);
  for (const client of clients) await client.lock('first').then((lock) => lock.release());
  const calls = Array.from({ length: rounds(200) }, async (_, number) => {
    const signal = abortAfter(random.nextUint32() % 40);
    const client = clients[number % clients.length]!;
    await client
      .lock(`given-up/${number % 7}`, { signal })
      .then((lock) => lock.release())
      .catch((error: unknown) => expect(error).toMatchObject({ code: 'DLE_ABORTED' }));
  });
  await Promise.all(calls);
  for (let number = 0; number < 7; number++) {
    await using lock = await newClient().lock(`given-up/${number}`, { timeoutMs: 5_000 });
    expect(lock.signal.aborted).toBe(false);
  }
});

function abortAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  world.clock.setTimer(() => controller.abort(), ms);
  return controller.signal;
}

it('a second process that uses the same session is refused', async () => {
  const [client, copy] = [newClient(), newClient()];
  const session = await client.session();
  const copied = await copy.session();
  // A restored virtual machine has the same session id and the same slots.
  Object.assign(copied, { id: (session as unknown as { id: Uint8Array }).id });
  await client.put('mine', '1', { session });
  const put = copy.put('mine', '2', { session: copied });
  await expect(put).rejects.toThrow(/two processes|another client/);
  expect(Buffer.from((await client.get('mine'))!).toString()).toBe('1');
});
