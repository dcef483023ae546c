import { DleError, equalBytes, MAX_VALUE_BYTES } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { Keyspace, StoredString } from '../keyspace.js';
import { TOO_LONG } from '../protocol/errors.js';
import { MAX_REPLY_BYTES, replyAdvice } from '../protocol/replies.js';
import { type Content, MAX_STRING_BYTES, PlainString } from '../strings/content.js';
import type { PagedString } from '../strings/paged-string.js';
import { UnreadString } from '../strings/unread-string.js';

/* How commands read and change parts of a string, whether it is plain or has pages. */

const TOO_MANY_BYTES = TOO_LONG;
const NOTHING = new PlainString(EMPTY_BYTES);
/** A new string is stored in pages if less than this share of its length is not zeros. */
const SPARSE_PART = 1 / 4;

export type Changeable = PlainString | PagedString;

/** Returns the content of a stored string. An absent key counts as an empty string. */
export function contentOf(stored: StoredString | undefined): Content {
  if (stored instanceof UnreadString) return stored;
  return stored === undefined ? NOTHING : (stored.paged ?? new PlainString(stored.value));
}

/** Returns a range of a string for a reply. @throws DleError `DLE_LIMIT` */
export function readForReply(content: Content, start: number, end: number): Uint8Array {
  if (end - start <= MAX_REPLY_BYTES) return content.read(start, end);
  const message = `a script or a write can read at most ${MAX_REPLY_BYTES} bytes of a string: use GETRANGE${replyAdvice(end - start)}`;
  throw new DleError('DLE_LIMIT', message);
}

/** Returns the whole string. @throws DleError `DLE_LIMIT` */
export function bytesOf({ value, paged }: StoredString): Uint8Array {
  return paged === undefined ? value : readForReply(paged, 0, paged.length);
}

export function hasValue(stored: StoredString, expected: Uint8Array): boolean {
  return contentOf(stored).length === expected.length && equalBytes(bytesOf(stored), expected);
}

/**
 * Prepares a change of `changed` bytes: returns the string of a key in its paged form, extended to
 * at least `length` bytes. Returns undefined if the change is better written as a whole value.
 *
 * @throws Refusal if the string cannot be so long
 */
export function pagedForChange(
  keyspace: Keyspace,
  key: Uint8Array,
  stored: StoredString | undefined,
  length: number,
  changed: number,
): PagedString | undefined {
  if (length > MAX_STRING_BYTES) throw TOO_MANY_BYTES;
  let paged = stored?.paged;
  if (paged === undefined) {
    const { strings } = keyspace;
    const isLong = length > MAX_VALUE_BYTES;
    const isSmall = length > strings.plainBytes && 2 * changed < length;
    if (isLong || isSmall) paged = strings.create(key, stored?.value);
    if (isLong && paged === undefined) throw TOO_MANY_BYTES;
  }
  paged?.grow(length);
  return paged;
}

/**
 * Returns a writable form of the string of a key, extended to at least `end` bytes. `changed` is
 * the number of bytes that will change. Call `saveString` afterwards.
 *
 * @throws Refusal if the string cannot be so long
 */
export function openString(
  keyspace: Keyspace,
  key: Uint8Array,
  stored: StoredString | undefined,
  end: number,
  changed: number,
): Changeable {
  const old = stored?.value ?? EMPTY_BYTES;
  const length = Math.max((stored?.paged ?? old).length, end);
  const paged = pagedForChange(keyspace, key, stored, length, changed);
  if (paged !== undefined) return paged;
  const copy = Buffer.allocUnsafe(length).fill(0, old.length);
  copy.set(old);
  return new PlainString(copy);
}

/**
 * Returns a writable string of `length` zeros for `key`. `filled` estimates how many bytes will
 * change. @throws Refusal
 */
export function newString(
  keyspace: Keyspace,
  key: Uint8Array,
  length: number,
  filled: number,
): Changeable {
  return openString(keyspace, key, undefined, length, filled < length * SPARSE_PART ? 0 : length);
}

/**
 * Stores a changed string. The key keeps the lifetime of `like`, or has none if that is undefined.
 */
export function saveString(
  keyspace: Keyspace,
  key: Uint8Array,
  string: Changeable,
  like: StoredString | undefined,
): void {
  if (string instanceof PlainString) keyspace.set(key, string.bytes, like?.expiresAt, like);
  else keyspace.strings.put(key, string, like?.expiresAt, like);
}

/** Returns a copy for `key`. @throws Refusal */
export function copyOfString(keyspace: Keyspace, key: Uint8Array, source: Content): Changeable {
  const copy = newString(keyspace, key, source.length, source.storedBytes);
  for (const { start, bytes } of source.parts(0, source.length)) copy.write(start, bytes);
  return copy;
}

/**
 * Returns the value to store when only the expiry of a key changes. A large string is turned into a
 * paged one, so that its bytes are not written again.
 */
export function forNewExpiry(
  keyspace: Keyspace,
  key: Uint8Array,
  stored: StoredString,
): StoredString {
  if (stored.collection !== undefined || stored.paged !== undefined) return stored;
  const paged =
    pagedForChange(keyspace, key, stored, stored.value.length, 0) ??
    keyspace.strings.keep?.(key, stored.value);
  return paged === undefined ? stored : { ...stored, value: EMPTY_BYTES, paged };
}
