import { compareBytes, concatBytes } from '@dle/common';
import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import { CollectionPage, recordOfPage, StringPage } from '@dle/redis/internal';
import type { LogStore, Snapshot } from '@dle/storage';
import {
  type CountedChunk,
  editChunk,
  type RecordView,
  recordsOf,
  type SnapshotExport,
} from '@dle/storage/internal';
import type { KeyCounts } from '../records/key-counts.js';
import { stringIn } from '../records/lifetime-records.js';
import { KEPT_BASE } from '../records/string-records.js';
import {
  ID_BYTES,
  isPageKey,
  isPatchKey,
  isSystemKey,
  KINDS,
  keyInLifetime,
  kindOf,
  lifetimeKey,
  numberOfStringPage,
  pagedKey,
  pageIn,
  patchKeyOf,
  STRING_ID_BYTES,
  SYSTEM_KEYS,
  stringPageKey,
  TAG_BYTES,
} from '../records/system-keys.js';
import { findUnsweptPages, type UnsweptPages } from './unswept-pages.js';

/**
 * The kinds of records that a backup leaves out. Slots and receipts serve only the clients of this
 * cluster, which refuse a restored one: it has another id. The last events serve only the feed.
 */
const LEFT_OUT: ReadonlySet<number> = new Set([
  KINDS.slot,
  KINDS.receipt,
  KINDS.events,
  KINDS.dropped,
  KINDS.ended,
]);
/** After a prefix from `#leftOutPrefix`, these bytes sort behind all keys with that prefix. */
const BEHIND = new Uint8Array(16).fill(0xff);

export type BackupCounts = Pick<KeyCounts, 'dropped' | 'endedStrings' | 'mayHavePagedStrings'>;

/**
 * The applied state without the deleted and overwritten values that the cluster's own records still
 * hold. Snapshots between nodes must keep those, for retries, watches and `PageSweeper`.
 */
export class BackupState {
  readonly exported: SnapshotExport;
  readonly #store: LogStore;
  readonly #counts: BackupCounts;
  /** Undefined until the first chunk with records of the cluster is read. */
  #unswept: UnsweptPages | undefined;

  constructor(store: LogStore, { dropped, endedStrings, mayHavePagedStrings }: BackupCounts) {
    this.exported = store.exportSnapshot(EMPTY_BYTES);
    this.#store = store;
    this.#counts = { dropped, endedStrings, mayHavePagedStrings };
  }

  /** See `SnapshotExport.read`. The calls must not overlap. */
  async read(after: Uint8Array | undefined, maxBytes: number): Promise<CountedChunk> {
    for (let from = after; ;) {
      const whole = await this.exported.read(from, maxBytes);
      if (!this.#counts.mayHavePagedStrings && !mayHaveSystemKeys(whole))
        return { ...whole, after };
      const chunk = await this.exported.within((snapshot) => this.#clean(whole, snapshot));
      if (chunk.count > 0 || whole.next === undefined) return { ...chunk, after };
      const prefix = this.#leftOutPrefix(whole.next);
      from = prefix === undefined ? whole.next : concatBytes([prefix, BEHIND]);
    }
  }

  async #clean(chunk: CountedChunk, snapshot: Snapshot): Promise<CountedChunk> {
    if (mayHaveSystemKeys(chunk)) {
      this.#unswept ??= await findUnsweptPages(this.#store, snapshot, this.#counts);
    }
    const patches = await this.#patchesFor(chunk, snapshot);
    const bases = await this.#basesIn(chunk, snapshot);
    return editChunk(chunk, (record) => {
      if (isPageKey(record.key)) return this.#cleanPage(record, patches);
      if (this.#leftOutPrefix(record.key) !== undefined) return false;
      return bases.size === 0 || (bases.get(latin1(record.key)) ?? true);
    });
  }

  /** Returns the beginning of `key` if all keys that begin like this are left out. */
  #leftOutPrefix(key: Uint8Array): Uint8Array | undefined {
    if (!isSystemKey(key)) return undefined;
    if (LEFT_OUT.has(kindOf(key))) return key.subarray(0, TAG_BYTES);
    if (!isPageKey(key)) return undefined;
    const idBytes = kindOf(key) === KINDS.page ? ID_BYTES : STRING_ID_BYTES;
    const prefix = key.subarray(0, TAG_BYTES + idBytes);
    return this.#unswept!.prefixes.has(latin1(prefix)) ? prefix : undefined;
  }

  #cleanPage(
    { key, value }: RecordView,
    patches: ReadonlyMap<string, Uint8Array>,
  ): boolean | Uint8Array {
    if (this.#leftOutPrefix(key) !== undefined) return false;
    if (kindOf(key) === KINDS.stringPage) {
      if (numberOfStringPage(key) === KEPT_BASE) return false;
      return StringPage.withoutReplaced(value) ?? true;
    }
    if (isPatchKey(key)) return false;
    const { id, number } = pageIn(key);
    if (this.#unswept!.abandoned.get(latin1(id))?.has(number)) return false;
    // The record of a page still has the items that its patch removes.
    const patch = patches.get(latin1(patchKeyOf(key)));
    return patch === undefined || CollectionPage.read(value, patch).encode();
  }

  /** Returns the patches of the pages in a chunk, by their keys. The last are in later chunks. */
  async #patchesFor(chunk: CountedChunk, snapshot: Snapshot): Promise<Map<string, Uint8Array>> {
    const patches = new Map<string, Uint8Array>();
    for (const { key, value } of recordsOf(chunk)) {
      if (!isSystemKey(key) || kindOf(key) !== KINDS.page) continue;
      if (isPatchKey(key)) patches.set(latin1(key), value);
      else if (chunk.next !== undefined && compareBytes(patchKeyOf(key), chunk.next) > 0) {
        const patch = await this.#store.get(patchKeyOf(key), { snapshot });
        if (patch !== undefined) patches.set(latin1(patchKeyOf(key)), patch);
      }
    }
    return patches;
  }

  /** Returns the bases of paged strings in a chunk, with zeros where a page replaces them. */
  async #basesIn(chunk: CountedChunk, snapshot: Snapshot): Promise<Map<string, Uint8Array>> {
    const [store, bases] = [this.#store, new Map<string, Uint8Array>()];
    if (!this.#counts.mayHavePagedStrings || chunk.count === 0) return bases;
    const records = Array.from(recordsOf(chunk), ({ key, value, index }) => ({
      key,
      value,
      index,
    }));
    const range = { gte: pagedKey(records[0]!.key), lte: pagedKey(records.at(-1)!.key), snapshot };
    const paged = new Set((await store.keys(range).all()).map((key) => latin1(keyInLifetime(key))));
    if (paged.size === 0) return bases;
    for (const { key, value, index } of records) {
      if (!paged.has(latin1(key))) continue;
      const lifetime = await store.get(lifetimeKey(key), { snapshot });
      const string = lifetime && stringIn(lifetime);
      if (string?.baseIndex !== index || string.head.pageCount === 0) continue;
      const { id, head } = string;
      const lt = stringPageKey(id, recordOfPage(Math.ceil(value.length / head.pageBytes)));
      const base = new Uint8Array(value);
      for await (const page of store.keys({ gte: stringPageKey(id, 0), lt, snapshot })) {
        const number = numberOfStringPage(page);
        const start = (number >> 1) * head.pageBytes;
        if (number === recordOfPage(number >> 1)) base.fill(0, start, start + head.pageBytes);
      }
      bases.set(latin1(key), base);
    }
    return bases;
  }
}

function mayHaveSystemKeys({ after, next }: CountedChunk): boolean {
  const isBefore = next !== undefined && compareBytes(next, SYSTEM_KEYS.gte) < 0;
  return !isBefore && (after === undefined || compareBytes(after, SYSTEM_KEYS.lt) < 0);
}
