// @module-tag long

import { Client } from '@dle/client';
import { BUILD_VERSION } from '@dle/common/internal';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Applications } from './applications.js';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';
import { PREVIOUS } from './releases.js';
import { isUnknownOutcome } from './unknown-outcome.js';

const TIMEOUT_MS = 5 * START_TIMEOUT_MS;
const ALL = /./;
const { version, level } = PREVIOUS;

/** The steps of one upgrade. Each test continues where the previous one has ended. */
describe('a cluster of the previous release with applications', { timeout: TIMEOUT_MS }, () => {
  let mixed: MixedCluster;
  let applications: Applications;

  const serveUnder = (leader: number) => mixed.ledBy(leader, () => applications.progress(ALL));
  /** Replaces the node while it leads. Another node then leads, and after that the node itself. */
  const replace = async (id: number, program: 'old' | 'new') => {
    await mixed.restart(id, program);
    await applications.progress(ALL);
    await serveUnder(id);
  };
  const expectNodes = async (expected: { version: string; level: number }) => {
    for (const endpoint of mixed.cluster.endpoints) {
      const status = () => mixed.client.status(endpoint, { timeoutMs: START_TIMEOUT_MS });
      await expect.poll(status, { timeout: START_TIMEOUT_MS }).toMatchObject(expected);
    }
  };

  beforeAll(async () => {
    mixed = await MixedCluster.start({ keptLog: '256KB', redis: true });
    const options = { endpoints: mixed.cluster.endpoints, requestTimeoutMs: START_TIMEOUT_MS };
    const clients = { old: new mixed.old.Client(options), new: new Client(options) };
    applications = new Applications(mixed.cluster, clients);
    await applications.work('old');
    await applications.work('new');
  }, TIMEOUT_MS);
  afterAll(async () => {
    await applications?.close();
    await mixed?.destroy();
  }, TIMEOUT_MS);

  it('serves them while its nodes are upgraded', async () => {
    await serveUnder(1);
    for (const id of [1, 2, 3]) await replace(id, 'new');
    await expectNodes({ version: BUILD_VERSION, level });
    await applications.progress(ALL);
  });

  it('serves them on the way back, also with a snapshot of a new node', async () => {
    await replace(3, 'old');
    await mixed.replenish(2, 'old', 1);
    await serveUnder(2);
    await replace(1, 'old');
    await expectNodes({ version, level });
  });

  it('serves them on the way forward again, and through the finish', async () => {
    for (const id of [1, 2, 3]) await mixed.restart(id, 'new');
    const finish = () =>
      mixed.client.finishUpgrade().catch((thrown) => {
        // On a busy machine, a member can answer too late.
        if (!isUnknownOutcome(thrown) && thrown.details?.reason !== 'unreachable') throw thrown;
      });
    const finished = async () => (await finish()) ?? undefined;
    await mixed.cluster.eventually('the finish', finished, START_TIMEOUT_MS);
    await expectNodes({ version: BUILD_VERSION, level: NEWEST_CLUSTER_VERSION });
    await applications.progress(ALL);
  });

  it('has applied each acknowledged write once, and its nodes are equal', async () => {
    await applications.verify(mixed.client);
    await applications.close();
    const dumpOf = async (endpoint: string) => {
      const lines: string[] = [];
      for await (const { key, value } of mixed.client.dump({ endpoint, level: 'stale' })) {
        lines.push(`${key} ${value}`);
      }
      return lines.sort();
    };
    // The keys of a worker can end between two dumps.
    const expectEqual = async () => {
      await mixed.cluster.converged(START_TIMEOUT_MS);
      const [first, ...others] = await Promise.all(mixed.cluster.endpoints.map(dumpOf));
      expect(others).toEqual([first, first]);
    };
    await vi.waitFor(expectEqual, { timeout: START_TIMEOUT_MS, interval: 1_000 });
  });
});
