import { EMPTY_BYTES, prefixEnd, timeOfDay } from '@dle/common';
import { MAX_CALL_BYTES, MAX_CALL_KEYS } from '@dle/protocol';
import type { Keyspace as CommandKeyspace, StoredString } from '@dle/redis';
import type { Permissions } from '../access/permissions.js';
import type { KeyEvent } from '../state/key-events.js';
import type { StoredLifetime } from '../state/system-keys.js';
import type { Keyspace } from './keyspace.js';

/**
 * The time of day at which a key was set to expire is reported as long as it differs by at most
 * this much from the remaining time, in milliseconds. A change of leader can delay a key a little.
 */
const TOLERANCE_MS = 2_000;

/** One entry of `clear` deletes keys of this size. With its lifetime, each is in three records. */
const MAX_CLEARED_BYTES = MAX_CALL_BYTES / 4;

interface LivingString extends StoredString {
  readonly lifetime: StoredLifetime | undefined;
}

/** Shows a `Keyspace` to the commands of `@dle/redis`, as far as the role of the caller allows. */
export class RedisKeyspace implements CommandKeyspace {
  readonly keys: Keyspace;
  readonly events: KeyEvent[] = [];
  /** Where `clear` begins. It is set to the next key if one entry cannot delete them all. */
  clearsFrom: Uint8Array | undefined;
  readonly #permissions: Permissions | undefined;
  #now: number | undefined;

  constructor(keys: Keyspace, permissions: Permissions | undefined) {
    this.keys = keys;
    this.#permissions = permissions;
  }

  get now(): number {
    this.#now ??= this.keys.time.now.day ?? timeOfDay();
    return this.#now;
  }

  get(key: Uint8Array): LivingString | undefined {
    this.#permissions?.requireKey('read', key);
    const entry = this.keys.get(key);
    if (entry === undefined) return undefined;
    const { value, lifetime } = entry;
    const ttlMs = this.keys.ttlMs(entry);
    if (ttlMs === undefined) return { value, lifetime, ttlMs, expiresAt: undefined };
    const asked = lifetime !== undefined && 'due' in lifetime ? lifetime.expiresAt : undefined;
    const isOnTime = asked !== undefined && Math.abs(asked - this.now - ttlMs) <= TOLERANCE_MS;
    return { value, lifetime, ttlMs, expiresAt: isOnTime ? asked : this.now + ttlMs };
  }

  set(key: Uint8Array, value: Uint8Array, expiresAt?: number, like?: StoredString): void {
    this.#permissions?.requireKey('write', key);
    const { keys } = this;
    if (like !== undefined) keys.put(key, value, (like as LivingString).lifetime);
    else if (expiresAt === undefined) keys.put(key, value);
    else keys.put(key, value, keys.exactlyAfter(expiresAt - this.now, expiresAt));
  }

  delete(key: Uint8Array): boolean {
    this.#permissions?.requireKey('write', key);
    return this.keys.delete(key);
  }

  keysFrom(prefix: Uint8Array, from: Uint8Array, limit: number): readonly Uint8Array[] {
    const range = { gte: from, lt: prefixEnd(prefix) };
    this.#permissions?.requireRange('read', range);
    return this.keys.list(range, limit);
  }

  exists(listed: Uint8Array): boolean {
    return this.keys.exists(listed);
  }

  count(): number {
    this.#permissions?.requireRange('read', { gte: EMPTY_BYTES, lt: undefined });
    return this.keys.count();
  }

  clear(): void {
    this.#permissions?.requireRange('write', { gte: EMPTY_BYTES, lt: undefined });
    const range = { gte: this.clearsFrom ?? EMPTY_BYTES, lt: undefined };
    const listed = this.keys.list(range, MAX_CALL_KEYS + 1);
    let [count, bytes] = [0, 0];
    while (count < Math.min(listed.length, MAX_CALL_KEYS) && bytes < MAX_CLEARED_BYTES) {
      const key = listed[count++]!;
      this.keys.deleteListed(key);
      bytes += key.length;
    }
    this.clearsFrom = listed[count];
  }

  event(name: string, key: Uint8Array): void {
    this.events.push({ name, key });
  }

  spend(work: number): void {
    this.keys.work.spend(work);
  }
}
