import { DleError } from '@dle/common';

/*
 * RDB is the format in which Redis stores values, in files and in the payloads of `DUMP`. A value
 * begins with one of these codes. As in collections, a text has one character for each byte.
 */

export const CODES = {
  string: 0,
  list: 1,
  set: 2,
  zsetWithTexts: 3,
  hash: 4,
  zset: 5,
  hashZipmap: 9,
  listZiplist: 10,
  intset: 11,
  zsetZiplist: 12,
  hashZiplist: 13,
  listOfZiplists: 14,
  stream: 15,
  hashListpack: 16,
  zsetListpack: 17,
  listOfListpacks: 18,
  /** Redis 7.0: with the counts of added and read entries. */
  streamWithCounts: 19,
  setListpack: 20,
  /** Redis 7.2: also with the time at which each consumer last got an entry. */
  streamWithActivity: 21,
  hashWithExpiry: 24,
  hashListpackWithExpiry: 25,
  /** Redis 8.6: also with the ids that producers have used lately. */
  streamWithProducers: 26,
  /** Redis 8.8: also with the entries that `XNACK` has released. */
  streamWithReleased: 27,
} as const;

/** The flags of an entry in a node of a stream. */
export const DELETED_ENTRY = 1;
export const SAME_FIELDS = 2;

/** The error for bytes that are not valid RDB (`DLE_INVALID_ARGUMENT`), or whose type dle lacks. */
export class RdbError extends DleError {}

export function badData(reason: string): RdbError {
  return new RdbError('DLE_INVALID_ARGUMENT', `Bad data format: ${reason}`);
}

export function noFieldExpiry(): RdbError {
  const message = 'dle has no expiry of single hash fields: remove it with HPERSIST at the source';
  return new RdbError('DLE_UNSUPPORTED', message);
}
