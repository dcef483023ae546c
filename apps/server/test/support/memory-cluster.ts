import { Client } from '@dle/client';
import type { Clock } from '@dle/common';
import { LeapClock } from '@dle/common/testing';
import type { Vfs } from '@dle/storage/internal';
import { createNode, type DleNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/index.js';
import { diskOf } from './disk.js';
import { TestCluster, type TestClusterOptions } from './test-cluster.js';

/** Interval between two calls of `look`, in milliseconds. */
const POLL_MS = 20;
const PATIENCE_MS = 20_000;

/** Calls `look` until it returns a value. */
export async function eventually<T>(
  what: string,
  look: () => T | undefined | Promise<T | undefined>,
): Promise<T> {
  const deadline = performance.now() + PATIENCE_MS;
  for (;;) {
    const found = await look();
    if (found !== undefined) return found;
    if (performance.now() > deadline) throw new Error(`timed out while waiting for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

/** A cluster within this process, with disks in memory and a fast clock. */
export class MemoryCluster extends TestCluster {
  readonly disks: readonly ReturnType<typeof diskOf>[];
  readonly addresses: readonly string[];
  readonly client: Client;
  readonly clock: LeapClock;
  readonly #options: TestClusterOptions & { readonly electionTimeoutMs: number };

  /** Resolves when all nodes run and one leads. */
  static async start(
    size: number,
    options: TestClusterOptions = {},
    clock: LeapClock = new LeapClock(),
  ): Promise<MemoryCluster> {
    const cluster = new MemoryCluster(await freePorts(size), options, clock);
    await Promise.all(cluster.disks.map((_, at) => cluster.startNode(at + 1)));
    await cluster.formed();
    // Nodes do not vote during the first election timeout after their start.
    clock.leap(cluster.#options.electionTimeoutMs);
    cluster.node(1).internals.consensus!.raft.campaign();
    await cluster.leader();
    return cluster;
  }

  private constructor(ports: readonly number[], options: TestClusterOptions, clock: LeapClock) {
    super();
    this.clock = clock;
    // In real time, these are the default values.
    const timing = { electionTimeoutMs: 500 * clock.speed, heartbeatIntervalMs: 50 * clock.speed };
    this.#options = { ...timing, ...options };
    this.addresses = ports.map((port) => `127.0.0.1:${port}`);
    this.disks = ports.map((_, at) => diskOf(at + 1));
    this.client = new Client({}, { endpoints: this.addresses });
  }

  async startNode(id: number, clock: Clock = this.clock, vfs?: Vfs): Promise<DleNode> {
    const { options, tuning } = this.settingsOf(id, this.#options);
    const components = { ...this.disks[id - 1]!, clock, tuning, ...(vfs !== undefined && { vfs }) };
    const node = await createNode(options, components);
    this.nodes[id - 1] = node;
    return node;
  }

  /** Returns a client that only knows node `id`. The caller has to close it. */
  clientOf(id: number): Client {
    return new Client({}, { endpoints: [this.addresses[id - 1]!] });
  }

  protected readonly until = eventually;
}
