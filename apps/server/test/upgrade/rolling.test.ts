// @module-tag release

import { comparedWatch } from '@dle/client/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ProcessCluster } from '../../src/testing/index.js';
import { Load } from './load.js';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';

/**
 * Longest allowed time without a write. A transfer of leadership takes milliseconds, but the
 * machine may be busy.
 */
const LONGEST_GAP_MS = 15_000;

/** Most steps start several nodes one after the other. */
const TIMEOUT_MS = 5 * START_TIMEOUT_MS;

/** The steps of one upgrade. Each test continues where the previous one has ended. */
describe('a cluster of the previous release, under load', { timeout: TIMEOUT_MS }, () => {
  let mixed: MixedCluster;
  let cluster: ProcessCluster;
  let load: Load;

  beforeAll(async () => {
    mixed = await MixedCluster.start();
    ({ cluster } = mixed);
    const { endpoints } = cluster;
    load = new Load([new mixed.old.Client({}, { endpoints }), cluster.client()]);
  }, TIMEOUT_MS);
  afterAll(async () => {
    await load?.stop();
    await mixed?.destroy();
  });

  it('serves with old and new nodes side by side, whichever of them leads', async () => {
    const { client } = mixed;
    await mixed.restart(2, 'new');
    await mixed.restart(3, 'new');
    for (const leader of [1, 2, 1, 3]) {
      await mixed.ledBy(leader, async () => {
        const value = `led by ${leader}`;
        const { index } = await client.put('shared', value);
        const entry = { value: new Uint8Array(Buffer.from(value)), revision: index };
        expect(await client.entry('shared')).toMatchObject(entry);
        const found: number[] = [];
        for await (const { revision } of client.range({ key: 'shared' })) found.push(revision);
        expect(found).toEqual([index]);
        const after = index - 1;
        for await (const { revision } of comparedWatch(client, { key: 'shared' }, { after })) {
          expect(revision).toBe(index);
          break;
        }
        await client.withLock('shared', () => client.increment('count'));
        await expect(client.finishUpgrade()).rejects.toMatchObject({
          code: 'DLE_CHANGE_REFUSED',
          message: expect.stringMatching(/node 1 at .* runs an old release/),
          details: { reason: 'outdated' },
        });
      });
    }
  });

  it('can go back to the old release and forward again, also with snapshots', async () => {
    await mixed.replenish(2, 'old', 3);
    await mixed.restart(3, 'old');
    await mixed.replenish(1, 'new', 2);
    await mixed.restart(2, 'new');
    await mixed.restart(3, 'new');
  });

  it('finishes its upgrade', async () => {
    const { client } = mixed;
    const { index } = await client.finishUpgrade();
    expect(await client.finishUpgrade()).toEqual({ index });
    const { revision } = await client.entry('shared');
    await client.put('shared', 'finished', { ifRevision: revision });
    await client.withLock('shared', (lock) => client.put('fenced', 'x', { whileHeld: lock }));
  });

  it('refuses an old node after the upgrade, which logs the reason', async () => {
    const reason = /upgraded to (cluster )?version 9/;
    expect(cluster.server(3).log()).not.toMatch(reason);
    await cluster.server(3).stop();
    cluster.server(3).start(mixed.old.server);
    const isSaid = async () => reason.test(cluster.server(3).log()) || undefined;
    await cluster.eventually('the log to say why', isSaid, START_TIMEOUT_MS);
    await mixed.restart(3, 'new');
  });

  it('has lost no acknowledged write and has served all the time', async () => {
    await load.stop();
    expect(load.problems).toEqual([]);
    expect(load.longestGapMs).toBeLessThan(LONGEST_GAP_MS);
    expect(load.written.size).toBeGreaterThan(100);
    await cluster.converged(START_TIMEOUT_MS);
    for (const endpoint of cluster.endpoints) {
      const found = new Map<string, string>();
      for await (const { key, value } of mixed.client.dump({ endpoint, level: 'stale' })) {
        found.set(Buffer.from(key).toString('latin1'), Buffer.from(value).toString());
      }
      const lost = [...load.written].filter(([key, value]) => found.get(key) !== value);
      expect(lost).toEqual([]);
    }
  });
});
