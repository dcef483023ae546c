import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import type { Keyspace, StoredString } from '../keyspace.js';
import { BAD_INTEGER, type Refusal, refusal } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import { isWord } from '../protocol/words.js';
import { putStored } from './access.js';

/** How a command states when a key expires: a number of seconds or milliseconds, from now or since 1970. */
export interface TimeUnit {
  readonly name: string;
  readonly milliseconds: number;
  readonly isRelative: boolean;
}

export const SECONDS: TimeUnit = { name: 'ex', milliseconds: 1_000, isRelative: true };
export const MILLISECONDS: TimeUnit = { name: 'px', milliseconds: 1, isRelative: true };
export const UNIX_SECONDS: TimeUnit = { name: 'exat', milliseconds: 1_000, isRelative: false };
export const UNIX_MILLISECONDS: TimeUnit = { name: 'pxat', milliseconds: 1, isRelative: false };

const UNITS = [SECONDS, MILLISECONDS, UNIX_SECONDS, UNIX_MILLISECONDS];

export function findUnit(word: Uint8Array): TimeUnit | undefined {
  return UNITS.find(({ name }) => isWord(word, name));
}

/**
 * Returns the Unix time in milliseconds at which a key expires.
 *
 * @throws Refusal if `text` is no integer, or if the result has more than 64 bits
 */
export function expiryOf(text: Uint8Array, unit: TimeUnit, now: number, command: string): number {
  const count = parseInteger(text);
  if (Number.isNaN(count)) throw BAD_INTEGER;
  const time = count * unit.milliseconds;
  const at = unit.isRelative ? time + now : time;
  if (Math.abs(at) <= Number.MAX_SAFE_INTEGER) return at;
  const exact = BigInt(latin1(text)) * BigInt(unit.milliseconds);
  const isValid = isInt64(exact) && isInt64(exact + BigInt(unit.isRelative ? Math.ceil(now) : 0));
  if (!isValid) throw invalidExpiry(command);
  // Programs send their largest integer to mean "never". The capped time is 285,000 years away.
  return Math.min(at, Number.MAX_SAFE_INTEGER);
}

function isInt64(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}

/** Like `expiryOf`, for commands that accept only positive numbers. */
export function positiveExpiryOf(
  time: Uint8Array,
  unit: TimeUnit,
  now: number,
  command: string,
): number {
  if (parseInteger(time) <= 0) throw invalidExpiry(command);
  return expiryOf(time, unit, now, command);
}

function invalidExpiry(command: string): Refusal {
  return refusal(`invalid expire time in '${command}' command`);
}

/** The options `NX`, `XX`, `GT` and `LT` of `EXPIRE` and its variants. */
export interface ExpireConditions {
  readonly onlyNew: boolean;
  readonly onlyExisting: boolean;
  readonly onlyLater: boolean;
  readonly onlyEarlier: boolean;
}

const NX_AND_OTHERS = refusal('NX and XX, GT or LT options at the same time are not compatible');
const GT_AND_LT = refusal('GT and LT options at the same time are not compatible');

/** Reads the options of `EXPIRE` and its variants. @throws Refusal if they are invalid */
export function expireConditions(words: Command): ExpireConditions {
  const found = { onlyNew: false, onlyExisting: false, onlyLater: false, onlyEarlier: false };
  for (const word of words.slice(3)) {
    if (isWord(word, 'nx')) found.onlyNew = true;
    else if (isWord(word, 'xx')) found.onlyExisting = true;
    else if (isWord(word, 'gt')) found.onlyLater = true;
    else if (isWord(word, 'lt')) found.onlyEarlier = true;
    else throw refusal(`Unsupported option ${latin1(word)}`);
  }
  const { onlyNew, onlyExisting, onlyLater, onlyEarlier } = found;
  if (onlyNew && (onlyExisting || onlyLater || onlyEarlier)) throw NX_AND_OTHERS;
  if (onlyLater && onlyEarlier) throw GT_AND_LT;
  return found;
}

/**
 * Whether the conditions allow changing an expiry from `current` to `next`. An undefined `current`
 * means that the key never expires.
 */
export function allows(
  { onlyNew, onlyExisting, onlyLater, onlyEarlier }: ExpireConditions,
  current: number | undefined,
  next: number,
): boolean {
  if (onlyNew && current !== undefined) return false;
  if (onlyExisting && current === undefined) return false;
  if (onlyLater && (current === undefined || next <= current)) return false;
  return !(onlyEarlier && current !== undefined && next >= current);
}

/**
 * Puts a key with an expiry, or deletes the key if that time has passed. Returns whether the key
 * exists now. The caller reports the keyspace event, which depends on the command.
 */
export function putUntil(
  keyspace: Keyspace,
  key: Uint8Array,
  stored: Pick<StoredString, 'value' | 'collection' | 'paged'>,
  expiresAt: number,
): boolean {
  if (expiresAt > keyspace.now) {
    putStored(keyspace, key, stored, expiresAt);
    return true;
  }
  // A client that watches the key must notice, even if it did not exist before.
  keyspace.set(key, EMPTY_BYTES);
  keyspace.delete(key);
  return false;
}
