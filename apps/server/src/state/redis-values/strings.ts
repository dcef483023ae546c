import { equalBytes, MAX_VALUE_BYTES } from '@dle/common';
import { EMPTY_BYTES, latin1, memoryScale } from '@dle/common/internal';
import { PagedString, type Ranges, type StringHost } from '@dle/redis/internal';
import type { StoredValue } from '@dle/storage';
import { thresholds } from '../../base/shared/thresholds.js';
import type { Batch, EntryDraft } from '../records/batch.js';
import { type StoredLifetime, type StoredPages, stringIn } from '../records/lifetime-records.js';
import { isOnlyBase, KEPT_BASE, STRING_LABEL, valueOfString } from '../records/string-records.js';
import { endedStringKey, isSystemKey, stringId, stringPageKey } from '../records/system-keys.js';
import type { ExpectingState } from './collections.js';

/**
 * Every member keeps at least this much of the log, unless configured otherwise (`LogRetention`).
 */
const RECENT_BYTES: number = memoryScale.ofBuffers(32 * 1024 * 1024);
/** Once an entry has this size, it copies no further base of a string for watches. */
const MAX_KEEPING_BYTES: number = 12 * 1024 * 1024;
/** The same for its records, of which each further key of the call still adds one. */
const MAX_KEEPING_RECORDS = 50_000;

/** What strings need of the keys of a request. */
export interface StringsHost extends Pick<StringHost, 'spend' | 'changing'> {
  view(key: Uint8Array): Uint8Array | undefined;
  readonly state: ExpectingState;
}

interface Place {
  /** Undefined until the string is stored. */
  readonly id: Uint8Array | undefined;
  /** The record that is the base. Its index is 0 if there is none, or if it is not stored. */
  readonly baseKey: Uint8Array;
  readonly baseIndex: number;
}

/** A stored key that is a paged string. Most commands need only a part of its value. */
export class PagedEntry {
  readonly collection = undefined;
  readonly paged: PagedString;
  readonly lifetime: StoredLifetime | undefined;
  readonly index: number;

  constructor(paged: PagedString, lifetime: StoredLifetime | undefined, record: StoredValue) {
    this.paged = paged;
    this.lifetime = lifetime;
    this.index = record.index;
  }

  get value(): Uint8Array {
    return valueOfString(this.paged);
  }
}

/** The paged strings that one request has opened or created. */
export class Strings {
  readonly #host: StringsHost;
  /** The open strings, keyed by their id as Latin-1 text. */
  readonly #open = new Map<string, PagedString>();
  readonly #places = new Map<PagedString, Place>();
  readonly #written = new Set<PagedString>();

  constructor(host: StringsHost) {
    this.#host = host;
  }

  /** Returns a string with the present value of `key`. `index` is 0 if that is not stored. */
  create(
    key: Uint8Array,
    value: Ranges,
    index: number,
    keepsBase: boolean = value.length > thresholds.plainStringBytes,
  ): PagedString {
    const string = PagedString.create(
      thresholds.stringPageBytes,
      value.length,
      this.#hostOf(undefined, value),
    );
    if (!keepsBase) string.absorbBase();
    const baseIndex = string.baseBytes > 0 ? index : 0;
    this.#places.set(string, { id: undefined, baseKey: key, baseIndex });
    return string;
  }

  /**
   * Opens a stored string, and returns the same object each time. `value` is the key's own record.
   */
  open(key: Uint8Array, value: Ranges, { id, baseIndex, head }: StoredPages): PagedString {
    const name = latin1(id);
    let string = this.#open.get(name);
    if (string === undefined) {
      string = new PagedString(head, this.#hostOf(id, value));
      this.#open.set(name, string);
      this.#places.set(string, { id, baseKey: key, baseIndex });
    }
    return string;
  }

  /**
   * Adds the changed pages and the record of the key to `draft`, the next entry of `batch`. The
   * lifetime record must follow directly. Returns undefined if the key has become a plain value.
   *
   * @throws DleError `DLE_LIMIT`
   */
  write(
    batch: Batch,
    draft: EntryDraft,
    key: Uint8Array,
    string: PagedString,
  ): StoredPages | undefined {
    const place = this.#places.get(string)!;
    const baseIndex = equalBytes(place.baseKey, key) ? place.baseIndex : 0;
    if (baseIndex === 0 && string.baseBytes > 0) {
      // The base must be rewritten anyway, so a string that has not grown much becomes a plain
      // value.
      if (string.length <= Math.min(MAX_VALUE_BYTES, 2 * string.baseBytes)) {
        draft.put(key, string.read(0, string.length));
        return undefined;
      }
      string.absorbBase();
    }
    const id = place.id ?? stringId(batch.index, this.#written.size);
    this.#written.add(string);
    const head = string.save((number, record) => draft.put(stringPageKey(id, number), record));
    draft.noteWatched(string.length > MAX_VALUE_BYTES || isSystemKey(key) ? 0 : string.length);
    if (baseIndex === 0) draft.put(key, STRING_LABEL);
    return { id, baseIndex, firstIndex: batch.index, head };
  }

  /** Whether the request has written a stored string, under any key. */
  isWritten({ id }: StoredPages): boolean {
    const string = this.#open.get(latin1(id));
    return string !== undefined && this.#written.has(string);
  }

  #hostOf(id: Uint8Array | undefined, base: Ranges): StringHost {
    const { view, state, spend, changing } = this.#host;
    const record = (number: number): Uint8Array | undefined =>
      id && view(stringPageKey(id, number));
    if (id === undefined || !state.expect || state.walking)
      return { record, base, spend, changing };
    const expect = (number: number): void => void state.expect!(stringPageKey(id, number), true);
    return { record, expect, base, spend, changing };
  }
}

/**
 * Adds the records that free a paged string whose key the entry replaces or deletes. `record` is
 * the key's lifetime record. Watches may still ask for the string's last revisions, so its pages
 * stay for a while, and the base of a changed string is copied unless the log still has it.
 * `goesOn` says that the string lives on under another key.
 */
export function endString(
  batch: Batch,
  draft: EntryDraft,
  key: Uint8Array,
  record: StoredValue,
  goesOn: boolean = false,
): void {
  const stored = stringIn(record.value);
  if (stored === undefined) return;
  const { id, head } = stored;
  const base = isOnlyBase(stored) ? undefined : baseToKeep(batch, draft, key, stored, record.index);
  if (base !== undefined) draft.putBeside(stringPageKey(id, KEPT_BASE), base);
  const isEmpty = head.pageCount === 0 && !batch.state.has(stringPageKey(id, KEPT_BASE));
  if (goesOn || (isEmpty && base === undefined)) return;
  draft.putFreeing(endedStringKey(head.hasHistory ? record.index : 0, id), EMPTY_BYTES);
}

function baseToKeep(
  { state, isDiskFull }: Batch,
  draft: EntryDraft,
  key: Uint8Array,
  { baseIndex, head }: StoredPages,
  revision: number,
): Uint8Array | undefined {
  if (baseIndex === 0 || !head.hasHistory || isDiskFull) return undefined;
  if (draft.bytes > MAX_KEEPING_BYTES || draft.records > MAX_KEEPING_RECORDS) return undefined;
  if (state.logBytesAfter(revision) === Number.POSITIVE_INFINITY) return undefined;
  if (state.logBytesAfter(baseIndex) <= RECENT_BYTES / 2) return undefined;
  const found = state.read(key);
  return found?.index === baseIndex ? found.value : undefined;
}
