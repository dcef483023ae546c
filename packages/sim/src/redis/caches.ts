import { OF_REDIS } from '../checks/system-records.js';
import type { Machine } from '../cluster/machine.js';
import { Caller, type RedisRun } from './caller.js';
import type { Connection, Reply, Words } from './connection.js';
import { leaderOf, Resident } from './resident.js';

const PREFIX = `${OF_REDIS}cached/`;
/** One key is the prefix itself. */
const KEYS = ['', '1', '2'].map((name) => `${PREFIX}${name}`);
const MODES: readonly Words[] = [[], ['BCAST', 'PREFIX', PREFIX], ['OPTIN'], ['OPTOUT']];
const READ = "return redis.call('GET', KEYS[1])";
/** Commands meet each other most often without faults and rests. So many follow the faults. */
const CALM_STEPS = 40;
/** Without faults, an invalidation for another connection arrives within this time. */
const REDIRECT_MS = 10_000;

/** The highest value of each key that a client has got as the reply to a write. */
type Acknowledged = Map<string, number>;

/**
 * Counters, and clients that cache them with `CLIENT TRACKING`. No value stays in a cache after a
 * change, unless a connection of that cache has ended.
 */
export class Caches {
  readonly #run: RedisRun;
  readonly #writer: Caller;
  readonly #caches: readonly Cache[];
  readonly #acknowledged: Acknowledged = new Map();

  constructor(run: RedisRun) {
    const database = run.dice.pick([0, 4]);
    this.#run = run;
    this.#writer = new Caller(run, 'counter', database);
    this.#caches = [0, 1].map((at) => new Cache(run, `cache${at}`, database, this.#acknowledged));
  }

  work(): Promise<void> {
    return this.#workWhile(() => !this.#run.isCalm);
  }

  async audit(): Promise<void> {
    let left = CALM_STEPS;
    await this.#workWhile(() => left-- > 0);
    for (const key of KEYS) note(this.#acknowledged, key, await this.#writer.insist(['INCR', key]));
    this.#writer.close();
    await Promise.all(this.#caches.map((cache) => cache.audit()));
  }

  async #workWhile(goesOn: () => boolean): Promise<void> {
    const writer = this.#writer;
    const repeat = async (step: () => Promise<void>): Promise<void> => {
      while (goesOn()) {
        await step();
        if (!this.#run.isCalm) await writer.rest(0.5);
      }
    };
    const count = async (): Promise<void> => {
      const key = writer.dice.pick(KEYS);
      const outcome = await writer.call(['INCR', key]);
      if (outcome.kind === 'done') note(this.#acknowledged, key, outcome.reply);
    };
    await Promise.all([count, ...this.#caches.map((cache) => () => cache.step())].map(repeat));
  }
}

function note(acknowledged: Acknowledged, key: string, reply: Reply): void {
  if (typeof reply === 'number') acknowledged.set(key, Math.max(reply, acknowledged.get(key) ?? 0));
}

/** The connections of a cache and its values, which end together. */
interface Session {
  readonly connection: Connection;
  /** The connection that gets the invalidations, with `REDIRECT`. */
  readonly listener: Connection | undefined;
  readonly isOptIn: boolean;
  readonly noLoop: boolean;
  /** Undefined stands for a read whose invalidation may come before its reply. */
  readonly values: Map<string, number | undefined>;
}

class Cache {
  readonly #run: RedisRun;
  readonly #client: Resident;
  readonly #database: number;
  readonly #acknowledged: Acknowledged;
  #session: Session | undefined;

  constructor(run: RedisRun, name: string, database: number, acknowledged: Acknowledged) {
    this.#run = run;
    this.#client = new Resident(run, name);
    this.#database = database;
    this.#acknowledged = acknowledged;
  }

  async step(): Promise<void> {
    const { dice } = this.#client;
    const session = this.#session;
    if (session === undefined || isOver(session) || dice.chance(0.02)) {
      this.#close();
      this.#session = await this.#open();
      return;
    }
    const missing = KEYS.filter((key) => !session.values.has(key));
    if (missing.length === 0 || dice.chance(0.25)) await this.#write(session, dice.pick(KEYS));
    else await this.#read(session, dice.pick(missing));
  }

  /** All keys have changed, so the cache must become empty. */
  async audit(): Promise<void> {
    const [client, session] = [this.#client, this.#session];
    const { time } = this.#run.cluster;
    const deadline = time.now + REDIRECT_MS + client.patienceMs;
    for (let restMs = 1; session !== undefined && !isOver(session); restMs *= 2) {
      const isLast = time.now > deadline;
      // The node may be gone without a word.
      await client.ask(session.connection, [['PING']]);
      if (session.listener !== undefined) await client.ask(session.listener, [['PING']]);
      if (isLast) this.#compare(session, this.#acknowledged);
      if (isLast || staleIn(session, this.#acknowledged).length === 0) break;
      await client.sleep(restMs);
    }
    this.#close();
  }

  async #open(): Promise<Session | undefined> {
    const client = this.#client;
    const { dice } = client;
    const { coverage } = this.#run.cluster;
    const values: Session['values'] = new Map();
    const [mode, noLoop, isRedirected] = [dice.pick(MODES), dice.chance(0.4), dice.chance(0.3)];
    const invalidate = (message: readonly Reply[]): void => {
      const keys = message.at(-1);
      if (isRedirected) coverage.count('redis: invalidation redirected');
      if (!Array.isArray(keys)) {
        coverage.count('redis: whole cache invalidated');
        values.clear();
      } else
        for (const key of keys)
          if (values.delete(key)) coverage.count('redis: cached key invalidated');
    };
    const tracking = ['CLIENT', 'TRACKING', 'ON', ...mode, ...(noLoop ? ['NOLOOP'] : [])];
    let listener: Connection | undefined;
    if (isRedirected) {
      listener = await client.open(await client.pickNode(), [['PING']], invalidate);
      const subscribe = [
        ['CLIENT', 'ID'],
        ['SUBSCRIBE', '__redis__:invalidate'],
      ];
      const [id] = (listener && (await client.ask(listener, subscribe))) ?? [];
      if (typeof id !== 'number') return void listener?.close();
      tracking.push('REDIRECT', id);
    }
    const setup = [['HELLO', isRedirected ? 2 : 3], ['SELECT', this.#database], tracking];
    // A table that is too small for all keys evicts the oldest ones.
    const { trackedKeys } = this.#run.plan;
    if (trackedKeys > 0) setup.push(['CONFIG', 'SET', 'tracking-table-max-keys', trackedKeys]);
    const connection = await client.open(await client.pickNode(), setup, invalidate);
    if (connection === undefined) return void listener?.close();
    return { connection, listener, isOptIn: mode[0] === 'OPTIN', noLoop, values };
  }

  async #read({ connection, listener, isOptIn, values }: Session, key: string): Promise<void> {
    const client = this.#client;
    const read = client.dice.chance(0.25) ? ['EVAL_RO', READ, 1, key] : ['GET', key];
    values.set(key, undefined);
    await client.ask(
      connection,
      isOptIn ? [['CLIENT', 'CACHING', 'YES'], read] : [read],
      (replies) => {
        const reply = replies.at(-1);
        const isCurrent = listener === undefined || values.has(key);
        if (!isCurrent || (reply !== null && typeof reply !== 'string')) values.delete(key);
        else {
          values.set(key, Number(reply));
          this.#run.cluster.coverage.count('redis: value cached');
        }
      },
    );
  }

  /** The invalidations of all earlier writes come before the reply or right behind it. */
  async #write(session: Session, key: string): Promise<void> {
    const { connection, listener, noLoop, values } = session;
    const client = this.#client;
    const earlier = new Map(this.#acknowledged);
    if (this.#run.isCalm && client.dice.chance(0.2)) this.#delayApplying(connection.machine);
    const replies = await client.ask(connection, [['INCR', key]], ([reply]) => {
      note(this.#acknowledged, key, reply!);
      if (typeof reply !== 'number') values.delete(key);
      else if (noLoop && values.has(key)) values.set(key, reply);
      else earlier.set(key, reply);
    });
    if (typeof replies?.[0] !== 'number' || listener !== undefined) return;
    await client.ask(connection, [['PING']], () => this.#compare(session, earlier));
  }

  /** Lets a follower apply the next write later than the answer of its leader arrives. */
  #delayApplying(machine: Machine): void {
    const { cluster } = this.#run;
    if (leaderOf(cluster, machine) === machine) return;
    const ms = 8 * cluster.network.plan.maxLatencyMs + 5;
    machine.device.hang(Math.min(ms, cluster.timeouts(0.3)));
  }

  #compare(session: Session, least: Acknowledged): void {
    if (isOver(session)) return;
    this.#run.cluster.coverage.count('redis: cached value compared', session.values.size);
    for (const key of staleIn(session, least)) {
      const stale = session.values.get(key);
      this.#client.complain(
        `it has cached ${stale} for ${key}, and has not heard of ${least.get(key)}`,
      );
    }
  }

  #close(): void {
    this.#session?.connection.close();
    this.#session?.listener?.close();
    this.#session = undefined;
  }
}

function isOver({ connection, listener }: Session): boolean {
  return connection.isClosed || listener?.isClosed === true;
}

function staleIn({ values }: Session, least: Acknowledged): string[] {
  return KEYS.filter(
    (key) => (values.get(key) ?? Number.POSITIVE_INFINITY) < (least.get(key) ?? 0),
  );
}
