/* What clients get for single keys. A node and the processes that read its files both run this. */
import type { FoundEntry } from '@dle/protocol';
import { MAX_CALL_BYTES, MAX_OWNED_KEY_BYTES, tooManyBytes } from '@dle/protocol/internal';
import type { LogStore, StoredValue } from '@dle/storage';
import { refuseLabel } from '../records/labels.js';
import { lifetimeOf, type StoredLifetime } from '../records/lifetime-records.js';
import { type Located, locate, locateAll, wholeOf } from '../records/located.js';
import { mayHavePages, pagedValueOf } from '../records/string-records.js';
import { isSystemKey, lifetimeKey, lifetimeLookupKey, NOOP_KEY } from '../records/system-keys.js';
import type { RecordKinds } from '../records/tally.js';

/**
 * The number of keys in one read of the store. A larger number would gain little, and would delay
 * the refusal of a call that asks for too many large values.
 */
const READ_AT_ONCE = 16;

export const ABSENT: FoundEntry = { value: undefined, revision: 0, ttlMs: undefined };

/** An applied state. */
export interface ReadState {
  readonly store: LogStore;
  readonly counts: RecordKinds;
}

/** The time of one read. */
export interface ReadTime {
  /** Whether the read has to take `key` as expired. */
  isOver(key: Uint8Array, lifetime: StoredLifetime | undefined): boolean;
  ttlMs(entry: { readonly lifetime: StoredLifetime | undefined }): number | undefined;
}

/** `time` may be undefined if no key has a deadline. @throws DleError `DLE_WRONG_TYPE` */
export function readValue(
  state: ReadState,
  key: Uint8Array,
  time: ReadTime | undefined,
): Uint8Array | undefined {
  const { store, counts } = state;
  if (isSystemKey(key)) return undefined;
  let value: Uint8Array | undefined;
  const hasTime = time !== undefined && counts.mayHaveDeadlines;
  if (!hasTime && !counts.mayHavePagedStrings) value = store.getSync(key);
  else {
    const found = locate(store, key);
    const mayExpire = found && hasTime && key.length <= MAX_OWNED_KEY_BYTES;
    const record = mayExpire ? store.getEntry(lifetimeLookupKey(key)) : undefined;
    value = entryOf(state, key, found, record, time).value;
  }
  refuseLabel(store, key, value);
  return value;
}

/** As `readValue`, with revisions and times to live. It also throws `DLE_LIMIT`. */
export function readEntries(
  state: ReadState,
  keys: readonly Uint8Array[],
  time: ReadTime | undefined,
): FoundEntry[] {
  const entries: FoundEntry[] = [];
  let bytes = 0;
  for (let from = 0; from < keys.length; from += READ_AT_ONCE) {
    const asked = keys
      .slice(from, from + READ_AT_ONCE)
      .map((key) => (isSystemKey(key) ? NOOP_KEY : key));
    const found = locateAll(state.store, time ? asked.concat(asked.map(recordKeyOf)) : asked);
    for (let at = 0; at < asked.length; at++) {
      const lifetime = found[asked.length + at];
      const record = lifetime && { value: wholeOf(lifetime.value), index: lifetime.index };
      const entry = entryOf(state, asked[at]!, found[at], record, time);
      refuseLabel(state.store, asked[at]!, entry.value, entry.ttlMs);
      bytes += entry.value?.length ?? 0;
      if (bytes > MAX_CALL_BYTES) throw tooManyBytes();
      entries.push(entry);
    }
  }
  return entries;
}

function recordKeyOf(key: Uint8Array): Uint8Array {
  return key.length > MAX_OWNED_KEY_BYTES ? NOOP_KEY : lifetimeKey(key);
}

/** `plain` is the record of the key, and `record` that of its lifetime. */
function entryOf(
  { store, counts }: ReadState,
  key: Uint8Array,
  plain: Located | undefined,
  record: StoredValue | undefined,
  time: ReadTime | undefined,
): FoundEntry {
  if (plain === undefined) return ABSENT;
  const lifetime = lifetimeOf(plain, record);
  if (lifetime !== undefined && time?.isOver(key, lifetime)) return ABSENT;
  const mayBePaged = counts.mayHavePagedStrings && mayHavePages(plain.value);
  const found = (mayBePaged && pagedValueOf(store, key)) || plain;
  const ttlMs = lifetime && time?.ttlMs({ lifetime });
  return { value: wholeOf(found.value), revision: found.index, ttlMs };
}
