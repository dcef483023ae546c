// @module-tag long

import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { Client } from '@dle/client';
import { silentLogger, systemClock } from '@dle/common';
import { expect, it, onTestFinished } from 'vitest';
import { inspectSurvivor, recover } from '../../src/cluster/backup/recover.js';
import { createNode } from '../../src/index.js';
import { ProcessCluster } from '../../src/testing/index.js';
import { put } from '../support/content.js';

/** Only a cluster that hangs needs this long, even on a busy machine. */
const TIMEOUT_MS = 60_000;

it('a survivor becomes a new cluster with all acknowledged writes', async () => {
  const cluster = await ProcessCluster.create();
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.leader(TIMEOUT_MS);
  const client = cluster.client();
  for (let at = 0; at < 200; at++) await put(client, `key/${at}`, `${at}`);
  await client.close();
  await cluster.converged(TIMEOUT_MS);
  const components = { clock: systemClock, logger: silentLogger };
  const survivorServer = cluster.server(2);
  const { address } = survivorServer;
  const { id, port } = survivorServer.options;
  await cluster.server(2).stop();
  // The other two nodes still have a majority.
  await expect(recover(components, cluster.dataDir, { id, address })).rejects.toMatchObject({
    code: 'DLE_CHANGE_REFUSED',
    message: expect.stringMatching(/node 1 .* and node 3 .* of the old cluster still answers/),
  });
  await Promise.all([1, 3].map((lost) => cluster.server(lost).stop('SIGKILL')));
  // A process that does not identify itself may be an old member with other certificates.
  const mute = createServer().listen(cluster.server(3).options.port, '127.0.0.1');
  await once(mute, 'listening');
  await expect(recover(components, cluster.dataDir, { id, address })).rejects.toMatchObject({
    code: 'DLE_CHANGE_REFUSED',
    message: expect.stringContaining('node 3'),
  });
  mute.close();
  const survivor = await inspectSurvivor(cluster.dataDir, id);
  expect(survivor.members.map((member) => member.id)).toEqual([1, 2, 3]);
  expect(survivor.lastIndex).toBeGreaterThanOrEqual(200);
  expect(survivor.freshness).toMatch(
    new RegExp(`^0+${survivor.lastTerm}\\.0+${survivor.lastIndex}$`),
  );
  const made = await recover(components, cluster.dataDir, { id, address });
  expect(made.cluster).not.toBe(survivor.cluster);
  expect(readdirSync(made.keptIn).length).toBeGreaterThan(2);

  const node = await createNode({ id, port, dataDir: cluster.dataDir });
  const reader = new Client(address);
  onTestFinished(async () => {
    await reader.close();
    await node.close();
  });
  for (let at = 0; at < 200; at++) expect(`${await reader.get(`key/${at}`)}`).toBe(`${at}`);
  const { index } = await reader.put('new', 'value');
  expect(index).toBeGreaterThan(survivor.lastIndex + 999_999_999);
  const again = recover(components, cluster.dataDir, { id: 3, address: cluster.server(3).address });
  await expect(again).rejects.toThrow(/has been replaced by cluster .* add an empty node to it/);
  // One of the old members starts again. It must not join the new cluster.
  cluster.server(1).start();
  const isTold = async () => (await cluster.status(1))?.role === 'removed' || undefined;
  await cluster.eventually('a node that knows that it is replaced', isTold, TIMEOUT_MS);
  expect(node.status().members.map((member) => member.id)).toEqual([2]);
  expect(node.status().role).toBe('leader');
}, 240_000);
