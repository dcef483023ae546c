import { StoredBytes } from '@dle/common';
import { pooledBytes } from '@dle/common/internal';
import { MAX_OWNED_KEY_BYTES, SESSION_ID_BYTES } from '@dle/protocol/internal';
import { decodeHead, encodeHead, type StringHead } from '@dle/redis/internal';
import type { StoredValue } from '@dle/storage';
import {
  type Deadline,
  decodeNumber,
  encodeNumber,
  ID_BYTES,
  lifetimeLookupKey,
  type Moment,
  putNumber,
  STRING_ID_BYTES,
} from './system-keys.js';

/* The value under `lifetimeKey`: how long a key lives, and the head of its pages if it has any. */

/**
 * A record with the head of a collection or paged string, or that of a touched key, has at least
 * this size. All other lifetime records are shorter.
 */
const MIN_HEAD_RECORD_BYTES = 18;
/** This bit is set in the first byte of a record with the head of a paged string. */
const STRING_FLAG = 128;
/** This bit is set in the first byte of a record that `touch` has written. */
const TOUCHED_FLAG = 64;
const INDEX_BYTES = 6;
/** The size of a lifetime whose last byte says what it is, and the values of that byte. */
const TAGGED_BYTES = 17;
const TAGS = { realExpiry: 1, prolongedExpiry: 2, prolongedTtl: 3 } as const;

type LifetimeKind =
  | 'session'
  | 'ttl'
  | 'slowExpiry'
  | 'realExpiry'
  | 'prolonged'
  | 'touched'
  | 'collection'
  | 'string';

/**
 * Returns the kind of a lifetime record. `realExpiry` is a deadline on the real-time clock. Old
 * data has deadlines on the conservative clock: `ttl` from the option `ttlMs`, and `slowExpiry`
 * from a Redis client. `prolonged` is a `ttl` or `realExpiry` whose deadline record was filed under
 * an earlier time. A `touched`, `collection` or `string` record may begin with a lifetime of one of
 * the other kinds.
 */
export function kindOfLifetime(value: Uint8Array): LifetimeKind {
  const { length } = value;
  if (length >= MIN_HEAD_RECORD_BYTES) {
    if (value[0]! >= STRING_FLAG) return 'string';
    return value[0]! >= TOUCHED_FLAG ? 'touched' : 'collection';
  }
  if (length === SESSION_ID_BYTES) return 'session';
  if (length === 8) return 'ttl';
  if (length === 16) return 'slowExpiry';
  return value[16] === TAGS.realExpiry ? 'realExpiry' : 'prolonged';
}

/** Returns the offset at which the embedded lifetime ends in a record with a head. */
function endOfLifetime(value: Uint8Array): number {
  return 1 + (value[0]! % TOUCHED_FLAG);
}

/** A key lives until a deadline, or as long as `session`. */
export type StoredLifetime = Deadline | { readonly session: Uint8Array };

export function isDue(lifetime: StoredLifetime | undefined, now: Moment): boolean {
  return lifetime !== undefined && 'due' in lifetime && lifetime.due <= now[lifetime.clock];
}

/** Whether a lifetime record can say that `deadline` is filed under the earlier time `filedAt`. */
export function canBeFiledAt({ clock, due, expiresAt }: Deadline, filedAt: number): boolean {
  const hasTag = clock === 'real' || expiresAt === undefined;
  return hasTag && Math.max(due, expiresAt ?? 0) < 2 ** 48 && due - filedAt < 2 ** 32;
}

export function encodeLifetime(lifetime: StoredLifetime): Uint8Array {
  if ('session' in lifetime) return lifetime.session;
  const { clock, due, expiresAt, filedAt } = lifetime;
  if (filedAt !== undefined) {
    const value = pooledBytes(TAGGED_BYTES);
    putNumber(value, 0, due, INDEX_BYTES);
    putNumber(value, 6, expiresAt ?? 0, INDEX_BYTES);
    putNumber(value, 12, due - filedAt, 4);
    value[16] = clock === 'real' ? TAGS.prolongedExpiry : TAGS.prolongedTtl;
    return value;
  }
  if (clock === 'slow' && expiresAt === undefined) return encodeNumber(due);
  const value = pooledBytes(clock === 'real' ? TAGGED_BYTES : 16);
  putNumber(value, 0, due);
  putNumber(value, 8, expiresAt ?? 0);
  if (clock === 'real') value[16] = TAGS.realExpiry;
  return value;
}

/** Returns undefined for the record of a collection or a paged string that does not expire. */
export function decodeLifetime(value: Uint8Array): StoredLifetime | undefined {
  const kind = kindOfLifetime(value);
  if (kind === 'collection' || kind === 'string' || kind === 'touched') {
    const end = endOfLifetime(value);
    return end === 1 ? undefined : decodeLifetime(value.subarray(1, end));
  }
  if (kind === 'session') return { session: value };
  if (kind === 'prolonged') {
    const due = decodeNumber(value, 0, INDEX_BYTES);
    const filedAt = due - decodeNumber(value, 12, 4);
    const clock = value[16] === TAGS.prolongedTtl ? 'slow' : 'real';
    return { clock, due, expiresAt: decodeNumber(value, 6, INDEX_BYTES) || undefined, filedAt };
  }
  const expiresAt = kind === 'ttl' ? undefined : decodeNumber(value, 8) || undefined;
  return { clock: kind === 'realExpiry' ? 'real' : 'slow', due: decodeNumber(value, 0), expiresAt };
}

/** Encodes a lifetime for the value that the earlier entry `keyIndex` has written. */
export function encodeTouched(lifetime: StoredLifetime, keyIndex: number): Uint8Array {
  const own = encodeLifetime(lifetime);
  const value = pooledBytes(Math.max(1 + own.length + INDEX_BYTES, MIN_HEAD_RECORD_BYTES));
  value[0] = TOUCHED_FLAG + own.length;
  value.set(own, 1);
  putNumber(value, 1 + own.length, keyIndex, INDEX_BYTES);
  return value;
}

/** The part of a lifetime record that makes its key a Redis collection. */
export interface StoredCollection {
  readonly id: Uint8Array;
  /** See `Collection.head`. */
  readonly head: Uint8Array;
}

/**
 * Encodes the length of the lifetime, the lifetime, the id and the head, and pads the record with
 * zeros to `MIN_HEAD_RECORD_BYTES`.
 */
export function encodeCollection(
  lifetime: StoredLifetime | undefined,
  { id, head }: StoredCollection,
): Uint8Array {
  const own = lifetime && encodeLifetime(lifetime);
  const start = 1 + (own?.length ?? 0);
  const end = start + ID_BYTES + head.length;
  const value = pooledBytes(Math.max(end, MIN_HEAD_RECORD_BYTES));
  value[0] = start - 1;
  if (own !== undefined) value.set(own, 1);
  value.set(id, start);
  value.set(head, start + ID_BYTES);
  return value;
}

/** Returns the collection in a lifetime record, if it has one. */
export function collectionIn(value: Uint8Array): StoredCollection | undefined {
  if (kindOfLifetime(value) !== 'collection') return undefined;
  // The views are constructed directly, because `subarray` takes several times as long.
  const { buffer, byteOffset, length } = value;
  const headStart = endOfLifetime(value) + ID_BYTES;
  return {
    id: new StoredBytes(buffer, byteOffset + headStart - ID_BYTES, ID_BYTES),
    head: new StoredBytes(buffer, byteOffset + headStart, length - headStart),
  };
}

/** The part of a lifetime record that makes its key a paged string. */
export interface StoredPages {
  readonly id: Uint8Array;
  /**
   * The index of the key's own record if that record is the base of the string, and otherwise 0.
   */
  readonly baseIndex: number;
  /** The index of the first entry that holds pages which were written together with this head. */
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
  putNumber(value, start, baseIndex, INDEX_BYTES);
  putNumber(value, start + INDEX_BYTES, firstIndex, INDEX_BYTES);
  value.set(id, start + 2 * INDEX_BYTES);
  value.set(encoded, start + 2 * INDEX_BYTES + STRING_ID_BYTES);
  return value;
}

/** Returns the paged string in a lifetime record, if it has one. */
export function stringIn(value: Uint8Array): StoredPages | undefined {
  if (kindOfLifetime(value) !== 'string') return undefined;
  const start = endOfLifetime(value);
  const idStart = start + 2 * INDEX_BYTES;
  return {
    id: value.subarray(idStart, idStart + STRING_ID_BYTES),
    baseIndex: decodeNumber(value, start, INDEX_BYTES),
    firstIndex: decodeNumber(value, start + INDEX_BYTES, INDEX_BYTES),
    head: decodeHead(value.subarray(idStart + STRING_ID_BYTES)),
  };
}

/** Returns the index that the record of the key must have for this lifetime record to be valid. */
export function keyIndexOf({ value, index }: StoredValue): number {
  const kind = kindOfLifetime(value);
  const namesIndex = kind === 'string' || kind === 'touched';
  return (namesIndex && decodeNumber(value, endOfLifetime(value), INDEX_BYTES)) || index;
}

/** Returns the lifetime record of `key`. The record may belong to an earlier value of the key. */
export function lifetimeRecord(
  state: { read(key: Uint8Array): StoredValue | undefined },
  key: Uint8Array,
): StoredValue | undefined {
  return key.length > MAX_OWNED_KEY_BYTES ? undefined : state.read(lifetimeLookupKey(key));
}

/**
 * Returns the lifetime of a value. A stored lifetime applies only to the value that the same entry
 * has written, or to the one that it names: after `touch`, or as the base of a paged string.
 */
export function lifetimeOf(
  found: Pick<StoredValue, 'index'>,
  record: StoredValue | undefined,
): StoredLifetime | undefined {
  return record && keyIndexOf(record) === found.index ? decodeLifetime(record.value) : undefined;
}
