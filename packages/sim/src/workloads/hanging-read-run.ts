import { coreOf, leaderOf } from '../cluster/at-rest.js';
import { ScriptedCluster } from './scripted-cluster.js';

const DISK_TIMEOUT_MS = 2_000;
/** The followers get one entry in each round trip, so the leader has to read the later ones. */
const TUNING = {
  store: { tailCacheBytes: 0 },
  core: { diskTimeoutMs: DISK_TIMEOUT_MS, maxAppendBytes: 100, maxInflightAppends: 1 },
};
const LATENCY_MS = 50;

/**
 * The workload `hanging-read`: the disk of the leader hangs when it has flushed entries, and has
 * yet to read them for its followers. Throws unless another node takes over.
 */
export function runHangingRead(seed: number): Promise<void> {
  const cluster = new ScriptedCluster(seed, { nodes: 3, spares: 0, tuning: TUNING });
  return cluster.run(async () => {
    await cluster.sleep(6_000);
    const leader = await cluster.serving();
    const core = coreOf(leader)!;
    await using client = cluster.clientOf([leader]);
    await client.put('key', 'first');
    cluster.network.addedDelays.set(leader.id, () => LATENCY_MS);
    const last = core.lastIndex + cluster.dice.between(8, 20);
    for (let index = core.lastIndex; index < last; index++) {
      client.put(`key ${index}`, new Uint8Array(100)).catch(() => {});
    }
    while (core.durableIndex < last) await cluster.sleep(1);
    leader.device.hang(600_000);
    await cluster.sleep(DISK_TIMEOUT_MS + cluster.timeouts(6));
    if ((leaderOf(cluster.machines) ?? leader) === leader) {
      throw new Error(`no node has replaced ${leader.name}, whose disk hangs in a read`);
    }
  });
}
