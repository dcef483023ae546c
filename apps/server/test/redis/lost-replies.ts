import { world } from '@dle/virtual/testing';
import type { VirtualCluster } from '../support/virtual-cluster.js';
import type { RawConnection } from './raw-connection.js';
import { interceptSteps } from './redis-cluster.js';

export const JOBS = ['a', 'b', 'c', 'd'];
/** Takes the first member of a sorted set, as the poller of Sidekiq does. */
export const POLL = [
  'EVAL',
  "local\tdue=redis.call('zrange',KEYS[1],0,0)[1];redis.call('zrem',KEYS[1],due);return(due)",
  '1',
  'jobs:later',
];

export const consensusOf = (cluster: VirtualCluster, id: number) =>
  cluster.node(id).internals.consensus!;
export const receiptsAt = (cluster: VirtualCluster, id: number): number =>
  consensusOf(cluster, id).replica.counts.receipts.size;
export const returnedIn = ({ nodes }: VirtualCluster): number =>
  nodes.reduce(
    (sum, node) =>
      sum + (node?.internals.consensus?.coordinator.writeParts.metrics.returnedElements ?? 0),
    0,
  );

/** Sends commands, and causes the fault between their commit and their replies. */
export async function loseReplies(
  worker: RawConnection,
  commands: string[],
  fault: () => void,
): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const spy = interceptSteps((call, settle, run) =>
      run(call, (...outcome) => {
        if (outcome[0] !== undefined) return settle(...outcome);
        spy.mockRestore();
        fault();
        void world.sleep(2_000).then(() => settle(...outcome));
        resolve();
      }),
    );
    worker.pipeline(commands);
    world.clock.setTimer(() => reject(new Error(`no commit: ${worker.heard}`)), 10_000);
  });
}
