import { DleError } from '@dle/common';
import type { Collection } from '../collections/collection.js';
import type { Keyspace } from '../keyspace.js';
import { MAX_REPLY_BYTES } from '../protocol/replies.js';
import { type Items, isListpack, itemsInOrder, withoutPlace } from './compact.js';
import { HeldTexts } from './ordering.js';

/** Picking one random item costs about as much as reading this many items in order. */
const PICK_COST = 32;
/** The work of choosing an item that was read already. See `Keyspace.spend`. */
const CHOICE_WORK = 150;
/** The most members that fit into a reply. Even an empty member takes six bytes. */
const MAX_PICKS = Math.floor(MAX_REPLY_BYTES / 6);

type Visit = (key: string, value: string) => void;

/**
 * Visits `count` distinct random items, or all items if there are not more. With a negative count,
 * it visits exactly `-count` items, and may repeat some. The collection must not change meanwhile.
 *
 * @throws DleError `DLE_LIMIT`
 */
export function visitRandom(
  collection: Collection,
  count: number,
  keyspace: Keyspace,
  visit: Visit,
): void {
  if (-count > MAX_PICKS) {
    throw new DleError('DLE_LIMIT', `a reply can have at most ${MAX_PICKS} random members`);
  }
  const next = (): number => keyspace.random();
  const tree = collection.items;
  if (count >= tree.size && !isListpack(collection)) {
    // Redis goes through a sorted set from its highest score.
    const isReversed = collection.type === 'zset';
    const at = isReversed ? tree.last() : tree.first();
    for (; at.isItem; isReversed ? at.previous() : at.next()) visit(at.key, at.value);
    return;
  }
  if (Math.abs(count) * PICK_COST >= tree.size) {
    visitAmongAll(collection, count, next, visit);
    return;
  }
  const seen = new Set<string>();
  for (let left = Math.abs(count); left > 0;) {
    const { key, value } = tree.pick(next);
    if (seen.has(key)) continue;
    if (count > 0) seen.add(key);
    visit(key, withoutPlace(collection, value));
    left--;
  }
}

function visitAmongAll(
  collection: Collection,
  count: number,
  next: () => number,
  visit: Visit,
): void {
  const { keys, values } = allItemsOf(collection);
  if (count >= keys.length) {
    for (const [at, key] of keys.entries()) visit(key, values[at]!);
    return;
  }
  for (let left = Math.abs(count), size = keys.length; left > 0; left--) {
    const at = Math.floor(next() * size);
    collection.items.spend(CHOICE_WORK + keys[at]!.length + values[at]!.length);
    visit(keys[at]!, values[at]!);
    if (count < 0) continue;
    size--;
    keys[at] = keys[size]!;
    values[at] = values[size]!;
  }
}

function allItemsOf(collection: Collection): Items {
  if (isListpack(collection)) return itemsInOrder(collection);
  const keys = new HeldTexts();
  const values: string[] = [];
  for (const at = collection.items.first(); at.isItem; at.next()) {
    keys.add(at.key, at.value.length);
    values.push(at.value);
  }
  return { keys: keys.texts, values };
}
