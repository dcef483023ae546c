// @module-tag long

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { silentLogger, systemClock } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { recover } from '../../src/cluster/backup/recover.js';
import { restoreBackup } from '../../src/cluster/backup/restore.js';
import { IDENTIFY_TIMEOUT_MS } from '../../src/cluster/peers/identify.js';
import { createNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { put } from '../support/content.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

const SAMPLE = join(import.meta.dirname, '../backup/testdata/sample.backup');
const IDS = [1, 2, 3];

onVirtualTime();

let cluster: VirtualCluster;
/** `recover` and `restoreBackup` work only on a real disk, so they run before the tests. */
let root: string;

beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), 'dle-unwanted-'));
});

afterAll(() => rmSync(root, { recursive: true }));

afterEach(() => cluster.close());

/** Gives node `id` its data from `dataDir` below `root`. */
async function loadData(id: number, dataDir: string): Promise<void> {
  const { vfs } = cluster.disks[id - 1]!;
  const directory = join(root, dataDir, `node-${id}`);
  await vfs.makeDirectory(`/data/node-${id}`);
  for (const name of readdirSync(directory)) {
    const file = vfs.createSync(`/data/node-${id}/${name}`);
    file.writeSync([readFileSync(join(directory, name))], 0);
    await file.close();
  }
}

async function stop(...ids: number[]): Promise<void> {
  await Promise.all(ids.map((id) => cluster.stopNode(id)));
}

/** Notes every role that the nodes take until they know that they are not wanted. */
async function rolesUntilRemoved(...ids: number[]): Promise<Set<string>> {
  const seen = new Set<string>();
  await world.until('nodes that know that they are not wanted', () => {
    const roles = ids.map((id) => cluster.node(id).status().role);
    for (const role of roles) seen.add(role);
    return roles.every((role) => role === 'removed');
  });
  return seen;
}

describe('after node 2 was recovered as a new cluster', () => {
  /** The data has these ports of 127.0.0.1 in it. The virtual nodes use them too. */
  let ports: readonly number[];
  const addressAt = (place: number): string => `127.0.0.1:${ports[place - 1]}`;
  const optionsOf = (id: number) => ({
    id,
    host: '127.0.0.1',
    port: ports[id - 1]!,
    peers: IDS.map(addressAt),
  });
  const start = (...ids: number[]) =>
    Promise.all(ids.map((id) => cluster.startNode(id, optionsOf(id))));

  beforeAll(async () => {
    ports = await freePorts(4);
    const dataDir = join(root, 'old');
    const nodes = await Promise.all(
      IDS.map((id) => createNode({ ...optionsOf(id), dataDir, segmentSize: 65_536 })),
    );
    const client = new Client({ endpoints: IDS.map(addressAt), requestTimeoutMs: 50_000 });
    await put(client, 'key', 'before');
    for (const id of IDS) {
      await using reader = new Client({ endpoints: [addressAt(id)], requestTimeoutMs: 50_000 });
      await reader.get('key', { level: 'follower' });
    }
    await client.close();
    await Promise.all(nodes.map((node) => node.close()));
    for (const place of [2, 4]) {
      const copy = join(root, `recovered-at-${place}`);
      cpSync(dataDir, copy, { recursive: true });
      await recover({ clock: systemClock, logger: silentLogger }, copy, {
        id: 2,
        address: addressAt(place),
      });
    }
  });

  it('the majority of the replaced cluster learns of it before it elects a leader', async () => {
    cluster = new VirtualCluster(4);
    for (const id of IDS) await loadData(id, 'recovered-at-2');
    await start(2);
    const client = cluster.newClient({ endpoints: [addressAt(2)] });
    await client.put('key', 'after');
    await start(1, 3);
    expect(await rolesUntilRemoved(1, 3)).not.toContain('leader');
    expect(cluster.node(1).status().reason).toMatch(
      /has been replaced by cluster .* do not start it again/,
    );
    const read = cluster.newClient({ endpoints: [addressAt(1)] }).get('key', { timeoutMs: 500 });
    await expect(read).rejects.toThrow('has been replaced');
    // The new cluster still knows it after a change of its members and a restart.
    await cluster.startNode(4, { ...optionsOf(4), join: true });
    await client.addMember(4, addressAt(4));
    await stop(2);
    await start(2);
    await stop(1, 3);
    await start(1, 3);
    expect(await rolesUntilRemoved(1, 3)).not.toContain('leader');
  });

  it('a new cluster at another address tells the nodes of the replaced one', async () => {
    cluster = new VirtualCluster(3);
    for (const id of IDS) await loadData(id, 'recovered-at-4');
    await cluster.startNode(2, { ...optionsOf(2), port: ports[3]!, peers: [] });
    await start(1, 3);
    await rolesUntilRemoved(1, 3);
  });
});

it('members that were replaced one after another do not come back together', async () => {
  cluster = await VirtualCluster.start(3);
  const client = cluster.newClient({ endpoints: [1, 2, 3, 4, 5, 6].map(endpointOf) });
  await client.put('key', 'before');
  for (const id of IDS) {
    await stop(id);
    const by = cluster.addHost();
    await cluster.startNode(by, { join: true });
    await client.replaceMember(id, by, endpointOf(by));
  }
  await client.put('key', 'after');
  await Promise.all(IDS.map((id) => cluster.startNode(id)));
  expect(await rolesUntilRemoved(1, 2, 3)).not.toContain('leader');
  await client.put('key', 'later');
});

it('a member that hangs does not delay the restart of the others', async () => {
  cluster = await VirtualCluster.start(3);
  await cluster.client.put('key', 'before');
  await stop(1, 2);
  cluster.processOf(3).pause();
  const begun = world.now;
  await Promise.all([1, 2].map((id) => cluster.startNode(id)));
  await cluster.newClient({ endpoints: [1, 2].map(endpointOf) }).put('key', 'after');
  expect(world.now - begun).toBeLessThan(IDENTIFY_TIMEOUT_MS);
  cluster.processOf(3).resume();
});

describe('a backup that was restored on each machine', () => {
  beforeAll(async () => {
    for (const id of IDS) {
      const made = { id, address: endpointOf(id), keepsTokens: false };
      await restoreBackup(SAMPLE, join(root, 'restored', `node-${id}`), made);
    }
  });

  it('does not become several clusters', async () => {
    cluster = new VirtualCluster(3);
    for (const id of IDS) await loadData(id, 'restored');
    // Of two nodes that start at the same moment, at least one sees the other.
    const both = await Promise.all([1, 2].map((id) => cluster.startNode(id)));
    const stopped = Promise.race(both.map(({ closed }) => closed));
    await expect(stopped).rejects.toMatchObject({ code: 'DLE_FOREIGN_CLUSTER' });
    await stop(1, 2);
    await cluster.startNode(1);
    await cluster.clientOf(1).put('key', 'new');
    expect((await cluster.failureOf(3)).message).toContain('add them with');
    // It cannot see the others, but is to be added to them.
    const { message } = await cluster.failureOf(3, { peers: [], join: true });
    expect(message).toContain('empty data directory and --join');
    // A restored node that was already in use starts again, whatever runs at the other addresses.
    await stop(1);
    await cluster.startNode(1);
    await cluster.clientOf(1).put('key', 'newer');
  });
});
