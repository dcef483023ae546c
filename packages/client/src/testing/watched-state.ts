import { isDeepStrictEqual } from 'node:util';
import { bytesOf, latin1 } from '@dle/common/internal';

/** A key of a client or of a space. */
export interface FoundKey {
  readonly key: Uint8Array | string;
  readonly value: unknown;
  readonly revision: number;
}

/** An event of a client or of a space. */
export interface AnyWatchEvent {
  readonly revision: number;
  readonly reset: boolean;
  readonly changes: readonly (FoundKey & { readonly type: 'put' | 'del' })[];
}

/** How many differences are reported. */
const MAX_DIFFERENCES = 5;
/** Characters of a value in a report. */
const SHOWN = 20;

/**
 * The keys and values that the events of a watch add up to. A lost, repeated or reordered event
 * either throws at once, or makes this state differ from the cluster's at the same revision.
 */
export class WatchedState {
  /** Keys in Latin-1, with their revisions and values. */
  readonly #keys = new Map<string, FoundKey>();
  /** The events have all changes after this revision. Undefined until the first event. */
  #after: number | undefined;
  #revision: number;
  #hasEvents = false;

  /** `after`: revision after which the watch began. 0: at the beginning. Undefined: unknown. */
  constructor(after?: number) {
    this.#after = after;
    this.#revision = after ?? 0;
  }

  /** The revision of the last event. */
  get revision(): number {
    return this.#revision;
  }

  /** Applies an event. Throws if it cannot follow the previous one. */
  take({ revision, reset, changes }: AnyWatchEvent): void {
    // A reset and a progress event may repeat the last revision, but a change may not. The first
    // reset may be older than `after`, if the cluster does not have that revision.
    const minRevision = this.#revision + (reset || changes.length === 0 ? 0 : 1);
    if (revision < minRevision && !(reset && !this.#hasEvents)) {
      throw new Error(`the watch returned revision ${revision} after ${this.#revision}`);
    }
    this.#after = reset ? 0 : (this.#after ?? revision - 1);
    this.#revision = revision;
    this.#hasEvents = true;
    if (reset) this.#keys.clear();
    const changed = new Set<string>();
    for (const { type, key, value, revision: changedAt } of changes) {
      const name = nameOf(key);
      const isRight = reset ? changedAt <= revision : changedAt === revision;
      if (!isRight || changed.has(name)) {
        throw new Error(`the event of revision ${revision} has ${name} at ${changedAt} or twice`);
      }
      changed.add(name);
      if (type === 'put') this.#keys.set(name, { key, value, revision: changedAt });
      else this.#keys.delete(name);
    }
  }

  /**
   * Compares the state with `found`: all keys of the range at the revision of the last event, or
   * later if they have not changed since. Returns `undefined` if there is no difference.
   */
  differenceFrom(found: Iterable<FoundKey>): string | undefined {
    const after = this.#after;
    if (after === undefined) return undefined;
    const differences: string[] = [];
    const watched = new Map(this.#keys);
    for (const own of found) {
      const name = nameOf(own.key);
      const seen = watched.get(name);
      watched.delete(name);
      const isUnchanged = seen === undefined && own.revision <= after;
      if (isUnchanged || (seen !== undefined && isSame(seen, own))) continue;
      differences.push(`${name} is ${show(own)}, and the watch has ${show(seen)}`);
    }
    for (const [name, seen] of watched) {
      differences.push(`${name} does not exist, and the watch has ${show(seen)}`);
    }
    if (differences.length === 0) return undefined;
    const listed = differences.slice(0, MAX_DIFFERENCES).join('; ');
    return `after revision ${this.#revision}, ${differences.length} keys differ: ${listed}`;
  }
}

function nameOf(key: Uint8Array | string): string {
  return latin1(bytesOf(key, 'key'));
}

function isSame(one: FoundKey, other: FoundKey): boolean {
  if (one.revision !== other.revision) return false;
  return isDeepStrictEqual(plain(one.value), plain(other.value));
}

/** Returns bytes as text in Latin-1, because equal bytes may be in objects of different classes. */
function plain(value: unknown): unknown {
  return value instanceof Uint8Array ? latin1(value) : value;
}

function show(entry: FoundKey | undefined): string {
  if (entry === undefined) return 'nothing';
  return `${JSON.stringify(plain(entry.value))?.slice(0, SHOWN)} at ${entry.revision}`;
}
