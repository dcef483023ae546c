import { compareBytes, concatBytes, DleError, toBytes } from '@dle/common';
import { assert, pooledBytes, prefixEnd } from '@dle/common/internal';
import type { KeyBounds } from '@dle/protocol';
import { SESSION_ID_BYTES } from '@dle/protocol/internal';
import { DATABASES } from '@dle/redis';

/*
 * The cluster stores its own records under keys with this prefix. It is not valid UTF-8, so text
 * keys of clients never have it. FORMAT.md lists the keys.
 */
const PREFIX = Uint8Array.of(0xff, 0x64, 0x6c, 0x65);

export const SYSTEM_KEYS: { readonly gte: Uint8Array; readonly lt: Uint8Array } = {
  gte: PREFIX,
  lt: Uint8Array.of(0xff, 0x64, 0x6c, 0x66),
};

/** Returns the parts of a range without the keys of the cluster itself. */
export function clientKeysIn({ gte, lt }: KeyBounds): KeyBounds[] {
  const isBefore = compareBytes(gte, SYSTEM_KEYS.gte) < 0;
  const isBehind = lt === undefined || compareBytes(lt, SYSTEM_KEYS.lt) > 0;
  const endsBefore = lt !== undefined && compareBytes(lt, SYSTEM_KEYS.gte) <= 0;
  const startsBehind = compareBytes(gte, SYSTEM_KEYS.lt) >= 0;
  if (endsBefore || startsBehind) return [{ gte, lt }];
  return [
    ...(isBefore ? [{ gte, lt: SYSTEM_KEYS.gte }] : []),
    ...(isBehind ? [{ gte: SYSTEM_KEYS.lt, lt }] : []),
  ];
}

/** Whether the key that begins at `start` in `bytes` belongs to the cluster itself. */
export function isSystemKey(bytes: Uint8Array, start: number = 0): boolean {
  return (
    bytes[start] === PREFIX[0] &&
    bytes[start + 1] === PREFIX[1] &&
    bytes[start + 2] === PREFIX[2] &&
    bytes[start + 3] === PREFIX[3]
  );
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function refuseSystemKey(key: Uint8Array): void {
  if (!isSystemKey(key)) return;
  const message = 'keys that begin with the bytes ff 64 6c 65 belong to the cluster itself';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

function tag(letter: string): Uint8Array {
  return concatBytes([PREFIX, toBytes(letter)]);
}

const SESSION: Uint8Array = tag('s');
const SLOT: Uint8Array = tag('r');
const RECEIPT: Uint8Array = tag('h');
const OWNED: Uint8Array = tag('o');
const LIFETIME: Uint8Array = tag('t');
const DEADLINES: Readonly<Record<ClockName, Uint8Array>> = { slow: tag('d'), real: tag('x') };
const LOCK: Uint8Array = tag('l');
const ROLE: Uint8Array = tag('g');
const TOKEN: Uint8Array = tag('k');
const LOGOUTS: Uint8Array = tag('u');
const PAGE: Uint8Array = tag('p');
const DROPPED_COLLECTION: Uint8Array = tag('z');
const STRING_PAGE: Uint8Array = tag('q');
const PAGED_STRING: Uint8Array = tag('P');
const ENDED_STRING: Uint8Array = tag('Z');
const SCRIPT: Uint8Array = tag('y');
const SCRIPT_AGE: Uint8Array = tag('v');
/** The keys of the Redis databases 1 to 15 have their number in place of a letter. */
const DATABASE_TAGS = Array.from({ length: DATABASES }, (_, at) => tag(String.fromCharCode(at)));
export const TAG_BYTES: number = SESSION.length;
export const ID_BYTES = 8;
export const STRING_ID_BYTES = 9;
const STRING_PAGE_KEY_BYTES = TAG_BYTES + STRING_ID_BYTES + 3;
const SLOT_NUMBER = new Uint8Array(2);

/** The newest stamp of the cluster clock, in milliseconds. */
export const CLOCK_KEY: Uint8Array = tag('c');
/** No Redis client has read a later time than this, in microseconds since 1970. */
export const TIME_LIMIT_KEY: Uint8Array = tag('w');
/** Never stored. An entry that deletes this key changes nothing. */
export const NOOP_KEY: Uint8Array = tag('n');
/** Never stored. An entry that begins with its delete flushes Redis databases. */
export const FLUSH_KEY: Uint8Array = tag('F');

/** Random value that changes with every change of roles and tokens. */
export const ACCESS_KEY: Uint8Array = tag('a');

/** When a backup was last verified, in milliseconds since 1970, as decimal text. */
export const BACKUP_KEY: Uint8Array = tag('b');

/** The master that the sentinels name: a `MasterRecord` as JSON. */
export const MASTER_KEY: Uint8Array = tag('m');

/** The value of `notify-keyspace-events`, which Redis clients set for the whole cluster. */
export const EVENT_FLAGS_KEY: Uint8Array = tag('f');
/** The events of the entry that has written this record, as in `key-events.ts`. */
export const EVENTS_KEY: Uint8Array = tag('e');

export const ROLES: KeyBounds = prefixRange(ROLE);
/** Keys of the tokens. Each contains the SHA-256 of a token. */
export const TOKENS: KeyBounds = prefixRange(TOKEN);
export const SESSIONS: KeyBounds = prefixRange(SESSION);
export const LOCKS: KeyBounds = prefixRange(LOCK);
/** Keys of the slots, ordered by session. Each record holds the last call of a slot. */
export const SLOTS: KeyBounds = prefixRange(SLOT);
/** Keys that say which key belongs to which session, ordered by session. */
export const OWNED_KEYS: KeyBounds = prefixRange(OWNED);

/** Keys of the deleted collections that still have pages. */
export const DROPPED: KeyBounds & { readonly lt: Uint8Array } = prefixRange(DROPPED_COLLECTION);
export const SCRIPTS: KeyBounds = prefixRange(SCRIPT);
export const SCRIPT_AGES: KeyBounds = prefixRange(SCRIPT_AGE);
/** The keys of all Redis databases but 0. */
export const DATABASE_KEYS: KeyBounds = {
  gte: DATABASE_TAGS[1]!,
  lt: prefixEnd(DATABASE_TAGS.at(-1)!),
};

/** Returns the keys of all records of one of the `KINDS`. */
export function recordsOfKind(kind: number): KeyBounds {
  return prefixRange(concatBytes([PREFIX, Uint8Array.of(kind)]));
}

/** Returns the byte that says what a record of the cluster is. */
export function kindOf(key: Uint8Array, start: number = 0): number {
  return key[start + TAG_BYTES - 1] ?? 0;
}

export const KINDS: Readonly<
  Record<
    | 'lifetime'
    | 'script'
    | 'dropped'
    | 'page'
    | 'paged'
    | 'ended'
    | 'session'
    | 'owned'
    | 'receipt'
    | 'slot'
    | 'events'
    | 'stringPage',
    number
  >
> = {
  lifetime: kindOf(LIFETIME),
  script: kindOf(SCRIPT),
  dropped: kindOf(DROPPED_COLLECTION),
  page: kindOf(PAGE),
  paged: kindOf(PAGED_STRING),
  ended: kindOf(ENDED_STRING),
  session: kindOf(SESSION),
  owned: kindOf(OWNED),
  receipt: kindOf(RECEIPT),
  slot: kindOf(SLOT),
  events: kindOf(EVENTS_KEY),
  stringPage: kindOf(STRING_PAGE),
};

/**
 * Returns the key under which a Redis database stores `key`. Database 0 has the keys of all other
 * clients. There, a key with the cluster's own prefix maps to `NOOP_KEY`, which is absent and
 * cannot be written.
 */
export function databaseKey(database: number, key: Uint8Array): Uint8Array {
  if (database !== 0) return joinKey(DATABASE_TAGS[database]!, key);
  return isSystemKey(key) ? NOOP_KEY : key;
}

/** Returns the Redis database of a stored key. Undefined for other records of the cluster. */
export function databaseOf(stored: Uint8Array, start: number = 0): number | undefined {
  if (!isSystemKey(stored, start)) return 0;
  const kind = kindOf(stored, start);
  return kind > 0 && kind < DATABASES ? kind : undefined;
}

/** Returns the key in a key from `databaseKey`. */
export function keyInDatabase(stored: Uint8Array): Uint8Array {
  return isSystemKey(stored) ? stored.subarray(TAG_BYTES) : stored;
}

/** Returns the parts of the store that hold a range of a Redis database. */
export function databaseRanges(database: number, range: KeyBounds): KeyBounds[] {
  if (database === 0) return clientKeysIn(range);
  const lt = range.lt ? databaseKey(database, range.lt) : prefixEnd(DATABASE_TAGS[database]!);
  return [{ gte: databaseKey(database, range.gte), lt }];
}

/**
 * Returns the id of a new collection. `index` is the first entry of the step, and `place` counts
 * the collections that the step has written before. An entry has fewer than 2^16 records, so the
 * index in the id belongs to this step, and the id is unique.
 */
export function collectionId(index: number, place: number): Uint8Array {
  const id = Buffer.allocUnsafe(ID_BYTES);
  id.writeUIntBE(index + (place >>> 16), 0, 6);
  id.writeUInt16BE(place & 0xffff, 6);
  return id;
}

/**
 * Returns the key of a page of a collection. The page number follows the id with seven bits in each
 * byte, the lowest first. A negative number names the patch of a page, whose key ends with the byte
 * 128.
 */
export function pageKey(
  id: Uint8Array,
  number: number,
  allocate: (length: number) => Uint8Array = pooledBytes,
): Uint8Array {
  let end = TAG_BYTES + ID_BYTES + 1;
  for (let limit = 128; Math.abs(number) >= limit; limit *= 128) end++;
  const key = allocate(number < 0 ? end + 1 : end);
  for (let at = 0; at < TAG_BYTES; at++) key[at] = PAGE[at]!;
  for (let at = 0; at < ID_BYTES; at++) key[TAG_BYTES + at] = id[at]!;
  for (let at = TAG_BYTES + ID_BYTES, rest = Math.abs(number); at < end; at++) {
    key[at] = rest & 127;
    rest = (rest - key[at]!) / 128;
  }
  if (number < 0) key[end] = 128;
  return key;
}

/** Returns the id and the number in the key of a page, which must not be that of a patch. */
export function pageIn(key: Uint8Array): { readonly id: Uint8Array; readonly number: number } {
  const digits = key.subarray(TAG_BYTES + ID_BYTES);
  const number = digits.reduceRight((sum, digit) => sum * 128 + digit, 0);
  return { id: key.subarray(TAG_BYTES, TAG_BYTES + ID_BYTES), number };
}

/** Returns the key of the patch for the key of a page. */
export function patchKeyOf(page: Uint8Array): Uint8Array {
  return joinKey(page, Uint8Array.of(128));
}

/** Whether a key from `pageKey` is that of a patch. */
export function isPatchKey(key: Uint8Array): boolean {
  return key[key.length - 1] === 128;
}

export function droppedKey(id: Uint8Array): Uint8Array {
  return joinKey(DROPPED_COLLECTION, id);
}

/** Returns the keys of the pages for a key from `droppedKey`. */
export function pagesOfDropped(key: Uint8Array): { gte: Uint8Array; lt: Uint8Array } {
  return prefixRange(joinKey(PAGE, key.subarray(TAG_BYTES)));
}

/**
 * Returns the id of a new paged string, from the index of its entry and its `place` in the entry.
 */
export function stringId(index: number, place: number): Uint8Array {
  const id = Buffer.allocUnsafe(STRING_ID_BYTES);
  id.writeUIntBE(index, 0, 6);
  id.writeUIntBE(place, 6, 3);
  return id;
}

export function stringPageKey(id: Uint8Array, number: number): Uint8Array {
  const key = pooledBytes(STRING_PAGE_KEY_BYTES);
  for (let at = 0; at < TAG_BYTES; at++) key[at] = STRING_PAGE[at]!;
  for (let at = 0; at < STRING_ID_BYTES; at++) key[TAG_BYTES + at] = id[at]!;
  key[STRING_PAGE_KEY_BYTES - 3] = number >> 16;
  key[STRING_PAGE_KEY_BYTES - 2] = number >> 8;
  key[STRING_PAGE_KEY_BYTES - 1] = number;
  return key;
}

/** Whether `key` is that of a page of a collection or of a string. */
export function isPageKey(key: Uint8Array): boolean {
  const last = key[TAG_BYTES - 1];
  return (last === PAGE[TAG_BYTES - 1] || last === STRING_PAGE[TAG_BYTES - 1]) && isSystemKey(key);
}

/** Returns the number in a key from `stringPageKey` with this `id`, or else -1. */
export function stringPageIn(
  bytes: Uint8Array,
  start: number,
  length: number,
  id: Uint8Array,
): number {
  if (length !== STRING_PAGE_KEY_BYTES) return -1;
  for (let at = 0; at < TAG_BYTES; at++) if (bytes[start + at] !== STRING_PAGE[at]) return -1;
  for (let at = 0; at < id.length; at++) if (bytes[start + TAG_BYTES + at] !== id[at]) return -1;
  const end = start + length;
  return (bytes[end - 3]! << 16) | (bytes[end - 2]! << 8) | bytes[end - 1]!;
}

/** Returns the number in a key from `stringPageKey`. */
export function numberOfStringPage(key: Uint8Array): number {
  return stringPageIn(key, 0, key.length, key.subarray(TAG_BYTES, -3));
}

/** Key of the record that says that `key` is a paged string. */
export function pagedKey(key: Uint8Array): Uint8Array {
  return joinKey(PAGED_STRING, key);
}

/**
 * Returns the key that marks a deleted paged string. `revision` is the last revision at which a
 * watch can ask for its value, and these keys are sorted by it.
 */
export function endedStringKey(revision: number, id: Uint8Array): Uint8Array {
  return joinKey(ENDED_STRING, bigEndian(revision), id);
}

/** Returns the keys of the deleted strings whose last revision is below `revision`. */
export function stringsEndedBefore(revision: number): { gte: Uint8Array; lt: Uint8Array } {
  return { gte: ENDED_STRING, lt: joinKey(ENDED_STRING, bigEndian(revision)) };
}

/** Returns the keys of the pages for a key from `endedStringKey`. */
export function pagesOfEnded(key: Uint8Array): { gte: Uint8Array; lt: Uint8Array } {
  return prefixRange(joinKey(STRING_PAGE, key.subarray(-STRING_ID_BYTES)));
}

/** `sha`: the SHA-1 of the script, in hexadecimal digits. */
export function scriptKey(sha: string): Uint8Array {
  return joinKey(SCRIPT, Buffer.from(sha, 'latin1'));
}

/** `name`: the SHA-1 of a script, a place in the ring of `StoredScripts`, or empty. */
export function scriptAgeKey(name: string): Uint8Array {
  return joinKey(SCRIPT_AGE, Buffer.from(name, 'latin1'));
}

export function sessionKey(session: Uint8Array): Uint8Array {
  return joinKey(SESSION, session);
}

/** Returns the session id in a key from `sessionKey`. */
export function sessionIn(key: Uint8Array): Uint8Array {
  return key.slice(TAG_BYTES);
}

/** Key of the last call of a slot. */
export function slotKey(session: Uint8Array, slot: number): Uint8Array {
  const key = joinKey(SLOT, session, SLOT_NUMBER);
  key[key.length - 2] = slot >>> 8;
  key[key.length - 1] = slot;
  return key;
}

/** Whether `key` is that of a slot, or of a part of its overflow. */
export function isSlotKey(key: Uint8Array): boolean {
  return key[TAG_BYTES - 1] === SLOT[TAG_BYTES - 1] && isSystemKey(key);
}

/** Key of one part of the receipt of a pop. */
export function receiptKey(id: string, part: number): Uint8Array {
  const key = pooledBytes(RECEIPT.length + id.length + 1);
  key.set(RECEIPT);
  for (let at = 0; at < id.length; at++) key[RECEIPT.length + at] = id.charCodeAt(at);
  key[key.length - 1] = part;
  return key;
}

export function slotsOf(session: Uint8Array): KeyBounds {
  return prefixRange(concatBytes([SLOT, session]));
}

/** Key of the record that assigns `key` to the session. */
export function ownedKey(session: Uint8Array, key: Uint8Array): Uint8Array {
  return joinKey(OWNED, session, key);
}

export function ownedBy(session: Uint8Array): KeyBounds {
  return prefixRange(concatBytes([OWNED, session]));
}

/**
 * Returns the session and the owned key in a key from `ownedKey`. For a key from `slotKey`, only
 * the session is valid.
 */
export function ownershipIn(key: Uint8Array): { session: Uint8Array; owned: Uint8Array } {
  const end = TAG_BYTES + SESSION_ID_BYTES;
  return { session: key.subarray(TAG_BYTES, end), owned: key.subarray(end) };
}

/** The reused buffers of `lookupKey`, indexed by their length. */
const lookupKeys = Array.from({ length: 128 }, (_, length) => pooledBytes(length));

/** Returns a buffer for a key that is only looked up. The next call may reuse the buffer. */
export function lookupKey(length: number): Uint8Array {
  return length < lookupKeys.length ? lookupKeys[length]! : pooledBytes(length);
}

/** Like `lifetimeKey`, but the result is in the reused buffer of `lookupKey`. */
export function lifetimeLookupKey(key: Uint8Array): Uint8Array {
  const joined = lookupKey(TAG_BYTES + key.length);
  for (let at = 0; at < TAG_BYTES; at++) joined[at] = LIFETIME[at]!;
  joined.set(key, TAG_BYTES);
  return joined;
}

/** Key of the lifetime of `key`. The lifetime is valid only if the same entry has written `key`. */
export function lifetimeKey(key: Uint8Array): Uint8Array {
  return joinKey(LIFETIME, key);
}

/** Returns the key in a key from `lifetimeKey` or `pagedKey`. */
export function keyInLifetime(key: Uint8Array): Uint8Array {
  return key.subarray(TAG_BYTES);
}

/** Whether `key`, which must be a system key, is the key of a lifetime record. */
export function isLifetimeKey(key: Uint8Array): boolean {
  return key[TAG_BYTES - 1] === LIFETIME[TAG_BYTES - 1];
}

/** Key of a record that says when `key` expires. The keys of each clock are ordered by time. */
export function deadlineKey({ clock, due }: Deadline, key: Uint8Array): Uint8Array {
  return joinKey(DEADLINES[clock], bigEndian(due), key);
}

/** Whether `key`, which must be a system key, is the key of a deadline record. */
export function isDeadlineKey(key: Uint8Array): boolean {
  return clockOfKind(kindOf(key)) !== undefined && key.length >= TAG_BYTES + 8;
}

/** Returns the clock of the deadline records of this kind. Undefined for other records. */
export function clockOfKind(kind: number): ClockName | undefined {
  if (kind === kindOf(DEADLINES.real)) return 'real';
  return kind === kindOf(DEADLINES.slow) ? 'slow' : undefined;
}

export function deadlinesFrom({ clock, due }: Deadline): KeyBounds {
  const prefix = DEADLINES[clock];
  return { gte: concatBytes([prefix, bigEndian(due)]), lt: prefixEnd(prefix) };
}

/** Returns the deadline and the expiring key in a key from `deadlineKey`. */
export function deadlineIn(key: Uint8Array): Deadline & { readonly key: Uint8Array } {
  return { clock: clockOfKind(kindOf(key))!, due: dueIn(key, 0), key: key.subarray(TAG_BYTES + 8) };
}

/** Returns the time in the key from `deadlineKey` that begins at `start`. */
export function dueIn(bytes: Uint8Array, start: number): number {
  let due = 0;
  for (let at = start + TAG_BYTES; at < start + TAG_BYTES + 8; at++) due = due * 256 + bytes[at]!;
  return due;
}

export function roleKey(name: string): Uint8Array {
  return joinKey(ROLE, toBytes(name));
}

export function roleNameIn(key: Uint8Array): string {
  return Buffer.from(key.subarray(TAG_BYTES)).toString();
}

/** Whether the key stores a role, a token, its logouts, or their version. */
export function isAccessKey(key: Uint8Array): boolean {
  const letter = key[TAG_BYTES - 1];
  return (
    isSystemKey(key) && [ACCESS_KEY, ROLE, TOKEN, LOGOUTS].some((one) => one.at(-1) === letter)
  );
}

/** `hash`: SHA-256 of the token. */
export function tokenKey(hash: Uint8Array): Uint8Array {
  return joinKey(TOKEN, hash);
}

/** The logins of a token to the console that have ended. `hash`: SHA-256 of the token. */
export function logoutsKey(hash: Uint8Array): Uint8Array {
  return joinKey(LOGOUTS, hash);
}

export function tokenHashIn(key: Uint8Array): Uint8Array {
  return key.subarray(TAG_BYTES);
}

export function lockKey(name: Uint8Array): Uint8Array {
  return joinKey(LOCK, name);
}

/** Returns the name of the lock in a key from `lockKey`. Undefined for other keys. */
export function lockNameIn(key: Uint8Array): Uint8Array | undefined {
  const isLock = isSystemKey(key) && key[TAG_BYTES - 1] === LOCK[TAG_BYTES - 1];
  return isLock ? key.subarray(TAG_BYTES) : undefined;
}

/** The conservative clock (`slow`) and the real-time clock (`real`). See `ClusterClock`. */
export const CLOCK_NAMES = ['slow', 'real'] as const;
export type ClockName = (typeof CLOCK_NAMES)[number];

/** A time of the cluster, in milliseconds. */
export interface Moment extends Readonly<Record<ClockName, number>> {
  /** The time of day at the leader. Undefined as long as no key has had a deadline. */
  readonly day?: number | undefined;
}

/** A key expires when `clock` shows `due`. */
export interface Deadline {
  readonly clock: ClockName;
  readonly due: number;
  /** The time of day that a Redis client has asked for, in milliseconds since 1970. */
  readonly expiresAt?: number | undefined;
  /**
   * Set if the key was prolonged and has kept the deadline record of this earlier time. When that
   * time has come, `Expiry` moves the record to `due`, and leaves the lifetime record as it is.
   */
  readonly filedAt?: number | undefined;
}

export interface StoredLock {
  readonly session: Uint8Array;
  /** The slot of the call that has acquired the lock. */
  readonly slot: number;
  /** Whether the holder has put a value under the name of the lock. */
  readonly hasValue: boolean;
  /** The name that the client has given itself, and the wall-clock time of the grant. */
  readonly holder?: { readonly name: Uint8Array; readonly since: number } | undefined;
}

export function encodeLock({ session, slot, hasValue, holder }: StoredLock): Uint8Array {
  const about = holder === undefined ? [] : [encodeNumber(holder.since), holder.name];
  return concatBytes([session, Uint8Array.of(slot >>> 8, slot, hasValue ? 1 : 0), ...about]);
}

export function decodeLock(value: Uint8Array): StoredLock {
  const [high, low, hasValue] = value.subarray(SESSION_ID_BYTES);
  const session = value.subarray(0, SESSION_ID_BYTES);
  const lock = { session, slot: high! * 256 + low!, hasValue: hasValue === 1 };
  const about = value.subarray(SESSION_ID_BYTES + 3);
  if (about.length === 0) return lock;
  return {
    ...lock,
    holder: { since: decodeNumber(about.subarray(0, 8)), name: about.subarray(8) },
  };
}

/** Encodes a number in 8 bytes, little-endian. */
export function encodeNumber(number: number): Uint8Array {
  const value = pooledBytes(8);
  putNumber(value, 0, number);
  return value;
}

/** Writes a little-endian number. A loop is faster than creating a `DataView`. */
export function putNumber(bytes: Uint8Array, start: number, number: number, size = 8): void {
  assert(Number.isSafeInteger(number) && number >= 0, 'not an unsigned safe integer');
  for (let at = 0, rest = number; at < size; at++, rest = Math.floor(rest / 256)) {
    bytes[start + at] = rest;
  }
}

export function decodeNumber(bytes: Uint8Array, start = 0, size = 8): number {
  let number = 0;
  for (let at = size - 1; at >= 0; at--) number = number * 256 + bytes[start + at]!;
  return number;
}

function bigEndian(number: number): Uint8Array {
  const bytes = new Uint8Array(8);
  // A loop is used because a `DataView` moves the array off the heap, which is ten times slower.
  for (let at = 7, rest = number; rest > 0; at--, rest = Math.floor(rest / 256)) bytes[at] = rest;
  return bytes;
}

function joinKey(tagBytes: Uint8Array, first: Uint8Array, second?: Uint8Array): Uint8Array {
  const secondStart = tagBytes.length + first.length;
  const key = pooledBytes(secondStart + (second?.length ?? 0));
  key.set(tagBytes);
  key.set(first, tagBytes.length);
  if (second !== undefined) key.set(second, secondStart);
  return key;
}

function prefixRange(prefix: Uint8Array): { gte: Uint8Array; lt: Uint8Array } {
  return { gte: prefix, lt: prefixEnd(prefix)! };
}
