import type { Collection } from '../collections/collection.js';
import type { Cursor } from '../collections/cursor.js';
import type { Page } from '../collections/page.js';
import type { Tree } from '../collections/tree.js';

/*
 * Redis keeps a small hash or set in a listpack, in the order of insertion, and programs rely on
 * that order. To keep it, dle prefixes each value of such a collection with two bytes that give its
 * position in that order: its "place". The field `facts` of a hash or set says which encoding Redis
 * would use:
 *
 *     two bytes     a listpack, and the place of its next item
 *     I             an intset, whose order is that of the tree
 *     T             a hash table, which has no order, and never becomes compact again
 *     nothing       not known: the next insert chooses one
 */

export const UNKNOWN_ENCODING = '';
export const INTSET = 'I';
export const TABLE = 'T';

/** The default limits of Redis 7.2. */
export const LISTPACK_BYTES = 64;
export const LISTPACK_MEMBERS = 128;
export const LISTPACK_FIELDS = 512;
export const INTSET_MEMBERS = 512;

export const PLACE_BYTES = 2;

/** The keys of some items, and their values without places. */
export interface Items {
  readonly keys: string[];
  readonly values: string[];
}

export function isListpack({ type, facts }: Collection): boolean {
  return facts.length === PLACE_BYTES && type !== 'stream';
}

/** Whether no insert can change the encoding any more. The values then have no places. */
export function isFinal({ facts }: Collection): boolean {
  return facts === TABLE;
}

/** Returns the value of a hash field, given the value of its item in the tree. */
export function withoutPlace(collection: Collection, value: string): string {
  return isListpack(collection) ? value.slice(PLACE_BYTES) : value;
}

/** Whether the tree has at most `most` items, and each is short enough for a listpack of Redis. */
export function fitsListpack(tree: Tree, most: number): boolean {
  if (tree.size > most) return false;
  for (const at = tree.first(); at.isItem; at.next()) {
    const { leaf, slot } = at;
    if (leaf.keyEnd(slot) - leaf.keyStart(slot) > LISTPACK_BYTES) return false;
    if (leaf.valueEnd(slot) - leaf.valueStart(slot) > LISTPACK_BYTES) return false;
  }
  return true;
}

/** Visits all items of a small collection: those of a listpack by place, and others by key. */
export function visitInOrder(
  collection: Collection,
  visit: (leaf: Page, slot: number) => unknown,
): void {
  const hasPlaces = isListpack(collection);
  const length = hasPlaces ? placeIn(collection.facts) : collection.items.size;
  const leaves = new Array<Page | undefined>(length);
  const slots = new Array<number>(length);
  for (let count = 0, at = collection.items.first(); at.isItem; at.next(), count++) {
    const { leaf, slot } = at;
    const start = leaf.valueStart(slot);
    const place = hasPlaces ? leaf.memory[start]! * 256 + leaf.memory[start + 1]! : count;
    leaves[place] = leaf;
    slots[place] = slot;
  }
  for (let place = 0; place < leaves.length; place++) {
    // Deleted items leave gaps in the places.
    if (leaves[place] !== undefined) visit(leaves[place]!, slots[place]!);
  }
}

/** Returns the keys in the order of `visitInOrder`. */
export function keysInOrder(collection: Collection): string[] {
  const keys: string[] = [];
  visitInOrder(collection, (leaf, slot) => keys.push(leaf.keyAt(slot)!));
  return keys;
}

/** Returns the items in the order of `visitInOrder`. */
export function itemsInOrder(collection: Collection): Items {
  const items: Items = { keys: [], values: [] };
  visitInOrder(collection, (leaf, slot) => {
    items.keys.push(leaf.keyAt(slot)!);
    items.values.push(withoutPlace(collection, leaf.valueAt(slot)!));
  });
  return items;
}

/**
 * Gives a small collection the listpack encoding: its items get places from 0, in their current
 * order.
 */
export function makeListpack(collection: Collection): void {
  const { items } = collection;
  if (items.size > 0) {
    const { keys, values } = itemsInOrder(collection);
    for (const [place, key] of keys.entries()) items.set(key, placeText(place) + values[place]!);
  }
  collection.facts = placeText(items.size);
}

export function makeTable(collection: Collection): void {
  if (isListpack(collection)) {
    const { keys, values } = itemsInOrder(collection);
    for (const [place, key] of keys.entries()) collection.items.set(key, values[place]!);
  }
  collection.facts = TABLE;
}

/** Adds an item at the end of a listpack's order. `at` is where its key belongs in the tree. */
export function append(listpack: Collection, at: Cursor, key: string, value: string): void {
  const { items, facts } = listpack;
  items.insert(at, key, facts + value);
  const next = placeIn(facts) + 1;
  listpack.facts = placeText(next);
  // Deleted items leave gaps in the places, so the items are renumbered from time to time.
  if (next > 8 * items.size + 256) makeListpack(listpack);
}

/** Gives the item of a listpack another value. It keeps its place. */
export function replaceValue({ items }: Collection, at: Cursor, value: string): void {
  const old = at.value;
  if (old.length === PLACE_BYTES + value.length && old.endsWith(value)) return;
  items.replace(at, old.slice(0, PLACE_BYTES) + value);
}

function placeIn(text: string): number {
  return text.charCodeAt(0) * 256 + text.charCodeAt(1);
}

function placeText(place: number): string {
  return String.fromCharCode(place >> 8, place & 255);
}
