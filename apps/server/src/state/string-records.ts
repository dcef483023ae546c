import { equalBytes, MAX_VALUE_BYTES } from '@dle/common';
import { pooledBytes } from '@dle/common/internal';
import { MAX_OWNED_KEY_BYTES } from '@dle/protocol';
import { decodeHead, encodeHead, PagedString, type StringHead } from '@dle/redis/internal';
import type { LogStore, StoredValue } from '@dle/storage';
import {
  encodeLifetime,
  isStringRecord,
  lifetimeKey,
  STRING_FLAG,
  STRING_ID_BYTES,
  type StoredLifetime,
  stringPageKey,
} from './system-keys.js';

/*
 * A paged string has its head in the lifetime record of its key, and the index of that record is
 * its revision. The record of the key is its base, which changes leave as it is, or else a label.
 */

/** The value of a paged string without a base, and what clients of dle see of a long one. */
export const STRING_LABEL: Uint8Array = Buffer.from('(Redis long string)');
/** A value up to this size is written whole for each change. Only a longer one can be a base. */
export const PLAIN_BYTES: number = 16 * 1024;
/** The number of the record that keeps the base of a string whose key was replaced. */
export const KEPT_BASE = 0xff_ffff;

const INDEX_BYTES = 6;

/** The part of a lifetime record that makes its key a paged string. */
export interface StoredPages {
  readonly id: Uint8Array;
  /** The index of the record of the key, if that is the base. Otherwise 0. */
  readonly baseIndex: number;
  /** The pages that were written with this head are in the entries from this one on. */
  readonly firstIndex: number;
  readonly head: StringHead;
}

export function encodeString(
  lifetime: StoredLifetime | undefined,
  { id, baseIndex, firstIndex, head }: StoredPages,
): Uint8Array {
  const [own, encoded] = [lifetime && encodeLifetime(lifetime), encodeHead(head)];
  const start = 1 + (own?.length ?? 0);
  const value = pooledBytes(start + 2 * INDEX_BYTES + STRING_ID_BYTES + encoded.length);
  value[0] = STRING_FLAG + start - 1;
  if (own !== undefined) value.set(own, 1);
  putIndex(value, start, baseIndex);
  putIndex(value, start + INDEX_BYTES, firstIndex);
  value.set(id, start + 2 * INDEX_BYTES);
  value.set(encoded, start + 2 * INDEX_BYTES + STRING_ID_BYTES);
  return value;
}

/** Returns the paged string in a lifetime record, if it has one. */
export function stringIn(value: Uint8Array): StoredPages | undefined {
  if (!isStringRecord(value)) return undefined;
  const start = 1 + value[0]! - STRING_FLAG;
  const idStart = start + 2 * INDEX_BYTES;
  return {
    id: value.subarray(idStart, idStart + STRING_ID_BYTES),
    baseIndex: indexAt(value, start),
    firstIndex: indexAt(value, start + INDEX_BYTES),
    head: decodeHead(value.subarray(idStart + STRING_ID_BYTES)),
  };
}

/** A lifetime record counts only if the record of its key has this index. */
export function keyIndexOf({ value, index }: StoredValue): number {
  return (isStringRecord(value) && indexAt(value, 1 + value[0]! - STRING_FLAG)) || index;
}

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
  return value.length > PLAIN_BYTES;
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

function putIndex(bytes: Uint8Array, start: number, index: number): void {
  for (let at = 0, rest = index; at < INDEX_BYTES; at++, rest = Math.floor(rest / 256)) {
    bytes[start + at] = rest % 256;
  }
}

function indexAt(bytes: Uint8Array, start: number): number {
  let index = 0;
  for (let at = INDEX_BYTES - 1; at >= 0; at--) index = index * 256 + bytes[start + at]!;
  return index;
}
