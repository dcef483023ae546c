import { Client, type Lock, type Session } from '@dle/client';
import { DleError, silentLogger } from '@dle/common';
import { latin1, sleep } from '@dle/common/internal';
import type { Dice } from '@dle/common/testing';
import { payloadOf } from '@dle/server/testing';
import type { Life } from '@dle/virtual';
import { FENCED } from '../checks/lock-problems.js';
import type { Condition, Content, Found, Lifetime, Operation } from '../checks/model.js';
import { COORDINATED } from '../checks/replay.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { Activity, CoordinationPlan } from '../plan.js';
import { type CallLog, describe } from './call-log.js';
import { MapReader, type MapRecord } from './map-reader.js';
import { type Means, perform } from './perform.js';
import type { ClientProcess, Pause, SessionTenure, Tenures } from './tenures.js';
import { Watcher, type WatchRecord } from './watcher.js';

const REQUEST_TIMEOUT_MS = 2_500;
const REST_AFTER_FAILURE_MS = 30;
/** Longest pause between two calls after the faults. */
const CALM_REST_MS = 300;
/** Part of the writes without any options. Such a write ends the lifetime of its key. */
const PLAIN = 0.3;
/** Most keys in one transaction or read. */
const MOST_KEYS = 4;
const LOCKS = 2;
/** Longest wait for a lock. */
const LOCK_TIMEOUT_MS = 4_000;
/** Longest wait for the conditions of a transaction. */
const MOST_WAIT_MS = 4_000;
/** Part of this time after which the cluster may give up. Its clock may be faster. */
const LEAST_WAIT = 0.5;
/** Beginnings of keys that wait for a client, and of those that a client has taken. */
const WAITING = `${COORDINATED}w`;
const TAKEN = `${COORDINATED}t`;
/** Longest delay until a watch reports the last write. */
const WATCH_MS = 500;
/** Most writes under one lock. */
const MOST_FENCED = 3;
/** Most keys that a client creates only to touch them. The model can hide only few expired keys. */
const MOST_SLIDES = 2;

export interface CoordinatingClientComponents {
  readonly cluster: SimCluster;
  readonly dice: Dice;
  readonly calls: CallLog;
  readonly tenures: Tenures;
  readonly watches: WatchRecord[];
  readonly maps: MapRecord[];
  /** Returns a unique number, so that each increment can be recognised. */
  readonly nextNumber: () => number;
}

/** A client process that uses all features for coordination, with several calls at a time. */
export class CoordinatingClient implements ClientProcess {
  readonly name: string;
  readonly life: Life;
  readonly client: Client;
  readonly pauses: Pause[] = [];
  readonly #components: CoordinatingClientComponents;
  readonly #plan: CoordinationPlan;
  /** The last known revision of each key. */
  readonly #revisions = new Map<string, number>();
  readonly #watcher: Watcher | undefined;
  readonly #mapReader: MapReader | undefined;
  #session: Promise<Session | undefined> | undefined;
  #tenure: SessionTenure | undefined;
  #maxRestMs: number;
  /** Whether neither this client nor the cluster has faults any more. */
  #isUndisturbed = false;
  #values = 0;
  #lanes = 0;
  #slides = 0;
  #stopped = false;
  #hasClosed = false;

  constructor(
    components: CoordinatingClientComponents,
    plan: CoordinationPlan,
    { name, host, life }: { name: string; host: number; life: Life },
  ) {
    const { cluster, dice } = components;
    this.#components = components;
    this.#plan = plan;
    this.#maxRestMs = plan.maxRestMs;
    this.name = name;
    this.life = life;
    const sockets = cluster.network.socketsOf(life, host);
    this.client = new Client(
      { clock: life.clock, random: dice.random, logger: silentLogger, sockets },
      {
        endpoints: cluster.machines.map(({ address }) => address),
        requestTimeoutMs: REQUEST_TIMEOUT_MS,
      },
    );
    if (plan.watches) {
      const parts = { ...components, client: this.client, name };
      const prefix = COORDINATED + dice.pick(['', 'k', 'n', 'k1']);
      this.#watcher = new Watcher(parts, prefix);
      this.#mapReader = new MapReader(parts, prefix);
    }
    for (let lane = 0; lane < plan.callsAtOnce; lane++) void this.#work();
  }

  /** Whether any call is running. */
  get isWorking(): boolean {
    return !this.life.gone && !this.#hasClosed;
  }

  /** Works more slowly after the faults. */
  calmDown(): void {
    this.#maxRestMs = Math.max(this.#plan.maxRestMs, CALM_REST_MS);
  }

  /** No more faults will happen. */
  becomeUndisturbed(): void {
    this.#isUndisturbed = this.life.pausedUntil <= this.#components.cluster.time.now;
  }

  /** Finishes its calls and closes. */
  stop(): void {
    this.#stopped = true;
  }

  async #work(): Promise<void> {
    const { dice } = this.#components;
    this.#lanes++;
    while (!this.#stopped) {
      const isDone = await this.#do(dice.pick(this.#plan.works));
      await this.#rest(isDone ? dice.within(0, this.#maxRestMs) : REST_AFTER_FAILURE_MS);
    }
    if (--this.#lanes > 0) return;
    if (this.#watcher !== undefined) await this.#endWatch(this.#watcher);
    await this.#mapReader?.finish();
    // Closing ends its sessions and locks.
    this.#components.tenures.ended(this);
    await this.client.close();
    this.#hasClosed = true;
  }

  /**
   * Ends a watch after it has reported the last write. A watch that has just begun reports the next
   * one.
   */
  async #endWatch(watcher: Watcher): Promise<void> {
    const { example: put } = watcher;
    let revision = Number.POSITIVE_INFINITY;
    while (watcher.revision < revision) {
      const operation: Operation = { put, value: this.#value(), lifetime: 'unlimited' };
      if (await this.#call(content([operation]))) revision = this.#revisions.get(put)!;
      await sleep(this.life.clock, WATCH_MS);
    }
    watcher.stop();
  }

  #do(work: Activity): Promise<boolean> {
    const { dice } = this.#components;
    switch (work) {
      case 'write':
        return this.#write();
      case 'count':
        return this.#call(content([this.#increment()]));
      case 'transact':
        return this.#transact();
      case 'clear':
        return this.#call(content([{ deleteRange: COORDINATED + dice.pick(['k', 'n', 'k1']) }]));
      case 'read':
        return dice.chance(0.5)
          ? this.#call(content(this.#someKeys().map((get) => ({ get }))))
          : this.#scan();
      case 'lock':
        return this.#hold(undefined);
      case 'campaign':
        return this.#hold(this.#value());
      case 'changeSession':
        return this.#changeSession();
      case 'append':
        return this.#append();
      case 'take':
        return this.#take();
    }
  }

  #scan(): Promise<boolean> {
    const { dice } = this.#components;
    const range = COORDINATED + dice.pick(['', 'k', 'n', 'k1']);
    if (dice.chance(0.3)) return this.#call(content([{ count: range }]));
    const limit = dice.pick([1, 3, 1_000]);
    return this.#call(content([{ range, limit, reverse: dice.chance(0.3) }]));
  }

  /** Puts or deletes one key, usually with a condition. */
  async #write(): Promise<boolean> {
    const { dice } = this.#components;
    const key = this.#key();
    if (dice.chance(PLAIN)) return this.#putPlain(key);
    if (dice.chance(0.15)) return this.#slide(key);
    const session = await this.#ownSession();
    if (session !== undefined && dice.chance(0.05)) return this.#disown(key, session);
    const operation = dice.chance(0.8) ? this.#put(key, session) : { del: key };
    const conditions = dice.chance(0.7) ? [this.#revisionOf(key)] : [];
    return this.#call(content([operation], conditions), { session });
  }

  /** Touches `key`, or a new key that nobody else writes, so that the extended time runs out. */
  async #slide(key: string): Promise<boolean> {
    const { dice } = this.#components;
    if (this.#slides === MOST_SLIDES || dice.chance(0.5)) {
      return this.#call(content([this.#touch(key)]));
    }
    this.#slides++;
    const put = `${COORDINATED}s${this.#nextName()}`;
    const lifetime = { ttlMs: this.#plan.maxTtlMs / 4 };
    const isPut = await this.#call(content([{ put, value: this.#value(), lifetime }]));
    return isPut && this.#call(content([{ touch: put, ttlMs: this.#plan.maxTtlMs }]));
  }

  /** After a plain put, a key must outlive the session that has owned it. */
  async #disown(key: string, session: Session): Promise<boolean> {
    const lifetime = { session: latin1(session.id) };
    const owned = content([{ put: key, value: this.#value(), lifetime }]);
    if (!(await this.#call(owned, { session }))) return false;
    return (await this.#putPlain(key)) && this.#changeSession();
  }

  #putPlain(key: string): Promise<boolean> {
    const put: Operation = { put: key, value: this.#value(), lifetime: 'unlimited' };
    return this.#call(content([put]), { exactlyOnce: false });
  }

  async #transact(): Promise<boolean> {
    const { dice } = this.#components;
    const keys = this.#someKeys();
    const session = await this.#ownSession();
    const change = (key: string): Operation => {
      const lot = dice.between(0, 9);
      if (lot < 2) return { get: key };
      if (lot === 9) return this.#touch(key);
      return lot < 7 ? this.#put(key, session) : { del: key };
    };
    const whenMet = [...keys.map(change), this.#increment()];
    const otherwise = dice.chance(0.5) ? keys.map(change) : [];
    const conditions = keys.filter(() => dice.chance(0.5)).map((key) => this.#revisionOf(key));
    return this.#call({ conditions, whenMet, otherwise }, { session });
  }

  /** Adds a key that waits for a client. */
  async #append(): Promise<boolean> {
    const { dice } = this.#components;
    if (dice.chance(PLAIN)) {
      const put = `${WAITING}${dice.between(0, 99)}`;
      const added: Operation = { put, value: this.#value(), lifetime: 'unlimited' };
      return this.#call(content([added]), { exactlyOnce: false });
    }
    const session = await this.#ownSession();
    const append = WAITING + dice.pick(['', '', '0']);
    const value = this.#value();
    const added: Operation = { append, value, lifetime: this.#lifetime(session) };
    const isFirst = dice.chance(0.2);
    const conditions = isFirst ? [{ range: WAITING, isEmpty: true }] : [];
    return this.#call(content([added], conditions), { session });
  }

  /** Takes the first key that waits for a client, and may wait for it. */
  async #take(): Promise<boolean> {
    const { dice } = this.#components;
    if (dice.chance(0.1)) return this.#call(content([{ deleteRange: TAKEN }]));
    const move: Operation = { move: WAITING, to: TAKEN };
    const conditions: Condition[] = [{ range: WAITING, isEmpty: false }];
    if (dice.chance(0.3)) conditions.unshift({ key: this.#key(), exists: true });
    const whole: Content = {
      conditions,
      whenMet: dice.chance(0.5) ? [move, this.#increment()] : [move],
      otherwise: dice.chance(0.3) ? [this.#increment()] : [],
    };
    const waitMs = dice.pick([
      0,
      this.#isUndisturbed ? MOST_WAIT_MS : dice.magnitude(MOST_WAIT_MS),
    ]);
    return this.#call(whole, { waitMs });
  }

  /** Holds a lock for a while and writes its fenced key. */
  async #hold(value: string | undefined): Promise<boolean> {
    const { dice, tenures, cluster } = this.#components;
    const name = `${COORDINATED}l${dice.between(1, LOCKS)}`;
    const session = await this.#ownSession();
    if (session === undefined) return false;
    const options = { session, timeoutMs: dice.magnitude(LOCK_TIMEOUT_MS) };
    const lock = await this.#caught('lock', () =>
      value === undefined
        ? this.client.lock(name, options)
        : this.client.campaign(name, value, options),
    );
    if (lock === undefined) return false;
    const tenure = tenures.lock(this, lock, value);
    cluster.coverage.count('lock granted');
    cluster.say(this.name, `holds ${name} by ${lock.token}`);
    for (let left = dice.between(0, MOST_FENCED); left > 0; left--) {
      await this.#writeFenced(name, lock);
      await this.#rest(dice.within(0, this.#maxRestMs));
    }
    tenures.end(tenure);
    cluster.say(this.name, `releases ${name}, held by ${lock.token}`);
    await this.#caught('release', () => lock.release());
    // Writes again after the lock is lost, as a client does that does not know it yet.
    if (dice.chance(0.3)) await this.#writeFenced(name, lock);
    return true;
  }

  #writeFenced(name: string, lock: Lock): Promise<boolean> {
    const { dice } = this.#components;
    const value = payloadOf(`${lock.token}.${this.#nextName()}`, 0).toString();
    const put: Operation = { put: FENCED + name, value, lifetime: 'unlimited' };
    const held = { lock: name, token: lock.token };
    const conditions = dice.chance(0.2) ? [held, this.#revisionOf(put.put)] : [held];
    return this.#call(content([put], conditions), { lock });
  }

  async #changeSession(): Promise<boolean> {
    const session = await this.#ownSession();
    if (session === undefined) return false;
    this.#session = undefined;
    this.#components.tenures.end(this.#tenure!);
    await this.#caught('end of a session', () => session.close());
    return true;
  }

  /** Returns its session for keys and locks. Opens a new one after a loss. */
  async #ownSession(): Promise<Session | undefined> {
    const { tenures, cluster } = this.#components;
    const { sessionTtlMs: ttlMs } = this.#plan;
    this.#session ??= this.#caught('session', async () => {
      const session = await this.client.session({ ttlMs });
      this.#tenure = tenures.session(this, session);
      cluster.coverage.count('session opened');
      cluster.say(this.name, `has session ${session.id.toHex()}`);
      return session;
    });
    const own = this.#session;
    const session = await own;
    if (session !== undefined && !session.signal.aborted) return session;
    if (this.#session === own) this.#session = undefined;
    if (session !== undefined) cluster.coverage.count('session lost');
    return undefined;
  }

  async #call(content: Content, means: Partial<Means> = {}): Promise<boolean> {
    const { calls, cluster, dice } = this.#components;
    const whole: Means = {
      exactlyOnce: dice.chance(0.5),
      session: undefined,
      lock: undefined,
      waitMs: 0,
      ...means,
    };
    const began = cluster.time.now;
    const waitsUndisturbed = whole.waitMs > 0 && this.#isUndisturbed;
    const done = await calls.record(this.name, content, waitsUndisturbed, () =>
      perform(this.client, content, whole),
    );
    if (done === undefined) return false;
    const { revision, succeeded, results } = done;
    const waitedMs = cluster.time.now - began;
    if (!succeeded && waitedMs < whole.waitMs * LEAST_WAIT) {
      const times = `${waitedMs} ms instead of ${whole.waitMs} ms`;
      calls.problems.push(`${this.name}: ${describe(content)} was only kept waiting for ${times}`);
    }
    const operations = succeeded ? content.whenMet : content.otherwise;
    for (const [place, operation] of operations.entries()) {
      const result = results[place];
      if ('put' in operation) this.#revisions.set(operation.put, revision);
      else if ('get' in operation) {
        this.#revisions.set(operation.get, (result as Found).revision);
      }
    }
    return true;
  }

  async #caught<Value>(what: string, call: () => Promise<Value>): Promise<Value | undefined> {
    const { calls, cluster } = this.#components;
    try {
      return await call();
    } catch (thrown) {
      const error = DleError.from(thrown);
      calls.check(this.name, error);
      cluster.say(this.name, `${what}: ${error.code} ${error.message}`);
      return undefined;
    }
  }

  #key(): string {
    return `${COORDINATED}k${this.#components.dice.between(1, this.#plan.keys)}`;
  }

  #someKeys(): string[] {
    const count = this.#components.dice.between(1, MOST_KEYS);
    return [...new Set(Array.from({ length: count }, () => this.#key()))];
  }

  /**
   * Returns a condition with the last known revision, which may be outdated, or that the key does
   * not exist.
   */
  #revisionOf(key: string): Condition {
    const revision = this.#components.dice.chance(0.2) ? 0 : (this.#revisions.get(key) ?? 0);
    return { key, revision };
  }

  #put(put: string, session: Session | undefined): Operation {
    return { put, value: this.#value(), lifetime: this.#lifetime(session) };
  }

  #touch(touch: string): Operation {
    return { touch, ttlMs: this.#components.dice.within(1, this.#plan.maxTtlMs) };
  }

  #lifetime(session: Session | undefined): Lifetime {
    const { dice } = this.#components;
    const lot = dice.between(0, 9);
    if (lot < 4) return 'unlimited';
    if (lot < 5) return 'keep';
    if (lot < 8 || session === undefined) return { ttlMs: dice.magnitude(this.#plan.maxTtlMs) };
    return { session: latin1(session.id) };
  }

  #increment(): Operation {
    const { dice, nextNumber } = this.#components;
    const ttlMs = dice.chance(0.3) ? dice.magnitude(this.#plan.maxTtlMs) : undefined;
    return { increment: `${COORDINATED}n${dice.between(1, 2)}`, by: nextNumber(), ttlMs };
  }

  #value(): string {
    return payloadOf(this.#nextName(), this.#components.dice.magnitude(500)).toString();
  }

  #nextName(): string {
    return `${this.name.replace(' ', '')}.${++this.#values}`;
  }

  #rest(ms: number): Promise<void> {
    return sleep(this.life.clock, this.#stopped ? 1 : ms);
  }
}

function content(whenMet: readonly Operation[], conditions: readonly Condition[] = []): Content {
  return { conditions, whenMet, otherwise: [] };
}
