import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, type ClientOptions } from '@dle/client';
import { ProcessCluster } from '@dle/server/testing';
import { shareOf } from './comparer.js';
import { DURABILITY } from './dle-cluster.js';
import { drive, type Operate, type Round } from './drive.js';
import { type BenchComponents, inTurns, summarizeOutcome } from './in-turns.js';
import { breathe } from './interruption.js';
import { describeMachine } from './machine.js';
import type { Report } from './report.js';
import { ofLimit, type Row, rowBars, rowTable } from './rows.js';
import { applicationToken, type Credentials, securedOptions } from './secured-cluster.js';
import { FAULTS } from './slow-node/faults.js';
import {
  measureSlowNode,
  SLOW_NODE_NOTE,
  type SlowNodeRow,
  slowNodeTable,
  slowNodeTarget,
} from './slow-node/measure-slow-node.js';
import { Steps } from './steps.js';
import { median } from './summary.js';
import { atLeast, below, type Target, target } from './targets.js';
import { Records, recordsInWords, seededRandom } from './workload.js';

const NODES = 3;
const RECORDS = 10_000;
const IN_FLIGHT = 256;
const ROUNDS = 5;
const ROUND_MS = 1_000;

interface SecuredLoad {
  readonly kind: 'put' | 'get';
  readonly inFlight: number;
  readonly connections: number;
  readonly warmUpMs: number;
}

/** The first warm-up is that of `bench cluster`: until the runtime has compiled the hot code. */
const SECURED_LOADS: readonly SecuredLoad[] = [
  { kind: 'put', inFlight: IN_FLIGHT, connections: 1, warmUpMs: 12_000 },
  { kind: 'get', inFlight: IN_FLIGHT, connections: 1, warmUpMs: 2_000 },
  { kind: 'put', inFlight: 1, connections: 1, warmUpMs: 2_000 },
  { kind: 'put', inFlight: 50, connections: 50, warmUpMs: 3_000 },
  { kind: 'get', inFlight: 50, connections: 50, warmUpMs: 2_000 },
];

const RESTARTS = 20;
/** Concurrent writes while nodes restart. */
const LOAD = 64;
/** Wait after the stop or start of a node, in milliseconds. */
const SETTLE_MS = 700;
const POLL_MS = 20;

const HERD = 5_000;
const OPENED_AT_ONCE = 100;
const SCRAPES = 50;

const notes = (herd: number): string[] => [
  'TLS: 1.3, with certificates of members and a token of the client; the limit is the same without.',
  'Gap: the longest time without an acknowledged write, with 64 concurrent writers.',
  `Restart of all nodes: one after the other, each when the previous one is ready (/readyz).`,
  `Reconnecting clients: ${herd.toLocaleString('en-US')}, each with TLS and a token, at once.`,
  SLOW_NODE_NOTE,
  'Clients and nodes share the processors of this one machine.',
];

/** Measures TLS, restarts, simultaneous reconnects of all clients, metrics, and a slow node. */
export async function measureOperations(
  components: BenchComponents,
  { operations, directory }: { readonly operations: number; readonly directory: string },
): Promise<Report> {
  const { flags, credentials } = securedOptions(directory);
  const open = async (name: string, more = {}): Promise<ProcessCluster> => {
    const dataDir = join(directory, name);
    mkdirSync(dataDir);
    const cluster = await ProcessCluster.create({ nodes: NODES, dataDir, http: true, ...more });
    cluster.startAll();
    await cluster.leader();
    return cluster;
  };
  const plain = await open('plain');
  const secured = await open('secured', { flags, credentials });
  try {
    const bench = new OperationsBench(components, operations);
    const machine = describeMachine(directory);
    const rows: Row[] = [];
    const slowRows: SlowNodeRow[] = [];
    const targets: Target[] = [];
    const steps = new Steps(components, () => ({
      title: `dle bench operations: ${NODES} processes on 127.0.0.1; ${recordsInWords(RECORDS)}`,
      machine,
      tables: [rowTable(rows), slowNodeTable(slowRows)],
      plots: rows.map((row) => rowBars(row, 'limit: dle without them')),
      targets,
      notes: notes(bench.herdSize),
    }));
    await steps.run('TLS', async () => {
      const application = { ...credentials, token: await applicationToken(secured) };
      for (const load of SECURED_LOADS) {
        const row = await bench.tls(load, [
          { endpoints: secured.endpoints, ...application },
          { endpoints: plain.endpoints },
        ]);
        rows.push(row);
        if (load !== SECURED_LOADS[0]) continue;
        const what = 'put with TLS and a token, relative to one without';
        targets.push(target(what, undefined, atLeast(0.7, '×'), ofLimit(row)));
      }
    });
    await steps.run('restarts', async () => targets.push(...(await bench.restarts(plain))));
    await steps.run('metrics', async () => targets.push(await bench.metrics(plain)));
    await steps.run('reconnects', async () => {
      targets.push(...(await bench.herd(secured, credentials)));
    });
    for (const fault of FAULTS) {
      await steps.run(`slow node: ${fault.name}`, async () => {
        const row = await measureSlowNode(directory, fault);
        slowRows.push(row);
        targets.push(slowNodeTarget(row));
      });
    }
    return steps.report();
  } finally {
    await Promise.all([plain.destroy(), secured.destroy()]);
  }
}

/** Counts the acknowledged and failed writes of callers that write all the time. */
class Load {
  failed = 0;
  #lastAt = performance.now();
  #longestMs = 0;
  #isOver = false;
  readonly #callers: Promise<void>[];

  constructor(client: Client, records: Records) {
    this.#callers = Array.from({ length: LOAD }, async (_, caller) => {
      for (let at = caller; !this.#isOver; at += LOAD) {
        await client.put(records.key(at % RECORDS), records.value(at)).then(
          () => this.#acknowledged(),
          () => void this.failed++,
        );
      }
    });
  }

  /** Returns the longest time without an acknowledged write since the last call. */
  takeGapMs(): number {
    this.#acknowledged();
    const gap = this.#longestMs;
    this.#longestMs = 0;
    return gap;
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#callers);
  }

  #acknowledged(): void {
    const now = performance.now();
    this.#longestMs = Math.max(this.#longestMs, now - this.#lastAt);
    this.#lastAt = now;
  }
}

export class OperationsBench {
  readonly #components: BenchComponents;
  readonly #records = new Records(seededRandom(), RECORDS);
  /** Most operations in a round. A small count also reduces the number of restarts and clients. */
  readonly #count: number;
  readonly #share: number;

  constructor(components: BenchComponents, count: number) {
    this.#components = components;
    this.#count = count;
    this.#share = shareOf(count);
  }

  /** Number of clients that reconnect at once. */
  get herdSize(): number {
    return Math.max(10, Math.round(HERD * this.#share));
  }

  /** Measures a load with the options for the secured cluster, and with those for the other. */
  async tls(
    { kind, inFlight, connections, warmUpMs }: SecuredLoad,
    both: readonly ClientOptions[],
  ): Promise<Row> {
    const { signal } = this.#components;
    const records = this.#records;
    const clients = both.map((options) =>
      Array.from({ length: connections }, () => new Client(options)),
    );
    const [subject, limit] = clients.map((some) => {
      const operate: Operate = (at, caller = 0) => {
        const [client, key] = [some[caller % connections]!, records.key(at % RECORDS)];
        return kind === 'put' ? client.put(key, records.value(at)) : client.get(key);
      };
      return (maxMs: number): Promise<Round> =>
        drive(operate, { inFlight, count: this.#count, maxMs, signal });
    });
    const operation = `${kind} with TLS and a token${connections > 1 ? ', separate clients' : ''}`;
    const outcome = await inTurns(this.#components, {
      name: operation,
      subject: subject!,
      limit: limit!,
      warmUp: warmUpMs * this.#share,
      round: ROUND_MS,
      rounds: ROUNDS,
    });
    await Promise.all(clients.flat().map((client) => client.close()));
    return {
      operation,
      inFlight,
      durability: DURABILITY[kind],
      ...summarizeOutcome(outcome),
    };
  }

  async restarts(cluster: ProcessCluster): Promise<Target[]> {
    const { progress, signal } = this.#components;
    const client = cluster.client();
    await client.put('begin', '');
    const load = new Load(client, this.#records);
    const gaps: number[] = [];
    const restarts = Math.max(1, Math.round(RESTARTS * this.#share));
    for (let round = 0; round < restarts; round++) {
      progress(`stopping the leader, ${round + 1} of ${restarts}`);
      await breathe(signal);
      const leader = cluster.server(await cluster.leader());
      load.takeGapMs();
      const stopped = leader.stop();
      await sleep(SETTLE_MS);
      gaps.push(load.takeGapMs());
      await stopped;
      leader.start();
      await this.#untilReady(cluster, leader.options.id);
    }
    await sleep(SETTLE_MS);
    load.takeGapMs();
    for (const server of cluster.servers) {
      progress(`restarting node ${server.options.id}`);
      await breathe(signal);
      await server.stop();
      server.start();
      await this.#untilReady(cluster, server.options.id);
    }
    await sleep(SETTLE_MS);
    const rolling = load.takeGapMs();
    await load.end();
    await client.close();
    return [
      target('gap when the leader is stopped, median', undefined, below(100, 'ms'), median(gaps)),
      target('gap while all nodes are restarted', undefined, below(300, 'ms'), rolling),
      target('writes that fail during the restarts', undefined, below(1, 'writes'), load.failed),
    ];
  }

  /** Measures the processor time of a node for one scrape of its metrics, under load. */
  async metrics(cluster: ProcessCluster): Promise<Target> {
    const client = cluster.client();
    const load = new Load(client, this.#records);
    const leader = await cluster.leader();
    await sleep(SETTLE_MS);
    for (let scrape = 0; scrape < SCRAPES; scrape++) {
      await (await cluster.http(leader, '/metrics')).text();
    }
    const text = await (await cluster.http(leader, '/metrics')).text();
    await load.end();
    await client.close();
    const sample = (name: string): number =>
      Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)![1]);
    const ms =
      (1_000 * sample('dle_scrape_duration_seconds_sum')) /
      sample('dle_scrape_duration_seconds_count');
    return target('time of the event loop for /metrics', undefined, below(5, 'ms'), ms);
  }

  async herd(cluster: ProcessCluster, credentials: Credentials): Promise<Target[]> {
    const { progress, signal } = this.#components;
    const size = this.herdSize;
    progress(`connecting ${size} clients`);
    const options = { endpoints: cluster.endpoints, requestTimeoutMs: 120_000, ...credentials };
    const clients = Array.from({ length: size }, () => new Client(options));
    const get = (client: Client): Promise<unknown> => client.get('begin');
    for (let at = 0; at < size; at += OPENED_AT_ONCE) {
      await breathe(signal);
      await Promise.all(clients.slice(at, at + OPENED_AT_ONCE).map(get));
    }
    const leader = cluster.server(await cluster.leader());
    const { address } = cluster.server(leader.options.id === 1 ? 2 : 1);
    const term = async (): Promise<number> => (await clients[0]!.status(address)).term;
    const before = await term();
    progress(`${size} clients reconnect`);
    // The leader transfers its leadership before it stops, and all its clients connect to the next
    // leader at once.
    await leader.stop();
    leader.start();
    const began = performance.now();
    await Promise.all(clients.map(get));
    const seconds = (performance.now() - began) / 1_000;
    await sleep(SETTLE_MS);
    const elections = (await term()) - before - 1;
    await Promise.all(clients.map((client) => client.close()));
    return [
      target(
        'elections when all clients connect to the next leader',
        undefined,
        below(1, 'elections'),
        elections,
      ),
      target('time until all of them have an answer', undefined, below(60, 's'), seconds),
    ];
  }

  async #untilReady(cluster: ProcessCluster, id: number): Promise<void> {
    while (!(await cluster.isReady(id))) {
      await breathe(this.#components.signal);
      await sleep(POLL_MS);
    }
  }
}
