// @module-tag long

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { changeId, chooseId, forgetLost } from '../../src/cli/auto-id.js';
import { ServerProcess } from '../../src/testing/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { put } from '../support/content.js';
import { eventually, PATIENCE_MS } from '../support/eventually.js';

it('all nodes choose different ids, however they list each other', () => {
  const addresses = ['b:1', 'c:1', 'a:1'];
  const ids = addresses.map((own) => chooseId('/none', own, addresses).id);
  expect(ids).toEqual([2, 3, 1]);
  expect(chooseId('/none', 'c:1', ['a:1', 'b:1']).id).toBe(3);
  const spelled = ['LOCALHOST:1', '127.0.0.1:2', ' [::1]:3'];
  expect(['127.0.0.1:1', 'localhost:2'].map((own) => chooseId('/none', own, spelled).id)).toEqual([
    1, 2,
  ]);
});

it('a node that stops during a change of its id completes the change at the next start', () => {
  const directory = temporaryFolder(onTestFinished);
  const choose = (): unknown => chooseId(directory, 'a:2', ['a:1', 'a:2', 'a:3']);
  mkdirSync(join(directory, 'node-2'));
  expect(choose()).toEqual({ id: 2, isNew: true, lost: undefined });
  changeId(directory, 2, { id: 4, lost: 2 });
  expect(choose()).toEqual({ id: 4, isNew: true, lost: 2 });
  changeId(directory, 4, { id: 5, lost: 2 });
  mkdirSync(join(directory, 'node-5'));
  expect(choose()).toEqual({ id: 5, isNew: true, lost: 2 });
  writeFileSync(join(directory, 'node-5', 'identity'), '');
  expect(choose()).toEqual({ id: 5, isNew: false, lost: 2 });
  forgetLost(directory, 5, 2);
  expect(choose()).toEqual({ id: 5, isNew: false, lost: undefined });
  expect(readdirSync(directory)).toEqual(['node-5']);
});

it('a node with an unreadable data directory chooses no new id', () => {
  const directory = temporaryFolder(onTestFinished);
  symlinkSync('data', join(directory, 'data'));
  const choose = (): unknown => chooseId(join(directory, 'data'), 'a:2', ['a:1', 'a:2']);
  expect(choose).toThrow('cannot determine the id of this node: ELOOP');
});

function listed(directory: string): string[] {
  return existsSync(directory) ? readdirSync(directory) : [];
}

/** Any node may answer, also one that has not joined its cluster yet. */
function memberIds(client: Client): Promise<number[]> {
  return eventually('the members', async () => {
    const { members } = await client.status();
    return members.length > 0 && members.map(({ id }) => id);
  });
}

it('nodes with equal settings form a cluster, and one that lost its data is replaced', async () => {
  const root = mkdtempSync(join(tmpdir(), 'dle-auto-'));
  // The nodes take their ids in the order of their addresses, as text.
  const ports = (await freePorts(3)).sort();
  const endpoints = ports.map((port) => `127.0.0.1:${port}`);
  const servers = ports.map((port, at) => {
    const dataDir = join(root, `volume-${at}`);
    const flags = ['--replace-lost'];
    const id = 'auto' as unknown as number;
    const logFile = join(root, `${at}.log`);
    return new ServerProcess({ id, port, dataDir, peers: endpoints, flags, logFile });
  });
  const client = new Client({ endpoints, requestTimeoutMs: PATIENCE_MS });
  onTestFinished(async () => {
    await client.close();
    await Promise.all(servers.map((server) => server.stop()));
    rmSync(root, { recursive: true });
  });
  for (const server of servers) server.start();
  await put(client, 'key', 'value');
  expect(await memberIds(client)).toEqual([1, 2, 3]);
  await servers[1]!.stop('SIGKILL');
  rmSync(join(root, 'volume-1'), { recursive: true });
  servers[1]!.start();
  // The node stops before it has replaced the lost member.
  await eventually('a directory', async () => listed(join(root, 'volume-1'))[0]);
  await servers[1]!.stop('SIGKILL');
  servers[1]!.start();
  await eventually('the new member', async () => {
    const { members } = await client.status();
    const kinds = members.map(({ id, kind }) => `${id} ${kind}`).join();
    return /^1 voter,3 voter,[45] voter$/.test(kinds);
  });
  await put(client, 'key', 'again');
}, 180_000);

it('nodes with equal settings form a cluster behind a shared address', async () => {
  const root = mkdtempSync(join(tmpdir(), 'dle-auto-'));
  const ports = await freePorts(3);
  let turn = 0;
  const balancer = createServer((socket) => {
    const onward = connect(ports[turn++ % 3]!, '127.0.0.1');
    socket.pipe(onward).pipe(socket);
    socket.on('error', () => onward.destroy());
    onward.on('error', () => socket.destroy());
  });
  const [shared] = (await freePorts(1)) as [number];
  await new Promise<void>((resolve) => balancer.listen(shared, '127.0.0.1', resolve));
  const peers = [`127.0.0.1:${shared}`];
  const servers = ports.map((port, at) => {
    const id = 'auto' as unknown as number;
    const logFile = join(root, `${at}.log`);
    return new ServerProcess({ id, port, dataDir: join(root, `volume-${at}`), peers, logFile });
  });
  const client = new Client({
    endpoints: ports.map((port) => `127.0.0.1:${port}`),
    requestTimeoutMs: PATIENCE_MS,
  });
  onTestFinished(async () => {
    await client.close();
    await Promise.all(servers.map((server) => server.stop()));
    balancer.close();
    rmSync(root, { recursive: true });
  });
  for (const server of servers) server.start();
  await put(client, 'key', 'value');
  expect(await memberIds(client)).toEqual([1, 2, 3]);
});
