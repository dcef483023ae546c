import { types } from 'node:util';
import { DleError, equalBytes, type StoredBytes } from '@dle/common';
import { storedView, valueAfterUpdate } from '@dle/common/internal';
import type { KeyReader } from '../keyspace/key-reader.js';
import { copyOf, ownBytesOf } from '../shared/bytes.js';
import type { GroupWriter } from './group-writer.js';
import type { BatchOperation, Change } from './types.js';

/** A checked condition. Without a value, the key must not exist. */
export interface Expected {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/**
 * Writes that depend on the current values, including accepted writes that are not visible yet.
 * Reading and writing happen in one synchronous call, so no lock is needed.
 */
export class DependentWrites {
  readonly #writer: GroupWriter;
  readonly #reader: KeyReader;

  constructor(writer: GroupWriter, reader: KeyReader) {
    this.#writer = writer;
    this.#reader = reader;
  }

  /** As `LogStore.update`. The caller must not change `key`. */
  async update(
    key: Uint8Array,
    change: Change,
    durable: boolean,
  ): Promise<StoredBytes | undefined> {
    if (typeof change !== 'function') {
      const message = `update takes a function that returns the new value, not ${typeof change}`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    const found = this.#writer.unapplied(key);
    const present = found === undefined ? this.#reader.getSync(key) : copyOrNone(found.value);
    const changed = valueAfterUpdate(change(present), present !== undefined);
    if (types.isPromise(changed)) throw notSynchronous();
    const value = changed === undefined ? undefined : ownBytesOf(changed, 'the new value');
    const now = this.#writer.unapplied(key);
    if (now?.index !== found?.index || now?.applied !== found?.applied) {
      const message = `update: the callback must not write to the store`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    if (value !== undefined || present !== undefined) {
      await this.#writer.writeOne(key, value, durable, true);
    } else {
      // The key is already absent. If a pending delete is the reason, wait until it has succeeded.
      await found?.applied;
    }
    return value && storedView(value);
  }

  /** Applies all `operations` if all `conditions` are met. Returns whether they are. */
  async batch(
    operations: readonly BatchOperation[],
    conditions: readonly Expected[],
    durable: boolean,
  ): Promise<boolean> {
    const seen: (Promise<void> | undefined)[] = [];
    let areMet = false;
    const written = this.#writer.writeMany(operations, durable, () => {
      areMet = conditions.every((condition) => this.#isMet(condition, seen));
      return areMet;
    });
    // Without a write, the answer still depends on the pending writes that the conditions have
    // seen.
    await (written ?? Promise.all(seen));
    return areMet;
  }

  #isMet({ key, value }: Expected, seen: (Promise<void> | undefined)[]): boolean {
    const found = this.#writer.unapplied(key);
    seen.push(found?.applied);
    const present = found === undefined ? this.#reader.getSync(key) : found.value;
    if (present === undefined || value === undefined) return present === value;
    return equalBytes(present, value);
  }
}

function copyOrNone(bytes: Uint8Array | undefined): StoredBytes | undefined {
  return bytes && copyOf(bytes);
}

function notSynchronous(): DleError {
  const message =
    'the function for update must be synchronous, but it has returned a promise: read what it needs ' +
    'before the call';
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
