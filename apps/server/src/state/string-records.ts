import { equalBytes, MAX_VALUE_BYTES } from '@dle/common';
import { MAX_OWNED_KEY_BYTES } from '@dle/protocol';
import { PagedString } from '@dle/redis/internal';
import type { LogStore, StoredValue } from '@dle/storage';
import { thresholds } from '../shared/thresholds.js';
import { keyIndexOf, type StoredPages, stringIn } from './lifetime-records.js';
import { lifetimeKey, stringPageKey } from './system-keys.js';

/*
 * A paged string has its head in the lifetime record of its key, and the index of that record is
 * its revision. The record of the key is its base, which changes leave as it is, or else a label.
 */

/** The value of a paged string without a base, and what clients of dle see of a long one. */
export const STRING_LABEL: Uint8Array = Buffer.from('(Redis long string)');
/** The number of the record that keeps the base of a string whose key was replaced. */
export const KEPT_BASE = 0xff_ffff;

/** Returns what clients of dle see of a string. */
export function valueOfString(string: PagedString): Uint8Array {
  return string.length > MAX_VALUE_BYTES ? STRING_LABEL : string.read(0, string.length);
}

/** Opens a string for reading. `view` returns the records of the store. */
export function readString(
  { id, head }: StoredPages,
  base: Uint8Array,
  view: (key: Uint8Array) => Uint8Array | undefined,
): PagedString {
  const record = (number: number): Uint8Array | undefined => view(stringPageKey(id, number));
  return new PagedString(head, { record, base, spend: () => {}, changing: () => {} });
}

/** Whether the record of a key can belong to a paged string. Small values need no further lookup. */
export function mayHavePages(value: Uint8Array): boolean {
  if (value.length === STRING_LABEL.length) return equalBytes(value, STRING_LABEL);
  return value.length > thresholds.plainStringBytes;
}

/** Returns what clients of dle see of `key` if it is a paged string, whether or not it has expired. */
export function pagedValueOf(store: LogStore, key: Uint8Array): StoredValue | undefined {
  const record = key.length > MAX_OWNED_KEY_BYTES ? undefined : store.getEntry(lifetimeKey(key));
  const stored = record && stringIn(record.value);
  const found = stored && store.getEntry(key);
  if (found === undefined || found.index !== keyIndexOf(record!)) return undefined;
  const string = readString(stored!, found.value, (page) => store.getView(page));
  return { value: valueOfString(string), index: record!.index };
}
