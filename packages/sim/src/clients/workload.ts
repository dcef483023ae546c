import { Client, type ReadLevel } from '@dle/client';
import { isDleError, silentLogger } from '@dle/common';
import { sleep } from '@dle/common/internal';
import { Dice } from '@dle/common/testing';
import { PinnedClient } from '@dle/server/test-support';
import { type History, nameOfPayload, type Outcome, payloadOf } from '@dle/server/testing';
import type { Life } from '@dle/virtual';
import type { SimEvent } from '../checks/coverage.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { Plan, WorkloadPlan } from '../plan.js';
import { RedisClients } from '../redis/redis-clients.js';
import { EXPECTED_CODES } from './call-log.js';
import { Coordination } from './coordination.js';
import { Reader } from './reader.js';
import { StaleReadProbe } from './stale-read-probe.js';

/** Host numbers of clients start here. */
const FIRST_HOST = 256;
/** Faults of clients do not affect these two hosts. */
const PROBE_HOST = 511;
const READER_HOST = 510;
/** Prefix of keys that are written once. */
const ONCE = 'once/';
/** Consistency levels that must see all acknowledged writes. */
const LEVELS: readonly ReadLevel[] = ['linearizable', 'lease', 'follower'];
const REQUEST_TIMEOUT_MS = 2_500;
/**
 * Short, so that the first answer of a node after a pause belongs to a new read. By then others may
 * have acknowledged newer writes.
 */
const PINNED_READ_TIMEOUT_MS = 250;
/** A follower reports a lost answer of its leader only after a lease of up to two seconds. */
const PINNED_WRITE_TIMEOUTS_MS = [1_000, 3_000];
const REST_AFTER_FAILURE_MS = 30;
/** Probability and size of several puts at once. */
const BURSTS = 0.03;
const MOST_AT_ONCE = 4;
/** The probability in runs with cold records, where a put may wait for the disk and be overtaken. */
const COLD_BURSTS = 0.3;

interface Result {
  readonly value?: string | undefined;
  readonly existed?: boolean | undefined;
  readonly index?: number | undefined;
}

/** The resources of one worker. */
interface Hands {
  /** Puts with different `request` numbers do not share a request. */
  readonly put: (key: string, value: Uint8Array, request?: number) => Promise<Result>;
  readonly del: (key: string) => Promise<Result>;
  readonly get: (key: string, level: ReadLevel) => Promise<Uint8Array | undefined>;
  readonly close: () => Promise<void>;
}

interface Worker {
  readonly hands: Hands;
  readonly name: string;
  readonly life: Life;
  readonly dice: Dice;
  /** Called when an operation that began at `began` has succeeded. */
  readonly served: (began: number) => void;
}

/** Runs clients that write, delete and read continuously, one operation at a time each. */
export class Workload {
  /** Hosts of the clients that faults may disconnect. */
  readonly hosts: readonly number[];
  readonly #cluster: SimCluster;
  readonly #history: History;
  readonly #plan: WorkloadPlan;
  readonly #problems: string[] = [];
  readonly #probe: StaleReadProbe;
  readonly #reader: Reader;
  readonly #coordination: Coordination;
  readonly #redis: RedisClients | undefined;
  /** For each client that follows the leader, when its last successful operation began. */
  readonly #served: number[] = [];
  #maxRestMs: number;
  #maxValueBytes: number;
  #stopped = false;
  #working = 0;

  constructor(
    cluster: SimCluster,
    history: History,
    { workload: plan, coordination, redis }: Plan,
  ) {
    this.#cluster = cluster;
    this.#history = history;
    this.#plan = plan;
    this.#maxRestMs = plan.maxRestMs;
    this.#maxValueBytes = plan.maxValueBytes;
    const count = plan.followers + plan.pinned;
    for (let at = 0; at < count; at++) this.#begin(at, FIRST_HOST + at);
    this.#probe = new StaleReadProbe(cluster, history, PROBE_HOST);
    this.#reader = new Reader(cluster, history, READER_HOST, 2 * plan.maxValueBytes);
    this.#coordination = new Coordination(cluster, coordination);
    this.#redis = redis && new RedisClients(cluster, redis);
    const own = Array.from({ length: count }, (_, at) => FIRST_HOST + at);
    this.hosts = [...own, ...this.#coordination.hosts, ...(this.#redis?.hosts ?? [])];
  }

  /** Wrong answers. */
  get problems(): readonly string[] {
    return [
      ...this.#problems,
      ...this.#probe.problems,
      ...this.#reader.problems,
      ...this.#coordination.problems,
      ...(this.#redis?.problems ?? []),
    ];
  }

  becomeUndisturbed(): void {
    this.#coordination.becomeUndisturbed();
  }

  /** Whether a fault of a client is still active. */
  get isDisturbed(): boolean {
    return this.#coordination.isDisturbed;
  }

  /** What the cluster still stores for clients that have ended. */
  get leftovers(): readonly string[] {
    return this.#coordination.leftovers;
  }

  /** Number of clients that have not ended. */
  get working(): number {
    const others = [this.#probe, this.#reader, this.#coordination, this.#redis];
    return this.#working + others.filter((other) => other?.isWorking).length;
  }

  /** Whether each client that follows the leader has had a successful operation since then. */
  isServedSince(time: number): boolean {
    return this.#served.every((began) => began > time);
  }

  /** Slows the clients down after the faults, when there is little left to find. */
  calmDown(): void {
    const { followers, pinned, maxValueBytes, maxRestMs } = this.#plan;
    const { windowBytes, maxLatencyMs } = this.#cluster.network.plan;
    this.#maxRestMs = Math.max(maxRestMs, this.#cluster.timeouts(1));
    // Uses a quarter of the bandwidth. Members that catch up need the rest.
    const bytesPerMs = windowBytes / (2 * maxLatencyMs) / 4;
    const mostBytes = Math.ceil((bytesPerMs * this.#maxRestMs) / (followers + pinned));
    this.#maxValueBytes = Math.min(maxValueBytes, mostBytes);
    this.#coordination.calmDown();
    this.#redis?.calmDown();
  }

  /** Starts no new operations. */
  stop(): void {
    this.#stopped = true;
    void this.#probe.stop();
    this.#reader.stop();
    this.#coordination.stop();
    this.#redis?.stop();
  }

  #begin(at: number, host: number): void {
    const life = this.#cluster.makeLife();
    const dice = new Dice(this.#cluster.dice.random.nextUint32(), 0);
    const isPinned = at >= this.#plan.followers;
    const name = isPinned ? `pinned ${at}` : `client ${at}`;
    this.#working++;
    if (!isPinned) this.#served[at] = 0;
    const hands = isPinned ? this.#pinned(life, host, dice) : this.#follower(life, host, dice);
    const served = (began: number): void => {
      if (!isPinned) this.#served[at] = began;
    };
    void this.#work({ hands, name, life, dice, served });
  }

  async #work({ hands, name: client, life, dice, served }: Worker): Promise<void> {
    for (let number = 0; !this.#stopped; number++) {
      const began = this.#cluster.time.now;
      const name = `${client.replace(' ', '')}.${number}`;
      const isBurst = dice.chance(this.#cluster.plan.coldTimeouts ? COLD_BURSTS : BURSTS);
      const ok = isBurst
        ? await this.#putMany(hands, client, name, dice)
        : await this.#operate(hands, client, name, dice);
      if (ok) served(began);
      const restMs = ok ? dice.within(0, this.#maxRestMs) : REST_AFTER_FAILURE_MS;
      await sleep(life.clock, restMs);
    }
    await hands.close();
    this.#working--;
  }

  async #operate(hands: Hands, client: string, name: string, dice: Dice): Promise<boolean> {
    const shared = `k${dice.between(1, this.#plan.keys)}`;
    const lot = dice.between(0, 99);
    const kind = lot < 50 ? 'put' : lot < 60 ? 'del' : 'get';
    const key = lot < 15 ? ONCE + name : shared;
    const intent = { client, key, kind, ...(kind === 'put' ? { value: name } : {}) } as const;
    const bytes = dice.magnitude(this.#maxValueBytes);
    const level = dice.pick(LEVELS);
    const outcome = await this.#history.record(intent, () =>
      this.#checked(perform(hands, intent, bytes, level)),
    );
    this.#cluster.coverage.count(eventOf(kind, outcome));
    const { value, index, error } = this.#history.operations.at(-1)!;
    const result = error ?? `${value ?? 'nothing'}${index === undefined ? '' : ` at ${index}`}`;
    const what = kind === 'get' ? `${level} get` : kind;
    this.#cluster.say(client, `${what} ${key} ${outcome}: ${result}`);
    return outcome === 'ok';
  }

  /** Puts several values at once, which the client sends in up to three requests. */
  async #putMany(hands: Hands, client: string, name: string, dice: Dice): Promise<boolean> {
    const puts = Array.from({ length: dice.between(2, MOST_AT_ONCE) }, (_, at) => {
      const value = `${name}.${at}`;
      const key = dice.chance(0.5) ? ONCE + value : `k${dice.between(1, this.#plan.keys)}`;
      const payload = payloadOf(value, dice.magnitude(this.#maxValueBytes));
      return this.#history.record({ client, key, kind: 'put', value }, () =>
        this.#checked(hands.put(key, payload, Math.max(0, at - 1))),
      );
    });
    const outcomes = await Promise.all(puts);
    for (const outcome of outcomes) this.#cluster.coverage.count(eventOf('put', outcome));
    this.#cluster.say(client, `puts ${name}.0 and on: ${outcomes.join(', ')}`);
    return outcomes.every((outcome) => outcome === 'ok');
  }

  async #checked(result: Promise<Result>): Promise<Result> {
    try {
      return await result;
    } catch (thrown) {
      // A delete has no result if the old record is damaged.
      if (!isDleError(thrown, ...EXPECTED_CODES, 'DLE_RESULT_LOST'))
        this.#problems.push(`a client got: ${thrown}`);
      throw thrown;
    }
  }

  #follower(life: Life, host: number, dice: Dice): Hands {
    const { machines, network } = this.#cluster;
    const endpoints = machines.map(({ address }) => address);
    const sockets = network.socketsOf(life, host);
    const components = { clock: life.clock, random: dice.random, logger: silentLogger, sockets };
    const client = new Client(components, { endpoints, requestTimeoutMs: REQUEST_TIMEOUT_MS });
    const failed = (thrown: unknown): never => {
      if (isNeedlesslyUnknown(thrown)) this.#problems.push(`a write was not retried: ${thrown}`);
      throw thrown;
    };
    return {
      put: (key, value, request = 0) =>
        client.put(key, value, { timeoutMs: REQUEST_TIMEOUT_MS + request }).catch(failed),
      del: (key) => client.del(key).catch(failed),
      get: (key, level) => client.get(key, { level }),
      close: () => client.close(),
    };
  }

  #pinned(life: Life, host: number, dice: Dice): Hands {
    const { machines, network } = this.#cluster;
    const { address } = dice.pick(machines);
    const sockets = network.socketsOf(life, host);
    const client = new PinnedClient({ clock: life.clock, random: dice.random, sockets }, address);
    return {
      put: (key, value) => client.put(key, value, dice.pick(PINNED_WRITE_TIMEOUTS_MS)),
      del: (key) => client.del(key, dice.pick(PINNED_WRITE_TIMEOUTS_MS)),
      get: (key, level) => client.get(key, PINNED_READ_TIMEOUT_MS, level),
      close: () => client.close(),
    };
  }
}

/**
 * Whether the outcome of a write is unknown although it had time left, a session, and its entries
 * in the log.
 */
function isNeedlesslyUnknown(thrown: unknown): boolean {
  if (!isDleError(thrown, 'DLE_OUTCOME_UNKNOWN')) return false;
  return !isDleError(thrown.cause, 'DLE_TIMEOUT', 'DLE_SESSION_ENDED', 'DLE_HISTORY_GONE');
}

function perform(
  hands: Hands,
  { kind, key, value }: { kind: 'put' | 'get' | 'del'; key: string; value?: string },
  bytes: number,
  level: ReadLevel,
): Promise<Result> {
  if (kind === 'put') return hands.put(key, payloadOf(value!, bytes));
  if (kind === 'del') return hands.del(key);
  return hands.get(key, level).then((found) => ({ value: found && nameOfPayload(found) }));
}

function eventOf(kind: 'put' | 'get' | 'del', outcome: Outcome): SimEvent {
  if (kind === 'get') return outcome === 'ok' ? 'get answered' : 'get without answer';
  if (outcome === 'ok') return `${kind} acknowledged`;
  return outcome === 'unknown' ? `${kind} of unknown outcome` : `${kind} without effect`;
}
