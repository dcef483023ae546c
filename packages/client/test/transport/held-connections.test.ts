import { DleError } from '@dle/common';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Client } from '../../src/index.js';
import { LeapClock } from '../support/leap-clock.js';
import { MemoryStore } from '../support/memory-store.js';
import { TestNode } from '../support/test-node.js';

/** Longer timers run only in `leap`. */
const LONG_MS = 399;

async function startCluster(): Promise<TestNode[]> {
  const store = new MemoryStore();
  const nodes = await Promise.all([1, 2, 3].map((node) => TestNode.start({ node, store })));
  for (const follower of nodes.slice(1)) follower.leader = nodes[0]!.address;
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.stop()))));
  return nodes;
}

it('a client keeps one connection, and opens others when it is lost', async () => {
  const clock = new LeapClock(1, LONG_MS);
  const nodes = await startCluster();
  const [leader, second, third] = nodes as [TestNode, TestNode, TestNode];
  // The client starts at the first endpoint.
  const random = { nextUint32: () => 0 };
  const endpoints = [second, leader, third].map(({ address }) => address);
  const client = new Client({ clock, random }, { endpoints });
  onTestFinished(() => client.close());
  const open = (): number[] => nodes.map((node) => node.open);

  await client.put('a', 'v');
  await client.put('a', 'v');
  expect(open()).toEqual([1, 1, 0]);

  // The client connects to all endpoints at once.
  clock.leap(1_000);
  await vi.waitFor(() => expect(open()).toEqual([1, 1, 1]));
  for (let round = 0; round < 3; round++) {
    clock.leap(4_000);
    await client.put('a', 'v');
  }
  clock.leap(9_000);
  await vi.waitFor(() => expect(open()).toEqual([1, 0, 0]));

  second.leader = undefined;
  third.leader = second.address;
  await leader.stop();
  await client.put('b', 'v');
  expect(second.asked.at(-1)).toBe('put b');
});

it('a client connected only to a removed member uses the other endpoints', async () => {
  const [leader, removed] = (await startCluster()) as [TestNode, TestNode];
  removed.behaviour = () => {
    throw new DleError('DLE_MEMBER_REMOVED', 'ask another node', { retryable: true });
  };
  const components = { clock: new LeapClock(1, LONG_MS), random: { nextUint32: () => 0 } };
  const endpoints = [removed.address, leader.address];
  const client = new Client(components, { endpoints });
  onTestFinished(() => client.close());
  await client.put('key', 'value');
  expect(leader.asked).toEqual(['put key']);
});
