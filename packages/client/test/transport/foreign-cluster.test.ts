import { once } from 'node:events';
import { DleError, type Logger, silentLogger } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { createClient, startNode } from '../support/cluster.js';
import { startCoordinating } from '../support/coordinating-node.js';
import type { TestNode } from '../support/test-node.js';

onVirtualTime();

/** Waits until the client has connected to `node` by itself. */
async function connected(node: TestNode, count = 1): Promise<void> {
  await world.until('a connection', () => node.connections >= count);
}

it('the client does not follow a leader hint into another cluster', async () => {
  const [follower, stranger] = [await startNode(), await startNode({ cluster: 'c2' })];
  follower.leader = stranger.address;
  const client = createClient([follower]);
  for (let n = 0; stranger.connections === 0 || n < 50; n++) await client.put('a', 'v');
  await client.get('a');
  await client.del('a');
  expect(stranger.asked).toEqual([]);
});

it('endpoints of two clusters are an error that names both', async () => {
  const [one, other] = [await startNode(), await startNode({ cluster: 'c2' })];
  const client = createClient([one, other]);
  const failure = (async () => {
    for (;;) await client.put('a', 'v');
  })();
  const error: unknown = await failure.catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(DleError);
  const { code, effect, message } = error as DleError;
  expect({ code, effect }).toEqual({ code: 'DLE_FOREIGN_CLUSTER', effect: 'none' });
  for (const name of [one.address, other.address, 'c1', 'c2']) expect(message).toContain(name);
  expect([one, other].filter(({ asked }) => asked.length > 0).length).toBeLessThanOrEqual(1);
  // `status` works for a node of any cluster.
  expect(await client.status(one.address)).toMatchObject({ cluster: 'c1' });
  expect(await client.status(other.address)).toMatchObject({ cluster: 'c2' });
});

it('the client skips an endpoint that returns in another cluster', async () => {
  const [moving, staying] = [await startNode(), await startNode()];
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (_: object, text: string) => warnings.push(text) };
  const client = createClient([moving, staying], { logger: logger as Logger });
  await client.put('a', 'v');
  await Promise.all([connected(moving), connected(staying)]);
  await moving.stop();
  moving.cluster = 'c2';
  const { length } = moving.asked;
  await moving.restart();
  while (!warnings.some((text) => text.includes('c2'))) await client.put('b', 'v');
  for (const key of ['c', 'd']) await client.put(key, 'v');
  expect(moving.asked).toHaveLength(length);
  expect(staying.asked.slice(-2)).toEqual(['put c', 'put d']);
  await staying.stop();
  staying.cluster = 'c2';
  await staying.restart();
  await expect(client.put('e', 'v')).rejects.toMatchObject({ code: 'DLE_FOREIGN_CLUSTER' });
});

it('a node that joins another cluster after the connection gets no writes', async () => {
  const [joining, member] = [await startNode({ cluster: undefined }), await startNode()];
  const client = createClient([joining, member]);
  await client.status(joining.address);
  await client.status(member.address);
  joining.cluster = 'c2';
  for (const key of ['a', 'b']) await client.put(key, 'v');
  expect(joining.asked).toEqual([]);
  expect(member.asked).toEqual(['put a', 'put b']);
});

it('a client that starts before the cluster is formed uses it afterwards', async () => {
  const nodes = [await startNode({ cluster: undefined }), await startNode({ cluster: undefined })];
  const client = createClient(nodes);
  const first = client.put('a', 'v');
  await Promise.all(nodes.map((node) => connected(node)));
  for (const node of nodes) node.cluster = 'c1';
  await first;
  await client.put('b', 'v');
  expect(nodes.flatMap(({ asked }) => asked).sort()).toEqual(['put a', 'put b']);
  expect(nodes.map(({ connections }) => connections)).toEqual([1, 1]);
});

it('a dump from a node of another cluster fails at once', async () => {
  const [own, stranger] = [await startNode(), await startNode({ cluster: 'c2' })];
  const client = createClient([own]);
  await client.put('a', 'v');
  const pairs = client.dump({ endpoint: stranger.address });
  await expect(pairs.next()).rejects.toMatchObject({ code: 'DLE_FOREIGN_CLUSTER' });
});

it('a session is not kept alive in another cluster at the same address', async () => {
  const { node, client, countOf } = await startCoordinating();
  const session = await client.session();
  await node.stop();
  node.cluster = 'c2';
  await node.restart();
  await once(session.signal, 'abort');
  expect(countOf('keepAlive')).toBe(0);
});
