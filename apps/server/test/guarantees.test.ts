/** The promises of docs/guarantees.md as a client sees them, each at its worst moment. */
import type { Client } from '@dle/client';
import type { Clock, DleError } from '@dle/common';
import { timeOfDay } from '@dle/common/internal';
import { rounds } from '@dle/common/test-support';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { endpointOf, VirtualCluster } from './support/virtual-cluster.js';

onVirtualTime();

const IDS = [1, 2, 3];
const FRESH_LEVELS = ['linearizable', 'lease', 'follower'] as const;
const SESSION_MS = 5_000;
const DAY_MS = 86_400_000;

let cluster: VirtualCluster;

afterEach(() => cluster.close());

/** Returns the result of a call as text, or the code of its error. */
const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(String, (error: DleError) => error.code);

function clientWithout(id: number): Client {
  return cluster.newClient({ endpoints: IDS.filter((one) => one !== id).map(endpointOf) });
}

/** Runs `work` in loops while `fault` happens several times, with work done between the faults. */
async function during(fault: () => Promise<void>, work: () => Promise<void>): Promise<void> {
  let done = 0;
  let isOver = false;
  const loops = Promise.all(
    Array.from({ length: 8 }, async (_, loop) => {
      await world.sleep(loop);
      for (; !isOver; done++) await work();
    }),
  );
  for (let round = 0; round < Math.min(8, rounds(4)); round++) {
    const goal = done + 20 + round;
    await Promise.race([loops, world.until('progress', () => done >= goal)]);
    await fault();
  }
  isOver = true;
  await loops;
}

const clockOf = (id: number): Clock => cluster.processOf(id).components.clock;

/** Starts three nodes, and replaces parts of their clocks. */
async function startWithClocks(partsOf: (id: number) => Partial<Clock>): Promise<void> {
  cluster = new VirtualCluster(3);
  const start = (id: number) => {
    const clock: Clock = {
      now: () => clockOf(id).now(),
      setTimer: (callback, delayMs) => clockOf(id).setTimer(callback, delayMs),
      defer: (callback) => clockOf(id).defer(callback),
      ...partsOf(id),
    };
    return cluster.startNode(id, {}, { clock });
  };
  await Promise.all(IDS.map(start));
}

async function killLeader(): Promise<void> {
  const leader = await cluster.leader();
  cluster.killNode(leader);
  await cluster.leader();
  await cluster.startNode(leader);
}

it('a power failure of all nodes loses no acknowledged write', async () => {
  cluster = await VirtualCluster.start(3);
  const keys = { acknowledged: [] as string[], unknown: [] as string[] };
  let [count, isWriting, wasCut] = [0, false, false];
  const cutPower = async (): Promise<void> => {
    wasCut = isWriting;
    for (const id of IDS) {
      cluster.disks[id - 1]!.vfs.crash();
      cluster.processOf(id).kill();
    }
    await Promise.all(IDS.map((id) => cluster.startNode(id)));
  };
  await during(cutPower, async () => {
    const key = `${count++}`;
    isWriting = true;
    await cluster.client.put(key, key, { timeoutMs: 300 }).then(
      () => keys.acknowledged.push(key),
      (error: DleError) => error.effect === 'unknown' && keys.unknown.push(key),
    );
    isWriting = false;
  });
  const stored = await Array.fromAsync(cluster.client.range({}), ({ key }) => `${key}`);
  const certain = stored.filter((key) => !keys.unknown.includes(key));
  expect(certain).toEqual(keys.acknowledged.sort());
  expect(wasCut).toBe(true);
});

it('a leader in the minority acknowledges no write and answers only stale reads', async () => {
  cluster = await VirtualCluster.start(3);
  const leader = await cluster.leader();
  const [minority, majority] = [cluster.clientBeside(leader), clientWithout(leader)];
  await minority.put('key', 'old');
  cluster.partition(leader);
  // The node still takes itself for the leader.
  const write = outcomeOf(minority.put('lost', 'value'));
  await majority.put('key', 'new', { exactlyOnce: true });
  for (const level of FRESH_LEVELS) {
    expect(await outcomeOf(minority.get('key', { level, timeoutMs: 1_000 }))).toBe('DLE_TIMEOUT');
  }
  expect(await outcomeOf(minority.get('key', { level: 'stale' }))).toBe('old');
  expect(await write).toBe('DLE_OUTCOME_UNKNOWN');
  cluster.heal();
  expect(await outcomeOf(minority.get('key'))).toBe('new');
  expect(await minority.get('lost')).toBeUndefined();
});

it('a holder that is cut off learns it before the next one gets the lock', async () => {
  cluster = await VirtualCluster.start(3);
  const process = world.process();
  const holder = cluster.newClient({}, process);
  const session = await holder.session({ ttlMs: SESSION_MS });
  const lock = await holder.lock('lock', { session });
  const next = cluster.client.lock('lock');
  world.network.links.split([process.host], IDS);
  await next;
  expect(lock.signal.aborted).toBe(true);
});

it.each(FRESH_LEVELS)('a leader that wakes up returns no old value: %s', async (level) => {
  // The process reads its sockets first. A timer would tell it that it leads no more.
  let lateId: number | undefined;
  await startWithClocks((id) => ({
    setTimer: (callback, delayMs) =>
      clockOf(id).setTimer(() => {
        if (id === lateId) clockOf(id).setTimer(callback, 500);
        else callback();
      }, delayMs),
  }));
  const leader = await cluster.leader();
  const reader = cluster.clientBeside(leader);
  await reader.put('key', 'old');
  // It has a lease, and never hears of the next leader.
  cluster.processOf(leader).pause();
  cluster.partition(leader);
  await clientWithout(leader).put('key', 'new', { exactlyOnce: true });
  const read = outcomeOf(reader.get('key', { level, timeoutMs: 1_000 }));
  await world.sleep(50);
  lateId = leader;
  cluster.processOf(leader).resume();
  await world.sleep(500);
  lateId = undefined;
  expect(await read).toBe('DLE_TIMEOUT');
});

it('a paused holder cannot write after the next one has got the lock', async () => {
  cluster = await VirtualCluster.start(3);
  const process = world.process();
  const holder = cluster.newClient({}, process);
  const session = await holder.session({ ttlMs: SESSION_MS });
  const lock = await holder.lock('lock', { session });
  // The holder has checked its lock and has not sent the write yet.
  const write = outcomeOf(holder.put('key', 'late', { whileHeld: lock, timeoutMs: 60_000 }));
  process.pause();
  const next = await cluster.client.lock('lock');
  expect(next.token).toBeGreaterThan(lock.token);
  process.resume();
  expect(await write).toBe('DLE_LOCK_LOST');
  expect(await cluster.client.get('key')).toBeUndefined();
});

it('a pause of half the time to live ends no session', async () => {
  cluster = await VirtualCluster.start(3);
  const process = world.process();
  const client = cluster.newClient({}, process);
  const session = await client.session({ ttlMs: SESSION_MS });
  await client.put('key', 'value', { session });
  for (const paused of [[process], IDS.map((id) => cluster.processOf(id))]) {
    // The pauses begin at different times after a keep-alive.
    for (let waitMs = 1_000; waitMs < 2_800; waitMs += 300) {
      await world.sleep(waitMs);
      for (const one of paused) one.pause(SESSION_MS / 2);
      await world.sleep(SESSION_MS / 2);
    }
  }
  expect(session.signal.aborted).toBe(false);
  expect(await outcomeOf(cluster.client.get('key'))).toBe('value');
});

it('wrong wall clocks change no time to live and end no lock', async () => {
  let skewMs = 0;
  await startWithClocks((id) => ({ timeOfDay: () => timeOfDay() + id * skewMs }));
  const { client } = cluster;
  const lock = await client.lock('lock');
  await client.put('key', 'value', { ttlMs: 10_000 });
  const began = world.now;
  for (skewMs of [DAY_MS, -DAY_MS]) {
    await world.sleep(1_000);
    await client.transferLeadership();
  }
  cluster.killNode(await cluster.leader());
  await world.until('the end of the key', async () => (await client.get('key')) === undefined);
  expect(world.now - began).toBeGreaterThanOrEqual(10_000);
  expect(world.now - began).toBeLessThan(12_000);
  await client.put('other', 'value', { whileHeld: lock });
});

it('calls take effect once and a watch misses nothing while leaders are killed', async () => {
  cluster = await VirtualCluster.start(3);
  const { client } = cluster;
  const { revision: after } = await client.put('start', '');
  const watched: number[] = [];
  const watcher = cluster.newClient();
  const watching = (async () => {
    for await (const { changes } of watcher.watch({ prefix: 'key/' }, { after })) {
      watched.push(...changes.map(({ revision }) => revision));
    }
  })();
  const calls = [
    () => client.put('key/put', '', { exactlyOnce: true }),
    () => client.increment('key/increment'),
    () => client.update('key/update', () => Uint8Array.of(count % 256)),
    () => client.txn({ do: [{ append: 'key/txn/', value: '' }] }),
  ];
  const written: number[] = [];
  let count = 0;
  await during(killLeader, async () => {
    written.push((await calls[count++ % calls.length]!()).revision);
  });
  written.sort((a, b) => a - b);
  await world.until('the last change', () => watched.at(-1) === written.at(-1));
  await watcher.close();
  await watching;
  // A call that had run twice would be a further change.
  expect(watched).toEqual(written);
});
