import type { Protocol, Step } from './backend.js';
import { unsupported } from './commands/access.js';
import { runStep } from './commands/run-step.js';
import type { CollectionStore, Keyspace, StoredString, StringStore } from './keyspace.js';

type Essential = 'now' | 'get' | 'set' | 'delete' | 'keysFrom' | 'count' | 'clear' | 'event';

/**
 * The keyspace that a user of this package implements. If an optional member is missing, the
 * commands that use it either fall back to a default or are refused. Without `database`, there is
 * only database 0.
 */
export interface MinimalKeyspace
  extends Pick<Keyspace, Essential>,
    Partial<Omit<Keyspace, Essential | 'hasRandom' | 'publish' | 'removals'>> {
  /**
   * Publishes a message when the step has taken effect: see `StepMessages`. Returns the number of
   * subscriptions that it would reach now, if the keyspace knows them.
   *
   * @throws DleError
   */
  // biome-ignore lint/suspicious/noConfusingVoidType: a store may return nothing
  publish?(channel: Uint8Array, message: Uint8Array, isSharded: boolean): number | void;
}

/**
 * Runs the commands of a step, and returns the encoded reply: for a transaction, the array of the
 * replies. The caller checks the watches before.
 *
 * @throws DleError of the keyspace, or `DLE_LIMIT`
 */
export function runStepWithDefaults(
  step: Step,
  keyspace: MinimalKeyspace,
  protocol: Protocol,
): Uint8Array {
  return runStep(step, withDefaults(keyspace), protocol);
}

/** Returns a view of `keyspace` that has all members. */
export function withDefaults(keyspace: MinimalKeyspace): Keyspace {
  return new KeyspaceWithDefaults(keyspace);
}

function refuse(what: string): never {
  throw unsupported(what);
}

const refuseCollections = (): never => refuse('hashes, lists, sets or streams');
const NO_COLLECTIONS: CollectionStore = {
  create: refuseCollections,
  put: refuseCollections,
  save: refuseCollections,
};
const NO_PAGED_STRINGS: StringStore = {
  plainBytes: Number.POSITIVE_INFINITY,
  create: () => undefined,
  put: () => refuse('strings with pages'),
};

class KeyspaceWithDefaults implements Keyspace {
  readonly #own: MinimalKeyspace;

  constructor(own: MinimalKeyspace) {
    this.#own = own;
  }

  get now(): number {
    return this.#own.now;
  }

  get countsLookups(): boolean {
    return this.#own.countsLookups ?? false;
  }

  set countsLookups(counts: boolean) {
    this.#own.countsLookups = counts;
  }

  get hasRunWrite(): boolean {
    return this.#own.hasRunWrite ?? false;
  }

  set hasRunWrite(hasRun: boolean) {
    this.#own.hasRunWrite = hasRun;
  }

  get database(): number {
    return this.#own.database ?? 0;
  }

  set database(database: number) {
    if (this.#own.database !== undefined) this.#own.database = database;
    else if (database !== 0) refuse('further databases');
  }

  get collections(): CollectionStore {
    return this.#own.collections ?? NO_COLLECTIONS;
  }

  get strings(): StringStore {
    return this.#own.strings ?? NO_PAGED_STRINGS;
  }

  get redisVersion(): string | undefined {
    return this.#own.redisVersion;
  }

  get hasRandom(): boolean {
    return this.#own.random !== undefined;
  }

  microseconds(): number {
    return this.#own.microseconds?.() ?? Math.floor(this.now * 1_000);
  }

  get(key: Uint8Array): StoredString | undefined {
    return this.#own.get(key);
  }

  set(key: Uint8Array, value: Uint8Array, expiresAt?: number, like?: StoredString): void {
    this.#own.set(key, value, expiresAt, like);
  }

  delete(key: Uint8Array): boolean {
    return this.#own.delete(key);
  }

  keysFrom(prefix: Uint8Array, from: Uint8Array, limit: number): readonly Uint8Array[] {
    return this.#own.keysFrom(prefix, from, limit);
  }

  exists(listed: Uint8Array): boolean {
    return this.#own.exists?.(listed) ?? true;
  }

  count(): number {
    return this.#own.count();
  }

  clear(): void {
    this.#own.clear();
  }

  clearAll(): void {
    if (this.#own.clearAll === undefined) this.#own.clear();
    else this.#own.clearAll();
  }

  event(name: string, key: Uint8Array): void {
    this.#own.event(name, key);
  }

  spend(work: number): void {
    this.#own.spend?.(work);
  }

  beginScript(): void {
    this.#own.beginScript?.();
  }

  endScript(): void {
    this.#own.endScript?.();
  }

  requireFlush(): void {
    this.#own.requireFlush?.();
  }

  isNative(key: Uint8Array): boolean {
    return this.#own.isNative?.(key) ?? false;
  }

  nextCommand(): void {
    this.#own.nextCommand?.();
  }

  allows(access: 'read' | 'write', key: Uint8Array | undefined): boolean {
    return this.#own.allows?.(access, key) ?? true;
  }

  log(level: 'debug' | 'info' | 'warn', text: string): void {
    this.#own.log?.(level, text);
  }

  random(): number {
    return this.#own.random?.() ?? refuse('random numbers');
  }

  script(sha: string): Uint8Array | undefined {
    return this.#own.script === undefined ? refuse('scripts') : this.#own.script(sha);
  }

  putScript(sha: string, source: Uint8Array, isLoaded: boolean, isStored: boolean): boolean {
    return this.#own.putScript?.(sha, source, isLoaded, isStored) ?? isStored;
  }

  clearScripts(): void {
    if (this.#own.clearScripts === undefined) refuse('scripts');
    this.#own.clearScripts();
  }

  publish(channel: Uint8Array, message: Uint8Array, isSharded: boolean): number {
    if (this.#own.publish === undefined) refuse('messages from scripts');
    return this.#own.publish(channel, message, isSharded) ?? 0;
  }

  subscribersOf(channel: Uint8Array, isSharded: boolean): number {
    const count = this.#own.subscribersOf?.(channel, isSharded);
    return count ?? refuse('counts of subscribers in scripts');
  }

  requireLeader(): void {
    this.#own.requireLeader?.();
  }

  reportFlush(command: string): void {
    this.#own.reportFlush?.(command);
  }

  reportCall(words: readonly Uint8Array[]): void {
    this.#own.reportCall?.(words);
  }
}
