import { equalBytes, MAX_VALUE_BYTES } from '@dle/common';
import { MAX_OWNED_KEY_BYTES } from '@dle/protocol/internal';
import { PagedString, type Ranges } from '@dle/redis/internal';
import type { LogStore, StoredValue } from '@dle/storage';
import { thresholds } from '../../base/shared/thresholds.js';
import { keyIndexOf, type StoredPages, stringIn } from './lifetime-records.js';
import { locate, wholeOf } from './located.js';
import { lifetimeKey, stringPageKey } from './system-keys.js';

/*
 * The head of a paged string is in the lifetime record of its key, and the index of that record is
 * the string's revision. The key's own record holds either the base (the value before the string
 * was paged, which changes leave untouched) or a label.
 */

/**
 * The label: the key's own value for a paged string without a base. Native clients also get it in
 * place of a string that is too long for them.
 */
export const STRING_LABEL: Uint8Array = Buffer.from('(Redis long string)');
/** The number of the record that keeps the base of a string whose key was replaced. */
export const KEPT_BASE = 0xff_ffff;

/** Returns the value of a paged string as native clients see it. */
export function valueOfString(string: PagedString): Uint8Array {
  return string.length > MAX_VALUE_BYTES ? STRING_LABEL : string.read(0, string.length);
}

/** Whether a string still equals its base, as after changes of its expiry alone. */
export function isOnlyBase({ baseIndex, head }: StoredPages): boolean {
  return baseIndex > 0 && head.pageCount === 0 && head.length === head.baseBytes;
}

/** Opens a string for reading. `view` returns the records of the store. */
export function readString(
  { id, head }: StoredPages,
  base: Ranges,
  view: (key: Uint8Array) => Uint8Array | undefined,
): PagedString {
  const record = (number: number): Uint8Array | undefined => view(stringPageKey(id, number));
  return new PagedString(head, { record, base, spend: () => {}, changing: () => {} });
}

/**
 * Whether the record of a key can belong to a paged string. Small values need no further lookup.
 */
export function mayHavePages(value: Ranges): boolean {
  if (value.length === STRING_LABEL.length) return equalBytes(wholeOf(value), STRING_LABEL);
  return value.length > Math.min(thresholds.plainStringBytes, thresholds.rewrittenStringBytes);
}

/** Returns `key` as native clients see it, if it is a paged string. Expiry is not checked. */
export function pagedValueOf(store: LogStore, key: Uint8Array): StoredValue | undefined {
  const record = key.length > MAX_OWNED_KEY_BYTES ? undefined : store.getEntry(lifetimeKey(key));
  const stored = record && stringIn(record.value);
  const found = stored && locate(store, key);
  if (found === undefined || found.index !== keyIndexOf(record!)) return undefined;
  const string = readString(stored!, found.value, (page) => store.getSync(page));
  return { value: valueOfString(string), index: record!.index };
}
