import { DleError, MAX_KEY_BYTES, MAX_VALUE_BYTES } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Protocol, Step, Watch } from '../backend.js';
import { runStep } from '../commands/run-step.js';
import type { Keyspace, StoredString } from '../keyspace.js';

/** Returns Unix time in milliseconds. */
export type Now = () => number;
type OnEvent = (name: string, key: Uint8Array) => void;

/** Keys in the memory of this process. */
export class MemoryKeyspace implements Keyspace {
  now = 0;
  readonly #now: Now;
  readonly #onEvent: OnEvent;
  /** Keys have one character a byte, so that they sort like bytes. */
  readonly #strings = new Map<string, StoredString>();
  /** The keys that expire. */
  readonly #mortal = new Set<string>();
  #sorted: readonly string[] | undefined;
  readonly #watches = new Set<MemoryWatch>();
  /** What the present step has changed, to undo it. */
  #changes: [key: string, before: StoredString | undefined][] = [];

  constructor(now: Now, onEvent: OnEvent) {
    this.#now = now;
    this.#onEvent = onEvent;
  }

  get size(): number {
    return this.#strings.size;
  }

  /** Runs a step: as a whole or, if it throws, not at all. */
  run(step: Step, protocol: Protocol): Uint8Array {
    this.now = this.#now();
    this.#changes = [];
    try {
      return runStep(step, this, protocol);
    } catch (error) {
      for (const [key, before] of this.#changes.reverse()) this.#put(key, before);
      throw error;
    }
  }

  watch(keys: readonly Uint8Array[]): MemoryWatch {
    this.now = this.#now();
    this.#removeExpired();
    const watch = new MemoryWatch(new Set(keys.map(latin1)), () => this.#watches.delete(watch));
    this.#watches.add(watch);
    return watch;
  }

  /** Whether a key of the watch has changed, or has expired since. */
  hasChanged(watch: MemoryWatch): boolean {
    this.now = this.#now();
    this.#removeExpired();
    return watch.hasChanged;
  }

  get(key: Uint8Array): StoredString | undefined {
    const name = latin1(key);
    const stored = this.#strings.get(name);
    if (stored?.expiresAt === undefined || stored.expiresAt > this.now) return stored;
    this.#expire(name);
    return undefined;
  }

  set(key: Uint8Array, value: Uint8Array, expiresAt?: number): void {
    if (key.length > MAX_KEY_BYTES) throw new DleError('DLE_KEY_TOO_LARGE', 'the key is too long');
    if (value.length > MAX_VALUE_BYTES) {
      throw new DleError('DLE_VALUE_TOO_LARGE', 'the value is too long');
    }
    this.#change(latin1(key), { value: Buffer.from(value), expiresAt });
  }

  delete(key: Uint8Array): boolean {
    if (this.get(key) === undefined) return false;
    this.#change(latin1(key), undefined);
    return true;
  }

  keysFrom(prefix: Uint8Array, from: Uint8Array, limit: number): readonly Uint8Array[] {
    this.#removeExpired();
    this.#sorted ??= [...this.#strings.keys()].sort();
    const first = firstFrom(this.#sorted, latin1(from));
    const page = this.#sorted.slice(first, first + limit);
    const begin = latin1(prefix);
    return page.filter((key) => key.startsWith(begin)).map((key) => Buffer.from(key, 'latin1'));
  }

  count(): number {
    this.#removeExpired();
    return this.#strings.size;
  }

  clear(): void {
    for (const key of this.#strings.keys()) this.#change(key, undefined);
  }

  event(name: string, key: Uint8Array): void {
    this.#onEvent(name, key);
  }

  #removeExpired(): void {
    for (const key of this.#mortal) {
      if (this.#strings.get(key)!.expiresAt! <= this.now) this.#expire(key);
    }
  }

  #expire(key: string): void {
    this.#change(key, undefined);
    this.#onEvent('expired', Buffer.from(key, 'latin1'));
  }

  #change(key: string, next: StoredString | undefined): void {
    this.#changes.push([key, this.#strings.get(key)]);
    this.#put(key, next);
    for (const watch of this.#watches) watch.notice(key);
  }

  #put(key: string, next: StoredString | undefined): void {
    const isNewKey = next !== undefined && !this.#strings.has(key);
    if (next === undefined || isNewKey) this.#sorted = undefined;
    if (next === undefined) this.#strings.delete(key);
    else this.#strings.set(key, next);
    if (next?.expiresAt !== undefined) this.#mortal.add(key);
    else if (this.#mortal.size > 0) this.#mortal.delete(key);
  }
}

export class MemoryWatch implements Watch {
  hasChanged = false;
  readonly #keys: ReadonlySet<string>;
  readonly close: () => void;

  constructor(keys: ReadonlySet<string>, close: () => void) {
    this.#keys = keys;
    this.close = close;
  }

  notice(key: string): void {
    if (this.#keys.has(key)) this.hasChanged = true;
  }
}

/** Returns the position of the first key that is not less than `from`. */
function firstFrom(sorted: readonly string[], from: string): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle]! < from) low = middle + 1;
    else high = middle;
  }
  return low;
}
