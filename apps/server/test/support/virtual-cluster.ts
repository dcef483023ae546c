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
import type { Consensus } from '../../src/cluster/raft/raft-runner.js';
import { createNode, type DleNode, type NodeOptions } from '../../src/index.js';
import type { NodeComponents } from '../../src/node/options.js';
import { NO_FIGURES } from '../../src/state/replica/replica.js';
import { virtualBeatThread } from '../../src/test-support/virtual-beat-thread.js';

const PORT = 9_001;
const FAILURE_TIMEOUT_MS = 20_000;

/** Returns the address of the node on `host`. Node `id` of a cluster is on the host `id`. */
export function endpointOf(host: number): string {
  return `${addressOf(host)}:${PORT}`;
}

/** Returns components with a disk in memory, for a part of a node that a test runs alone. */
export function virtualDisk(seed: number): { vfs: MemVfs; clock: Clock; random: Random } {
  const { clock } = world;
  const random = new SeededRandom(seed);
  return { vfs: new MemVfs({ random, clock }), clock, random };
}

export interface ClusterOptions extends NodeOptions {
  /** A longer log is purged even if a member that is down still needs it. */
  readonly maxLogBytes?: number;
}

/** A line of the log of a node, with its fields. */
export interface LogLine {
  readonly level: 'info' | 'warn' | 'error';
  readonly message: string;
  readonly [field: string]: unknown;
}

/** A cluster on virtual time and the virtual network. The test file calls `onVirtualTime()`. */
export class VirtualCluster {
  /** The node with id 1 is at index 0. A stopped node is undefined. */
  readonly nodes: (DleNode | undefined)[] = [];
  readonly disks: { readonly vfs: MemVfs }[];
  /** The addresses of the first members. */
  readonly addresses: readonly string[];
  readonly client: Client;
  readonly #options: ClusterOptions;
  readonly #processes: VirtualProcess[] = [];
  readonly #logs: LogLine[][] = [];

  /** Resolves when all nodes run and one leads. */
  static async start(size: number, options: ClusterOptions = {}): Promise<VirtualCluster> {
    const cluster = new VirtualCluster(size, options);
    await Promise.all(cluster.disks.map((_, at) => cluster.startNode(at + 1)));
    await world.until('a cluster that has formed', () =>
      cluster.nodes.every((node) => node?.internals.consensus !== undefined),
    );
    await cluster.leader();
    return cluster;
  }

  /** Starts no node yet. */
  constructor(size: number, options: ClusterOptions = {}) {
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
    options: ClusterOptions = {},
    components: Partial<NodeComponents> = {},
  ): Promise<DleNode> {
    const { vfs } = this.disks[id - 1]!;
    if (vfs.down) vfs.restart();
    const process = world.process(id);
    this.#processes[id - 1] = process;
    const { maxLogBytes, ...given } = this.#options;
    const peers = this.addresses.filter((other) => other !== endpointOf(id));
    const common = { dataDir: '/data', ...given, id, host: addressOf(id), port: PORT, peers };
    const tuning = { core: maxLogBytes === undefined ? {} : { maxLogBytes } };
    const startBeatThread = virtualBeatThread(process.components.clock, process.thread);
    const logger = this.#loggerOf(id);
    const parts = { ...process.components, vfs, tuning, logger, startBeatThread, ...components };
    const node = await createNode({ ...common, ...options }, parts);
    this.nodes[id - 1] = node;
    return node;
  }

  /** Starts node `id`, and returns the error with which it stops. */
  async failureOf(id: number, options: ClusterOptions = {}): Promise<DleError> {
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

  /** Blocks node `id` as a step of `ms` does. Resolves when the step is over. */
  step(id: number, ms: number): Promise<void> {
    const { busy } = this.node(id).internals;
    const process = this.processOf(id);
    busy.begin();
    busy.renew();
    process.block(ms);
    process.components.clock.defer(() => busy.end());
    return world.sleep(ms);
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
  newClient(options: Partial<ClientOptions> = {}, process = world.process()): Client {
    return new Client(process.components, { endpoints: this.addresses, ...options });
  }

  /** Returns a client whose only endpoint is node `id`. */
  clientOf(id: number): Client {
    return this.newClient({ endpoints: [endpointOf(id)] });
  }

  /** Returns a client that cannot reach any node but `id`, until `heal`. */
  clientBeside(id: number): Client {
    const process = world.process();
    const others = this.addresses.map((_, at) => at + 1).filter((other) => other !== id);
    world.network.links.split([process.host], others);
    return this.newClient({ endpoints: [endpointOf(id)] }, process);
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

  async stopNode(id: number): Promise<void> {
    await this.nodes[id - 1]?.close();
    this.nodes[id - 1] = undefined;
  }

  node(id: number): DleNode {
    return this.nodes[id - 1]!;
  }

  /** Waits for a leader and returns its id. */
  leader(): Promise<number> {
    return world.until('a leader', () => {
      // Asks Raft first, because a status is too expensive to build after every virtual event.
      const leaders = this.nodes.filter((node) => node?.internals.consensus?.raft.isLeader);
      return leaders.map((node) => node!.status()).find(({ role }) => role === 'leader')?.node;
    });
  }

  /** Waits for a leader and returns the ids of the other running nodes. */
  async followers(): Promise<[number, number, ...number[]]> {
    const leader = await this.leader();
    const running = this.nodes.flatMap((node, at) => (node === undefined ? [] : at + 1));
    return running.filter((id) => id !== leader) as [number, number];
  }

  /** Waits until the leader reports that node `id` is down. */
  async missed(id: number): Promise<void> {
    await world.until(`a leader that misses node ${id}`, () => {
      const members = this.nodes.flatMap((node) => node?.status().members ?? []);
      return members.some((member) => member.id === id && member.caughtUp === false) || undefined;
    });
  }

  /** Waits until all running nodes have applied the same entries. */
  async converged(): Promise<void> {
    await world.until('equal nodes', () => {
      // Reads what a status shows without building one, as `leader` does.
      let index: number | undefined;
      for (const node of this.nodes) {
        if (node === undefined) continue;
        const { member, opened } = node.internals.life.parts;
        const replica = member?.raftRunner.replica ?? opened?.replica;
        const { applied, lastIndex } =
          replica?.isClosed === false
            ? { applied: replica.store.appliedIndex, lastIndex: replica.store.log.lastIndex }
            : (replica?.figures ?? NO_FIGURES);
        index ??= applied;
        if (applied !== index || lastIndex !== index) return false;
      }
      return index !== undefined;
    });
  }

  /** Makes flushes at node `id` fail. Returns the consensus that stops because of that. */
  async failLog(id: number): Promise<Consensus> {
    const consensus = this.node(id).internals.consensus!;
    const { vfs } = this.disks[id - 1]!;
    let failures: number | undefined;
    await world.until('a log that fails', async () => {
      if (vfs.failures.length !== failures) vfs.plan({ failFlush: 1 });
      failures = vfs.failures.length;
      // The outcome is unknown if the disk of the leader fails.
      await this.client.put('failing', 'it', { timeoutMs: 1_000 }).catch(() => undefined);
      return consensus.raft.stopped !== undefined || undefined;
    });
    // A put can end between the failure and the stop of Raft, so another failure may be planned.
    vfs.plan({});
    return consensus;
  }

  /** Flips a bit in every copy of the value `text` on the disk of node `id`. */
  damage(id: number, text: string): void {
    const { vfs } = this.disks[id - 1]!;
    for (const path of vfs.paths.filter((one) => one.endsWith('.segment'))) {
      const at = Buffer.from(vfs.contentOf(path)).indexOf(text);
      if (at >= 0) vfs.flipBit(path, at + 1, 1);
    }
  }

  /** Returns the files that node `id` has set aside as damaged. */
  setAside(id: number): string[] {
    return this.disks[id - 1]!.vfs.paths.filter((path) => path.includes('/damaged/'));
  }

  async close(): Promise<void> {
    await this.client.close();
    await Promise.all(this.nodes.map((node) => node?.close()));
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
