import { latin1 } from '@dle/common/internal';
import { nameOfPayload } from '@dle/server/testing';
import { RecordKind } from '@dle/storage/internal';
import { pagedValue } from './paged-strings.js';
import type { Store } from './state.js';
import { isOfRedis, isSystemKey, nameIn, partsOf, systemKey } from './system-records.js';

/** The effect of an entry on a key of clients. */
export interface Write {
  readonly index: number;
  readonly key: string;
  /** The name of the value. Undefined for a delete. */
  readonly value: string | undefined;
  /** Whether the value is the label of a Redis collection. */
  readonly isCollection: boolean;
}

export interface LedgerRecord {
  readonly key: string;
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined;
}

/** A committed entry with its system records. */
export interface LedgerEntry {
  readonly index: number;
  /** Time of the simulation at which a leader wrote it. */
  readonly writtenAt: number;
  readonly records: readonly LedgerRecord[];
}

/** Maps each key to the name of its value. */
export type Pairs = ReadonlyMap<string, string>;

/**
 * All committed entries. It is a simple model of the cluster, without files, pages or nodes, with
 * which the answers to clients are compared.
 */
export class Ledger {
  /**
   * The last index of each leader at its election. If it knew of no node that had kept running, its
   * wall clock decides how long the cluster was down, so earlier keys can expire at any time.
   */
  readonly elections: { readonly index: number; readonly wasDown: boolean }[] = [];
  readonly #writes: Write[] = [];
  readonly #entries: LedgerEntry[] = [];
  readonly #records = new Map<string, Uint8Array>();
  /** The keys whose lifetime records the unfinished step has written, with the index of each. */
  readonly #withNewHeads = new Map<string, number>();
  /** The entries after which more of the same step follow. */
  readonly #continued = new Set<number>();
  #index = 0;

  /** The highest index whose entry is known. */
  get index(): number {
    return this.#index;
  }

  /** All writes of client keys in order. */
  get writes(): readonly Write[] {
    return this.#writes;
  }

  /** All entries with records, in order. */
  get entries(): readonly LedgerEntry[] {
    return this.#entries;
  }

  /** The existing keys of clients. */
  get keys(): ReadonlySet<string> {
    return new Set([...this.#records.keys()].filter((key) => !isSystemKey(key)));
  }

  /** All existing keys, including system keys. */
  get allKeys(): ReadonlySet<string> {
    return new Set(this.#records.keys());
  }

  /**
   * Adds the entries up to `commit` from the log of `store`. `writtenAt` returns when an entry was
   * written. Throws read errors.
   */
  follow({ log }: Store, commit: number, writtenAt: (index: number) => number): void {
    const from = this.#index + 1;
    if (from > commit || from < log.firstIndex) return;
    const entries: (LedgerEntry & { records: LedgerRecord[] })[] = [];
    log.entries.visit(from, commit, (batch, first, last) => {
      batch.slice(first, last).forEachRecord(({ index, kind, key, value }) => {
        if (kind === RecordKind.opaque && latin1(key) === 'more') this.#continued.add(index);
        if (kind !== RecordKind.put && kind !== RecordKind.delete) return;
        if (entries.at(-1)?.index !== index) {
          entries.push({ index, writtenAt: writtenAt(index), records: [] });
        }
        const stored = kind === RecordKind.put ? value.slice() : undefined;
        entries.at(-1)!.records.push({ key: latin1(key), value: stored });
      });
    });
    for (const entry of entries) this.#add(entry);
    this.#index = commit;
  }

  /** Whether the entry at `index` is a piece of a step, and not its last one. */
  isWithinStep(index: number): boolean {
    return this.#continued.has(index);
  }

  /** Returns the keys of clients after the entry at `index`, without Redis collections. */
  stateAt(index: number): Pairs {
    const pairs = new Map<string, string>();
    for (const write of this.#writes) {
      if (write.index > index) break;
      if (write.value === undefined || write.isCollection) pairs.delete(write.key);
      else pairs.set(write.key, write.value);
    }
    return pairs;
  }

  /** Returns all records after the entry at `index`, with those of the cluster. */
  recordsAt(index: number): Map<string, Uint8Array> {
    const all = new Map<string, Uint8Array>();
    for (const { records } of this.#entries.filter((entry) => entry.index <= index)) {
      for (const { key, value } of records) {
        if (value === undefined) all.delete(key);
        else all.set(key, value);
      }
    }
    return all;
  }

  /** Whether `key` had this value, or none, after some entry from `least` on. */
  hasHeld(key: string, value: string | undefined, least: number): boolean {
    let present: string | undefined;
    for (const write of this.#writes) {
      if (write.key !== key) continue;
      if (write.index > least && present === value) return true;
      present = write.value;
    }
    return present === value;
  }

  #add(entry: LedgerEntry): void {
    this.#entries.push(entry);
    const { index } = entry;
    for (const { key, value } of entry.records) {
      if (value === undefined) this.#records.delete(key);
      else this.#records.set(key, value);
      const owner = nameIn('lifetime', key);
      if (owner !== undefined && !isSystemKey(owner)) this.#withNewHeads.set(owner, index);
      if (isSystemKey(key)) continue;
      const isCollection = isOfRedis(key) && !!lifetimeIn(entry.records, key)?.idAndHead;
      this.#writes.push({ index, key, value: value && nameOf(key, value), isCollection });
    }
    if (this.#continued.has(index)) return;
    for (const [key, headIndex] of this.#withNewHeads) {
      const value = pagedValue(this.#records, key);
      if (value === undefined) continue;
      this.#writes.push({ index: headIndex, key, value: nameOf(key, value), isCollection: false });
    }
    this.#withNewHeads.clear();
  }
}

/** Returns what the ledger keeps of a value. Redis clients write no payloads with a name. */
export function nameOf(key: string, value: Uint8Array): string {
  return isOfRedis(key) ? latin1(value) : nameOfPayload(value);
}

/** Returns the lifetime record that an entry has written with `key`. */
function lifetimeIn(
  records: readonly LedgerRecord[],
  key: string,
): ReturnType<typeof partsOf> | undefined {
  const value = records.find((record) => record.key === systemKey('lifetime', key))?.value;
  return value && partsOf(value);
}
