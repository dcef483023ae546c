// @module-tag long

import { Client } from '@dle/client';
import { nodeSockets, type Sockets } from '@dle/net';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createNode, type DleNode, type NodeOptions } from '../../src/index.js';
import { freePorts } from '../../src/testing/index.js';
import { diskOf } from '../support/disk.js';
import { eventually } from '../support/memory-cluster.js';

const SHARED = 'dle.example:9001';
/** The addresses of the name, if each node has one. */
const HOSTS = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4', '10.0.0.5'];

let ports: readonly number[];
let nodes: (DleNode | undefined)[];
const running = new Set<number>();
/** Returns the id of the node that answers the next connection of node `from` to the name. */
type Route = (from: number) => number;

beforeEach(async () => {
  ports = await freePorts(HOSTS.length);
  nodes = [];
  running.clear();
});

afterEach(async () => {
  await Promise.all(nodes.map((node) => node?.close().catch(() => undefined)));
});

/** The network of node `from`. Without `route`, the name has the addresses of all running nodes. */
function behind(route: Route | undefined, from: number): Sockets {
  return {
    ...nodeSockets,
    addressesOf: async (host) => {
      const [, own] = /^node(\d)\.example$/.exec(host) ?? [];
      if (own !== undefined) return [HOSTS[Number(own) - 1]!];
      if (host !== 'dle.example') return nodeSockets.addressesOf!(host);
      return route === undefined ? HOSTS.filter((_, at) => running.has(at + 1)) : [HOSTS.at(-1)!];
    },
    connect: ({ host, port }) => {
      const place = HOSTS.indexOf(host);
      if (place < 0) return nodeSockets.connect({ host, port });
      const target = route === undefined ? place + 1 : route(from);
      return nodeSockets.connect({ host: '127.0.0.1', port: ports[target - 1]! });
    },
  };
}

async function start(id: number, route?: Route, options: NodeOptions = {}): Promise<DleNode> {
  running.add(id);
  const common = { id, port: ports[id - 1]!, peers: [SHARED], dataDir: '/data' };
  const node = await createNode(
    { ...common, ...options },
    { ...diskOf(id), sockets: behind(route, id) },
  );
  node.closed.catch(() => undefined);
  nodes[id - 1] = node;
  return node;
}

async function untilSaid(node: DleNode, reason: string): Promise<void> {
  await eventually(reason, () => node.status().reason?.includes(reason) || undefined);
}

/** Waits until all nodes are in one cluster of this size that accepts writes. */
async function expectOneCluster(size: number): Promise<void> {
  const ids = nodes.flatMap((node) => node?.status().node ?? []);
  const client = new Client({}, { endpoints: ids.map((id) => `127.0.0.1:${ports[id - 1]}`) });
  await client.put('key', 'value', { timeoutMs: 20_000 });
  await client.close();
  const statuses = await eventually('members on all nodes', () => {
    const all = nodes.flatMap((node) => node?.status() ?? []);
    return all.every(({ members }) => members.length > 0) ? all : undefined;
  });
  expect(new Set(statuses.map(({ cluster }) => cluster)).size).toBe(1);
  expect(statuses.map(({ members }) => members.length)).toEqual(ids.map(() => size));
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
  await untilSaid(first, 'this node has found 2: ');
  expect(first.status().role).toBe('forming');
  await start(2, route);
  await expectOneCluster(3);
});

it('nodes whose name has the addresses of all that run form one cluster of the wanted size', async () => {
  const startNamed = (id: number) =>
    start(id, undefined, { nodes: 5, advertise: `node${id}.example:9001` });
  await Promise.all([5, 2, 4].map(startNamed));
  await untilSaid(nodes[1]!, 'this node has found 3: ');
  // A restart in the middle makes no difference.
  await nodes[3]!.close();
  await Promise.all([4, 1, 3].map(startNamed));
  await expectOneCluster(5);
});

it('the first node at a name waits for others', async () => {
  const startNamed = (id: number) => start(id, undefined, { advertise: `node${id}.example:9001` });
  await startNamed(2);
  await untilSaid(nodes[1]!, 'this node has found 1: ');
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  expect(nodes[1]!.status().role).toBe('forming');
  await Promise.all([1, 3].map(startNamed));
  await expectOneCluster(3);
});

it('three nodes that all name the first one form one cluster', async () => {
  const peers = [`127.0.0.1:${ports[0]}`];
  await Promise.all([3, 2].map((id) => start(id, undefined, { peers })));
  await start(1, undefined, { peers });
  await expectOneCluster(3);
});

it('a node that names only itself can be added to a cluster', async () => {
  await start(1, undefined, { peers: [] });
  const client = new Client({}, { endpoints: [`127.0.0.1:${ports[0]}`] });
  const own = `127.0.0.1:${ports[1]}`;
  const node = await start(2, undefined, { peers: [own], join: true });
  await new Promise((resolve) => setTimeout(resolve, 2_000));
  await client.addMember(2, own, { timeoutMs: 20_000 });
  await eventually('a member', () => node.status().members.length === 2 || undefined);
  await client.close();
});

it('nodes that advertise one address say so', async () => {
  const route = inTurn(3);
  const advertise = `127.0.0.1:${ports[0]}`;
  await Promise.all([1, 3].map((id) => start(id, route)));
  await start(2, route, { advertise });
  const reason = `${advertise}, which this node advertises, leads to other nodes as well, such as node`;
  await untilSaid(nodes[1]!, reason);
  expect(nodes.map((node) => node!.status().role)).toEqual(['forming', 'forming', 'forming']);
});

it('a node without an address of its own is named, and takes part in no cluster', async () => {
  const route = inTurn(3);
  await Promise.all([start(1, route), start(2, route)]);
  await start(3, route, { advertise: SHARED });
  await untilSaid(nodes[0]!, `this node does not reach them: node 3 at ${SHARED}`);
  await untilSaid(nodes[2]!, `${SHARED}, which this node advertises, leads to other nodes as well`);
  expect(nodes.map((node) => node!.status().role)).toEqual(['forming', 'forming', 'forming']);
});

it('a node that waits to be added does not count', async () => {
  const route = inTurn(4);
  await start(4, route, { join: true });
  await Promise.all([1, 2].map((id) => start(id, route)));
  await untilSaid(nodes[0]!, 'this node has found 2: ');
  await start(3, route);
  await untilSaid(nodes[3]!, "this node waits until 'dle member add 4");
  await nodes[3]!.close();
  nodes.pop();
  await expectOneCluster(3);
});

it('a single node may name itself', async () => {
  const [port] = ports;
  for (const [id, peer, options] of [
    [1, `localhost:${port}`, {}],
    [1, SHARED, { advertise: SHARED }],
    [1, SHARED, { nodes: 1 }],
  ] as const) {
    const node = await start(id, () => 1, { peers: [peer], ...options });
    await eventually('a leader', () => node.status().role === 'leader' || undefined);
    await node.close();
  }
});
