import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, type ClientOptions } from '@dle/client';
import { DleError, systemRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import type { NodeStatus } from '@dle/protocol';
import { RaftLog } from '@dle/raft';
import { LogStore } from '@dle/storage';
import { firstConfiguration } from '../state/records/membership.js';
import { ServerProcess } from './server-process.js';

export interface ProcessClusterOptions {
  /** Default 3. */
  readonly nodes?: number | undefined;
  /** Default: a new temporary directory, which `destroy` deletes. */
  readonly dataDir?: string | undefined;
  /** Further flags of dle-server for all nodes. */
  readonly flags?: readonly string[] | undefined;
  /** Credentials for the clients of the cluster. */
  readonly credentials?: Pick<ClientOptions, 'tls' | 'token'> | undefined;
  /** Whether the nodes serve health and metrics over HTTP. See `isReady`. */
  readonly http?: boolean | undefined;
  /** Whether the nodes serve Redis clients. See `redisPorts`. */
  readonly redis?: boolean | undefined;
  /** Starts a proxy in front of a node. Resolves to the address at which other nodes reach it. */
  readonly front?: ((id: number, port: number) => Promise<string>) | undefined;
  /** See `ServerProcessOptions`. */
  readonly launcher?: readonly string[] | undefined;
}

/** Delay between two checks of a condition, in milliseconds. */
const POLL_MS = 50;
/** The ports of test nodes. Test runs on one machine need separate ranges. */
const [LOWEST_PORT, HIGHEST_PORT] = (process.env.DLE_TEST_PORTS ?? '10000-31999')
  .split('-')
  .map(Number) as [number, number];
/** Each worker process of Vitest has a block of ports to itself. */
const BLOCKS = 16;
const BLOCK_SIZE = Math.floor((HIGHEST_PORT - LOWEST_PORT + 1) / BLOCKS);
/** Vitest numbers its workers from 1. */
const FIRST_PORT = LOWEST_PORT + BLOCK_SIZE * (Number(process.env.VITEST_POOL_ID ?? 0) % BLOCKS);
/** The position of the last checked port within the block. */
let lastPosition = randomBelow(systemRandom, BLOCK_SIZE);

/**
 * A cluster of real `dle-server` processes on free ports of 127.0.0.1, for tests and benchmarks.
 */
export class ProcessCluster {
  readonly dataDir: string;
  readonly servers: ServerProcess[];
  /** The ports for Redis clients, in the order of the nodes. */
  readonly redisPorts: readonly number[];
  readonly #temporary: boolean;
  readonly #options: ProcessClusterOptions;
  readonly #httpPorts: readonly number[];

  static async create(options: ProcessClusterOptions = {}): Promise<ProcessCluster> {
    const { nodes = 3, flags = [], front, launcher } = options;
    const dataDir = options.dataDir ?? mkdtempSync(join(tmpdir(), 'dle-cluster-'));
    const ports = await freePorts(nodes);
    const addresses = await Promise.all(
      ports.map((port, position) => front?.(position + 1, port) ?? `127.0.0.1:${port}`),
    );
    const httpPorts = options.http === true ? await freePorts(nodes) : [];
    const redisPorts = options.redis === true ? await freePorts(nodes) : [];
    const servers = ports.map((port, position) => {
      const address = addresses[position]!;
      const peers = addresses.filter((other) => other !== address);
      const http = httpPorts.length === 0 ? [] : ['--http', `${httpPorts[position]}`];
      const redis = redisPorts.length === 0 ? [] : ['--redis-port', `${redisPorts[position]}`];
      const all = [...flags, ...http, ...redis];
      return newServer(dataDir, { id: position + 1, port, address, peers, flags: all, launcher });
    });
    return new ProcessCluster(dataDir, servers, options, httpPorts, redisPorts);
  }

  private constructor(
    dataDir: string,
    servers: ServerProcess[],
    options: ProcessClusterOptions,
    httpPorts: readonly number[],
    redisPorts: readonly number[],
  ) {
    this.redisPorts = redisPorts;
    this.#httpPorts = httpPorts;
    this.dataDir = dataDir;
    this.servers = servers;
    this.#temporary = options.dataDir === undefined;
    this.#options = options;
  }

  /**
   * Adds a node under the next id without starting it. The node waits until it is added to the
   * cluster. `advertised` is the address at which other nodes reach it.
   */
  async addServer(): Promise<{ server: ServerProcess; advertised: string }> {
    const { flags = [], front, launcher } = this.#options;
    const [port] = (await freePorts(1)) as [number];
    const id = this.servers.length + 1;
    const address = (await front?.(id, port)) ?? `127.0.0.1:${port}`;
    const options = { id, port, address, peers: [], flags: ['--join', ...flags], launcher };
    const server = newServer(this.dataDir, options);
    this.servers.push(server);
    return { server, advertised: address };
  }

  get endpoints(): string[] {
    return this.servers.map((server) => server.address);
  }

  server(id: number): ServerProcess {
    const found = this.servers[id - 1];
    if (found === undefined) throw new Error(`the cluster has no node ${id}`);
    return found;
  }

  startAll(): void {
    for (const server of this.servers) server.start();
  }

  async stopAll(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop(signal)));
  }

  /** Creates a client of the whole cluster. The caller closes it. */
  client(endpoints: readonly string[] = this.endpoints): Client {
    return new Client({}, { endpoints, ...this.#options.credentials });
  }

  /** Whether the HTTP port reports that the node is ready. */
  async isReady(id: number): Promise<boolean> {
    const answer = await this.http(id, '/readyz').catch(() => undefined);
    return answer?.status === 200;
  }

  http(id: number, path: string, init?: RequestInit): Promise<Response> {
    return fetch(`http://127.0.0.1:${this.#httpPorts[id - 1]}${path}`, init);
  }

  /** Returns the status of a node, or undefined if it does not answer. */
  async status(id: number): Promise<NodeStatus | undefined> {
    const server = this.server(id);
    await using client = this.client([server.address]);
    try {
      return await client.status(server.address, { timeoutMs: 1_000 });
    } catch (thrown) {
      if (thrown instanceof DleError) return undefined;
      throw thrown;
    }
  }

  /** Waits for a leader and returns its id. */
  async leader(timeoutMs = 20_000): Promise<number> {
    return await this.eventually(
      'a leader',
      async () => {
        const all = await this.statuses();
        return all.find((status) => status.role === 'leader')?.node;
      },
      timeoutMs,
    );
  }

  /** Returns the status of all running nodes that answer. */
  async statuses(): Promise<NodeStatus[]> {
    const running = this.servers.filter((server) => server.running);
    const all = await Promise.all(running.map((server) => this.status(server.options.id)));
    return all.filter((status) => status !== undefined);
  }

  /** Waits until all running nodes are members and have applied the same index. */
  async converged(timeoutMs = 30_000): Promise<void> {
    await this.eventually(
      'equal applied indexes',
      async () => {
        const all = await this.statuses();
        const running = this.servers.filter((server) => server.running).length;
        const applied = new Set(all.map((status) => status.applied));
        const idle = all.every(({ applied, lastIndex, members }) => {
          return applied === lastIndex && members.length > 0;
        });
        return all.length === running && applied.size === 1 && idle ? true : undefined;
      },
      timeoutMs,
    );
  }

  /**
   * Calls `look` until it returns a value. After `timeoutMs`, throws an error with the end of the
   * nodes' logs.
   */
  async eventually<T>(
    what: string,
    look: () => Promise<T | undefined>,
    timeoutMs = 20_000,
  ): Promise<T> {
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      const found = await look();
      if (found !== undefined) return found;
      if (performance.now() > deadline) {
        const logs = this.servers.map((server) => server.log().slice(-2_000)).join('\n---\n');
        throw new Error(`waited ${timeoutMs} ms in vain for ${what}; the logs end:\n${logs}`);
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  /** Kills all running nodes and deletes a temporary directory. */
  async destroy(): Promise<void> {
    await this.stopAll('SIGKILL');
    if (this.#temporary) rmSync(this.dataDir, { recursive: true, force: true });
  }
}

function newServer(
  dataDir: string,
  options: {
    readonly id: number;
    readonly port: number;
    readonly address: string;
    readonly peers: readonly string[];
    readonly flags: readonly string[];
    readonly launcher: readonly string[] | undefined;
  },
): ServerProcess {
  const { id, port, address, peers, flags, launcher } = options;
  const logFile = join(dataDir, `node-${id}.log`);
  return new ServerProcess({
    id,
    port,
    peers,
    dataDir,
    logFile,
    launcher,
    flags: ['--advertise', address, ...flags],
  });
}

/**
 * Returns ports that are free at the moment. A port is not returned again soon, because the port of
 * a stopped node looks free. The default range is below the ports that operating systems use for
 * outgoing connections. Such a connection could otherwise take the port of a stopped node.
 */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    lastPosition = (lastPosition + 1) % BLOCK_SIZE;
    const port = FIRST_PORT + lastPosition;
    if (await isFree(port)) ports.push(port);
  }
  return ports;
}

function isFree(port: number): Promise<boolean> {
  const holder = createServer();
  return new Promise((resolve) => {
    holder.once('error', () => resolve(false));
    holder.listen(port, '127.0.0.1', () => holder.close(() => resolve(true)));
  });
}

/**
 * Creates the data of node 1 at 127.0.0.1:`port`, in a cluster of one node with this cluster
 * version (`level`).
 */
export async function createClusterOfVersion(
  level: number,
  dataDir: string,
  port: number,
): Promise<void> {
  const store = await LogStore.open(join(dataDir, 'node-1'), { replicated: true });
  const member = { id: 1, instance: store.log.storeId, address: `127.0.0.1:${port}` };
  await new RaftLog(store).bootstrap(firstConfiguration('c', [member], level));
  await store.close();
}
