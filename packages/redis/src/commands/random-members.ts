import { DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Tree } from '../collections/tree.js';
import type { Keyspace } from '../keyspace.js';
import { MAX_REPLY_BYTES } from '../protocol/replies.js';
import { random } from './access.js';
import { integerIn, refusal } from './arguments.js';

/** A pick costs about as much as reading so many items in order. */
const PICK_COST = 32;
/** The work of choosing an item that was read already. See `Keyspace.spend`. */
const CHOICE_WORK = 150;
/** More members do not fit into a reply: an empty one takes six bytes. */
const MAX_PICKS = MAX_REPLY_BYTES / 6;
const MIN_INT64 = '-9223372036854775808';
const NO_MAGNITUDE = refusal(
  'value is out of range, value must between -9223372036854775807 and 9223372036854775807',
);

type Visit = (key: string, value: string) => void;

/** Reads the count of `SRANDMEMBER` and its like. @throws Refusal */
export function randomCountIn(word: Uint8Array): number {
  const count = integerIn(word);
  if (count === Number(MIN_INT64) && latin1(word) === MIN_INT64) throw NO_MAGNITUDE;
  return count;
}

/**
 * Visits `count` different items, or all if there are no more. With a negative count, it visits
 * exactly so many, and may choose an item again. The tree must not change meanwhile.
 *
 * @throws DleError `DLE_LIMIT`
 */
export function visitRandom(tree: Tree, count: number, keyspace: Keyspace, visit: Visit): void {
  if (-count > MAX_PICKS) {
    throw new DleError('DLE_LIMIT', `a reply can have at most ${MAX_PICKS} random members`);
  }
  const next = (): number => random(keyspace);
  if (Math.abs(count) * PICK_COST >= tree.size) {
    visitAmongAll(tree, count, next, visit);
    return;
  }
  const seen = new Set<string>();
  for (let left = Math.abs(count); left > 0; ) {
    const { key, value } = tree.pick(next);
    if (seen.has(key)) continue;
    if (count > 0) seen.add(key);
    visit(key, value);
    left--;
  }
}

function visitAmongAll(tree: Tree, count: number, next: () => number, visit: Visit): void {
  const items: [key: string, value: string][] = [];
  for (const at = tree.first(); at.isItem; at.next()) items.push([at.key, at.value]);
  if (count >= items.length) {
    for (const item of items) visit(...item);
    return;
  }
  for (let left = Math.abs(count); left > 0; left--) {
    const at = Math.floor(next() * items.length);
    const [key, value] = items[at]!;
    tree.spend(CHOICE_WORK + key.length + value.length);
    visit(key, value);
    if (count < 0) continue;
    items[at] = items.at(-1)!;
    items.pop();
  }
}
