// @module-tag release

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Client } from '@dle/client';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Applications } from './applications.js';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';
import { OLDEST_PEER_RELEASE, RELEASES } from './releases.js';
import { untilKnown } from './unknown-outcome.js';

const TIMEOUT_MS = 5 * START_TIMEOUT_MS;
const PATIENCE = { timeout: START_TIMEOUT_MS, interval: 200 };
const THE_WAY = /Upgrade all nodes to 0\.3\.0 first, or stop all nodes and restart them together/;
const OLDER = RELEASES.slice(0, RELEASES.indexOf(OLDEST_PEER_RELEASE));

/** The steps of one upgrade. Each test continues where the previous one has ended. */
describe.each(OLDER)('a cluster of %s', { timeout: TIMEOUT_MS }, (release) => {
  const hasApplications = RELEASES.indexOf(release) >= RELEASES.indexOf('c5d1cfb');
  let mixed: MixedCluster;

  const restartAsNew = async (...ids: number[]): Promise<void> => {
    await Promise.all(ids.map((id) => mixed.cluster.server(id).stop()));
    for (const id of ids) mixed.cluster.server(id).start();
  };
  /** Writes through the node `serving`, and checks that the log of `apart` stays as it is. */
  const expectApart = async (apart: number, serving: number): Promise<void> => {
    const { cluster } = mixed;
    const endpoints = [cluster.server(serving).address];
    await using client = new Client({ endpoints, requestTimeoutMs: START_TIMEOUT_MS });
    const { index } = await untilKnown(() => client.put('key', `without ${apart}`));
    for (const server of cluster.servers)
      await expect.poll(() => server.log(), PATIENCE).toMatch(THE_WAY);
    const status = await cluster.eventually(
      'a status',
      () => cluster.status(apart),
      START_TIMEOUT_MS,
    );
    expect(status.lastIndex).toBeLessThan(index);
  };

  beforeAll(async () => {
    mixed = await MixedCluster.start({ release, keptLog: '32MB', redis: hasApplications });
    await mixed.cluster.converged(START_TIMEOUT_MS);
  }, TIMEOUT_MS);
  afterAll(() => mixed?.destroy(), TIMEOUT_MS);

  it('exchanges no data with new nodes, and the logs of both sides name the way', async () => {
    await restartAsNew(1);
    await expectApart(1, 2);
    await restartAsNew(2);
    await expectApart(3, 2);
  });

  it('is upgraded by a restart of all nodes, and its clients keep working', async () => {
    const { cluster, old } = mixed;
    await restartAsNew(1, 2, 3);
    await cluster.leader(START_TIMEOUT_MS);
    await cluster.converged(START_TIMEOUT_MS);
    const get = [old.dle, 'get', 'key', '--endpoints', `${cluster.endpoints}`];
    expect((await promisify(execFile)(process.execPath, get)).stdout).toContain('without 3');
    // The finish is refused until the leader has reached all members.
    await expect.poll(() => mixed.client.finishUpgrade(), PATIENCE).toBeDefined();
    if (!hasApplications) return;
    const options = { endpoints: cluster.endpoints, requestTimeoutMs: START_TIMEOUT_MS };
    const clients = { old: new old.Client(options), new: new Client(options) };
    const applications = new Applications(cluster, clients);
    onTestFinished(() => applications.close());
    await applications.work('old');
    await applications.work('new');
    await applications.progress(/./);
    await applications.verify(mixed.client);
  });
});
