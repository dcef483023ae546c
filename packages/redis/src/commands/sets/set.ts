import type { Collection } from '../../collections/collection.js';
import {
  append,
  fitsListpack,
  INTSET,
  INTSET_MEMBERS,
  isFinal,
  isListpack,
  LISTPACK_BYTES,
  LISTPACK_MEMBERS,
  makeListpack,
  makeTable,
  TABLE,
} from '../compact.js';
import { isInt64Key, memberOf } from './member-keys.js';

/* How a set uses its tree. See `member-keys.ts` for the keys, and `compact.ts` for the values. */

/** Adds the member with this key, unless the set has it. The encoding changes as in Redis. */
export function addMember(set: Collection, key: string): void {
  const { items } = set;
  let at = items.find(key);
  if (at.hasKey(key)) return;
  if (!isFinal(set)) {
    const encoding = encodingOfSet(set);
    if (encoding === 'intset' && isInt64Key(key) && items.size < INTSET_MEMBERS) {
      if (set.facts !== INTSET) set.facts = INTSET;
    } else if (encoding === 'hashtable' || !hasRoomFor(set, key)) {
      makeTable(set);
      at = items.find(key);
    } else if (!isListpack(set)) {
      makeListpack(set);
      at = items.find(key);
    }
  }
  if (isListpack(set)) append(set, at, key, '');
  else items.insert(at, key, '');
}

function hasRoomFor({ items }: Collection, key: string): boolean {
  if (items.size >= LISTPACK_MEMBERS) return false;
  return key.length <= LISTPACK_BYTES || memberOf(key).length <= LISTPACK_BYTES;
}

/** Returns the encoding that Redis would use. */
export function encodingOfSet(set: Collection): 'intset' | 'listpack' | 'hashtable' {
  const { facts, items } = set;
  if (isListpack(set)) return 'listpack';
  if (facts === TABLE || items.size > INTSET_MEMBERS) return 'hashtable';
  if (facts === INTSET || items.size === 0) return 'intset';
  // The keys of integers are adjacent in the tree, so it is enough to check both ends.
  if (isInt64Key(items.first().key) && isInt64Key(items.last().key)) return 'intset';
  return fitsListpack(items, LISTPACK_MEMBERS) ? 'listpack' : 'hashtable';
}
