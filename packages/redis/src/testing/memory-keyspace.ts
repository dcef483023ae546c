import { DleError, MAX_KEY_BYTES, SeededRandom } from '@dle/common';
import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import type { Protocol, Step, Watch } from '../backend.js';
import type { CollectionStore, StoredString, StringStore } from '../keyspace.js';
import { type MinimalKeyspace, runStepWithDefaults } from '../minimal-keyspace.js';
import { StepMessages } from '../protocol/messages.js';
import { MemoryCollections, type StoredCollection } from './memory-collections.js';
import { MemoryStrings, type StringRecords } from './memory-strings.js';

/** Returns Unix time in milliseconds. */
export type Now = () => number;
type OnEvent = (name: string, key: Uint8Array, database: number) => void;

/** The limit for the work of one step. It allows some seconds. */
const MAX_WORK = 2 ** 31;

interface Value {
  readonly value: Uint8Array;
  readonly expiresAt: number | undefined;
  readonly stored?: StoredCollection;
  readonly records?: StringRecords;
}

/** Keys in the memory of this process. */
export class MemoryKeyspace implements MinimalKeyspace {
  now = 0;
  database = 0;
  countsLookups = false;
  readonly collections: CollectionStore;
  readonly strings: StringStore;
  readonly #now: Now;
  readonly #onEvent: OnEvent;
  /** The values, by the `nameOf` of their keys. */
  readonly #values = new Map<string, Value>();
  readonly #collections: MemoryCollections;
  readonly #strings: MemoryStrings;
  readonly #scripts = new Map<string, Uint8Array>();
  readonly #random = new SeededRandom(1);
  /** The keys that expire. */
  readonly #mortal = new Set<string>();
  #sorted: readonly string[] | undefined;
  readonly #watches = new Set<MemoryWatch>();
  /** The undo log of the current step. */
  #changes: [name: string, before: Value | undefined][] = [];
  #messages: StepMessages | undefined;
  #work = 0;

  constructor(now: Now, onEvent: OnEvent, pageBytes: number) {
    this.#now = now;
    this.#onEvent = onEvent;
    const collections = new MemoryCollections(pageBytes, (work) => this.spend(work));
    this.#collections = collections;
    // Pages of strings are smaller still, so that short strings also span several pages.
    const strings = new MemoryStrings(Math.ceil(pageBytes / 8), (work) => this.spend(work));
    this.#strings = strings;
    this.strings = {
      plainBytes: pageBytes / 4,
      create: (_key, value = EMPTY_BYTES) => strings.create(value),
      put: (key, string, expiresAt) =>
        this.#set(key, { value: EMPTY_BYTES, expiresAt, records: strings.saved(string) }),
    };
    this.collections = {
      create: (type) => collections.create(type),
      put: (key, collection, expiresAt) => {
        const stored = collections.saved(collection);
        this.#set(key, { value: collection.label, expiresAt, stored });
      },
      save: (key, collection) => {
        const old = this.get(key);
        this.collections.put(
          key,
          collection,
          old?.collection === collection ? old.expiresAt : undefined,
        );
      },
    };
  }

  get size(): number {
    return this.#values.size;
  }

  sizeOf(database: number): number {
    return this.#namesIn(database).length;
  }

  /** Runs a step atomically: if it throws, its changes are undone. */
  run(step: Step, protocol: Protocol): Uint8Array {
    this.now = this.#now();
    this.#changes = [];
    this.#work = 0;
    try {
      const reply = runStepWithDefaults(step, this, protocol);
      this.#collections.write(this.#changes.map(([name]) => this.#values.get(name)?.stored));
      this.#strings.write(this.#changes.map(([name]) => this.#values.get(name)?.records));
      return this.#messages?.attachTo(reply) ?? reply;
    } catch (error) {
      for (const [name, before] of this.#changes.reverse()) this.#put(name, before);
      throw error;
    } finally {
      this.#messages = undefined;
      this.#collections.close();
      this.#strings.close();
    }
  }

  watch(keys: readonly Uint8Array[], database: number = 0, changed?: () => void): MemoryWatch {
    this.now = this.#now();
    this.#removeExpired();
    const names = new Set(keys.map((key) => nameOf(database, key)));
    const watch = new MemoryWatch(names, () => this.#watches.delete(watch), changed);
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
    const name = nameOf(this.database, key);
    const found = this.#values.get(name);
    if (found?.expiresAt !== undefined && found.expiresAt <= this.now) {
      this.#expire(name);
      return undefined;
    }
    if (found?.records) return { ...found, paged: this.#strings.open(found.records) };
    return found?.stored ? { ...found, collection: this.#collections.open(found.stored) } : found;
  }

  set(key: Uint8Array, value: Uint8Array, expiresAt?: number): void {
    this.#set(key, { value: Buffer.from(value), expiresAt });
  }

  delete(key: Uint8Array): boolean {
    if (this.get(key) === undefined) return false;
    this.#change(nameOf(this.database, key), undefined);
    return true;
  }

  keysFrom(prefix: Uint8Array, from: Uint8Array, limit: number): readonly Uint8Array[] {
    this.#removeExpired();
    this.#sorted ??= [...this.#values.keys()].sort();
    const first = firstFrom(this.#sorted, nameOf(this.database, from));
    const page = this.#sorted.slice(first, first + limit);
    const begin = nameOf(this.database, prefix);
    return page.filter((name) => name.startsWith(begin)).map(keyIn);
  }

  count(): number {
    this.#removeExpired();
    return this.sizeOf(this.database);
  }

  clear(): void {
    for (const name of this.#namesIn(this.database)) this.#change(name, undefined);
  }

  clearAll(): void {
    for (const name of this.#values.keys()) this.#change(name, undefined);
  }

  event(name: string, key: Uint8Array): void {
    this.#onEvent(name, key, this.database);
  }

  spend(work: number): void {
    this.#work += work;
    if (this.#work > MAX_WORK) throw new DleError('DLE_LIMIT', 'the call takes too long');
  }

  random(): number {
    return this.#random.nextUint32() / 2 ** 32;
  }

  script(sha: string): Uint8Array | undefined {
    return this.#scripts.get(sha);
  }

  putScript(sha: string, source: Uint8Array): boolean {
    if (!this.#scripts.has(sha)) this.#scripts.set(sha, Buffer.from(source));
    return true;
  }

  clearScripts(): void {
    this.#scripts.clear();
  }

  publish(channel: Uint8Array, message: Uint8Array, isSharded: boolean): undefined {
    this.#messages ??= new StepMessages();
    this.#messages.add(channel, message, isSharded);
  }

  #namesIn(database: number): string[] {
    return [...this.#values.keys()].filter((name) => name.charCodeAt(0) === database);
  }

  #set(key: Uint8Array, value: Value): void {
    if (key.length > MAX_KEY_BYTES) throw new DleError('DLE_KEY_TOO_LARGE', 'the key is too long');
    const name = nameOf(this.database, key);
    if (!this.#values.has(name)) this.event('new', key);
    this.#change(name, value);
  }

  #removeExpired(): void {
    for (const name of this.#mortal) {
      if (this.#values.get(name)!.expiresAt! <= this.now) this.#expire(name);
    }
  }

  #expire(name: string): void {
    this.#change(name, undefined);
    this.#onEvent('expired', keyIn(name), name.charCodeAt(0));
  }

  #change(name: string, next: Value | undefined): void {
    this.#changes.push([name, this.#values.get(name)]);
    this.#put(name, next);
    for (const watch of this.#watches) watch.notice(name);
  }

  #put(name: string, next: Value | undefined): void {
    const isNewKey = next !== undefined && !this.#values.has(name);
    if (next === undefined || isNewKey) this.#sorted = undefined;
    if (next === undefined) this.#values.delete(name);
    else this.#values.set(name, next);
    if (next?.expiresAt !== undefined) this.#mortal.add(name);
    else if (this.#mortal.size > 0) this.#mortal.delete(name);
  }
}

/**
 * Returns the name of a key in the maps: its database, then one character for each byte, so that
 * names sort like bytes.
 */
function nameOf(database: number, key: Uint8Array): string {
  return String.fromCharCode(database) + latin1(key);
}

function keyIn(name: string): Uint8Array {
  return Buffer.from(name.slice(1), 'latin1');
}

export class MemoryWatch implements Watch {
  hasChanged = false;
  readonly #keys: ReadonlySet<string>;
  readonly #changed: (() => void) | undefined;
  readonly close: () => void;

  /** `changed` is called in the middle of the step that changes a key. */
  constructor(keys: ReadonlySet<string>, close: () => void, changed?: () => void) {
    this.#changed = changed;
    this.#keys = keys;
    this.close = close;
  }

  notice(key: string): void {
    if (!this.#keys.has(key)) return;
    this.hasChanged = true;
    this.#changed?.();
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
