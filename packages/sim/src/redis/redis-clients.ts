import { Dice } from '@dle/common/testing';
import { nameIn } from '../checks/system-records.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { ImpatientCalls } from '../impatient/impatient-calls.js';
import { ImpatientConnections } from '../impatient/impatient-connections.js';
import type { RedisPlan } from '../plan.js';
import { Bank } from './bank.js';
import { Caches } from './caches.js';
import type { RedisRun } from './caller.js';
import { Channels } from './channels.js';
import { FailedPops } from './failed-pops.js';
import { Inspector } from './inspector.js';
import { Journal } from './journal.js';
import { KeyEvents } from './key-events.js';
import { LateWrites } from './late-writes.js';
import { Owner } from './owner.js';
import { Queue } from './queue.js';
import { SharedConnection } from './shared-connection.js';

const HOSTS = [300, 301, 302];
const FURTHER = {
  caches: Caches,
  channels: Channels,
  failedPops: FailedPops,
  keyEvents: KeyEvents,
  lateWrites: LateWrites,
  sharedConnection: SharedConnection,
};
/** Most examples in the report of a broken cluster. */
const MOST_PROOFS = 5;

/** Runs the clients of the Redis port. They work during the faults, and check their keys at the end. */
export class RedisClients {
  readonly hosts: readonly number[] = HOSTS;
  readonly #run: RedisRun;
  #working: number;
  #stop: () => void = () => {};

  constructor(cluster: SimCluster, plan: RedisPlan) {
    const dice = new Dice(plan.seed, 0);
    const run: RedisRun = { cluster, plan, dice, hosts: HOSTS, problems: [], isCalm: false };
    this.#run = run;
    const clients = [
      ...plan.owners.map((type, at) => new Owner(run, type, at)),
      ...plan.queues.map((take) => new Queue(run, take)),
      ...(plan.tellers > 0 ? [new Bank(run)] : []),
      ...(plan.writers > 0 ? [new Journal(run)] : []),
      ...(plan.hasInspector ? [new Inspector(run)] : []),
      ...plan.further.map((name) => new FURTHER[name](run)),
      ...(plan.impatient ? [new ImpatientConnections(run), new ImpatientCalls(run)] : []),
    ];
    const stopped = new Promise<void>((resolve) => {
      this.#stop = resolve;
    });
    this.#working = clients.length;
    for (const client of clients) {
      void Promise.all([client.work(), stopped])
        .then(() => client.audit())
        .catch((thrown: unknown) => run.problems.push(`a Redis client has failed: ${thrown}`))
        .finally(() => this.#working--);
    }
  }

  get isWorking(): boolean {
    return this.#working > 0;
  }

  get problems(): readonly string[] {
    return this.#run.problems.slice(0, MOST_PROOFS);
  }

  calmDown(): void {
    this.#run.isCalm = true;
  }

  stop(): void {
    const { invariants, coverage } = this.#run.cluster;
    const swept = invariants.ledger.entries.filter(({ records }) =>
      records.some(({ key, value }) => value === undefined && nameIn('dropped', key)),
    );
    coverage.count('redis: pages swept', swept.length);
    this.#stop();
  }
}
