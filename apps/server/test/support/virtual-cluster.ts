import { Client, type ClientOptions } from '@dle/client';
import {
  type Clock,
  DleError,
  type Logger,
  type Random,
  SeededRandom,
  silentLogger,
} from '@dle/common';
import { type Rpc, TcpClient } from '@dle/net';
import { MemVfs } from '@dle/storage/testing';
import { addressOf, type VirtualProcess } from '@dle/virtual';
import { world } from '@dle/virtual/testing';
import { onTestFinished } from 'vitest';
import { createNode, type DleNode } from '../../src/index.js';
import type { NodeComponents } from '../../src/node/options.js';
import { TestCluster, type TestClusterOptions } from './test-cluster.js';

const PORT = 9_001;
const FAILURE_TIMEOUT_MS = 20_000;

/** Returns the address of the node on `host`. Node `id` of a cluster is on the host `id`. */
export function endpointOf(host: number): string {
  return `${addressOf(host)}:${PORT}`;
}

/** Returns a client in a process of its own. */
export function virtualClient(
  options: ClientOptions,
  process: VirtualProcess = world.process(),
): Client {
  return new Client(process.components, options);
}

/** Returns components with a disk in memory, for a part of a node that a test runs alone. */
export function virtualDisk(seed: number): { vfs: MemVfs; clock: Clock; random: Random } {
  const { clock } = world;
  const random = new SeededRandom(seed);
  return { vfs: new MemVfs({ random, clock }), clock, random };
}

/** A line of the log of a node, with its fields. */
export interface LogLine {
  readonly level: 'info' | 'warn' | 'error';
  readonly message: string;
  readonly [field: string]: unknown;
}

/** A cluster on virtual time and the virtual network. The test file calls `onVirtualTime()`. */
export class VirtualCluster extends TestCluster {
  readonly disks: { readonly vfs: MemVfs }[];
  /** The addresses of the first members. */
  readonly addresses: readonly string[];
  readonly client: Client;
  readonly #options: TestClusterOptions;
  readonly #processes: VirtualProcess[] = [];
  readonly #logs: LogLine[][] = [];

  /** Resolves when all nodes run and one leads. */
  static async start(size: number, options: TestClusterOptions = {}): Promise<VirtualCluster> {
    const cluster = new VirtualCluster(size, options);
    await Promise.all(cluster.disks.map((_, at) => cluster.startNode(at + 1)));
    await cluster.formed();
    await cluster.leader();
    return cluster;
  }

  /** Starts no node yet. */
  constructor(size: number, options: TestClusterOptions = {}) {
    super();
    const ids = Array.from({ length: size }, (_, at) => at + 1);
    // The virtual hosts are not this machine, where a node would need no credentials.
    this.#options = { insecure: true, ...options };
    this.addresses = ids.map(endpointOf);
    this.disks = ids.map((id) => ({ vfs: this.#newDisk(id) }));
    this.client = this.newClient();
  }

  /** Starts a new process. `options` and `components` replace those of the cluster. */
  async startNode(
    id: number,
    options: TestClusterOptions = {},
    components: Partial<NodeComponents> = {},
  ): Promise<DleNode> {
    const { vfs } = this.disks[id - 1]!;
    if (vfs.down) vfs.restart();
    const process = world.process(id);
    this.#processes[id - 1] = process;
    const { options: common, tuning } = this.settingsOf(id, this.#options, endpointOf(id));
    const parts = { ...process.components, vfs, tuning, logger: this.#loggerOf(id), ...components };
    const node = await createNode({ ...common, ...options }, parts);
    this.nodes[id - 1] = node;
    return node;
  }

  /** Starts node `id`, and returns the error with which it stops. */
  async failureOf(id: number, options: TestClusterOptions = {}): Promise<DleError> {
    try {
      const { closed } = await this.startNode(id, options);
      await Promise.race([closed, world.sleep(FAILURE_TIMEOUT_MS)]);
    } catch (thrown) {
      await this.stopNode(id);
      return DleError.from(thrown);
    }
    throw new Error(`node ${id} has not failed`);
  }

  /** Adds a host with an empty disk for `startNode`. Returns its number. */
  addHost(): number {
    return this.disks.push({ vfs: this.#newDisk(this.disks.length + 1) });
  }

  /** Starts a node on a new host, where it waits to be added to the cluster. Returns its id. */
  async startJoiningNode(): Promise<number> {
    const id = this.addHost();
    await this.startNode(id, { join: true, peers: [] });
    return id;
  }

  /** Gives the stopped node `id` an empty disk. */
  wipe(id: number): void {
    this.disks[id - 1] = { vfs: this.#newDisk(id) };
  }

  /** Copies the data of the stopped node `from` to the empty disk of `host`, for node `id`. */
  async copyData(from: number, host: number, id: number): Promise<void> {
    const source = this.disks[from - 1]!.vfs;
    const { vfs } = this.disks[host - 1]!;
    await vfs.makeDirectory(`/data/node-${id}`);
    for (const path of source.paths) {
      const file = vfs.createSync(path.replace(`/node-${from}/`, `/node-${id}/`));
      file.writeSync([source.contentOf(path)], 0);
      await file.close();
    }
  }

  /** Returns what all processes of node `id` have logged, without the level `debug`. */
  logOf(id: number): readonly LogLine[] {
    return this.#logs[id - 1] ?? [];
  }

  /** Returns the newest process of node `id`, for example to pause it. */
  processOf(id: number): VirtualProcess {
    return this.#processes[id - 1]!;
  }

  killNode(id: number): void {
    this.disks[id - 1]!.vfs.kill();
    this.processOf(id).kill();
    this.nodes[id - 1] = undefined;
  }

  /** Cuts node `id` off from the other nodes, not from clients. `heal` ends the partition. */
  partition(id: number): void {
    const others = this.addresses.map((_, at) => at + 1).filter((other) => other !== id);
    world.network.links.split([id], others);
  }

  heal(): void {
    world.network.links.heal();
  }

  /** Returns a further client, by default of all nodes and in a process of its own. */
  newClient(options: Partial<ClientOptions> = {}, process?: VirtualProcess): Client {
    return virtualClient({ endpoints: this.addresses, ...options }, process);
  }

  /** Returns a client that only knows node `id`. */
  clientOf(id: number): Client {
    return this.newClient({ endpoints: [endpointOf(id)] });
  }

  /** Opens a connection to node `id`, on which the test sends requests itself. */
  connect(id: number, components = world.process().components): Promise<Rpc> {
    const connection = new TcpClient(
      { ...components, logger: silentLogger },
      {
        addresses: [endpointOf(id)],
        hello: () => ({ protocol: [1, 1], role: 'client', lane: 'client' }),
      },
    );
    onTestFinished(() => connection.close());
    return connection.connect({ timeoutMs: 5_000 });
  }

  protected until<T>(what: string, condition: () => T | undefined | Promise<T | undefined>) {
    return world.until<T>(what, condition);
  }

  #loggerOf(id: number): Logger {
    const lines = this.#logs[id - 1] ?? [];
    this.#logs[id - 1] = lines;
    const at = (level: LogLine['level']) => (fields: object, message: string) => {
      lines.push({ ...fields, level, message });
    };
    return { debug: () => {}, info: at('info'), warn: at('warn'), error: at('error') };
  }

  /** The operations of a disk complete in the process that uses it at that time. */
  #newDisk(id: number): MemVfs {
    const current = (): Clock => this.#processes[id - 1]?.components.clock ?? world.clock;
    const clock: Clock = {
      now: () => world.now,
      setTimer: (callback, delayMs) => current().setTimer(callback, delayMs),
      defer: (callback) => current().defer(callback),
    };
    return new MemVfs({ random: new SeededRandom(id), clock });
  }
}
