// @module-tag long

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { expect, it, onTestFinished } from 'vitest';
import { createNode, type DleNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/index.js';
import { eventually } from '../support/memory-cluster.js';

it('a member cannot move while it still runs at its old address, because the other node is a copy', async () => {
  const root = mkdtempSync(join(tmpdir(), 'dle-moved-'));
  const ports = await freePorts(4);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const members = addresses.slice(0, 3);
  const client = new Client({}, { endpoints: members });
  const nodes: DleNode[] = [];
  onTestFinished(async () => {
    await client.close();
    await Promise.all(nodes.map((node) => node.close()));
    rmSync(root, { recursive: true });
  });
  const start = async (id: number, port: number, directory: string): Promise<DleNode> => {
    const peers = members.filter((address) => !address.endsWith(`:${port}`));
    const options = { id, host: '127.0.0.1', port, peers, dataDir: join(root, directory) };
    const node = await createNode(options);
    nodes.push(node);
    return node;
  };
  const [, second] = await Promise.all([1, 2, 3].map((id) => start(id, ports[id - 1]!, `${id}`)));
  await client.put('key', 'value');
  await second!.close();
  cpSync(join(root, '2'), join(root, 'copy'), { recursive: true });
  const original = await start(2, ports[1]!, '2');
  const copy = await start(2, ports[3]!, 'copy');
  await eventually('a copy that says why it takes no part', () => {
    const { role, reason = '' } = copy.status();
    return role === 'forming' && reason.includes(`still runs at ${addresses[1]}`)
      ? true
      : undefined;
  });
  const add = () => client.addMember(2, addresses[3]!, { timeoutMs: 20_000 });
  await expect(add()).rejects.toMatchObject({
    code: 'DLE_CHANGE_REFUSED',
    message: expect.stringContaining(`node 2 still runs at ${addresses[1]}`),
  });
  await original.close();
  await add();
  const { members: now } = await client.status();
  expect(now.find(({ id }) => id === 2)?.address).toBe(addresses[3]);
});
