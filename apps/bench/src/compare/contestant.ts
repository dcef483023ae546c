import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { ProcessCluster } from '@dle/server/testing';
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

/** One start of one build: new processes with new data. */
export class Contestant {
  readonly #build: string;
  readonly #directory: string;
  readonly #subjects = new Map<string, Child>();
  readonly #stopped = new AbortController();
  #cluster: ProcessCluster | undefined;
  #leader = 0;
  #term: number | undefined;

  constructor(build: string, directory: string) {
    this.#build = build;
    this.#directory = directory;
  }

  /** Finds ports for the nodes that the rows need. */
  async prepare(rows: readonly RowName[]): Promise<void> {
    mkdirSync(this.#directory, { recursive: true });
    const groups = rows.map(groupOf);
    if (groups.every((group) => group === 'store')) return;
    const redis = groups.includes('redis');
    this.#cluster = await ProcessCluster.create({ dataDir: this.#directory, redis });
  }

  /** Starts the processes, and returns the rows that the build can run. */
  async start(rows: readonly RowName[]): Promise<RowName[]> {
    this.#stopped.signal.throwIfAborted();
    const cluster = this.#cluster;
    if (cluster !== undefined) {
      const program = join(this.#build, 'apps/server/bin/dle-server.js');
      for (const server of cluster.servers) server.start(program, NODE_FLAGS);
      // The wait includes the start of the processes, of which both builds start three at once.
      this.#leader = await cluster.leader(120_000);
      await cluster.converged();
      this.#term = (await cluster.status(this.#leader))?.term;
    }
    this.#stopped.signal.throwIfAborted();
    const setup: Setup = {
      build: this.#build,
      endpoints: cluster?.endpoints ?? [],
      redisPort: cluster?.redisPorts[this.#leader - 1],
    };
    const env = { [SETUP_VARIABLE]: JSON.stringify(setup) };
    const options = { directory: join(this.#directory, 'store'), keys: 0, env, flags: NODE_FLAGS };
    for (const group of new Set(rows.map(groupOf))) {
      this.#subjects.set(group, new Child(`compared-${group}`, options));
    }
    const known: RowName[] = [];
    for (const row of rows) if ((await this.run(row, 1)) !== undefined) known.push(row);
    return known;
  }

  get pids(): number[] {
    return [...this.#subjects.values(), ...(this.#cluster?.servers ?? [])].map(({ pid }) => pid!);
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
    const pids = this.#cluster!.servers.map(({ pid }) => pid!);
    const times = pids.map(cpuMicrosecondsOf);
    const leader = times[this.#leader - 1]!.foreground;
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
    return (await this.#cluster?.status(this.#leader))?.term === this.#term;
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all([...this.#subjects.values()].map((subject) => subject.kill()));
    await this.#cluster?.destroy();
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}
