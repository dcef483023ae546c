import { DleError } from '@dle/common';
import { latin1, pooledCopy, type TypedRecords } from '@dle/common/internal';
import { notAValue } from '@dle/protocol/internal';
import { copyBytes } from '../base/bytes.js';
import type { SpaceChange } from '../base/space-change.js';
import { freeze } from './freeze.js';

/**
 * A value with its revision. It is frozen or decoded anew, so one reader cannot change it for
 * others.
 */
interface Kept<Value> {
  readonly revision: number;
  readonly value: Value;
}

/** Why a key is left out: its value cannot be decoded. */
export interface Unreadable {
  /** Undefined if the key is not UTF-8, or if the error concerns all keys. */
  readonly key: string | undefined;
  readonly error: DleError;
}

/** A key as `range` and `watch` return it. Without a value, it was deleted. */
interface Written {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly label?: string;
  readonly revision: number;
}

/** The keys of a live map at one revision. */
export class LiveState<Value> {
  readonly values: Map<string, Kept<Value>> = new Map();
  /** The keys whose values cannot be decoded, by their full key as Latin-1 text. */
  readonly unreadable: Map<string, Unreadable> = new Map();
  readonly #records: TypedRecords<Value>;

  constructor(records: TypedRecords<Value>) {
    this.#records = records;
  }

  /** Stores or deletes a key. Returns the change if readers can see it. */
  take(written: Written, failures?: Unreadable[]): SpaceChange<Value> | undefined {
    const { key, label, revision } = written;
    const value = label === undefined ? written.value : undefined;
    if (this.unreadable.size > 0) this.unreadable.delete(latin1(key));
    let name: string | undefined;
    try {
      name = this.#records.relative(key);
      if (label !== undefined) throw notAValue(name, label);
      if (value !== undefined) {
        const kept = this.#keep(name, value, revision);
        this.values.set(name, kept);
        return { type: 'put', key: name, revision, value: kept.value };
      }
    } catch (thrown) {
      // Deleting a key that cannot be decoded is not reported as a failure.
      if ((label ?? value) === undefined) return undefined;
      const unreadable = { key: name, error: DleError.from(thrown) };
      this.unreadable.set(latin1(key), unreadable);
      failures?.push(unreadable);
    }
    if (name === undefined || !this.values.delete(name)) return undefined;
    return { type: 'del', key: name, revision, value: undefined };
  }

  /**
   * Returns the changes that lead from `before` to this state, which has the revision `revision`.
   * Values that have not changed remain the same objects.
   */
  changesSince(before: LiveState<Value>, revision: number): SpaceChange<Value>[] {
    const changes: SpaceChange<Value>[] = [];
    for (const [key, kept] of this.values) {
      const known = before.values.get(key);
      if (known?.revision === kept.revision) this.values.set(key, known);
      else changes.push({ type: 'put', key, revision: kept.revision, value: kept.value });
    }
    for (const key of before.values.keys()) {
      if (!this.values.has(key)) changes.push({ type: 'del', key, revision, value: undefined });
    }
    return changes;
  }

  #keep(key: string, bytes: Uint8Array, revision: number): Kept<Value> {
    // The codec gets a copy, because it may change the bytes.
    const value = this.#records.decode(key, pooledCopy(bytes))!;
    return freeze(value) ? { revision, value } : this.#keepBytes(key, bytes, revision);
  }

  /** For a value that cannot be frozen. Decodes it anew for each read. */
  #keepBytes(key: string, bytes: Uint8Array, revision: number): Kept<Value> {
    const decode = (): Value => this.#records.decode(key, copyBytes(bytes))!;
    return {
      revision,
      get value() {
        return decode();
      },
    };
  }
}
