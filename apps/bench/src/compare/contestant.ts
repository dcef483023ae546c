import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { ProcessCluster } from '@dle/server/testing';
import { applicationToken, type Credentials, securedOptions } from '../secured-cluster.js';
import { Child } from '../storage/child.js';
import { bytesWrittenBy, cpuMicrosecondsOf, NODE_FLAGS } from './counters.js';
import { groupOf, type RowName, SETUP_VARIABLE, type Setup } from './rows.js';

/**
 * CPU times in microseconds, and written bytes. The costs of an embedded store count as those of a
 * leader without a client.
 */
export interface Costs {
  readonly client: number;
  readonly leader: number;
  /** The mean of the two followers. */
  readonly follower: number;
  /** The sum of all processes that run code of the build. The Redis client is not one of them. */
  readonly all: number;
  /** `all` plus the background threads of these processes. */
  readonly total: number;
  readonly bytes: number;
}

interface Nodes {
  readonly cluster: ProcessCluster;
  credentials: Credentials | undefined;
  leader: number;
  term?: number | undefined;
}

/** One start of one build: new processes with new data. */
export class Contestant {
  readonly #build: string;
  readonly #directory: string;
  readonly #subjects = new Map<string, Child>();
  readonly #stopped = new AbortController();
  /** The clusters, by whether they require TLS and tokens. */
  readonly #nodes = new Map<boolean, Nodes>();

  constructor(build: string, directory: string) {
    this.#build = build;
    this.#directory = directory;
  }

  /** Finds ports for the nodes that the rows need. */
  async prepare(rows: readonly RowName[]): Promise<void> {
    mkdirSync(this.#directory, { recursive: true });
    const groups = rows.map(groupOf).filter((group) => group !== 'store');
    for (const isSecured of new Set(groups.map((group) => group === 'secured'))) {
      const dataDir = join(this.#directory, isSecured ? 'secured' : 'plain');
      mkdirSync(dataDir);
      const secured = isSecured ? securedOptions(dataDir) : undefined;
      const redis = !isSecured && groups.includes('redis');
      const cluster = await ProcessCluster.create({ dataDir, redis, ...secured });
      this.#nodes.set(isSecured, { cluster, credentials: secured?.credentials, leader: 0 });
    }
  }

  /** Starts the processes, and returns the rows that the build can run. */
  async start(rows: readonly RowName[]): Promise<RowName[]> {
    for (const nodes of this.#nodes.values()) await this.#startNodes(nodes);
    this.#stopped.signal.throwIfAborted();
    const directory = join(this.#directory, 'store');
    for (const group of new Set(rows.map(groupOf))) {
      const { cluster, credentials, leader = 0 } = this.#nodes.get(group === 'secured') ?? {};
      const setup: Setup = {
        build: this.#build,
        endpoints: cluster?.endpoints ?? [],
        credentials,
        redisPort: cluster?.redisPorts[leader - 1],
      };
      const env = { [SETUP_VARIABLE]: JSON.stringify(setup) };
      const kind = `compared-${group === 'secured' ? 'cluster' : group}` as const;
      this.#subjects.set(group, new Child(kind, { directory, keys: 0, env, flags: NODE_FLAGS }));
    }
    const known: RowName[] = [];
    for (const row of rows) if ((await this.run(row, 1)) !== undefined) known.push(row);
    return known;
  }

  async #startNodes(nodes: Nodes): Promise<void> {
    this.#stopped.signal.throwIfAborted();
    const { cluster } = nodes;
    const program = join(this.#build, 'apps/server/bin/dle-server.js');
    for (const server of cluster.servers) server.start(program, NODE_FLAGS);
    // The wait includes the start of the processes, of which both builds start three at once.
    nodes.leader = await cluster.leader(120_000);
    await cluster.converged();
    nodes.term = (await cluster.status(nodes.leader))?.term;
    nodes.credentials &&= { ...nodes.credentials, token: await applicationToken(cluster) };
  }

  get pids(): number[] {
    const servers = [...this.#nodes.values()].flatMap(({ cluster }) => cluster.servers);
    return [...this.#subjects.values(), ...servers].map(({ pid }) => pid!);
  }

  /** See `Waves`. */
  run(row: RowName, waves: number): Promise<number | undefined> {
    return this.#subjects.get(groupOf(row))!.ask(row, waves);
  }

  /** Returns what the processes of a row have used since their start. */
  costs(row: RowName): Costs {
    const group = groupOf(row);
    const subject = this.#subjects.get(group)!.pid!;
    const { foreground: client, total } = cpuMicrosecondsOf(subject);
    if (group === 'store') {
      return {
        client: 0,
        leader: client,
        follower: 0,
        all: client,
        total,
        bytes: bytesWrittenBy(subject),
      };
    }
    const { cluster, leader: id } = this.#nodes.get(group === 'secured')!;
    const pids = cluster.servers.map(({ pid }) => pid!);
    const times = pids.map(cpuMicrosecondsOf);
    const leader = times[id - 1]!.foreground;
    const nodes = sum(times.map((time) => time.foreground));
    return {
      client,
      leader,
      follower: (nodes - leader) / (pids.length - 1),
      all: group === 'redis' ? nodes : nodes + client,
      total: sum(times.map((time) => time.total)) + (group === 'redis' ? 0 : total),
      bytes: sum(pids.map(bytesWrittenBy)),
    };
  }

  /**
   * Whether the leader is still the same. After an election, `costs` would measure the wrong node.
   */
  async hasKeptLeader(): Promise<boolean> {
    for (const { cluster, leader, term } of this.#nodes.values()) {
      if ((await cluster.status(leader))?.term !== term) return false;
    }
    return true;
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all([...this.#subjects.values()].map((subject) => subject.kill()));
    for (const { cluster } of this.#nodes.values()) await cluster.destroy();
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}
