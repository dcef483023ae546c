import type { Client } from '@dle/client';
import { untilAborted } from '@dle/common/internal';
import type { ProcessCluster } from '@dle/server/testing';
import { Comparer, type RoundOptions, shareOf } from '../comparer.js';
import { BUSY, ClusterWork, endpointsAt } from '../dle-cluster.js';
import { drive, type Round } from '../drive.js';
import { EtcdCluster } from '../etcd-cluster.js';
import { EtcdLoad } from '../etcd-load.js';
import type { BenchComponents } from '../in-turns.js';
import { Probe } from '../probe.js';
import type { Row } from '../rows.js';
import type { Target } from '../targets.js';
import { CLUSTER_RECORDS } from '../workload.js';

/** Time of the puts before a row that compares dle with others. */
const WARM_UP_MS = 6_000;
/**
 * A round of steady puts is limited by time, so it may have this many times the usual operations.
 */
const LONG_ROUND = 10;
const CONNECTED_AT_ONCE = 100;

export interface FleetOptions extends RoundOptions {
  /** Directory for the data of all processes. */
  readonly directory: string;
}

/** A workload reports each result as soon as it has it. */
export interface Results {
  readonly rows: Row[];
  readonly targets: Target[];
}

/** What the workloads of `bench fleet` share: three nodes, three bare processes, and etcd. */
export class Fleet {
  readonly components: BenchComponents;
  readonly options: FleetOptions;
  readonly cluster: ProcessCluster;
  readonly client: Client;
  readonly work: ClusterWork;
  /** The size of this run relative to a full one. */
  readonly share: number;
  #writtenMs = 0;
  #probe: Probe | undefined;
  #etcd: EtcdCluster | undefined;
  #go: EtcdLoad | undefined;

  static get hasEtcd(): boolean {
    return EtcdCluster.isInstalled && EtcdLoad.canBeBuilt;
  }

  constructor(
    components: BenchComponents,
    { cluster, client }: { readonly cluster: ProcessCluster; readonly client: Client },
    options: FleetOptions,
  ) {
    this.components = components;
    this.options = options;
    this.cluster = cluster;
    this.client = client;
    this.share = shareOf(options.operations);
    this.work = new ClusterWork(client, options.operations, this.scaled(CLUSTER_RECORDS));
  }

  /** Returns the number of clients or records for this run. */
  scaled(full: number): number {
    return Math.max(2, Math.round(full * this.share));
  }

  /** Puts with many in flight for `ms`. Like all durations of puts, it shrinks with `share`. */
  async write(ms: number): Promise<Round> {
    const { signal } = this.components;
    const count = LONG_ROUND * this.options.operations;
    const maxMs = ms * this.share;
    const round = await drive(this.work.put, { inFlight: BUSY, count, maxMs, signal });
    this.#writtenMs += round.elapsedMs / this.share;
    return round;
  }

  /** Writes all records once, and goes on until the cluster has had puts for `totalMs`. */
  async writeUntil(totalMs: number = WARM_UP_MS): Promise<void> {
    if (this.#writtenMs === 0) {
      const { elapsedMs } = await this.work.fill(this.components.signal);
      this.#writtenMs = elapsedMs / this.share;
    }
    while (this.#writtenMs < totalMs) await this.write(totalMs - this.#writtenMs);
  }

  /** Calls `work` with `count` clients, each with its own connection, and closes them. */
  async withClients(count: number, work: (clients: Client[]) => Promise<void>): Promise<void> {
    const { signal } = this.components;
    const endpoints = await endpointsAt(this.options.distance, this.cluster);
    const clients = Array.from({ length: count }, () => this.cluster.client(endpoints));
    try {
      const connect = (at: number) => clients[at]!.get(this.work.key(at));
      await drive(connect, { inFlight: CONNECTED_AT_ONCE, count, signal });
      await work(clients);
    } finally {
      await Promise.all(clients.map((client) => client.close()));
    }
  }

  /** Starts the bare processes at the first call. */
  async probe(): Promise<Probe> {
    if (this.#probe === undefined) {
      this.#probe = new Probe(this.options.directory, this.options.distance);
      await untilAborted(this.components.signal, this.#probe.connect());
    }
    return this.#probe;
  }

  /** Starts and fills etcd at the first call. Undefined if etcd or Go is not installed. */
  async etcd(): Promise<EtcdLoad | undefined> {
    if (this.#etcd !== undefined || !Fleet.hasEtcd) return this.#go;
    const { signal, progress } = this.components;
    const { directory, distance } = this.options;
    const { count } = this.work.records;
    progress('starting etcd, and building the Go program that drives it');
    this.#etcd = new EtcdCluster(directory, distance);
    const program = await EtcdLoad.build(directory, signal);
    this.#go = new EtcdLoad(program, await untilAborted(signal, this.#etcd.start()), count);
    await this.#go.drive('put', { inFlight: BUSY, count, signal });
    return this.#go;
  }

  comparer(go?: EtcdLoad): Comparer {
    return new Comparer(this.components, { go }, this.options);
  }

  async stop(): Promise<void> {
    await Promise.all([this.#probe?.stop(), this.#etcd?.stop(), this.#go?.stop()]);
  }
}
