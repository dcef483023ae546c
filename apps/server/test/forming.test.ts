// @module-tag long

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { rounds } from '@dle/common/testing';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { ProcessCluster, ServerProcess } from '../src/testing/index.js';

/** The orders in which the nodes of a new cluster start. */
const ORDERS = [
  [3, 2, 1],
  [2, 3, 1],
  [1, 2, 3],
];
/** Log messages of the first node when it knows other nodes, and when it is in the cluster. */
const MOMENTS = ['"not in a cluster yet', '"in cluster'];

let cluster: ProcessCluster;
const strays: ServerProcess[] = [];

async function create(): Promise<void> {
  cluster = await ProcessCluster.create();
}

async function destroy(): Promise<void> {
  await Promise.all(strays.splice(0).map((stray) => stray.stop('SIGKILL')));
  await cluster.destroy();
  // A node that has moved keeps its data directory.
  rmSync(cluster.dataDir, { recursive: true, force: true });
}

/** Adds a process that is not a member, or a member with other flags. */
function stray(options: Partial<ServerProcess['options']>): ServerProcess {
  const server = new ServerProcess({
    ...cluster.server(1).options,
    logFile: join(cluster.dataDir, `stray-${strays.length}.log`),
    ...options,
  });
  strays.push(server);
  return server;
}

async function untilLogged(server: ServerProcess, text: string): Promise<void> {
  await cluster.eventually(`'${text}' in the log`, async () =>
    server.log().includes(text) ? true : undefined,
  );
}

describe('forming a cluster', () => {
  beforeEach(create);
  afterEach(destroy);

  it.each(ORDERS.slice(0, rounds(1)))(
    'succeeds when all nodes run, started in the order %i, %i, %i',
    async (...order) => {
      const [first, second, last] = order.map((id) => cluster.server(id));
      first!.start();
      await untilLogged(first!, 'listening');
      second!.start();
      await untilLogged(first!, `no answer from ${last!.address}`);
      expect((await cluster.status(order[0]!))?.role).toBe('forming');
      last!.start();
      await cluster.leader();
      await cluster.converged();
      const all = await cluster.statuses();
      expect(new Set(all.map((status) => status.cluster)).size).toBe(1);
      expect(all.map((status) => status.members.map((member) => member.id))).toEqual([
        [1, 2, 3],
        [1, 2, 3],
        [1, 2, 3],
      ]);
    },
  );

  it('succeeds after SIGKILL of all nodes at any moment', async () => {
    for (let round = 0; round < rounds(1); round++) {
      const moment = MOMENTS[Math.min(round, MOMENTS.length - 1)]!;
      const told = () => cluster.servers.map((server) => server.log().split(moment).length).join();
      const before = told();
      cluster.startAll();
      await cluster.eventually(moment, async () => told() !== before || undefined);
      await cluster.stopAll('SIGKILL');
    }
    cluster.startAll();
    await cluster.leader();
    await cluster.converged();
    const all = await cluster.statuses();
    expect(new Set(all.map((status) => status.cluster)).size).toBe(1);
  });

  it('treats localhost and 127.0.0.1 as the same node', async () => {
    const ports = cluster.servers.map((server) => server.options.port);
    const nodes = ports.map((port, position) => {
      const host = position === 0 ? '127.0.0.1' : 'localhost';
      // Each node lists all three nodes, including itself, by the other name.
      const peers = ports.map((other) => `${host}:${other}`);
      return stray({ id: position + 1, port, peers, flags: [] });
    });
    for (const node of nodes) node.start();
    const client = cluster.client();
    try {
      await client.put('k', 'v', { timeoutMs: 20_000 });
      const status = await client.status();
      expect(status.members.map((member) => member.id)).toEqual([1, 2, 3]);
    } finally {
      await client.close();
    }
  });

  it('refuses two empty nodes with the same id, and names them', async () => {
    const [one, two] = [cluster.server(1), cluster.server(2)];
    one.start();
    const twin = stray({
      port: two.options.port,
      peers: [one.address],
      dataDir: join(cluster.dataDir, 'twin'),
    });
    twin.start();
    expect(await twin.exited()).toBe(1);
    expect(twin.log()).toContain('DLE_DUPLICATE_ID');
    expect(twin.log()).toContain(one.address);
  });
});

describe('a running cluster', () => {
  beforeAll(async () => {
    await create();
    cluster.startAll();
    await cluster.leader();
    await cluster.converged();
  });
  afterAll(destroy);

  it('refuses a second node with the id of a member, and keeps serving', async () => {
    const spare = await ProcessCluster.create({ nodes: 1 });
    const twin = stray({
      id: 2,
      port: spare.server(1).options.port,
      peers: cluster.endpoints,
      dataDir: join(cluster.dataDir, 'twin'),
    });
    await spare.destroy();
    twin.start();
    expect(await twin.exited()).toBe(1);
    expect(twin.log()).toContain('DLE_WIPED_MEMBER');
    expect(await cluster.statuses()).toHaveLength(3);
  });

  it('finds members that have moved to other ports', async () => {
    await cluster.stopAll();
    const moved = await ProcessCluster.create({ dataDir: cluster.dataDir });
    cluster = moved;
    cluster.startAll();
    await cluster.leader();
    await cluster.converged();
  });

  it('refuses a member whose disk was wiped, and serves without it', async () => {
    const client = cluster.client();
    try {
      await client.put('before', '1');
      const wiped = cluster.server(3);
      await wiped.stop('SIGKILL');
      rmSync(join(cluster.dataDir, 'node-3'), { recursive: true });
      wiped.start();
      expect(await wiped.exited()).toBe(1);
      expect(wiped.log()).toContain('DLE_WIPED_MEMBER');
      await client.put('after', '2');
      expect(Buffer.from((await client.get('before'))!).toString()).toBe('1');
    } finally {
      await client.close();
    }
  });
});

describe('a single node', () => {
  beforeAll(async () => {
    await create();
    cluster.server(1).start();
    await untilLogged(cluster.server(1), 'listening');
  });
  afterAll(destroy);

  it('protects its data directory from a second process, with a clear error', async () => {
    const second = stray({ port: cluster.server(2).options.port });
    second.start();
    expect(await second.exited()).toBe(1);
    expect(second.log()).toContain('DLE_LOCKED');
    expect(second.log()).not.toContain('    at ');
  });

  it('protects its port from a second process, with a clear error', async () => {
    const second = stray({ id: 2 });
    second.start();
    expect(await second.exited()).toBe(1);
    expect(second.log()).toContain('DLE_ADDRESS_IN_USE');
  });
});
