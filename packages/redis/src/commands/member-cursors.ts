import { latin1 } from '@dle/common/internal';
import { INVALID_CURSOR } from './scan-options.js';

/*
 * The cursors of `HSCAN`, `SSCAN` and `ZSCAN`. No node keeps state for them, so they are valid at
 * every node. They are below 2^53, so clients can hold them in doubles. The last decimal digit says
 * what the other digits mean:
 *
 *     0 to 3    the number of a leaf, and 24 bits of the hash of its key
 *     5 to 8    the same with 8 bits, for a number that hardly any other collection has
 *     4         2^32, plus the least hash of a member that is still to come
 *
 * In the first two forms, the last digit also counts how often the scan has started over.
 */

const CURSOR = /^[+-]?\d{0,20}$/;
const MARKS = 2 ** 24;
const SHORT_MARKS = 2 ** 8;
const FIRST_HIGH_LEAF = 2 ** 25;
const HIGH_LEAF = 5;
const BY_HASH = 4;

export const MAX_RESTARTS = 3;
export const HASHES: number = 2 ** 32;

/** The position of a scan by leaves. All members before the key of this leaf have been returned. */
interface LeafPosition {
  readonly leaf: number;
  readonly isKey: (key: string) => boolean;
  readonly restarts: number;
}

/**
 * The position of a scan. Undefined is the start. A number is the position of a scan by hash: all
 * members with a lower hash have been returned.
 */
export type Position = LeafPosition | number | undefined;

/** Decodes a cursor. @throws Refusal if it is not a valid number */
export function positionIn(word: Uint8Array): Position {
  const text = word.length > 21 ? '-' : latin1(word);
  const cursor = Number(text);
  if (!CURSOR.test(text) || !(Math.abs(cursor) < 2 ** 64)) throw INVALID_CURSOR;
  // No scan returns a cursor outside of this range, so the scan starts over.
  if (cursor < 10 * MARKS || cursor > Number.MAX_SAFE_INTEGER) return undefined;
  const digit = cursor % 10;
  const rest = (cursor - digit) / 10;
  if (digit === BY_HASH) return rest >= HASHES ? rest - HASHES : undefined;
  const marks = digit < HIGH_LEAF ? MARKS : SHORT_MARKS;
  const isKey = (key: string): boolean => hashOf(key) % marks === rest % marks;
  return { leaf: Math.floor(rest / marks), isKey, restarts: digit % HIGH_LEAF };
}

export function cursorAtLeaf(leaf: number, key: string, restarts: number): number {
  const isHigh = leaf >= FIRST_HIGH_LEAF;
  const marks = isHigh ? SHORT_MARKS : MARKS;
  return (leaf * marks + (hashOf(key) % marks)) * 10 + (isHigh ? HIGH_LEAF : 0) + restarts;
}

export function cursorAtHash(hash: number): number {
  return (HASHES + hash) * 10 + BY_HASH;
}

/**
 * The hash FNV-1a, with a final mix so that each bit depends on each byte. Cursors contain it, so
 * it must be the same in all releases.
 */
export function hashOf(key: string): number {
  let hash = 0x811c_9dc5;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x100_0193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
