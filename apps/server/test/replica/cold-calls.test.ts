// @module-tag long
import type { Lock } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Thresholds, thresholds } from '../../src/base/shared/thresholds.js';
import { ColdWrites } from '../../src/state/writes/cold-writes.js';
import {
  fill,
  KEY_NAMES,
  KEYS,
  MEMBERS,
  numbers,
  READ_MS,
  startColdCluster,
  VALUE,
} from './cold-cluster.js';

onVirtualTime();

it('calls for cold locks hold up no other client, and wait for the disk together', async () => {
  const { cluster, disk, cool, beside } = await startColdCluster();
  const [holder, other] = [cluster.newClient(), cluster.newClient()];
  const locks: Lock[] = [];
  for (const key of KEY_NAMES) {
    locks.push(await holder.lock(`lock ${key}`));
    await holder.put(key, VALUE);
  }
  const calls = {
    tryLock: async () => {
      const tries = await Promise.all(KEY_NAMES.map((key) => other.tryLock(`lock ${key}`)));
      return tries.filter((lock) => lock === undefined).length;
    },
    release: async () => (await Promise.all(locks.map((lock) => lock.release()))).length,
    campaign: async () =>
      (await Promise.all(KEY_NAMES.map((key) => other.campaign(key, 'me')))).length,
  };
  for (const [name, call] of Object.entries(calls)) {
    await cool();
    const { result, ms, warmMs } = await beside(call);
    expect([result, disk.blocked], name).toEqual([KEYS, 0]);
    expect(ms, name).toBeLessThan(12 * READ_MS);
    expect(warmMs, name).toBeLessThan(READ_MS / 2);
  }
});

it.each(['is closed', 'expires'])(
  'a session with cold keys %s beside other clients',
  async (how) => {
    const { cluster, redis, disk, cool, beside } = await startColdCluster();
    const process = world.process();
    const owner = cluster.newClient({}, process);
    const session = await owner.session({ ttlMs: 5_000 });
    for (const key of KEY_NAMES) {
      await owner.put(key, 'owned', { session });
      await owner.put('filler', VALUE + VALUE);
    }
    await cool();
    const expire = async (): Promise<void> => {
      process.kill();
      await world.sleep(5_000 + 12 * READ_MS);
    };
    const { ms, warmMs } = await beside(how === 'expires' ? expire : () => session.close());
    expect([await redis.exists(...KEY_NAMES), disk.blocked]).toEqual([0, 0]);
    expect(ms).toBeLessThan(how === 'expires' ? 10_000 : 12 * READ_MS);
    expect(warmMs).toBeLessThan(READ_MS / 2);
  },
);

it('keep-alives of cold sessions do not stop the thread', async () => {
  const { cluster, disk, cool } = await startColdCluster();
  const sessions = [];
  for (const key of KEY_NAMES.slice(0, 8)) {
    sessions.push(await cluster.client.session({ ttlMs: 10_000 }));
    await cluster.client.put(key, VALUE);
  }
  await cool();
  await world.sleep(12_000);
  expect([disk.blocked, sessions.some(({ signal }) => signal.aborted)]).toEqual([0, false]);
});

it.each([
  { readMs: 5, cold: 'runs too', last: '!' },
  { readMs: READ_MS, cold: 'is dropped', last: 'v' },
])(
  'a write that shares its turn with a cold one runs although its client has left; after $readMs ms, the cold one $cold',
  async ({ readMs, last }) => {
    const { connect, redis, cool, disk } = await startColdCluster();
    const clients = numbers(32).map(() => connect(2));
    const keys = clients.map((_, at) => (at % 2 === 0 ? `key${at * 2}` : `counter${at}`));
    await fill(redis);
    disk.readMs.fill(readMs);
    await cool(...clients);
    await Promise.all(clients.map((client, at) => client.incr(`counter${at}`)));
    for (const [at, client] of clients.entries()) {
      client.append(keys[at]!, '!').catch(() => {});
      client.stream.end();
    }
    await world.sleep(10 * READ_MS);
    const ends = (await redis.mget(keys)).map((value) => value!.at(-1));
    expect(ends).toEqual(keys.map((_, at) => (at % 2 === 0 ? last : '!')));
  },
);

it('a read at a follower that meets a deadline and a cold tree does not stop the thread', async () => {
  const { connect, redis, disk, cool } = await startColdCluster();
  const follower = connect(2);
  await fill(redis);
  await cool(follower);
  await redis.set('brief', 'value', 'EX', 1_000);
  const script = "redis.call('GET', KEYS[1]) return #redis.call('HKEYS', KEYS[2])";
  await redis.script('LOAD', script);
  await world.sleep(11_000);
  disk.blocked = 0;
  expect([await follower.call('EVAL_RO', script, 2, 'brief', 'hash'), disk.blocked]).toEqual([
    MEMBERS,
    0,
  ]);
});

it('a flood of writes for cold keys waits in the queue once enough of them wait for the disk', async () => {
  const { cluster, redis, cool } = await startColdCluster();
  await fill(redis);
  await cool();
  // At most 32 writes may then have left the queue.
  thresholds.batchEntries = 1;
  const { load } = ColdWrites.prototype;
  let most = 0;
  const spy = vi.spyOn(ColdWrites.prototype, 'load').mockImplementation(function (
    this: ColdWrites,
  ) {
    most = Math.max(most, this.count);
    load.call(this);
  });
  onTestFinished(() => {
    Object.assign(thresholds, new Thresholds());
    spy.mockRestore();
  });
  const renew = (key: string) => cluster.client.put(key, 'renewed', { ttlMs: 600_000 });
  await Promise.all([...KEY_NAMES, ...KEY_NAMES].map(renew));
  expect(most).toBe(32);
  expect(await redis.mget(KEY_NAMES)).toEqual(KEY_NAMES.map(() => 'renewed'));
});

it('a backup reads cold records together', async () => {
  const { cluster, redis, disk, cool, beside } = await startColdCluster();
  await fill(redis);
  await cool();
  const { ms } = await beside(async () => {
    for await (const _ of cluster.newClient().backup());
  });
  expect([ms < 10 * READ_MS, disk.blocked]).toEqual([true, 0]);
});

it('a large step loads the old records of all its pieces before it is proposed', async () => {
  const { redis, cool, beside } = await startColdCluster({ pieceBytes: 2_048 });
  const write = (count: number) => redis.mset(numbers(count).flatMap((at) => [`key${at}`, VALUE]));
  await write(KEYS / 2);
  await cool(redis);
  // The last piece has only new keys.
  const { ms, warmMs } = await beside(() => write(KEYS));
  expect([ms >= READ_MS, warmMs < READ_MS / 2]).toEqual([true, true]);
});

it.each([
  { command: 'FLUSHALL', node: 1, expires: false },
  { command: 'FLUSHDB', node: 2, expires: true },
])(
  '$command of many cold keys at node $node is atomic, and holds up no other client',
  { timeout: 120_000 },
  async ({ command, node, expires }) => {
    const { cluster, connect, redis, disk, cool } = await startColdCluster();
    const [reader, flusher] = [connect(1), connect(node)];
    // Together, they are more than the 10,000 keys that a flush lists at once.
    const set = `for at = 1, 6000 do redis.call('SET', at .. ARGV[1], '', unpack(ARGV, 2)) end`;
    for (const part of numbers(2)) {
      await redis.eval(set, 0, `.${part}`, ...(expires ? ['EX', 100_000] : []));
    }
    await cool(reader, flusher);
    const { term } = cluster.node(1).status();
    const { store } = cluster.node(1).internals;
    disk.readMs.splice(0, 3, READ_MS, 5, 5);
    let isDone = false;
    const flushed = flusher.call(command).finally(() => {
      isDone = true;
    });
    const sizes = new Set([0]);
    let warmMs = 0;
    while (!isDone) {
      const began = world.now;
      sizes.add(await reader.dbsize());
      warmMs = Math.max(warmMs, world.now - began);
      // The reader does not pause while entries are on their way.
      for (let ms = 0; ms < 500 && store.log.lastIndex === store.appliedIndex; ms++) {
        await world.sleep(1);
      }
    }
    expect(await flushed).toBe('OK');
    await cluster.converged();
    expect([...sizes]).toEqual([0, 12_001]);
    expect([await redis.dbsize(), disk.blocked]).toEqual([0, 0]);
    expect(cluster.node(1).status().term).toBe(term);
    expect(warmMs).toBeLessThan(READ_MS / 2);
  },
);

it.each([
  { disk: 'reads nothing', readMs: 60_000, goesOn: true, isDegraded: true },
  { disk: 'reads on', readMs: 1_000, goesOn: false, isDegraded: false },
])('a follower that waits to apply is degraded: $isDegraded, if its disk $disk', async (row) => {
  const { cluster, redis, disk, cool } = await startColdCluster();
  const keys = numbers(600).map((at) => `key${at}`);
  await redis.mset(keys.flatMap((key) => [key, VALUE]));
  await cool();
  disk.readMs.splice(0, 3, 0, row.readMs, 0);
  await redis.mset(keys.flatMap((key) => [key, 'new']));
  for (const _ of numbers(16)) {
    if (row.goesOn) await redis.set('warm', 'value');
    await world.sleep(500);
  }
  const [leader, follower] = [cluster.node(1).status(), cluster.node(2).status()];
  expect(follower.applied).toBeLessThan(leader.applied);
  expect(follower.degraded !== undefined).toBe(row.isDegraded);
  disk.readMs[1] = 0;
});
