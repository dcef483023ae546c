// @module-tag long

import type { Sockets } from '@dle/net';
import { addressOf } from '@dle/virtual';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { DleNode, NodeOptions } from '../../src/index.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

const NAME = 'dle.example';
const SHARED = `${NAME}:9001`;
const LOAD_BALANCER = addressOf(100);

onVirtualTime();

let cluster: VirtualCluster;
/** Returns the id of the node that answers the next connection of node `from` to the name. */
type Route = (from: number) => number;

beforeEach(() => {
  cluster = new VirtualCluster(5);
});

afterEach(() => cluster.close());

/** With `route`, the name leads to a load balancer. Otherwise it has the address of each node. */
function start(id: number, route?: Route, options: NodeOptions = {}): Promise<DleNode> {
  const own = addressOf(id);
  world.names.set(`node${id}.example`, [own]);
  const all = new Set([...(world.names.get(NAME) ?? []), own]);
  world.names.set(NAME, route === undefined ? [...all].sort() : [LOAD_BALANCER]);
  const { components } = world.process(id);
  const sockets: Sockets = {
    ...components.sockets,
    connect: ({ host, port }) =>
      components.sockets.connect({
        host: host === LOAD_BALANCER ? addressOf(route!(id)) : host,
        port,
      }),
  };
  return cluster.startNode(id, { peers: [SHARED], ...options }, { sockets });
}

async function untilSaid(id: number, reason: string): Promise<void> {
  await world.until(reason, () => cluster.node(id).status().reason?.includes(reason));
}

function statuses() {
  return cluster.nodes.flatMap((node) => node?.status() ?? []);
}

/** Waits until all nodes are in one cluster of this size that accepts writes. */
async function expectOneCluster(size: number): Promise<void> {
  await cluster.client.put('key', 'value', { timeoutMs: 20_000 });
  await cluster.converged();
  expect(new Set(statuses().map((status) => status.cluster)).size).toBe(1);
  expect(statuses().map(({ members }) => members.length)).toEqual(Array(size).fill(size));
}

function inTurn(size: number): Route {
  let turn = 0;
  return () => (turn++ % size) + 1;
}

it.each<[string, () => Route | undefined]>([
  ['the next node for each connection', () => inTurn(3)],
  ['always the same node', () => () => 1],
  ['for each node always the same other one', () => (from) => (from === 1 ? 3 : 1)],
  [
    'each node itself, and rarely another one',
    () => {
      let turn = 0;
      return (from) => (++turn % 7 === 0 ? (from % 3) + 1 : from);
    },
  ],
])('three nodes behind one name form one cluster if the name leads to %s', async (_, routeOf) => {
  const route = routeOf();
  const [first] = await Promise.all([start(1, route), start(3, route)]);
  await untilSaid(1, 'this node has found 2: ');
  expect(first.status().role).toBe('forming');
  await start(2, route);
  await expectOneCluster(3);
});

it('nodes whose name has the addresses of all that run form one cluster of the wanted size', async () => {
  const startNamed = (id: number) =>
    start(id, undefined, { nodes: 5, advertise: `node${id}.example:9001` });
  await Promise.all([5, 2, 4].map(startNamed));
  await untilSaid(2, 'this node has found 3: ');
  // A restart in the middle makes no difference.
  await cluster.stopNode(4);
  await Promise.all([4, 1, 3].map(startNamed));
  await expectOneCluster(5);
});

it('the first node at a name waits for others', async () => {
  const startNamed = (id: number) => start(id, undefined, { advertise: `node${id}.example:9001` });
  await startNamed(2);
  await untilSaid(2, 'this node has found 1: ');
  await world.sleep(10_000);
  expect(cluster.node(2).status().role).toBe('forming');
  await Promise.all([1, 3].map(startNamed));
  await expectOneCluster(3);
});

it('three nodes that all name the first one form one cluster', async () => {
  const peers = [endpointOf(1)];
  await Promise.all([3, 2].map((id) => start(id, undefined, { peers })));
  await start(1, undefined, { peers });
  await expectOneCluster(3);
});

it('a node that names only itself can be added to a cluster', async () => {
  await start(1, undefined, { peers: [] });
  const own = endpointOf(2);
  const node = await start(2, undefined, { peers: [own], join: true });
  await world.sleep(10_000);
  await cluster.client.addMember(2, own, { timeoutMs: 20_000 });
  await world.until('a member', () => node.status().members.length === 2);
});

it('nodes that advertise one address say so', async () => {
  const route = inTurn(3);
  const advertise = endpointOf(1);
  await Promise.all([1, 3].map((id) => start(id, route)));
  await start(2, route, { advertise });
  const reason = `${advertise}, which this node advertises, leads to other nodes as well, such as node`;
  await untilSaid(2, reason);
  expect(statuses().map(({ role }) => role)).toEqual(['forming', 'forming', 'forming']);
});

it('a node without an address of its own is named, and takes part in no cluster', async () => {
  const route = inTurn(3);
  await Promise.all([start(1, route), start(2, route)]);
  await start(3, route, { advertise: SHARED });
  await untilSaid(1, `this node does not reach them: node 3 at ${SHARED}`);
  await untilSaid(3, `${SHARED}, which this node advertises, leads to other nodes as well`);
  expect(statuses().map(({ role }) => role)).toEqual(['forming', 'forming', 'forming']);
});

it('a node that waits to be added does not count', async () => {
  const route = inTurn(4);
  await start(4, route, { join: true });
  await Promise.all([1, 2].map((id) => start(id, route)));
  await untilSaid(1, 'this node has found 2: ');
  await start(3, route);
  await untilSaid(4, "this node waits until 'dle member add 4");
  await cluster.stopNode(4);
  await expectOneCluster(3);
});

it.each<[string, NodeOptions]>([
  ['localhost', { host: '127.0.0.1', peers: ['localhost:9001'] }],
  ['the name that it advertises', { advertise: SHARED }],
  ['a name for one node', { nodes: 1 }],
])('a single node may name itself, by %s', async (_, options) => {
  await start(1, () => 1, options);
  expect(await cluster.leader()).toBe(1);
});
