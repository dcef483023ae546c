import { compareBytes, DleError, type Logger, MAX_VALUE_BYTES, type Random } from '@dle/common';
import { EMPTY_BYTES, prefixEnd } from '@dle/common/internal';
import type { KeyBounds } from '@dle/protocol';
import { MAX_CALL_BYTES, MAX_CALL_KEYS } from '@dle/protocol/internal';
import {
  type Collection,
  type CollectionStore,
  type CollectionType,
  type Protocol,
  REPORTS_CALLS,
  REPORTS_EXPIRY,
  REPORTS_KEYS,
  type Step,
  StepMessages,
  type StoredString,
  type StringStore,
} from '@dle/redis';
import {
  isNativeKey,
  isPop,
  type Keyspace,
  Removals,
  runStep,
  UnreadString,
} from '@dle/redis/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import type { Permissions } from '../../state/access/permissions.js';
import type { RequestKeys } from '../../state/keyspace/request-keys.js';
import type { KeyEvent } from '../../state/records/key-events.js';
import type { StoredLifetime } from '../../state/records/lifetime-records.js';
import {
  DATABASE_KEYS,
  databaseKey,
  databaseRanges,
  keyInDatabase,
} from '../../state/records/system-keys.js';
import { isSameCollection } from '../../state/redis-values/collections.js';
import type { DayClock } from '../../state/time/day-clock.js';
import type { StepUndo } from './receipts.js';

/**
 * A key reports the expiry time that its client has set, as long as that differs from the actual
 * deadline by at most this many milliseconds. A change of leader can delay a deadline a little.
 */
const TOLERANCE_MS = 2_000;

/**
 * One entry of `clear` deletes keys of this total size. A key with a lifetime has three records.
 */
const MAX_CLEARED_BYTES = MAX_CALL_BYTES / 4;

/** The memory of a keyspace event in addition to its key. */
const EVENT_MEMORY = 128;

const ALL_KEYS: KeyBounds = { gte: EMPTY_BYTES, lt: undefined };

/**
 * Aborts a step that has only read so far and must run at the leader, because it needs
 * `LeaderParts` or has to store a script.
 */
export const NEEDS_LEADER: DleError = new DleError('DLE_NOT_LEADER', 'the step needs the leader', {
  retryable: true,
});

/** The services that a step can use only when the leader runs it in its order of writes. */
export interface LeaderParts {
  readonly dayClock: DayClock;
  readonly countSubscribers: (
    channel: Uint8Array,
    isSharded: boolean,
    /** Counts the work of matching patterns. If it is missing, patterns are not counted. */
    spend?: (work: number) => void,
  ) => number;
}

export interface RedisKeyspaceComponents {
  readonly random: Random;
  /** The logger to which Lua scripts write with `redis.log`. */
  readonly logger?: Logger | undefined;
  readonly redisVersion?: string | undefined;
}

interface LivingString extends StoredString {
  readonly lifetime: StoredLifetime | undefined;
}

/** Presents `RequestKeys` to the commands of `@dle/redis`, and checks the role of the caller. */
export class RedisKeyspace implements Keyspace, CollectionStore {
  readonly keys: RequestKeys;
  /** The keyspace events of the steps. Their keys are stored keys, with the database prefix. */
  readonly events: KeyEvent[] = [];
  readonly hasRandom = true;
  database = 0;
  countsLookups = false;
  hasRunWrite = false;
  hits = 0;
  misses = 0;
  /**
   * The stored key at which `clear` begins. If one step cannot delete all, it says where to resume.
   */
  clearsFrom: Uint8Array | undefined;
  /** Whether `clear` deletes only as many keys as fit into one entry, because the disk is full. */
  clearsLittle = false;
  hasCleared = false;
  removals: Removals | undefined;
  /** How to undo each script and transaction that has turned out to be a pop. */
  undos: Map<Step, StepUndo> | undefined;
  readonly #role: Permissions | undefined;
  readonly #components: RedisKeyspaceComponents;
  readonly #leader: LeaderParts | undefined;
  #now: number | undefined;
  #messages: StepMessages | undefined;
  #strings: StringStore | undefined;
  /** The `reports` of the step that is running. */
  #reports = 0;
  #stepsRun = 0;
  /** The expiry time of the last key that was found. For a pop, that is the key it took from. */
  #lastExpiry: number | undefined;
  /** The keys that the step may have changed, as pairs of the client's name and the stored key. */
  #touched: (readonly [Uint8Array, Uint8Array])[] | undefined;

  constructor(
    keys: RequestKeys,
    permissions: Permissions | undefined,
    components: RedisKeyspaceComponents,
    leader?: LeaderParts,
  ) {
    this.keys = keys;
    this.#leader = leader;
    this.#role = permissions;
    this.#components = components;
    keys.hasDatabases = true;
    if (leader !== undefined) keys.rememberKeys();
  }

  get now(): number {
    this.#now ??= this.keys.timeOfDay;
    return this.#now;
  }

  microseconds(): number {
    return this.#leaderParts().dayClock.read();
  }

  get redisVersion(): string | undefined {
    return this.#components.redisVersion;
  }

  get collections(): CollectionStore {
    return this;
  }

  get strings(): StringStore {
    this.#strings ??= {
      plainBytes: thresholds.plainStringBytes,
      create: (key, value = EMPTY_BYTES) =>
        this.keys.createString(this.#storedKey('write', key), value),
      keep: (key, value) => this.keys.keepString(this.#storedKey('write', key), value),
      put: (key, string, expiresAt, like) =>
        this.keys.putString(this.#keyToPut(key), string, this.#lifetime(expiresAt, like)),
    };
    return this.#strings;
  }

  /** Runs a step, and returns its reply with the messages that it has published. */
  run(step: Step, protocol: Protocol): Uint8Array {
    this.#messages = undefined;
    this.#reports = step.reports ?? 0;
    this.#touched = this.#reports & REPORTS_KEYS ? [] : undefined;
    const { version } = this.keys;
    const { receipt } = step;
    this.removals =
      receipt?.isConditional && receipt.cover ? new Removals(this, receipt.cover) : undefined;
    const reply = runStep(step, this, protocol);
    const undo = this.removals?.undo(reply);
    if (undo !== undefined) {
      this.undos ??= new Map();
      this.undos.set(step, undo);
      this.removals!.noteKeys(this.#notes());
    }
    if (this.#reports & REPORTS_EXPIRY && this.#lastExpiry !== undefined) {
      if (this.keys.version !== version && isPop(step)) this.#notes().addExpiry(this.#lastExpiry);
    }
    if (this.#touched !== undefined) this.#noteWritten(this.#touched, this.#stepsRun > 0);
    this.#stepsRun++;
    return (this.#messages as StepMessages | undefined)?.attachTo(reply) ?? reply;
  }

  get(key: Uint8Array): LivingString | undefined {
    const entry = this.keys.get(this.#storedKey('read', key));
    if (this.#touched !== undefined && this.countsLookups) this.#notes().note('read', key);
    if (entry === undefined) {
      if (this.countsLookups) this.misses++;
      return undefined;
    }
    if (this.countsLookups) this.hits++;
    const { lifetime, collection, paged, unread } = entry;
    const ttlMs = this.keys.ttlMs(entry);
    const expiresAt = ttlMs === undefined ? undefined : this.#expiryOf(lifetime, ttlMs);
    this.#lastExpiry = expiresAt;
    if (unread) return Object.assign(new UnreadString(unread), { lifetime, ttlMs, expiresAt });
    const value = paged === undefined ? entry.value : EMPTY_BYTES;
    return { value, collection, paged, lifetime, ttlMs, expiresAt };
  }

  /** See `RemovedFrom`. */
  peek(key: Uint8Array): Pick<StoredString, 'collection' | 'expiresAt'> | undefined {
    const entry = this.keys.get(databaseKey(this.database, key));
    if (entry === undefined) return undefined;
    const ttlMs = this.keys.ttlMs(entry);
    const expiresAt = ttlMs === undefined ? undefined : this.#expiryOf(entry.lifetime, ttlMs);
    return { collection: entry.collection, expiresAt };
  }

  /** Returns the time of day at which a key expires. */
  #expiryOf(lifetime: StoredLifetime | undefined, ttlMs: number): number {
    const asked = lifetime !== undefined && 'due' in lifetime ? lifetime.expiresAt : undefined;
    const isOnTime = asked !== undefined && Math.abs(asked - this.now - ttlMs) <= TOLERANCE_MS;
    return isOnTime ? asked : this.now + ttlMs;
  }

  set(key: Uint8Array, value: Uint8Array, expiresAt?: number, like?: StoredString): void {
    const paged = value.length > MAX_VALUE_BYTES ? this.strings.create(key, undefined) : undefined;
    if (paged === undefined) {
      this.keys.put(this.#keyToPut(key), value, this.#lifetime(expiresAt, like));
      return;
    }
    paged.grow(value.length);
    paged.write(0, value);
    this.strings.put(key, paged, expiresAt, like);
  }

  create(type: CollectionType): Collection {
    return this.keys.createCollection(type);
  }

  put(key: Uint8Array, collection: Collection, expiresAt?: number, like?: StoredString): void {
    const stored = this.#keyToPut(key);
    this.keys.putCollection(stored, collection, this.#lifetime(expiresAt, like));
  }

  save(key: Uint8Array, collection: Collection): void {
    const stored = this.#keyToPut(key);
    const old = this.keys.get(stored);
    const lifetime =
      old?.collection && isSameCollection(old.collection, collection) ? old.lifetime : undefined;
    this.keys.putCollection(stored, collection, lifetime);
  }

  delete(key: Uint8Array): boolean {
    return this.keys.delete(this.#storedKey('write', key));
  }

  keysFrom(prefix: Uint8Array, from: Uint8Array, limit: number): readonly Uint8Array[] {
    const range = { gte: from, lt: prefixEnd(prefix) };
    this.#permissions()?.requireRange('read', range);
    return this.keys.list(databaseRanges(this.database, range), limit).map(keyInDatabase);
  }

  exists(listed: Uint8Array): boolean {
    return this.keys.exists(databaseKey(this.database, listed));
  }

  count(): number {
    this.#permissions()?.requireRange('read', ALL_KEYS);
    return this.keys.count(this.database);
  }

  /**
   * Runs `FLUSHDB`. It spares tables, queues and state machines, because cache libraries send it
   * routinely.
   */
  clear(): void {
    this.requireFlush();
    this.#clear(databaseRanges(this.database, ALL_KEYS), (key) => this.#isNative(key));
  }

  requireFlush(): void {
    this.#permissions()?.requireFlush(false);
  }

  isNative(key: Uint8Array): boolean {
    return this.database === 0 && this.#isNative(key);
  }

  clearAll(): void {
    this.#permissions()?.requireFlush(true);
    this.#clear(databaseRanges(0, ALL_KEYS).toSpliced(1, 0, DATABASE_KEYS));
  }

  event(name: string, key: Uint8Array): void {
    if (this.keys.eventFlags === '') return;
    this.events.push({ name, key: databaseKey(this.database, key) });
    this.keys.noteChange(EVENT_MEMORY + key.length);
  }

  spend(work: number): void {
    this.keys.work.spend(work);
  }

  beginScript(): void {
    this.keys.rememberKeys();
    this.keys.work.beginScript();
  }

  endScript(): void {
    this.keys.work.endScript();
  }

  nextCommand(): void {
    this.keys.parkCollections();
  }

  allows(access: 'read' | 'write', key: Uint8Array = EMPTY_BYTES): boolean {
    // The default, an empty key, asks about all keys: only a grant for all keys covers it.
    return this.#permissions()?.allowsKey(access, key, 0, key.length) ?? true;
  }

  log(level: 'debug' | 'info' | 'warn', text: string): void {
    this.#components.logger?.[level]({ text }, 'a script has called redis.log');
  }

  random(): number {
    return this.#components.random.nextUint32() / 2 ** 32;
  }

  script(sha: string): Uint8Array | undefined {
    const source = this.keys.scripts.get(sha);
    // A follower that lacks the script asks the leader, whose state may be newer.
    if (source === undefined && this.#leader === undefined) throw NEEDS_LEADER;
    return source;
  }

  /** Every role may add scripts. What a script does is checked as the commands of its caller. */
  putScript(sha: string, source: Uint8Array, isLoaded: boolean, isStored: boolean): boolean {
    const { scripts } = this.keys;
    if (!isLoaded && !scripts.needsPut(sha, source, isStored)) return isStored;
    if (this.#leader === undefined) throw NEEDS_LEADER;
    if (!scripts.put(sha, source, isLoaded)) return false;
    this.keys.noteChange(source.length);
    return true;
  }

  clearScripts(): void {
    this.#permissions()?.requireFlush(true);
    this.keys.scripts.clear();
    this.keys.noteChange(0);
  }

  publish(channel: Uint8Array, message: Uint8Array, isSharded: boolean): number {
    this.#role?.requireChannel('write', channel);
    this.#notes().add(channel, message, isSharded);
    return this.#leaderParts().countSubscribers(channel, isSharded, (work) => this.spend(work));
  }

  subscribersOf(channel: Uint8Array, isSharded: boolean): number {
    this.#role?.requireChannel('read', channel);
    this.spend(channel.length);
    return this.#leaderParts().countSubscribers(channel, isSharded);
  }

  requireLeader(): void {
    this.#leaderParts();
  }

  reportFlush(command: string): void {
    this.#notes().addFlush(command);
  }

  reportCall(words: readonly Uint8Array[]): void {
    if (this.#reports & REPORTS_CALLS) this.#notes().addCall(this.database, words);
  }

  /** Reports the written keys. A key that the step has put and deleted again does not count. */
  #noteWritten(touched: readonly (readonly [Uint8Array, Uint8Array])[], isLater: boolean): void {
    const { keys } = this;
    for (const [key, stored] of touched) {
      if (!keys.hasChanged(stored)) continue;
      const isInEntry = Boolean(keys.get(stored) ?? keys.stored(stored));
      if (isInEntry || isLater) this.#notes().note('written', key, isInEntry);
    }
  }

  #notes(): StepMessages {
    this.#messages ??= new StepMessages();
    return this.#messages;
  }

  #permissions(): Permissions | undefined {
    return this.#role?.in(this.database);
  }

  #leaderParts(): LeaderParts {
    if (this.#leader === undefined) throw NEEDS_LEADER;
    return this.#leader;
  }

  #isNative(stored: Uint8Array): boolean {
    return isNativeKey(stored, (key) => {
      const { value, collection, lifetime } = this.keys.get(key) ?? {};
      // A collection, or a key with a Redis expiry, cannot be one of dle's own.
      const expires = lifetime && 'due' in lifetime && lifetime.expiresAt !== undefined;
      return collection !== undefined || expires ? undefined : value;
    });
  }

  #storedKey(access: 'read' | 'write', key: Uint8Array): Uint8Array {
    this.#permissions()?.requireKey(access, key);
    const stored = databaseKey(this.database, key);
    const touched = access === 'write' ? this.#touched : undefined;
    if (touched !== undefined && touched.length < MAX_CALL_KEYS) touched.push([key, stored]);
    return stored;
  }

  /** Returns the stored key for a put, and emits the event `new` if the key does not exist yet. */
  #keyToPut(key: Uint8Array): Uint8Array {
    const stored = this.#storedKey('write', key);
    const isAsked = this.keys.eventFlags.includes('n');
    if (isAsked && this.keys.get(stored) === undefined) this.event('new', key);
    return stored;
  }

  #lifetime(expiresAt: number | undefined, like?: StoredString): StoredLifetime | undefined {
    if (like !== undefined) return (like as LivingString).lifetime;
    if (expiresAt === undefined) return undefined;
    return this.keys.exactlyAfter(expiresAt - this.now, expiresAt);
  }

  #clear(ranges: readonly KeyBounds[], stays?: (key: Uint8Array) => boolean): void {
    const { keys } = this;
    const { maxStepKeys, maxStepBytes } = keys.stepLimits;
    const [changed, bytes] = [keys.changed, keys.bytes];
    const goesOn = (): boolean =>
      !(this.clearsLittle || keys.work.isLate) &&
      keys.changed - changed + MAX_CALL_KEYS <= maxStepKeys &&
      keys.bytes - bytes < maxStepBytes / 4;
    this.hasCleared = true;
    do this.#clearSome(ranges, stays);
    while (this.clearsFrom !== undefined && goesOn());
  }

  /** Deletes as many keys as fit into one entry. */
  #clearSome(ranges: readonly KeyBounds[], stays?: (key: Uint8Array) => boolean): void {
    const from = this.clearsFrom ?? EMPTY_BYTES;
    const rest = ranges
      .filter(({ lt }) => lt === undefined || compareBytes(from, lt) < 0)
      .map(({ gte, lt }) => ({ gte: compareBytes(from, gte) > 0 ? from : gte, lt }));
    const listed = this.keys.list(rest, MAX_CALL_KEYS + 1);
    let [count, bytes] = [0, 0];
    while (count < Math.min(listed.length, MAX_CALL_KEYS) && bytes < MAX_CLEARED_BYTES) {
      const key = listed[count++]!;
      if (stays?.(key) !== true) this.keys.deleteListed(key);
      bytes += key.length;
    }
    this.clearsFrom = listed[count];
  }
}
