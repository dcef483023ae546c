import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { isDleError } from '@dle/common';
import type { MemberStatus, NodeStatus } from '@dle/protocol';
import { ProcessCluster, type ServerProcess } from '../../src/testing/index.js';
import { logProblems } from './log-problems.js';
import { type LinkFault, Network } from './network.js';

/** Timeout for the start of a process on a busy machine. */
const START_LIMIT_MS = 60_000;
const CATCH_UP_LIMIT_MS = 30_000;
/** Timeout for the first write after all faults have ended. */
const RECOVERY_LIMIT_MS = 20_000;
/**
 * Timeout for one attempt of that write. It is shorter, so that a hanging request does not decide
 * the result.
 */
const RECOVERY_TRY_MS = 4_000;

export interface FaultyClusterOptions {
  /** Further flags of dle-server. */
  readonly flags?: readonly string[];
  /** Directory for the data. Default: a temporary directory, which is deleted. */
  readonly dataDir?: string;
  /** Number of additional nodes, which are not started and not members at first. Default 0. */
  readonly extraNodes?: number;
}

/** A cluster of three processes whose nodes and connections fail only on command. */
export class FaultyCluster {
  readonly processes: ProcessCluster;
  /** Unexpected behaviour of the nodes. */
  readonly problems: string[] = [];
  readonly #network: Network;
  readonly #endpoints: readonly string[];
  /** Ids of nodes that are or may be members. */
  readonly #members = new Set<number>();
  readonly #extraNodes: number[] = [];
  /** Ids of nodes that are or may be removed. Such a node may exit. */
  readonly #mayEnd = new Set<number>();
  /** Ids of nodes whose data was deleted. They must not start again. */
  readonly #wiped = new Set<number>();
  /** Processes that were told to exit. */
  readonly #ending = new Set<ServerProcess>();
  readonly #killAll = (): void => {
    for (const { pid } of this.processes.servers)
      if (pid !== undefined) process.kill(pid, 'SIGKILL');
  };

  /** Starts the nodes and waits for a leader. */
  static async start(options: FaultyClusterOptions = {}): Promise<FaultyCluster> {
    const network = new Network();
    const addresses: string[] = [];
    const front = async (id: number, port: number): Promise<string> => {
      const address = await network.front(id, port);
      addresses[id - 1] = address;
      return address;
    };
    const processes = await ProcessCluster.create({ ...options, front });
    const cluster = new FaultyCluster(processes, network, addresses);
    for (const { options } of processes.servers) cluster.joins(options.id);
    for (let spare = 0; spare < (options.extraNodes ?? 0); spare++) {
      const { server } = await processes.addServer();
      cluster.#extraNodes.push(server.options.id);
    }
    try {
      for (const id of cluster.ids) cluster.startNode(id);
      await processes.leader(START_LIMIT_MS);
    } catch (thrown) {
      await cluster.destroy();
      throw thrown;
    }
    return cluster;
  }

  private constructor(processes: ProcessCluster, network: Network, endpoints: readonly string[]) {
    this.processes = processes;
    this.#network = network;
    this.#endpoints = endpoints;
    process.once('exit', this.#killAll);
  }

  /** Ids of all nodes that are or may be members. */
  get ids(): number[] {
    return [...this.#members];
  }

  /** Addresses of all nodes, for clients. */
  get endpoints(): readonly string[] {
    return this.#endpoints;
  }

  /** Returns the address at which members and clients reach a node. */
  addressOf(id: number): string {
    return this.#endpoints[id - 1]!;
  }

  startNode(id: number): void {
    const server = this.processes.server(id);
    if (server.running || this.#wiped.has(id)) return;
    server.start();
    void server.exited().then((end) => {
      if (this.#ending.delete(server) || this.#mayEnd.has(id)) return;
      this.problems.push(`node ${id} ended by itself: ${end}`);
    });
  }

  /** Starts an additional node and waits until it answers. Returns undefined if none is left. */
  async startExtraNode(): Promise<number | undefined> {
    const id = this.#extraNodes.shift();
    if (id === undefined) return undefined;
    this.startNode(id);
    const started = async () => ((await this.processes.status(id)) === undefined ? undefined : id);
    return await this.processes.eventually(`node ${id}, which is new`, started, START_LIMIT_MS);
  }

  /** Call this before a change that may add the node. */
  joins(id: number): void {
    this.#members.add(id);
  }

  /** Call this before a change that may remove the node. */
  mayLeave(id: number): void {
    this.#mayEnd.add(id);
  }

  /** Call this when the node is removed. */
  left(id: number): void {
    this.#members.delete(id);
  }

  /** Kills a node and deletes its data. */
  async wipe(id: number): Promise<void> {
    this.#wiped.add(id);
    this.left(id);
    await this.endNode(id, 'SIGKILL');
    rmSync(join(this.processes.dataDir, `node-${id}`), { recursive: true });
  }

  /**
   * Waits until the leader knows the members and all other nodes know that they are removed. Stops
   * these nodes, and waits until all members have caught up. Clients may still be writing.
   */
  async settled(): Promise<void> {
    const members = await this.processes.eventually('settled members', async () => {
      const known = await this.#membersByLeader();
      return votersOf(known).length === 0 ? undefined : known.map(({ id }) => id);
    });
    for (const { options, running } of this.processes.servers) {
      if (members.includes(options.id)) this.startNode(options.id);
      else if (running) await this.#endOutsider(options.id);
    }
    this.#members.clear();
    for (const id of members) this.joins(id);
    const applied = async () => (await this.processes.statuses()).map((one) => one.applied);
    const wanted = Math.max(1, ...(await applied()));
    const haveCaughtUp = async (): Promise<true | undefined> =>
      (await applied()).filter((index) => index >= wanted).length === members.length || undefined;
    await this.processes.eventually(
      `entry ${wanted} at all members`,
      haveCaughtUp,
      CATCH_UP_LIMIT_MS,
    );
  }

  async #endOutsider(id: number): Promise<void> {
    const server = this.processes.server(id);
    await this.processes.eventually(`node ${id} to know that it is no member`, async () => {
      const role = server.running ? (await this.processes.status(id))?.role : 'removed';
      return role === 'removed' || role === 'forming' ? true : undefined;
    });
    await this.endNode(id, 'SIGKILL');
  }

  /** Stops a process and waits for its end. Does nothing if it is not running. */
  async endNode(id: number, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const server = this.processes.server(id);
    if (!server.running || this.#ending.has(server)) return;
    this.#ending.add(server);
    const end = await server.stop(signal);
    // A starting process cannot handle SIGTERM yet, and a later SIGKILL can arrive first.
    const expected = [0, signal, 'SIGKILL'].includes(end);
    if (!expected) this.problems.push(`node ${id} ended on ${signal}: ${end}`);
  }

  pauseNode(id: number): void {
    this.processes.server(id).pause();
  }

  resumeNode(id: number): void {
    this.processes.server(id).resume();
  }

  failLinks(faults: readonly LinkFault[]): () => void {
    return this.#network.add(faults);
  }

  /** Returns the leader of the highest term among the nodes that answer. */
  async leader(): Promise<number | undefined> {
    return leaderOf(await this.processes.statuses());
  }

  /** Returns the highest term that a node knows. It rises with each election. */
  async term(): Promise<number> {
    return Math.max(...(await this.processes.statuses()).map(({ term }) => term));
  }

  /**
   * Waits until a write is acknowledged after all faults have ended. Returns the time in
   * milliseconds.
   */
  async recovered(key: string): Promise<number> {
    const since = performance.now();
    const client = this.processes.client(this.endpoints);
    const told: string[] = [];
    try {
      while (performance.now() - since < RECOVERY_LIMIT_MS) {
        try {
          await client.put(key, `${told.length}`, { timeoutMs: RECOVERY_TRY_MS });
          return performance.now() - since;
        } catch (thrown) {
          told.push(`after ${(performance.now() - since).toFixed(0)} ms: ${thrown}`);
          if (!isDleError(thrown, 'DLE_OUTCOME_UNKNOWN', 'DLE_TIMEOUT')) break;
        }
      }
      throw new Error(`nothing is written once all is mended:\n${told.join('\n')}`);
    } finally {
      await client.close();
    }
  }

  /**
   * Returns the voters according to the leader. Empty if there is no leader or the voters are
   * changing.
   */
  async voters(): Promise<number[]> {
    return votersOf(await this.#membersByLeader());
  }

  async #membersByLeader(): Promise<readonly MemberStatus[]> {
    const leader = await this.leader();
    const status = leader === undefined ? undefined : await this.processes.status(leader);
    return status?.members ?? [];
  }

  /** Returns all keys and values that a node has applied. */
  async contents(id: number): Promise<Map<string, Uint8Array>> {
    const { address } = this.processes.server(id);
    const client = this.processes.client([address]);
    try {
      const contents = new Map<string, Uint8Array>();
      for await (const { key, value } of client.dump({ level: 'stale', endpoint: address })) {
        contents.set(Buffer.from(key).toString(), Uint8Array.from(value));
      }
      return contents;
    } finally {
      await client.close();
    }
  }

  /** Stops all nodes, and adds problems in their logs to `problems`. */
  async destroy(): Promise<void> {
    const { servers } = this.processes;
    await Promise.all(servers.map(({ options }) => this.endNode(options.id, 'SIGKILL')));
    for (const server of servers) {
      const mayEnd = this.#mayEnd.has(server.options.id);
      this.problems.push(...logProblems(server, mayEnd ? ['DLE_MEMBER_REMOVED'] : []));
    }
    await this.#network.close();
    await this.processes.destroy();
    process.off('exit', this.#killAll);
  }
}

/** Returns nothing while the voters are changing. */
function votersOf(members: readonly MemberStatus[]): number[] {
  if (members.some(({ kind }) => kind === 'joining' || kind === 'leaving')) return [];
  return members.flatMap(({ id, kind }) => (kind === 'voter' ? [id] : []));
}

function leaderOf(statuses: readonly NodeStatus[]): number | undefined {
  const leaders = statuses.filter(({ role }) => role === 'leader');
  return leaders.sort((a, b) => b.term - a.term)[0]?.node;
}
