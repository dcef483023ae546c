import { equalBytes, systemRandom } from '@dle/common';
import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import type { Receiver, Replied } from '../protocol/receiver.js';
import { isWord } from '../protocol/words.js';
import { type KeyCommand, NO_KEYS, read } from './command.js';
import { globPrefix } from './glob.js';
import { KeyListing } from './key-listing.js';
import { typeOf } from './keys.js';
import { pickKey } from './random-key.js';
import {
  giveScanned,
  INVALID_CURSOR,
  MATCH_WORK,
  MAX_PAGE,
  matches,
  scanOptionsIn,
} from './scan-options.js';

/**
 * In a `SCAN` that reaches a backend, a position replaces the cursor: `0` for the beginning, or `=`
 * followed by the next key to look at. The reply has the next position, or `0` at the end.
 */
const POSITION = 61;
export const SCAN_START: Uint8Array = Buffer.from('0');

/**
 * Returns the position for a cursor that no node knows. Programs store cursors, and Redis accepts
 * any number, so the scan begins anew. Anything else gets a position that `scan` refuses.
 */
export function positionOfUnknown(cursor: string): Uint8Array {
  return /^\d{1,20}$/.test(cursor) ? SCAN_START : EMPTY_BYTES;
}

/** Commands that list keys. */
export const LISTING_COMMANDS: readonly KeyCommand[] = [
  read('keys', 2, NO_KEYS, listKeys),
  { ...read('scan', -2, NO_KEYS, scan), hasCursor: true },
  read('randomkey', 1, NO_KEYS, randomKey),
];

/** Returns the position of a `SCAN` that continues from this key. */
function positionAt(from: Uint8Array): Uint8Array {
  const position = Buffer.allocUnsafe(from.length + 1);
  position[0] = POSITION;
  position.set(from, 1);
  return position;
}

/** Returns the lowest possible key that is greater than `key`. */
function successor(key: Uint8Array): Uint8Array {
  const next = Buffer.alloc(key.length + 1);
  next.set(key);
  return next;
}

function listKeys(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const listing = new KeyListing(words[1]!, to.newList());
  const { prefix } = listing;
  for (let from = prefix; ;) {
    const page = keyspace.keysFrom(prefix, from, MAX_PAGE);
    for (const key of page) {
      const steps = listing.add(key, keyspace);
      keyspace.spend(steps * MATCH_WORK);
    }
    if (page.length < MAX_PAGE) return listing.giveTo(to);
    from = successor(page.at(-1)!);
  }
}

/**
 * Runs `SCAN`. `cursorOf` turns the next position into a cursor. By default the reply has the
 * position itself, and the port replaces it.
 */
export function scan(
  words: Command,
  keyspace: Keyspace,
  to: Receiver,
  cursorOf: (position: Uint8Array) => Uint8Array = (position) => position,
): Replied {
  const position = words[1]!;
  if (position[0] !== POSITION && !equalBytes(position, SCAN_START)) throw INVALID_CURSOR;
  const { pattern, limit, type } = scanOptionsIn(words, 2);
  const prefix = globPrefix(pattern ?? EMPTY_BYTES);
  const after = position[0] === POSITION ? position.subarray(1) : EMPTY_BYTES;
  const from = Buffer.compare(after, prefix) > 0 ? after : prefix;
  const page = keyspace.keysFrom(prefix, from, limit);
  const found = to.newList();
  for (const key of page) {
    // The pattern comes first, because the expiry of a key may have to be read from the disk.
    if (pattern !== undefined && !matches(pattern, key, keyspace)) continue;
    if (!keyspace.exists(key)) continue;
    if (type === undefined || isWord(type, typeOf(keyspace.get(key)))) found.bytes(key);
  }
  const next = page.length < limit ? SCAN_START : cursorOf(positionAt(successor(page.at(-1)!)));
  return giveScanned(to, latin1(next), found);
}

function randomKey(_words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const random = (): number =>
    keyspace.hasRandom ? keyspace.random() : systemRandom.nextUint32() / 2 ** 32;
  const picked = pickKey(keyspace, random);
  const key = picked && (firstFrom(picked, keyspace) ?? firstFrom(EMPTY_BYTES, keyspace));
  return key === undefined ? to.null() : to.bytes(key);
}

/** Returns the first key from `start` on that has not expired. */
function firstFrom(start: Uint8Array, keyspace: Keyspace): Uint8Array | undefined {
  for (let from = start, limit = 1; ; limit = Math.min(2 * limit, MAX_PAGE)) {
    const page = keyspace.keysFrom(EMPTY_BYTES, from, limit);
    const key = page.find((one) => keyspace.exists(one));
    if (key !== undefined || page.length < limit) return key;
    from = successor(page.at(-1)!);
  }
}
