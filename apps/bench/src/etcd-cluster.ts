import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '@dle/server/test-support';
import { Etcd3, Range } from 'etcd3';
import type { Operate } from './drive.js';
import { isInstalled, kill } from './programs.js';
import { keyText, type Operations, RANGE, type Records } from './workload.js';
import { commandAt, type Distance, portAt } from './zones/distance.js';

const NODES = 3;
const PROGRAM = 'etcd';
const POLL_MS = 50;
const START_MS = 20_000;

/** `etcd-load/main.go` has the same operations. */
export type EtcdOperation = 'put' | 'get' | 'put-if' | 'transact' | 'range';

/** Three `etcd` processes with default options, and the client for Node. */
export class EtcdCluster {
  readonly #directory: string;
  readonly #distance: Distance | undefined;
  readonly #processes: ChildProcess[] = [];
  #client: Etcd3 | undefined;
  #isStopped = false;

  /** Whether `etcd` is installed. */
  static get isInstalled(): boolean {
    return isInstalled(PROGRAM);
  }

  /** The processes store their data in `directory`. */
  constructor(directory: string, distance?: Distance) {
    this.#distance = distance;
    this.#directory = directory;
  }

  /**
   * Starts etcd, and resolves with the address of the leader. Clients use only that address,
   * because a follower would have to forward their calls. The client of dle also talks to the
   * leader.
   */
  async start(): Promise<string> {
    const ports = await freePorts(2 * NODES);
    const peerPorts = ports.filter((_, at) => at % 2 === 1);
    const far = await Promise.all(peerPorts.map((port) => portAt(this.#distance, port)));
    if (this.#isStopped) throw new Error('etcd is stopped');
    const nodes = Array.from({ length: NODES }, (_, at) => ({
      name: `etcd-${at}`,
      client: `http://127.0.0.1:${ports[2 * at]}`,
      listens: `http://127.0.0.1:${peerPorts[at]}`,
      peer: `http://127.0.0.1:${far[at]}`,
    }));
    const initialCluster = nodes.map(({ name, peer }) => `${name}=${peer}`).join();
    for (const { name, client, listens, peer } of nodes) {
      const flags = {
        name: name,
        'data-dir': join(this.#directory, name),
        'listen-client-urls': client,
        'advertise-client-urls': client,
        'listen-peer-urls': listens,
        'initial-advertise-peer-urls': peer,
        'initial-cluster': initialCluster,
      };
      const words = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
      this.#processes.push(
        spawn(...commandAt(this.#distance, PROGRAM, words), { stdio: 'ignore' }),
      );
    }
    const leader = await leaderOf(nodes.map(({ client }) => client));
    this.#client = new Etcd3({ hosts: leader });
    return leader;
  }

  /** Writes resolve when a majority has flushed them. Reads are linearizable, as by default. */
  operations(records: Records, order: Operations): Record<EtcdOperation, Operate> {
    const client = this.#client!;
    const keys = Array.from({ length: records.count }, (_, at) => Buffer.from(records.key(at)));
    const put = (key: Buffer | string, at: number) =>
      client.put(key).value(Buffer.from(records.value(at)));
    const putIf = async (condition: ReturnType<Etcd3['if']>, key: Buffer | string, at: number) => {
      const { succeeded, header } = await condition.then(put(key, at)).commit();
      if (!succeeded) throw new Error('the condition of a transaction of etcd is not met');
      return header.revision;
    };
    const revisions = keys.map(() => '0');
    return {
      put: (at) => put(keys[order.record(at)]!, at).exec(),
      get: async (at) => {
        const value = await client.get(keys[order.record(at)]!).buffer();
        if (value === null) throw new Error('a record is missing in etcd');
      },
      'put-if': async (at) => {
        const record = at % keys.length;
        const key = `node/${keyText(record)}`;
        revisions[record] = await putIf(client.if(key, 'Mod', '==', revisions[record]!), key, at);
      },
      // This transaction always succeeds. A real counter would also need retries.
      transact: (at) => putIf(client.if(keys[0]!, 'Version', '>', 0), keys[0]!, at),
      // The range has an explicit end, because with a prefix and a limit, etcd would count all keys
      // of the prefix.
      range: async () => {
        const { kvs } = await client.getAll().inRange(new Range(keys[0]!, keys[RANGE]!)).exec();
        if (kvs.length !== RANGE) throw new Error('a range of etcd is incomplete');
      },
    };
  }

  /** Kills the processes. Resolves when they have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#client?.close();
    await Promise.all(this.#processes.map(kill));
  }
}

async function leaderOf(hosts: readonly string[]): Promise<string> {
  for (const end = performance.now() + START_MS; performance.now() < end;) {
    for (const host of hosts) {
      const client = new Etcd3({ hosts: host });
      const status = await client.maintenance
        .status({ deadline: Date.now() + START_MS })
        .catch(() => undefined);
      client.close();
      if (status !== undefined && status.leader === status.header.member_id) return host;
    }
    await setTimeout(POLL_MS);
  }
  throw new Error('etcd has not started');
}
