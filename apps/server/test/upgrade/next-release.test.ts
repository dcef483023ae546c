// @module-tag long

import { join } from 'node:path';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { START_TIMEOUT_MS } from './mixed-cluster.js';
import { untilKnown } from './unknown-outcome.js';

const NEXT = join(import.meta.dirname, 'next-release.mjs');
const NEXT_VERSION = NEWEST_CLUSTER_VERSION + 1;
const PATIENCE = { timeout: START_TIMEOUT_MS, interval: 100 };

it('an upgrade ends only when all nodes support its version, and then keeps old ones out', async () => {
  const cluster = await ProcessCluster.create({ nodes: 2 });
  onTestFinished(() => cluster.destroy());
  const client = cluster.client();
  onTestFinished(() => client.close());
  const old = cluster.server(1);
  const levels = async () => (await cluster.statuses()).map(({ level }) => level);
  old.start();
  cluster.server(2).start(NEXT);
  await cluster.converged(START_TIMEOUT_MS);
  expect(await levels()).toEqual([NEWEST_CLUSTER_VERSION, NEWEST_CLUSTER_VERSION]);
  await untilKnown(() => client.put('key', 'value'));

  for (const id of [1, 2]) {
    await expect.poll(() => client.transferLeadership(id), PATIENCE).toBeDefined();
    await expect(client.finishUpgrade()).rejects.toMatchObject({
      code: 'DLE_CHANGE_REFUSED',
      message: expect.stringMatching(/node 1 at .* runs an old release/),
      details: { reason: 'outdated' },
    });
  }

  await old.stop();
  old.start(NEXT);
  await expect.poll(() => client.finishUpgrade(), PATIENCE).toBeDefined();
  expect(await client.finishUpgrade()).toEqual(await client.finishUpgrade());
  await expect.poll(levels, PATIENCE).toEqual([NEXT_VERSION, NEXT_VERSION]);
  expect(`${await client.get('key')}`).toBe('value');

  const reason = new RegExp(`upgraded to (cluster )?version ${NEXT_VERSION}`);
  expect(old.log()).not.toMatch(reason);
  await old.stop();
  old.start();
  await expect.poll(() => old.log(), PATIENCE).toMatch(reason);
});
