// @module-tag long

import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { type Clock, silentLogger, systemClock } from '@dle/common';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { recover } from '../../src/backup/recover.js';
import { restoreBackup } from '../../src/backup/restore.js';
import { writeBackup } from '../../src/backup/write-backup.js';
import { createNode, type DleNode, type NodeOptions } from '../../src/index.js';
import { IDENTIFY_TIMEOUT_MS } from '../../src/peers/identify.js';
import { freePorts } from '../../src/testing/index.js';
import { eventually } from '../support/memory-cluster.js';

let root: string;
let ports: readonly number[];
let nodes: (DleNode | undefined)[];
const clients: Client[] = [];

const addressOf = (id: number): string => `127.0.0.1:${ports[id - 1]}`;
const first = (): string[] => [1, 2, 3].map(addressOf);

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'dle-unwanted-'));
  ports = await freePorts(6);
  nodes = [];
});

afterEach(async () => {
  await Promise.all(clients.splice(0).map((client) => client.close()));
  await Promise.all(nodes.map((node) => node?.close().catch(() => undefined)));
  rmSync(root, { recursive: true });
});

async function start(
  id: number,
  options: Partial<NodeOptions> = {},
  clock: Clock = systemClock,
): Promise<DleNode> {
  const common = { id, port: ports[id - 1]!, peers: first(), dataDir: root };
  const node = await createNode({ ...common, ...options }, { clock });
  // A test that expects the failure awaits it as well.
  node.closed.catch(() => undefined);
  nodes[id - 1] = node;
  return node;
}

async function stop(id: number): Promise<void> {
  await nodes[id - 1]!.close();
  nodes[id - 1] = undefined;
}

function clientOf(...ids: number[]): Client {
  const client = new Client({}, { endpoints: ids.map(addressOf) });
  clients.push(client);
  return client;
}

async function loseMajority(): Promise<void> {
  await Promise.all([1, 2, 3].map((id) => start(id)));
  await clientOf(1, 2, 3).put('key', 'before', { timeoutMs: 20_000 });
  await Promise.all([1, 2, 3].map(stop));
}

/** Notes every role that the nodes take until they know that they are not wanted. */
async function rolesUntilRemoved(...ids: number[]): Promise<Set<string>> {
  const seen = new Set<string>();
  await eventually('nodes that know that they are not wanted', () => {
    const roles = ids.map((id) => nodes[id - 1]!.status().role);
    for (const role of roles) seen.add(role);
    return roles.every((role) => role === 'removed') || undefined;
  });
  return seen;
}

it('the majority of a replaced cluster learns of it before it elects a leader', async () => {
  await loseMajority();
  const components = { clock: systemClock, logger: silentLogger };
  await recover(components, root, { id: 2, address: addressOf(2) });
  await start(2);
  await clientOf(2).put('key', 'after', { timeoutMs: 20_000 });
  const again = recover(components, root, { id: 3, address: addressOf(3) });
  await expect(again).rejects.toThrow(/has been replaced by cluster .* add an empty node to it/);
  await Promise.all([start(1), start(3)]);
  const roles = await rolesUntilRemoved(1, 3);
  expect(roles).not.toContain('leader');
  expect(nodes[0]!.status().reason).toMatch(
    /has been replaced by cluster .* do not start it again/,
  );
  await expect(clientOf(1).get('key', { timeoutMs: 500 })).rejects.toThrow('has been replaced');
  // The new cluster still knows it after a change of its members and a restart.
  await start(4, { join: true });
  await clientOf(2).addMember(4, addressOf(4), { timeoutMs: 20_000 });
  await stop(2);
  await start(2);
  await Promise.all([stop(1), stop(3)]);
  await Promise.all([start(1), start(3)]);
  expect(await rolesUntilRemoved(1, 3)).not.toContain('leader');
});

it('a new cluster at another address tells the nodes of the replaced one', async () => {
  await loseMajority();
  const components = { clock: systemClock, logger: silentLogger };
  await recover(components, root, { id: 2, address: addressOf(4) });
  await start(2, { port: ports[3]!, peers: [] });
  await Promise.all([start(1), start(3)]);
  await rolesUntilRemoved(1, 3);
});

it('members that were replaced one after another do not come back together', async () => {
  await Promise.all([1, 2, 3].map((id) => start(id)));
  const client = clientOf(1, 2, 3, 4, 5, 6);
  await client.put('key', 'before', { timeoutMs: 20_000 });
  for (const id of [1, 2, 3]) {
    await stop(id);
    await start(id + 3, { join: true });
    await client.replaceMember(id, id + 3, addressOf(id + 3), { timeoutMs: 20_000 });
  }
  await client.put('key', 'after');
  await Promise.all([1, 2, 3].map((id) => start(id)));
  expect(await rolesUntilRemoved(1, 2, 3)).not.toContain('leader');
  await client.put('key', 'later');
});

it('a member that hangs does not delay the restart of the others', async () => {
  await loseMajority();
  const mute = createServer(() => {}).listen(ports[2]);
  // Nobody gives up the member that hangs.
  const clock: Clock = {
    now: () => systemClock.now(),
    defer: (run) => systemClock.defer(run),
    setTimer: (run, ms) => (ms < IDENTIFY_TIMEOUT_MS ? systemClock.setTimer(run, ms) : () => {}),
  };
  await Promise.all([1, 2].map((id) => start(id, {}, clock)));
  await clientOf(1, 2).put('key', 'after', { timeoutMs: 20_000 });
  mute.close();
});

it('a backup restored on each machine does not become several clusters', async () => {
  await start(6, { peers: [] });
  const path = join(root, 'all.backup');
  await clientOf(6).put('key', 'value', { timeoutMs: 20_000 });
  await writeBackup(clientOf(6), path);
  for (const id of [1, 2, 3]) {
    const made = { id, address: addressOf(id), keepsTokens: false };
    await restoreBackup(path, join(root, `node-${id}`), made);
  }
  // Of two nodes that start at the same moment, at least one sees the other.
  const both = await Promise.all([start(1), start(2)]);
  const stopped = Promise.race(both.map(({ closed }) => closed));
  await expect(stopped).rejects.toMatchObject({ code: 'DLE_FOREIGN_CLUSTER' });
  await Promise.allSettled(both.map((node) => node.close()));
  await start(1);
  await clientOf(1).put('key', 'new', { timeoutMs: 20_000 });
  await expect((await start(3)).closed).rejects.toThrow('add them with');
  await stop(3);
  // It cannot see the others, but is to be added to them.
  const alone = { peers: [], join: true };
  await expect((await start(3, alone)).closed).rejects.toThrow('empty data directory and --join');
  // A restored node that was already in use starts again, whatever runs at the other addresses.
  await stop(1);
  await start(1);
  await clientOf(1).put('key', 'newer', { timeoutMs: 20_000 });
});
