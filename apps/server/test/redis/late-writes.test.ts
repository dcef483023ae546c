// @module-tag long

import { crc32 } from 'node:zlib';
import type { Clock, DleError } from '@dle/common';
import { type DelRequest, forwardRequest, parseRequest, putRequest } from '@dle/protocol';
import type { Step } from '@dle/redis';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Probe } from '../../src/cluster/peers/probe.js';
import { RedisKeyspace } from '../../src/ports/redis-steps/redis-keyspace.js';
import type { VirtualCluster } from '../support/virtual-cluster.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const outcomeOf = (reply: Promise<unknown>): Promise<string> =>
  reply.then(String, (error: Error) => error.message);

function putOf(text: string): ReturnType<typeof putRequest> {
  const [key, value] = [Buffer.from('key'), Buffer.from(text)];
  return putRequest([{ key, value, checksum: crc32(Buffer.concat([key, value])) }]);
}

/** Calls `act` whenever a leader runs a step with `word`. */
function onStep(word: string, act: () => void): void {
  const { run } = RedisKeyspace.prototype;
  const spy = vi.spyOn(RedisKeyspace.prototype, 'run');
  spy.mockImplementation(function (this: RedisKeyspace, ...args) {
    const { commands }: Step = args[0];
    if (commands.flat().some((one) => `${Buffer.from(one)}`.includes(word))) act();
    return run.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
}

/** Cuts node 2 off. The returned function lets the leader read what node 2 has forwarded since. */
function holdForwarded(cluster: VirtualCluster): () => void {
  const rpc = cluster.node(2).internals.consensus!.transport.peer(1)!.rpc('forward')!;
  const held: (() => void)[] = [];
  const [ask, send] = [rpc.ask.bind(rpc), rpc.send.bind(rpc)];
  const ignored = { succeed: () => {}, fail: () => {} };
  const spies = [
    vi.spyOn(rpc, 'send').mockImplementation((...args) => void held.push(() => send(...args))),
    vi.spyOn(rpc, 'ask').mockImplementation((control, raw) => {
      held.push(() => ask(control, raw, ignored));
    }),
  ];
  // The connection itself stays open.
  const { raft, transport } = cluster.node(2).internals.consensus!;
  const deaf = [
    vi.spyOn(raft, 'receive').mockImplementation(() => {}),
    vi.spyOn(transport, 'send').mockImplementation(() => {}),
  ];
  return () => {
    for (const spy of [...spies, ...deaf]) spy.mockRestore();
    expect(rpc.closedReason).toBeUndefined();
    for (const deliver of held) deliver();
  };
}

it('a forwarded write that has failed does not overwrite a later one', async () => {
  const { cluster, redis } = await startRedisCluster(3);
  const rpc = await cluster.connect(2);
  const put = (value: string): Promise<string> => {
    const { control, raw } = putOf(value);
    return rpc.request(control, raw).then(String, (error: DleError) => error.code);
  };
  await put('first');
  await world.sleep(1_000);
  const deliver = holdForwarded(cluster);
  expect(await put('old')).toBe('DLE_OUTCOME_UNKNOWN');
  // The worst moment: right after the failure.
  deliver();
  await world.sleep(1_000);
  expect(await redis.get('key')).toBe('first');
});

it('nor does it run if the leader was frozen meanwhile, and its monotonic clock stood still', async () => {
  const { cluster, redis } = await startRedisCluster(3);
  const rpc = await cluster.connect(2);
  await redis.set('key', 'first');
  await world.sleep(1_000);
  const deliver = holdForwarded(cluster);
  const { control, raw } = putOf('old');
  const outcome = rpc.request(control, raw).then(String, (error: DleError) => error.code);
  cluster.processOf(1).freeze(400);
  await world.sleep(450);
  cluster.processOf(1).freeze(400);
  expect(await outcome).toBe('DLE_OUTCOME_UNKNOWN');
  deliver();
  await world.sleep(1_000);
  expect(await redis.get('key')).toBe('first');
});

it.each([3_600_000, -3_600_000])('a step of the wall clock by %d ms fails no write', async (ms) => {
  const { cluster, connect } = await startRedisCluster(3);
  const client = connect(2);
  await client.incr('n');
  cluster.processOf(1).stepWallClock(ms);
  expect(await client.incr('n')).toBe(2);
});

it('a Redis command that has failed does not run when the network delivers it', async () => {
  const { cluster, connect, redis } = await startRedisCluster(3);
  const client = connect(2);
  await client.set('key', 'first');
  const deliver = holdForwarded(cluster);
  expect(await outcomeOf(client.set('key', 'old'))).toContain('DLE_OUTCOME_UNKNOWN');
  await redis.set('key', 'new');
  deliver();
  await world.sleep(1_000);
  expect(await redis.get('key')).toBe('new');
});

it('a write waits behind a busy leader without failing', async () => {
  const { cluster, connect } = await startRedisCluster(3, { electionTimeoutMs: 2_000 });
  const rpc = await cluster.connect(2);
  const { control, raw } = putOf('value');
  const client = connect(2);
  await client.incr('n');
  cluster.processOf(1).pause(1_900);
  await Promise.all([rpc.request(control, raw), client.incr('n')]);
});

/** Starts a node whose monotonic clock is an hour ahead of that of its next process. */
function startAfterAnHour(cluster: VirtualCluster, id: number): Promise<unknown> {
  const own = (): Clock => cluster.processOf(id).components.clock;
  const clock: Clock = {
    now: () => own().now() + 3_600_000,
    timeOfDay: () => own().timeOfDay!(),
    setTimer: (callback, delayMs) => own().setTimer(callback, delayMs),
    defer: (callback) => own().defer(callback),
  };
  return cluster.startNode(id, {}, { clock });
}

/** Keeps all nodes from reading the clocks of the others. The returned function ends that. */
function holdProbes(): () => void {
  const { ask } = Probe.prototype;
  const held = new Set<Probe>();
  const spy = vi.spyOn(Probe.prototype, 'ask').mockImplementation(function (this: Probe) {
    held.add(this);
  });
  onTestFinished(() => spy.mockRestore());
  return () => {
    spy.mockRestore();
    for (const probe of held) ask.call(probe);
  };
}

it.each([
  ['its own start', [2]],
  ['the start of a leader whose clock begins anew', [1]],
])(
  'a write that a node forwards just after %s does not run after it has failed',
  async (_, ids) => {
    const { cluster, connect } = await startRedisCluster(3, {}, startAfterAnHour);
    await connect(3).set('key', 'first');
    const probe = holdProbes();
    for (const id of ids) cluster.killNode(id);
    await Promise.all(ids.map((id) => cluster.startNode(id)));
    await cluster.client.transferLeadership(1);
    await world.until('Raft', () => cluster.node(2).internals.consensus !== undefined);
    const { raft, transport } = cluster.node(2).internals.consensus!;
    await world.until(
      'the leader',
      () => raft.core.leader === 1 && !!transport.peer(1)!.rpc('forward'),
    );
    const rpc = await cluster.connect(2);
    const deliver = holdForwarded(cluster);
    const { control, raw } = putOf('old');
    await expect(rpc.request(control, raw)).rejects.toThrow();
    deliver();
    probe();
    await world.sleep(1_000);
    expect(await connect(3).get('key')).toBe('first');
    expect(await connect(2).set('key', 'new')).toBe('OK');
  },
);

it.each([
  ['without a lease', undefined],
  ['under a lease by the clock of an earlier process', 1e12],
])('a leader does not begin a late write that a member has sent %s', async (_, until) => {
  const { cluster, redis } = await startRedisCluster(3);
  await redis.set('key', 'first');
  const { raft, transport } = cluster.node(2).internals.consensus!;
  const rpc = transport.peer(1)!.rpc('forward')!;
  if (until !== undefined) rpc.send({ op: 'lease', id: 1, term: raft.core.term, until });
  await world.sleep(1_100);
  const { control, raw } = forwardRequest(
    parseRequest(
      { op: 'del', keyLength: 3, checksum: crc32('key') },
      Buffer.from('key'),
    ) as DelRequest,
    undefined,
    undefined,
  );
  await expect(rpc.request(control, raw)).rejects.toThrow('too late');
  expect(await redis.get('key')).toBe('first');
});

it.each([
  ['rpop', 2],
  ['brpop', 2],
  ['rpop', 1],
] as const)('the element goes back if %s at node %d runs and fails', async (name, id) => {
  const { cluster, connect } = await startRedisCluster(3);
  const [worker, other] = [connect(id), connect(3)];
  await worker.rpush('jobs', 'a', 'b');
  const endOfLog = (node: number): number =>
    cluster.node(node).internals.consensus!.raft.core.lastIndex;
  const before = endOfLog(1);
  const pop = outcomeOf(name === 'rpop' ? worker.rpop('jobs') : worker.brpop('jobs', 0));
  // The worst moment: the first follower has the entry, and the leader does not know it.
  await world.until('the entry of the pop', () => endOfLog(2) > before || endOfLog(3) > before);
  cluster.partition(id);
  expect(await pop).toContain('DLE_OUTCOME_UNKNOWN');
  expect(await other.lrange('jobs', 0, -1)).toEqual(['a']);
  cluster.heal();
  await world.until('the element', async () => (await other.llen('jobs')) === 2);
  await world.sleep(3_000);
  expect(await other.lrange('jobs', 0, -1)).toEqual(['a', 'b']);
});

it('a step that has ended two leaders goes to no third, and the calls beside it succeed', async () => {
  const { cluster, connect } = await startRedisCluster(7);
  const clients = [connect(7), connect(7), connect(6), connect(7)] as const;
  await Promise.all(clients.map((client) => client.incr('warm')));
  const killed: number[] = [];
  const leading = (): number =>
    cluster.nodes.findIndex((node) => node?.internals.consensus?.raft.isLeader) + 1;
  onStep('fatal', () => {
    const id = leading();
    killed.push(id);
    cluster.killNode(id);
  });
  // The nodes of the clients must not lead.
  for (const id of [6, 7]) {
    const { transport } = cluster.node(id).internals.consensus!;
    const send = transport.send.bind(transport);
    vi.spyOn(transport, 'send').mockImplementation((message, entries) => {
      if (!/voteRequest/i.test(message.type)) send(message, entries);
    });
  }
  const count = "return redis.call('incr', KEYS[1])";
  const fatal = clients[0].pipeline().lpush('l', 1).eval(count, 1, 'fatal').incr('after').exec();
  const others = [clients[1].eval(count, 1, 'a'), clients[2].eval(count, 1, 'b')];
  expect(await Promise.all([...others, clients[3].set('c', 1)])).toEqual([1, 1, 'OK']);
  const replies = (await fatal)!.map(([error, reply]) => error?.message ?? reply);
  expect(replies).toEqual([
    1,
    expect.stringMatching(/two leaders.*changed nothing/),
    expect.stringMatching(/^LOADING an earlier command/),
  ]);
  expect(await clients[1].exists('after')).toBe(0);
  expect(killed).toHaveLength(2);
});

it('a SET survives two leaders that are lost during it', async () => {
  const { cluster, connect } = await startRedisCluster(5);
  const client = connect(5);
  await client.incr('warm');
  const { transport } = cluster.node(5).internals.consensus!;
  const send = transport.send.bind(transport);
  vi.spyOn(transport, 'send').mockImplementation((message, entries) => {
    if (!/voteRequest/i.test(message.type)) send(message, entries);
  });
  let kills = 0;
  onStep('unlucky', () => {
    const at = cluster.nodes.findIndex((node) => node?.internals.consensus?.raft.isLeader);
    if (kills++ < 2) cluster.killNode(at + 1);
  });
  expect(await client.set('unlucky', 1)).toBe('OK');
  expect(kills).toBe(3);
});
