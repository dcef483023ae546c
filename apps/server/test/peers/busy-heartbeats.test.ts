// @module-tag long

import { DleError } from '@dle/common';
import { hasScript } from '@dle/redis/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { waitsOf } from '../../src/base/shared/waits.js';
import type { StartBeatThread } from '../../src/cluster/peers/busy-heartbeats/heartbeat-thread.js';
import { RedisKeyspace } from '../../src/ports/redis-steps/redis-keyspace.js';
import { virtualBeatThread } from '../../src/test-support/virtual-beat-thread.js';
import { startRedisCluster } from '../redis/redis-cluster.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

const LONG = { tags: 'long' };

onVirtualTime();

const STEP_MS = 9_000;
/** The longest election timeout, a split vote, and some round trips. */
const FAILOVER_MS = 1_800;
const { maxBusyMs } = waitsOf({ electionTimeoutMs: 500, stepTimeoutMs: 10_000 });

/** Node 1 leads. */
async function start(size = 3, options = {}) {
  const started = await startRedisCluster(size, options);
  await world.sleep(1_000);
  const { cluster } = started;
  const linesOf = (id: number) => cluster.logOf(id).length;
  const before = cluster.addresses.map((_, at) => linesOf(at + 1));
  /** Each change of a role or a term is logged, and so is each fault. Slow calls are due. */
  const news = () =>
    before
      .flatMap((from, at) => cluster.logOf(at + 1).slice(from))
      .filter((line) => !line.message.startsWith('slow call:'));
  return { ...started, news };
}

/** Returns the time from now until another node than node 1 leads. */
async function failoverMs(cluster: VirtualCluster): Promise<number> {
  const since = world.now;
  await world.until('another leader', () =>
    cluster.nodes.slice(1).some((node) => node?.internals.consensus?.raft.isLeader),
  );
  return world.now - since;
}

describe('a long step', () => {
  it.each([
    ['the leader', { 1: STEP_MS }],
    ['both followers', { 2: STEP_MS, 3: STEP_MS }],
    ['all nodes, of which the leader is done first', { 1: 2_000, 2: STEP_MS, 3: 7_000 }],
    ['all nodes, of which the leader is done last', { 1: STEP_MS, 2: 2_000, 3: 6_500 }],
  ])('at %s causes no election, and fails no command', async (_, steps) => {
    const { cluster, connect, news } = await start();
    const clients = [1, 2, 3].map((id) => connect(id));
    await Promise.all(clients.map((redis) => redis.incr('n')));
    // These are on their way when the step begins.
    const early = clients.map((redis) => redis.incr('n'));
    await world.sleep(0.5);
    const over = Object.entries(steps).map(([id, ms]) => cluster.step(Number(id), ms));
    await world.sleep(300);
    const late = [1, 2, 3].flatMap((id) => {
      return [connect(id).incr('n'), connect(id).get('n'), connect(id).watch('n')];
    });
    await Promise.all([...over, ...early, ...late]);
    expect(await clients[1]!.get('n')).toBe('9');
    await world.sleep(20_000);
    expect(news()).toEqual([]);
  });

  it('of a minute, and many in a row, close no connection between members', LONG, async () => {
    const { cluster, connect, news } = await start(3, { stepTimeoutMs: 60_000 });
    const redis = connect(2);
    await redis.incr('n');
    const lanes = () =>
      cluster.nodes.flatMap((node) =>
        [...node!.internals.consensus!.transport.peers].map((peer) => peer.rpc('forward')),
      );
    const before = lanes();
    for (const ms of [60_000, ...Array<number>(10).fill(3_000)]) {
      await Promise.all([cluster.step(1, ms), redis.incr('n').then(() => world.sleep(0))]);
    }
    expect(await redis.get('n')).toBe('12');
    expect(lanes().every((rpc, at) => rpc === before[at])).toBe(true);
    expect(news()).toEqual([]);
    const { report } = cluster.node(2).internals.consensus!.transport.peer(1)!;
    expect(report).toMatchObject({ pauseMs: undefined, roundTripMs: expect.closeTo(0, -1) });
  });

  it.each([1, 3])('at node %i does not hide its subscribers', async (id) => {
    const { cluster, connect } = await start();
    const [subscriber, publisher] = [connect(id), connect(2)];
    const heard: string[] = [];
    await subscriber.on('message', (_, text) => heard.push(text)).subscribe('news');
    const over = cluster.step(id, STEP_MS);
    await world.sleep(2_000);
    const counts = [publisher.publish('news', 'late'), connect(2).pubsub('NUMSUB', 'news')];
    expect(await Promise.all(counts)).toEqual([1, ['news', 1]]);
    await over;
    await world.until('the message', () => heard.length === 1);
  });

  it('is known to a member that starts meanwhile', LONG, async () => {
    const { cluster, connect } = await start();
    const { term } = cluster.node(1).status();
    cluster.killNode(3);
    const over = cluster.step(1, STEP_MS);
    await world.sleep(1_000);
    await cluster.startNode(3);
    await world.sleep(1_000);
    expect(await connect(3).incr('n')).toBe(1);
    await over;
    expect(cluster.node(3).status()).toMatchObject({ leader: 1, term });
  });

  it('is known to a member that was added later', LONG, async () => {
    const { cluster } = await start();
    const id = await cluster.startJoiningNode();
    await cluster.client.addMember(id, cluster.node(id).address);
    await cluster.converged();
    const over = cluster.step(1, STEP_MS);
    await world.sleep(STEP_MS - 100);
    const { leader, members } = cluster.node(id).status();
    expect([leader, members.map(({ busy }) => busy === true)]).toEqual([
      1,
      [true, false, false, false],
    ]);
    await over;
  });
});

describe('a leader in a step is replaced as fast as any other', () => {
  it.each([
    ['is killed', (cluster: VirtualCluster) => cluster.killNode(1)],
    ['freezes', (cluster: VirtualCluster) => cluster.processOf(1).pause(20_000)],
    ['is cut off', (cluster: VirtualCluster) => cluster.partition(1)],
  ])('if it %s, and no command fails', async (_, fault) => {
    const { cluster, connect } = await start();
    const redis = connect(2);
    await redis.incr('n');
    void cluster.step(1, STEP_MS);
    const counted = redis.incr('n');
    await world.sleep(4_000);
    fault(cluster);
    expect(await failoverMs(cluster)).toBeLessThan(FAILOVER_MS);
    expect(await counted).toBe(2);
    cluster.heal();
    await world.sleep(25_000);
    expect(await redis.get('n')).toBe('2');
  });

  it('if it hangs right after the step', async () => {
    const { cluster } = await start();
    await cluster.step(1, 2_000);
    await world.sleep(1);
    cluster.processOf(1).block(STEP_MS);
    expect(await failoverMs(cluster)).toBeLessThan(FAILOVER_MS);
  });

  it('if the step outlasts its limit', LONG, async () => {
    const { cluster } = await start();
    void cluster.step(1, 2 * maxBusyMs);
    const ms = await failoverMs(cluster);
    expect(ms).toBeGreaterThan(maxBusyMs);
    expect(ms).toBeLessThan(maxBusyMs + FAILOVER_MS);
  });

  it('and the limit counts anew for each phase', LONG, async () => {
    const { cluster, news } = await start();
    const over = cluster.step(1, 3 * STEP_MS);
    for (let phase = 1; phase < 3; phase++) {
      await world.sleep(STEP_MS);
      cluster.node(1).internals.busy.renew();
    }
    await over;
    await world.sleep(2_000);
    expect(news()).toEqual([]);
  });
});

describe('busy heartbeats', () => {
  it('extend no lease', async () => {
    const { cluster } = await start();
    const over = cluster.step(1, 3_000);
    await world.sleep(2_900);
    cluster.partition(1);
    await over;
    const { raft } = cluster.node(1).internals.consensus!;
    const error = await new Promise((resolve) => raft.read(resolve, 'lease'));
    expect(error).toBeInstanceOf(DleError);
  });

  it('do not keep a leader whose followers are gone, although its section is open', async () => {
    const { cluster } = await start();
    const { busy, consensus } = cluster.node(1).internals;
    busy.begin();
    busy.renew();
    cluster.partition(1);
    await world.until('a leader that steps down', () => !consensus!.raft.isLeader, 700);
    busy.end();
    cluster.heal();
  });

  it('of a follower do not make commands wait for a majority that is gone', async () => {
    const { cluster, connect } = await start(5);
    const redis = connect(2);
    await redis.ping();
    for (const id of [1, 4, 5]) cluster.killNode(id);
    const [since, over] = [world.now, cluster.step(3, STEP_MS)];
    await expect(redis.incr('n')).rejects.toThrow();
    expect(world.now - since).toBeLessThan(5_000);
    await over;
  });
});

describe('a long script just after a start', () => {
  const LOAD_MS = 2_000;

  /** The thread runs only after `LOAD_MS`, as on a slow machine. */
  function startSlowNode(cluster: VirtualCluster, id: number): Promise<unknown> {
    const startBeatThread: StartBeatThread = (...given) => {
      const { components, thread } = cluster.processOf(id);
      const slowThread: typeof thread = () => {
        const started = thread();
        const { clock, sockets } = started.components;
        const loadedAt = clock.now() + LOAD_MS;
        const setTimer: typeof clock.setTimer = (callback, ms) =>
          clock.setTimer(callback, Math.max(ms, loadedAt - clock.now()));
        const slow = { now: () => clock.now(), defer: clock.defer.bind(clock), setTimer };
        return { ...started, components: { ...started.components, sockets, clock: slow } };
      };
      return virtualBeatThread(components.clock, slowThread)(...given);
    };
    return cluster.startNode(id, {}, { startBeatThread });
  }

  /** Each script blocks the node that runs it. */
  function blockInScripts(cluster: VirtualCluster, nodeOf: () => number): void {
    const { run } = RedisKeyspace.prototype;
    const spy = vi.spyOn(RedisKeyspace.prototype, 'run');
    spy.mockImplementation(function (this: RedisKeyspace, ...args) {
      if (hasScript(args[0])) void cluster.step(nodeOf(), 3_000);
      return run.apply(this, args);
    });
    onTestFinished(() => spy.mockRestore());
  }

  const termsOf = (cluster: VirtualCluster) => cluster.nodes.map((node) => node!.status().term);

  it.each([
    ['all nodes', [1, 2, 3], 'EVAL', 2],
    ['all nodes', [1, 2, 3], 'EVAL', 1],
    ['the next leader', [1], 'EVAL', 3],
    ['the next leader', [1], 'EVAL_RO', 1],
  ])('causes no election after a restart of %s %j: %s at node %i', async (_, ids, name, at) => {
    const { cluster, connect } = await start();
    await connect(1).script('LOAD', 'return 7');
    for (const id of ids) cluster.killNode(id);
    await Promise.all(ids.map((id) => startSlowNode(cluster, id)));
    await cluster.client.transferLeadership(1);
    await cluster.converged();
    const before = termsOf(cluster);
    blockInScripts(cluster, () => 1);
    expect(await connect(at).call(name, 'return 7', 0)).toBe(7);
    await world.sleep(4_000);
    expect(termsOf(cluster)).toEqual(before);
  });

  it('does not keep a SET waiting for the thread', async () => {
    const { cluster, connect } = await start();
    for (const id of [1, 2, 3]) cluster.killNode(id);
    await Promise.all([1, 2, 3].map((id) => startSlowNode(cluster, id)));
    await cluster.leader();
    const since = world.now;
    await connect(2).set('key', 'value');
    expect(world.now - since).toBeLessThan(LOAD_MS / 4);
  });

  it('runs in the end if the thread never connects', async () => {
    const startBeatThread: StartBeatThread = () => {
      return { post: () => {}, listen: () => {}, drain: () => {}, stop: async () => {} };
    };
    const { redis } = await startRedisCluster(3, {}, (cluster, id) =>
      cluster.startNode(id, {}, { startBeatThread }),
    );
    expect(await redis.eval('return 7', 0)).toBe(7);
    const since = world.now;
    expect(await redis.eval('return 8', 0)).toBe(8);
    expect(world.now - since).toBeLessThan(100);
  });
});

describe('the thread', () => {
  async function startCounting(size: number, redisAt: number | undefined) {
    const cluster = new VirtualCluster(size);
    const failures: Parameters<StartBeatThread>[1][][] = cluster.addresses.map(() => []);
    const startOne = (id: number) => {
      const startBeatThread = vi.fn<StartBeatThread>((settings, failed) => {
        const { components, thread } = cluster.processOf(id);
        failures[id - 1]!.push(failed);
        return virtualBeatThread(components.clock, thread)(settings, failed);
      });
      return cluster.startNode(id, id === redisAt ? { redisPort: 6_379 } : {}, { startBeatThread });
    };
    await Promise.all(failures.map((_, at) => startOne(at + 1)));
    await cluster.leader();
    await world.sleep(2_000);
    return { cluster, failures };
  }

  it.each([
    [1, 1, [0]],
    [3, undefined, [0, 0, 0]],
    [3, 2, [1, 1, 1]],
  ])(
    'in a cluster of %i with a Redis port at node %s starts %j times',
    async (size, at, counts) => {
      const { failures } = await startCounting(size, at);
      expect(failures.map(({ length }) => length)).toEqual(counts);
    },
  );

  it('is not started again if a bundle lacks its file, and the node warns before any long step', async () => {
    const { cluster, failures } = await startCounting(3, 1);
    failures[0]![0]!(Object.assign(new Error('no file'), { code: 'MODULE_NOT_FOUND' }));
    await world.sleep(12_000);
    const warnings = cluster
      .logOf(1)
      .filter(({ message }) => message.includes('for busy heartbeats'));
    expect(warnings).toMatchObject([{ message: expect.stringContaining('out of the bundle') }]);
    expect(failures[0]).toHaveLength(1);
  });

  it('is started again after a failure, which is logged', async () => {
    const { cluster, failures } = await startCounting(3, 1);
    const leader = await cluster.leader();
    const { term } = cluster.node(leader).status();
    failures[leader - 1]![0]!(new Error('out of memory'));
    const { message } = cluster.logOf(leader).at(-1)!;
    expect(message).toContain('the thread for busy heartbeats has failed: out of memory');
    await cluster.client.put('key', 'value');
    await world.sleep(12_000);
    await cluster.step(leader, STEP_MS);
    await world.sleep(1_000);
    expect(cluster.node(leader).status()).toMatchObject({ role: 'leader', term });
  });
});
