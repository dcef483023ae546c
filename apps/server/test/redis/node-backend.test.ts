import { silentLogger } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import type { KeyChange } from '@dle/redis';
import { encodeWords } from '@dle/redis/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { waitsOf } from '../../src/base/shared/waits.js';
import type { Peer } from '../../src/cluster/peers/peer.js';
import { Availability, type NodeView } from '../../src/cluster/raft/availability.js';
import { keySpaceEvents } from '../../src/ports/redis-port/key-space-events.js';
import {
  NodeBackend,
  type NodeBackendComponents,
} from '../../src/ports/redis-port/node-backend.js';
import { PeerQuestions } from '../../src/ports/redis-port/peer-questions.js';
import { ANONYMOUS } from '../support/anonymous-caller.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

/** A follower whose leader never answers. */
function startBackend(electionTimeoutMs: number) {
  const clock = new ManualClock();
  const raft = { core: { leader: 2 }, read: () => {} };
  const parts = {
    admission: {},
    clock,
    patientClock: clock,
    waits: waitsOf({ electionTimeoutMs, stepTimeoutMs: 10_000 }),
    consensus: () => ({ raft, health: { isStuck: false } }),
  } as unknown as NodeBackendComponents;
  const components = {
    ...parts,
    availability: new Availability(parts, { consensus: parts.consensus() } as NodeView),
  };
  const own = { host: '127.0.0.1', port: 1 };
  const options = {
    id: 1,
    own,
    redisVersion: '7.2.4',
    redisMasterNames: [],
    stepTimeoutMs: 10_000,
    events: { start: () => {}, stop: () => {} },
  };
  return { clock, raft, backend: new NodeBackend(components, options) };
}

it.each([100, 5_000])('a node is cut off after six election timeouts of %i ms', (timeoutMs) => {
  const { clock, raft, backend } = startBackend(timeoutMs);
  raft.core.leader = 0;
  clock.pass(6 * timeoutMs);
  expect(backend.isCutOff).toBe(false);
  clock.pass(1);
  expect(backend.isCutOff).toBe(true);
  raft.core.leader = 3;
  expect(backend.isCutOff).toBe(false);
});

it('a client waits 1.5 seconds at most for a leader that hangs', async () => {
  const { clock, backend } = startBackend(500);
  const caughtUp = backend.catchUp();
  clock.pass(1_500);
  await expect(caughtUp).rejects.toThrow('the leader does not answer');
});

it('no command waits for a member that misses the probe, but it gets all questions in order', async () => {
  const sent: string[] = [];
  const rpc = { ask: (_control: unknown, raw: unknown) => sent.push(`${raw}`) };
  const peer = { member: { id: 2 }, isAnswering: true, rpc: () => rpc };
  let probed = (_peer: Peer): void => {};
  const onProbed = (listener: typeof probed) => {
    probed = listener;
    return () => {};
  };
  const questions = new PeerQuestions(() => ({ peers: [peer as unknown as Peer], onProbed }), 1);
  const [first, second] = [[Buffer.from('first')], [Buffer.from('second')]];
  const waiting = questions.ask(first);
  peer.isAnswering = false;
  probed(peer as unknown as Peer);
  expect([await waiting, await questions.ask(second)]).toEqual([[], []]);
  expect(sent).toEqual([`${encodeWords(first)}`, `${encodeWords(second)}`]);
});

it('the port is told of the events that a snapshot has replaced, and gets the later ones', async () => {
  const cluster = await VirtualCluster.start(3, {
    segmentSize: 128 * 1024,
    logRetentionBytes: 128 * 1024,
    maxLogBytes: 256 * 1024,
  });
  onTestFinished(() => cluster.close());
  const { client } = cluster;
  const id = ((await cluster.leader()) % 3) + 1;
  const leader = cluster.node(await cluster.leader()).internals.consensus!;
  await new Promise((settle) => {
    const caller = ANONYMOUS;
    const request = { op: 'eventFlags', flags: 'EA', forwarded: false } as const;
    leader.coordinator.store(request, caller, settle);
  });
  await cluster.converged();
  const heard: string[] = [];
  const { feed } = cluster.node(id).internals.consensus!;
  const port = {
    report: async (all: Iterable<KeyChange>) =>
      void heard.push(...Array.from(all, ({ key }) => `${Buffer.from(key)}`)),
    lostEvents: () => heard.push('lost'),
  };
  const state = () => cluster.node(id).internals.consensus?.replica.state;
  keySpaceEvents({
    clock: world.clock,
    logger: silentLogger,
    feed,
    state,
    port: () => port,
  }).start();
  const last = cluster.node(id).status().applied;
  cluster.partition(id);
  await cluster.missed(id);
  await world.until('a purged log', async () => {
    await client.put('filler', Buffer.alloc(64 * 1024));
    return leader.replica.store.log.firstIndex > last + 100;
  });
  cluster.heal();
  await cluster.converged();
  await client.put('later', '');
  await world.until('the later event', () => heard.includes('later'));
  // Entries that were on their way still arrive.
  expect(heard.filter((key) => key !== 'filler')).toEqual(['lost', 'later']);
});
