import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@dle/client';
import { untilAborted } from '@dle/common/internal';
import { ProcessCluster } from '@dle/server/testing';
import { warmUp } from './comparer.js';
import { drive, type Operate, type Round } from './drive.js';
import { CLUSTER_RECORDS, Operations, Records, seededRandom } from './workload.js';
import { clusterAt, type Distance, type DistanceOptions } from './zones/distance.js';

export const NODES = 3;
/** Number of callers that keep a cluster busy. */
export const BUSY = 256;
/**
 * Duration of the puts before the first measurement, in milliseconds. After that time the runtime
 * has compiled the hot code of the nodes, and the rate of puts is a third higher.
 */
export const WARM_UP_MS = 12_000;

export const DURABILITY = {
  put: 'flushed to the device by a majority, in groups',
  get: 'linearizable: reads what a majority has flushed',
} as const;

interface ClusterSetup extends DistanceOptions {
  readonly directory: string;
  readonly redis?: boolean;
  /**
   * Whether the client has to know all nodes. With `distance`, it may then reach the leader through
   * a delaying relay.
   */
  readonly failsOver?: boolean;
}

/** Calls `work` with three nodes that have a leader, and kills them afterwards in all cases. */
export async function withCluster<Result>(
  { directory, distance, redis = false, failsOver = false }: ClusterSetup,
  signal: AbortSignal,
  work: (cluster: ProcessCluster, client: Client) => Promise<Result>,
): Promise<Result> {
  const dataDir = join(directory, 'cluster');
  mkdirSync(dataDir);
  const options = { nodes: NODES, dataDir, redis, ...clusterAt(distance) };
  const cluster = await ProcessCluster.create(options);
  let client: Client | undefined;
  try {
    cluster.startAll();
    await untilAborted(signal, cluster.leader());
    client = cluster.client(await endpointsAt(failsOver ? undefined : distance, cluster));
    return await work(cluster, client);
  } finally {
    await Promise.all([client?.close(), cluster.destroy()]);
  }
}

/**
 * Returns the endpoints for a client. With `distance`, that is only the leader, because a follower
 * would redirect the client to the leader's delaying relay.
 */
export async function endpointsAt(
  distance: Distance | undefined,
  cluster: ProcessCluster,
): Promise<string[]> {
  if (distance === undefined) return cluster.endpoints;
  return [cluster.server(await cluster.leader()).address];
}

/** Puts and linearizable gets of random records. After `count` of them, they repeat. */
export class ClusterWork {
  readonly records: Records;
  readonly order: Operations;
  readonly #client: Client;

  constructor(client: Client, count: number, records: number = CLUSTER_RECORDS) {
    this.#client = client;
    this.records = new Records(seededRandom(), records);
    const shape = { count, records, order: 'uniform', writes: 0 } as const;
    this.order = new Operations(seededRandom(), shape);
  }

  readonly put: Operate = (at) => this.#client.put(this.key(at), this.records.value(at));

  readonly get: Operate = async (at) => {
    const value = await this.#client.get(this.key(at));
    if (value === undefined) throw new Error('a record is missing in the cluster');
  };

  key(at: number): Uint8Array {
    return this.records.key(this.order.record(at % this.order.count));
  }

  /** Writes each record once. */
  fill(signal: AbortSignal): Promise<Round> {
    const { records } = this;
    const fill: Operate = (at) => this.#client.put(records.key(at), records.value(at));
    return drive(fill, { inFlight: BUSY, count: records.count, signal });
  }

  /** Writes all records. Then writes until the nodes are as fast as if they had run for long. */
  async prepare(signal: AbortSignal): Promise<void> {
    await this.fill(signal);
    const load = { inFlight: BUSY, count: this.order.count, signal };
    await warmUp((maxMs) => drive(this.put, { ...load, maxMs }), WARM_UP_MS);
  }
}
