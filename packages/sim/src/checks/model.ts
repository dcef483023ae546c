import { latin1 } from '@dle/common/internal';
import type { LedgerRecord } from './ledger.js';
import { systemKey } from './system-records.js';

/** Bytes are strings with one character for each byte, so that they can be compared. */
export type Condition =
  /** Revision 0 means that the key does not exist. */
  | { readonly key: string; readonly revision: number }
  | { readonly key: string; readonly value: string }
  | { readonly key: string; readonly exists: true }
  /** Whether there is a key with this prefix. */
  | { readonly range: string; readonly isEmpty: boolean }
  /** The lock is held with this token. */
  | { readonly lock: string; readonly token: number };

export type Lifetime =
  'unlimited' | 'keep' | { readonly ttlMs: number } | { readonly session: string };

export type Operation =
  | { readonly put: string; readonly value: string; readonly lifetime: Lifetime }
  | { readonly del: string }
  /** A new key: the given one, followed by the revision. */
  | { readonly append: string; readonly value: string; readonly lifetime: Lifetime }
  /** Replaces this prefix of the first key that has it. */
  | { readonly move: string; readonly to: string }
  /** All keys with this prefix. */
  | { readonly deleteRange: string }
  | { readonly increment: string; readonly by: number; readonly ttlMs: number | undefined }
  | { readonly touch: string; readonly ttlMs: number }
  | { readonly get: string }
  /** The number of keys with this prefix. */
  | { readonly count: string }
  /** The first or last keys with this prefix. */
  | { readonly range: string; readonly limit: number; readonly reverse: boolean };

/** The content of a call, independent of the client method. */
export interface Content {
  readonly conditions: readonly Condition[];
  readonly whenMet: readonly Operation[];
  readonly otherwise: readonly Operation[];
}

export interface Found {
  readonly value: string | undefined;
  readonly revision: number;
}

export interface FoundKey extends Found {
  readonly key: string;
}

/** As `TxnResult`: nothing for a put, whether the key existed for a delete, and so on. */
export type Result = null | boolean | number | Found | FoundKey | readonly FoundKey[];

export interface Answer {
  readonly succeeded: boolean;
  readonly results: readonly Result[];
}

/** The lifetime that a write gives a key: also that of another key, which has moved. */
type WrittenLifetime = Lifetime | Pick<Present, 'endsAt' | 'session'>;

export interface Evaluation extends Answer {
  /** The writes of the call. Undefined for a deleted key. */
  readonly writes: ReadonlyMap<string, string | undefined>;
  readonly lifetimes: ReadonlyMap<string, WrittenLifetime>;
}

/** An existing key, and when and why the cluster may delete it. */
export interface Present extends Found {
  readonly value: string;
  /** Time of the simulation. */
  readonly endsAt: number | undefined;
  readonly session: string | undefined;
}

/** Length of a revision in a key. */
const REVISION_DIGITS = 16;

interface Draft {
  readonly revision: number;
  readonly writes: Map<string, string | undefined>;
  readonly lifetimes: Map<string, WrittenLifetime>;
}

/**
 * A simple model of the cluster: a map to which entries are applied, and on which calls are
 * evaluated.
 */
export class Model {
  readonly #keys = new Map<string, Present>();
  readonly #fastestRate: number;

  /** `fastestRate`: the highest speed of a node's clock, by which its keys expire. */
  constructor(fastestRate = 1) {
    this.#fastestRate = fastestRate;
  }

  get(key: string): Present | undefined {
    return this.#keys.get(key);
  }

  /** Returns the client keys of a session. */
  ownedBy(session: string): string[] {
    return [...this.#keys].filter(([, found]) => found.session === session).map(([key]) => key);
  }

  /** The keys with a time to live. */
  get expiringKeys(): string[] {
    return [...this.#keys].filter(([, found]) => found.endsAt !== undefined).map(([key]) => key);
  }

  isMet({ conditions }: Pick<Content, 'conditions'>): boolean {
    return conditions.every((condition) => this.#isMet(condition));
  }

  /** Whether the conditions are met with and without the keys that may have expired at `now`. */
  isSurelyMet(content: Pick<Content, 'conditions'>, now: number): boolean {
    return this.isMet(content) && this.without(this.dueKeys(now)).isMet(content);
  }

  /** Returns the keys that may have expired at `now`. */
  dueKeys(now: number): string[] {
    return this.expiringKeys.filter((key) => this.#keys.get(key)!.endsAt! <= now);
  }

  /** Lets all keys with a time to live expire up to `ms` earlier. */
  endAllEarlier(ms: number): void {
    for (const key of this.expiringKeys) {
      const found = this.#keys.get(key)!;
      this.#keys.set(key, { ...found, endsAt: found.endsAt! - ms });
    }
  }

  /** Lets `key` live for `ttlMs` from `from` at least, if it has a time to live. */
  extend(key: string, from: number, ttlMs: number): void {
    const endsAt = from + ttlMs / this.#fastestRate;
    const found = this.#keys.get(key);
    if (found?.endsAt === undefined || found.endsAt >= endsAt) return;
    this.#keys.set(key, { ...found, endsAt });
  }

  /** Returns a model for evaluations in which `keys` are absent. */
  without(keys: readonly string[]): Model {
    if (keys.length === 0) return this;
    const rest = new Model(this.#fastestRate);
    for (const [key, found] of this.#keys) if (!keys.includes(key)) rest.#keys.set(key, found);
    return rest;
  }

  /** `revision`: that of the call, if it changes anything. */
  evaluate(content: Content, revision: number): Evaluation {
    const { whenMet, otherwise } = content;
    const succeeded = this.isMet(content);
    const draft: Draft = { revision, writes: new Map(), lifetimes: new Map() };
    const operations = succeeded ? whenMet : otherwise;
    return {
      succeeded,
      results: operations.map((operation) => this.#perform(operation, draft)),
      ...draft,
    };
  }

  /** Applies the entry at `revision`, which a leader wrote at `writtenAt`. */
  apply(
    revision: number,
    writtenAt: number,
    records: readonly LedgerRecord[],
    lifetimes: ReadonlyMap<string, WrittenLifetime>,
  ): void {
    for (const { key, value } of records) {
      const before = this.#keys.get(key);
      if (value === undefined) {
        this.#keys.delete(key);
        continue;
      }
      const lifetime = lifetimes.get(key) ?? 'unlimited';
      const [endsAt, session] =
        lifetime === 'keep'
          ? [before?.endsAt, before?.session]
          : lifetime === 'unlimited'
            ? []
            : 'ttlMs' in lifetime
              ? [writtenAt + lifetime.ttlMs / this.#fastestRate]
              : ['endsAt' in lifetime ? lifetime.endsAt : undefined, lifetime.session];
      this.#keys.set(key, { value: latin1(value), revision, endsAt, session });
    }
  }

  #isMet(condition: Condition): boolean {
    if ('lock' in condition) {
      return this.#keys.get(systemKey('lock', condition.lock))?.revision === condition.token;
    }
    if ('range' in condition) {
      return (this.#firstIn(condition.range) === undefined) === condition.isEmpty;
    }
    const found = this.#keys.get(condition.key);
    if ('exists' in condition) return found !== undefined;
    return 'value' in condition
      ? found?.value === condition.value
      : (found?.revision ?? 0) === condition.revision;
  }

  #firstIn(prefix: string): string | undefined {
    const keys = [...this.#keys.keys()].filter((key) => key.startsWith(prefix));
    return keys.sort()[0];
  }

  #perform(operation: Operation, { revision, writes, lifetimes }: Draft): Result {
    if ('put' in operation) {
      writes.set(operation.put, operation.value);
      lifetimes.set(operation.put, operation.lifetime);
      return null;
    }
    if ('append' in operation) {
      const key = operation.append + String(revision).padStart(REVISION_DIGITS, '0');
      writes.set(key, operation.value);
      lifetimes.set(key, operation.lifetime);
      return null;
    }
    if ('move' in operation) {
      const first = this.#firstIn(operation.move);
      if (first === undefined) return null;
      const found = this.#keys.get(first)!;
      const key = operation.to + first.slice(operation.move.length);
      writes.set(first, undefined);
      writes.set(key, found.value);
      lifetimes.set(key, { endsAt: found.endsAt, session: found.session });
      return { key, value: found.value, revision: found.revision };
    }
    if ('del' in operation) {
      const existed = this.#keys.has(operation.del);
      if (existed) writes.set(operation.del, undefined);
      return existed;
    }
    if ('deleteRange' in operation) {
      const keys = [...this.#keys.keys()].filter((key) => key.startsWith(operation.deleteRange));
      for (const key of keys) writes.set(key, undefined);
      return keys.length;
    }
    if ('increment' in operation) {
      const { increment: key, by, ttlMs } = operation;
      const found = this.#keys.get(key);
      const value = Number(found?.value ?? 0) + by;
      writes.set(key, String(value));
      const isNew = found === undefined && ttlMs !== undefined;
      lifetimes.set(key, isNew ? { ttlMs } : 'keep');
      return value;
    }
    if ('touch' in operation) return this.#keys.has(operation.touch);
    if ('count' in operation) {
      return [...this.#keys.keys()].filter((key) => key.startsWith(operation.count)).length;
    }
    if ('range' in operation) return this.#range(operation);
    const found = this.#keys.get(operation.get);
    return { value: found?.value, revision: found?.revision ?? 0 };
  }

  #range({
    range,
    limit,
    reverse,
  }: Extract<Operation, { readonly range: string }>): readonly FoundKey[] {
    const keys = [...this.#keys.keys()].filter((key) => key.startsWith(range)).sort();
    if (reverse) keys.reverse();
    return keys.slice(0, limit).map((key) => {
      const { value, revision } = this.#keys.get(key)!;
      return { key, value, revision };
    });
  }
}
