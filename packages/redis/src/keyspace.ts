/** The value of a key. */
export interface StoredString {
  readonly value: Uint8Array;
  /** Unix time in milliseconds. Undefined if the key does not expire. */
  readonly expiresAt: number | undefined;
  /** The remaining time in milliseconds, if it is not exactly the time until `expiresAt`. */
  readonly ttlMs?: number | undefined;
}

/**
 * The keys as the commands of one step see and change them. Changes are visible at once to later
 * commands of the step. An expired key is absent.
 *
 * A method that throws a DleError ends the step: none of its changes may take effect.
 */
export interface Keyspace {
  /** Unix time in milliseconds. It stands still during a step. */
  readonly now: number;
  /** The value is valid during the step. */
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
  /** If a keyspace has this method, `keysFrom` may return keys for which it is false. */
  exists?(listed: Uint8Array): boolean;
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
  spend?(work: number): void;
}
