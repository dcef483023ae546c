import { untilAborted } from '@dle/common/internal';
import type { ProcessCluster } from '@dle/server/testing';
import { Redis } from 'ioredis';
import { BUSY, NODES, withCluster } from '../dle-cluster.js';
import { drive, type Operate, type Round } from '../drive.js';
import { Fleet, type FleetOptions } from '../fleet/fleet.js';
import type { BenchComponents } from '../in-turns.js';
import { describeMachine } from '../machine.js';
import { RECORD_BYTES } from '../raw-disk.js';
import { runJobs } from '../redis-jobs.js';
import type { Report } from '../report.js';
import { Steps } from '../steps.js';
import { median, summarize } from '../summary.js';
import { untilFlushed, ValkeyTrio, WaitingRedis } from '../valkey/valkey-trio.js';
import { keyText, VALUE_BYTES } from '../workload.js';
import { type Subject, WORKS, type Work, type ZonesRow, zonesResults } from './zones-report.js';

const CALLERS = 10;
const KEYS = 1_000;
const VALUE = 'v'.repeat(VALUE_BYTES);
/** Rounds of dle in which the runtime compiles the code of a row. Its peers get one. */
const WARM_UPS = 3;

interface Figures {
  readonly medianMs: number;
  readonly operationsPerSecond: number;
}

/** Measures one round of `ms`. */
type Measure = (ms: number) => Promise<Figures>;
type Command = readonly (string | number)[];
type Subjects = Partial<Record<Subject, Measure | undefined>>;

/** Ten times ten commands, as a service sends them for one request each. */
function mixedCommands(at: number): Command[] {
  return Array.from({ length: 10 }, (_, part): Command[] => {
    const key = keyText((at * 10 + part) % KEYS);
    return [
      ['SET', `string:${key}`, VALUE],
      ['GET', `string:${key}`],
      ['PUBLISH', 'changes', key],
      ['INCR', `counter:${key}`],
      ['EXPIRE', `counter:${key}`, 3_600],
      ['HSET', `hash:${key}`, 'field', at],
      ['HGETALL', `hash:${key}`],
      ['RPUSH', 'list', key],
      ['BLPOP', 'list', 1],
      ['ZADD', 'sorted', at, key],
    ];
  }).flat();
}

async function send(redis: Redis, commands: readonly Command[]): Promise<void> {
  const pipeline = redis.pipeline();
  for (const [name, ...words] of commands) pipeline.call(`${name}`, ...words);
  for (const [error] of (await pipeline.exec())!) if (error !== null) throw error;
}

/** Measures what waits for other nodes, with the fsync and the round trip of a data center. */
export async function measureZones(
  components: BenchComponents,
  options: FleetOptions,
): Promise<Report> {
  const { signal, progress } = components;
  const { directory, distance } = options;
  const title = `dle bench zones: ${NODES} processes on 127.0.0.1, as if across ${distance}`;
  const machine = describeMachine(directory);
  const rows: ZonesRow[] = [];
  const steps = new Steps(components, () => ({ title, machine, ...zonesResults(rows) }));
  progress('starting three nodes, and their peers');
  return withCluster({ ...options, redis: true }, signal, async (cluster, client) => {
    const fleet = new Fleet(components, { cluster, client }, options);
    const valkey = ValkeyTrio.isInstalled ? await ValkeyTrio.spawn(directory, distance) : undefined;
    const redis = new RedisRows(fleet, valkey);
    try {
      await valkey?.ready(signal);
      const probe = await fleet.probe();
      const payload = new Uint8Array(RECORD_BYTES).fill(1);
      const bare = timed(fleet, 1, () => probe.put(payload));
      const row = (work: Work, subjects: () => Promise<Subjects>): Promise<void> =>
        steps.run(work.name, async () => rows.push(await inTurns(fleet, work, await subjects())));
      await fleet.writeUntil();
      // The busy rows come first, so that the single calls run compiled code.
      await row(WORKS.connections, () => redis.ofConnections());
      await row(WORKS.callers, () => redis.ofCallers());
      await row(WORKS.set, async () => ({ ...(await redis.ofWrites(setOf)), bare }));
      await row(WORKS.pipeline, async () => ({ ...(await redis.ofWrites(mixedCommands)), bare }));
      await row(WORKS.get, () => redis.ofGet());
      await row(WORKS.job, () => redis.ofJobs());
      redis.close();
      await valkey?.stop();
      await steps.run('separate clients', () => measureClients(fleet, row));
      return steps.report();
    } finally {
      redis.close();
      await Promise.all([fleet.stop(), valkey?.stop()]);
    }
  });
}

function setOf(at: number): Command[] {
  return [['SET', `string:${keyText(at % KEYS)}`, VALUE]];
}

/** The rows of Redis clients, at the master of dle and at the primary of Valkey. */
class RedisRows {
  readonly #fleet: Fleet;
  readonly #valkey: ValkeyTrio | undefined;
  readonly #connections: Redis[] = [];

  constructor(fleet: Fleet, valkey: ValkeyTrio | undefined) {
    this.#fleet = fleet;
    this.#valkey = valkey;
  }

  ofWrites(commandsOf: (at: number) => Command[], count: number = 1): Promise<Subjects> {
    return this.#both((port, waits) => {
      const all = Array.from({ length: count }, () => this.#connect(port));
      const write: Operate = (at, caller = 0) => {
        const sent = send(all[caller]!, commandsOf(at));
        return waits ? Promise.all([sent, untilFlushed(all[caller]!)]) : sent;
      };
      return timed(this.#fleet, count, write);
    });
  }

  ofConnections(): Promise<Subjects> {
    return this.ofWrites(setOf, CALLERS);
  }

  ofCallers(): Promise<Subjects> {
    return this.#both((port, waits) => {
      const redis = this.#connect(port, waits ? WaitingRedis : Redis);
      return timed(this.#fleet, CALLERS, (at) => redis.set(`string:${keyText(at % KEYS)}`, VALUE));
    });
  }

  ofGet(): Promise<Subjects> {
    return this.#both((port) => {
      const redis = this.#connect(port);
      return timed(this.#fleet, 1, async () => {
        if ((await redis.get(`string:${keyText(0)}`)) !== VALUE) throw new Error('a GET is wrong');
      });
    });
  }

  ofJobs(): Promise<Subjects> {
    const { signal } = this.#fleet.components;
    return this.#both(
      (port, waits) => (ms) =>
        untilAborted(signal, runJobs(port, ms, 1, waits ? WaitingRedis : Redis)),
    );
  }

  close(): void {
    for (const connection of this.#connections.splice(0)) connection.disconnect();
  }

  async #both(measureAt: (port: number, waits: boolean) => Measure): Promise<Subjects> {
    this.close();
    const dle = measureAt(await leaderPort(this.#fleet.cluster), false);
    return { dle, valkey: this.#valkey && measureAt(this.#valkey.port, true) };
  }

  #connect(port: number, Client: typeof Redis = Redis): Redis {
    const redis = new Client(port, '127.0.0.1');
    this.#connections.push(redis);
    return redis;
  }
}

/** The master of the sentinels leads. */
async function leaderPort(cluster: ProcessCluster): Promise<number> {
  return cluster.redisPorts[(await cluster.leader()) - 1]!;
}

async function measureClients(
  fleet: Fleet,
  row: (work: Work, subjects: () => Promise<Subjects>) => Promise<void>,
): Promise<void> {
  const { work, options, components } = fleet;
  const count = fleet.scaled(BUSY);
  const load = { inFlight: count, connections: count, count: options.operations };
  const etcd = await fleet.etcd();
  await fleet.withClients(count, async (clients) => {
    const calls: Record<'put' | 'get', Operate> = {
      put: (at, caller = 0) => clients[caller]!.put(work.key(at), work.records.value(at)),
      get: async (at, caller = 0) => {
        const value = await clients[caller]!.get(work.key(at));
        if (value === undefined) throw new Error('a record is missing in the cluster');
      },
    };
    for (const kind of ['put', 'get'] as const) {
      await row(WORKS[kind === 'put' ? 'puts' : 'gets'], async () => ({
        dle: timed(fleet, count, calls[kind]),
        etcd:
          etcd &&
          ((maxMs) => figuresOf(etcd.drive(kind, { ...load, maxMs, signal: components.signal }))),
      }));
    }
  });
}

function timed({ components, options }: Fleet, inFlight: number, operate: Operate): Measure {
  const load = { inFlight, count: options.operations, signal: components.signal };
  return (maxMs) => figuresOf(drive(operate, { ...load, maxMs }));
}

async function figuresOf(round: Promise<Round>): Promise<Figures> {
  return summarize([await round]);
}

/** Alternates the rounds of the subjects, so that changes of the machine affect all. */
async function inTurns({ options, share }: Fleet, work: Work, subjects: Subjects) {
  const { rounds, roundMs } = options;
  const all = Object.entries(subjects).flatMap(([name, measure]) =>
    measure === undefined ? [] : { name, measure, figures: [] as number[] },
  );
  for (const { name, measure } of all) {
    await measure(roundMs * share * (name === 'dle' ? WARM_UPS : 1 / WARM_UPS));
  }
  for (let round = 0; round < rounds; round++) {
    for (const { measure, figures } of all) {
      const { medianMs, operationsPerSecond } = await measure(roundMs);
      figures.push(work.unit === 'ms' ? medianMs : operationsPerSecond);
    }
  }
  const medians = Object.fromEntries(all.map(({ name, figures }) => [name, median(figures)]));
  return { work: work.name, unit: work.unit, ...medians } satisfies ZonesRow;
}
