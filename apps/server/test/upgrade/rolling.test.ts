// @module-tag long

import { Client } from '@dle/client';
import { BUILD_VERSION } from '@dle/common/internal';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Applications } from './applications.js';
import { Load } from './load.js';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';
import { PREVIOUS } from './releases.js';
import { isUnknownOutcome } from './unknown-outcome.js';

const TIMEOUT_MS = 5 * START_TIMEOUT_MS;
/**
 * Longest allowed time without a write. A transfer of leadership takes milliseconds, but the
 * machine may be busy.
 */
const LONGEST_GAP_MS = 15_000;
const ALL = /./;
const { version, level } = PREVIOUS;

/** The steps of one upgrade. Each test continues where the previous one has ended. */
describe('a cluster of the previous release with applications', { timeout: TIMEOUT_MS }, () => {
  let mixed: MixedCluster;
  let applications: Applications;
  let load: Load;

  const serveUnder = (leader: number) => mixed.ledBy(leader, () => applications.progress(ALL));
  /** Upgrades the node, and then lets it lead. */
  const upgrade = async (id: number) => {
    await mixed.restart(id, 'new');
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
    load = new Load([new mixed.old.Client(options), new Client(options)]);
    await applications.work('old');
    await applications.work('new');
  }, TIMEOUT_MS);
  afterAll(async () => {
    await load?.stop();
    await applications?.close();
    await mixed?.destroy();
  }, TIMEOUT_MS);

  it('serves them while its nodes are upgraded, also with a snapshot of an old node', async () => {
    await mixed.replenish(1, 'new', 2);
    await serveUnder(2);
    await serveUnder(1);
    for (const id of [2, 3]) await upgrade(id);
    await expectNodes({ version: BUILD_VERSION, level });
  });

  it('serves them on the way back, also with a snapshot of a new node', async () => {
    await mixed.replenish(3, 'old', 1);
    await serveUnder(3);
    const status = await mixed.client.status(mixed.cluster.server(3).address);
    expect(status).toMatchObject({ version, level });
  });

  it('serves them on the way forward again, and through the finish', async () => {
    await mixed.restart(3, 'new');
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

  it('has lost no acknowledged write and has served all the time', async () => {
    await load.stop();
    expect(load.problems).toEqual([]);
    expect(load.longestGapMs).toBeLessThan(LONGEST_GAP_MS);
    expect(load.written.size).toBeGreaterThan(100);
    const found = new Map<string, string>();
    for await (const { key, value } of mixed.client.dump()) found.set(`${key}`, `${value}`);
    expect([...load.written].filter(([key, value]) => found.get(key) !== value)).toEqual([]);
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
