import type { Collection, CollectionType } from './collections/collection.js';
import type { PagedString } from './strings/paged-string.js';

/** The commands that put elements back. */
export type Adding = 'lpush' | 'rpush' | 'sadd' | 'zadd';

/** Is told what the commands of a step remove, before they save the key. */
export interface RemovalLog {
  /** To be called before each command of the step. */
  begin(words: readonly Uint8Array[], isWrite: boolean): void;
  /** To be called after each command, with the size of its reply. */
  end(replyBytes: number): void;
  /** Reports an element that a command names or returns. */
  element(key: Uint8Array, adding: Adding, element: string, score?: number): void;
  /**
   * Reports `count` elements from the rank `start` on. `isReturned`: the command returns them.
   * `isTail`: they are the right end of a list.
   */
  range(
    key: Uint8Array,
    collection: Collection,
    start: number,
    count: number,
    isReturned: boolean,
    isTail?: boolean,
  ): void;
  /** Reports the deletion of a key. */
  whole(key: Uint8Array): void;
}

/** The value of a key. */
export interface StoredString {
  readonly value: Uint8Array;
  /** Unix time in milliseconds. Undefined if the key does not expire. */
  readonly expiresAt: number | undefined;
  /** The remaining time in milliseconds, if it is not exactly the time until `expiresAt`. */
  readonly ttlMs?: number | undefined;
  /** Set if the key is a collection. `value` is then its label. */
  readonly collection?: Collection | undefined;
  /** Set if the key is a string with pages. `value` then means nothing. */
  readonly paged?: PagedString | undefined;
}

/** The part of a keyspace that stores large strings in pages, like collections. */
export interface StringStore {
  /** A string up to this length is written whole for each change. */
  readonly plainBytes: number;
  /**
   * Returns a paged string for `key`, whose current value is `value`. Undefined if the key cannot
   * have pages.
   */
  create(key: Uint8Array, value: Uint8Array | undefined): PagedString | undefined;
  /**
   * Like `create`, for a string within `plainBytes` of which only the expiry changes. Undefined if
   * the store prefers to write the value again.
   */
  keep?(key: Uint8Array, value: Uint8Array): PagedString | undefined;
  /** Does the same as `Keyspace.set`, for a paged string. @throws DleError */
  put(key: Uint8Array, string: PagedString, expiresAt?: number, like?: StoredString): void;
}

/**
 * The part of a keyspace that stores collections. `Keyspace.get` returns the same object for a
 * collection until its changes are written. When a key is replaced or deleted, its collection is
 * freed, unless it was put under another key.
 */
export interface CollectionStore {
  create(type: CollectionType): Collection;
  /** Does the same as `Keyspace.set`, for a collection. @throws DleError */
  put(key: Uint8Array, collection: Collection, expiresAt?: number, like?: StoredString): void;
  /** Stores the collection under `key`. If the key already holds it, the key keeps its expiry. */
  save(key: Uint8Array, collection: Collection): void;
}

/**
 * The keys as the commands of one step see and change them. Changes are visible at once to later
 * commands of the step. An expired key is absent.
 *
 * A method that throws a DleError ends the step: none of its changes may take effect.
 * Users of this package implement `MinimalKeyspace`, and `withDefaults` adds the other members.
 */
export interface Keyspace {
  /** Unix time in milliseconds. It stands still during a step. */
  readonly now: number;
  /** Returns Unix time in microseconds: a later one with each call. */
  microseconds(): number;
  /** Set for each command: whether its calls of `get` count as hits and misses in `INFO`. */
  countsLookups: boolean;
  /** Set when a write command has run, with or without effect. A script itself does not count. */
  hasRunWrite: boolean;
  /** Set while a script or transaction runs that gets a receipt if it turns out to be a pop. */
  readonly removals?: RemovalLog | undefined;
  /** Returns the value of a key. It is valid until the step ends. */
  get(key: Uint8Array): StoredString | undefined;
  /**
   * Puts a key. Without `expiresAt`, the key does not expire. `like`: the result of `get` from which
   * `expiresAt` is taken. The key then lives as long as that value, whatever else limits its life.
   *
   * @throws DleError
   */
  set(key: Uint8Array, value: Uint8Array, expiresAt?: number, like?: StoredString): void;
  /** Returns whether the key existed. @throws DleError */
  delete(key: Uint8Array): boolean;
  /**
   * Returns the keys that begin with `prefix`, in order of their bytes: `from` itself, if it
   * exists, and those after it.
   */
  keysFrom(prefix: Uint8Array, from: Uint8Array, limit: number): readonly Uint8Array[];
  /** Whether a key from `keysFrom` exists. That method may also list keys that do not. */
  exists(listed: Uint8Array): boolean;
  /** Returns the number of keys. */
  count(): number;
  /** Deletes all keys. @throws DleError */
  clear(): void;
  /** Reports a key-space event, such as `incrby`, for a change that the step has made. */
  event(name: string, key: Uint8Array): void;
  /**
   * Reports work beside reading and writing keys, such as matching a pattern. The unit is about the
   * time to copy a byte.
   *
   * @throws DleError if the step takes too long
   */
  spend(work: number): void;
  /** Between `beginScript` and `endScript`, `SCRIPT KILL` can end the step. */
  beginScript(): void;
  /** @throws DleError if the script was killed */
  endScript(): void;
  /** @throws DleError if the caller may not empty the database */
  requireFlush(): void;
  /** Whether a key belongs to a queue or a machine of dle. `SWAPDB` and `clear` skip such keys. */
  isNative(key: Uint8Array): boolean;
  /** Called between the commands of a script or transaction. No collection is in use then. */
  nextCommand(): void;
  readonly collections: CollectionStore;
  readonly strings: StringStore;
  /** The database that all keys are in. `runStep` sets it. */
  database: number;
  /** Deletes the keys of all databases. @throws DleError */
  clearAll(): void;
  /** Whether the caller may use a key, or all keys if there is none. */
  allows(access: 'read' | 'write', key: Uint8Array | undefined): boolean;
  /** The version that scripts see. See `Backend.redisVersion`. */
  readonly redisVersion: string | undefined;
  /** Writes what a script says to the log of the server. */
  log(level: 'debug' | 'info' | 'warn', text: string): void;
  /** Whether `random` works. Without it, `math.random` repeats its numbers in each script. */
  readonly hasRandom: boolean;
  /** Returns a number from 0 to below 1. */
  random(): number;
  /** Returns the source of a script. `sha`: its SHA-1 in lower-case hexadecimal digits. */
  script(sha: string): Uint8Array | undefined;
  /**
   * Stores a script, or notes the use of one that `isStored`. Returns false if there are too many,
   * or if it is too long. `isLoaded`: by `SCRIPT LOAD`. Other scripts may be evicted.
   */
  putScript(sha: string, source: Uint8Array, isLoaded: boolean, isStored: boolean): boolean;
  /** @throws DleError */
  clearScripts(): void;
  /**
   * Publishes a message when the step has taken effect: see `StepMessages`. Returns the number of
   * subscriptions that it would reach now.
   *
   * @throws DleError
   */
  publish(channel: Uint8Array, message: Uint8Array, isSharded: boolean): number;
  /** Returns the number of subscribers of a channel, without those of patterns. */
  subscribersOf(channel: Uint8Array, isSharded: boolean): number;
  /** In a cluster, abandons a step that runs at another node, so that the leader runs it. */
  requireLeader(): void;
  /** Tells the port of the client that a script has run `flushdb` or `flushall`. */
  reportFlush(command: string): void;
  /** Tells the port of each command that a script calls, if the step has `REPORTS_CALLS`. */
  reportCall(words: readonly Uint8Array[]): void;
}
