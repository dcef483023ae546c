import type { Collection } from '../../collections/collection.js';
import {
  append,
  fitsListpack,
  isListpack,
  LISTPACK_BYTES,
  LISTPACK_FIELDS,
  makeListpack,
  makeTable,
  replaceValue,
  UNKNOWN_ENCODING,
  withoutPlace,
} from '../compact.js';

/*
 * Returns the value of a field. The fields of a hash are the keys of its tree. See `compact.ts` for
 * the format of the values.
 */

export function getField(hash: Collection | undefined, field: string): string | undefined {
  const value = hash?.items.get(field);
  return value === undefined ? undefined : withoutPlace(hash!, value);
}

export function setField(hash: Collection, field: string, value: string): void {
  const { items } = hash;
  if (hash.facts === UNKNOWN_ENCODING) {
    if (items.size === 0 || isSmallHash(hash)) makeListpack(hash);
    else makeTable(hash);
  }
  if (isListpack(hash)) {
    const at = items.find(field);
    const isNew = !at.hasKey(field);
    const isShort = Math.max(field.length, value.length) <= LISTPACK_BYTES;
    if (isShort && (!isNew || items.size < LISTPACK_FIELDS)) {
      if (isNew) append(hash, at, field, value);
      else replaceValue(hash, at, value);
      return;
    }
    makeTable(hash);
  }
  items.set(field, value);
}

/** Whether Redis would keep the hash in a listpack. */
export function isSmallHash(hash: Collection): boolean {
  if (hash.facts !== UNKNOWN_ENCODING) return isListpack(hash);
  return fitsListpack(hash.items, LISTPACK_FIELDS);
}
