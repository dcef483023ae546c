import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { untilAborted } from '@dle/common/internal';
import { ProcessCluster } from '@dle/server/testing';
import { ClusterWork } from '../dle-cluster.js';
import { median } from '../summary.js';
import { atMost, target } from '../targets.js';
import { clusterAt } from '../zones/distance.js';
import type { Fleet, Results } from './fleet.js';

const RECORDS = 2_000;

/** Kills three nodes with little data, and measures the time from their start to the first write. */
export async function measureRestart(fleet: Fleet, { targets }: Results): Promise<void> {
  const { signal } = fleet.components;
  const dataDir = join(fleet.options.directory, 'restart');
  mkdirSync(dataDir);
  const cluster = await ProcessCluster.create({
    dataDir,
    redis: true,
    ...clusterAt(fleet.options.distance),
  });
  const times: number[] = [];
  try {
    for (let round = 0; round <= fleet.options.rounds; round++) {
      const client = cluster.client();
      const began = performance.now();
      cluster.startAll();
      try {
        await untilAborted(signal, client.put('round', `${round}`, { timeoutMs: 30_000 }));
        if (round > 0) times.push(performance.now() - began);
        else await new ClusterWork(client, RECORDS, fleet.scaled(RECORDS)).fill(signal);
        await cluster.converged();
      } finally {
        await client.close();
      }
      await cluster.stopAll('SIGKILL');
    }
  } finally {
    await cluster.destroy();
  }
  const what = 'first write after three nodes were killed and started';
  targets.push(target(what, undefined, atMost(1_000, 'ms'), median(times)));
}
