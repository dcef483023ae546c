import type { Collection } from '../../collections/collection.js';
import type { Cursor } from '../../collections/cursor.js';
import type { Keyspace } from '../../keyspace.js';
import { newCollection, save } from '../access.js';
import { fitsListpack, LISTPACK_MEMBERS } from '../compact.js';
import {
  HeldTexts,
  orderOfNumbers,
  orderOfTexts,
  sortByText,
  updateAll,
  visitTies,
} from '../ordering.js';

/*
 * How a sorted set uses its two trees. A key of `items` is called an entry: the encoded score,
 * followed by the member. `index` maps each member to its encoded score. Encoded scores sort like
 * the numbers.
 */

export const SCORE_BYTES = 8;

/**
 * The ranks from `start` to `end`, exclusive. The span is empty if `end` is not greater than
 * `start`.
 */
export interface Span {
  readonly start: number;
  readonly end: number;
}

const bytes = new Uint8Array(SCORE_BYTES);
const view = new DataView(bytes.buffer);

/** Encodes a score as eight bytes that sort like the number. -0 is encoded as 0. */
export function encodeScore(score: number): string {
  view.setFloat64(0, score + 0);
  // All bits of a negative number are inverted, and the sign bit of any other number is set.
  const flip = score < 0 ? 255 : 0;
  return String.fromCharCode(
    bytes[0]! ^ (flip | 128),
    bytes[1]! ^ flip,
    bytes[2]! ^ flip,
    bytes[3]! ^ flip,
    bytes[4]! ^ flip,
    bytes[5]! ^ flip,
    bytes[6]! ^ flip,
    bytes[7]! ^ flip,
  );
}

/** Returns the least key that is greater than all entries with this score. */
export function keyBehindScore(score: number): string {
  const encoded = encodeScore(score);
  let last = SCORE_BYTES - 1;
  while (encoded.charCodeAt(last) === 255) last--;
  return encoded.slice(0, last) + String.fromCharCode(encoded.charCodeAt(last) + 1);
}

/** Returns the score of an entry, or of a value of the index. */
export function scoreIn(entry: string): number {
  const flip = entry.charCodeAt(0) < 128 ? 255 : 0;
  bytes[0] = entry.charCodeAt(0) ^ (flip | 128);
  for (let at = 1; at < SCORE_BYTES; at++) bytes[at] = entry.charCodeAt(at) ^ flip;
  return view.getFloat64(0);
}

/** Does the same as `scoreIn` for a score that is encoded at `start`. */
export function scoreAt(memory: Uint8Array, start: number): number {
  const flip = memory[start]! < 128 ? 255 : 0;
  bytes[0] = memory[start]! ^ (flip | 128);
  for (let at = 1; at < SCORE_BYTES; at++) bytes[at] = memory[start + at]! ^ flip;
  return view.getFloat64(0);
}

export function memberIn(entry: string): string {
  return entry.slice(SCORE_BYTES);
}

export function scoreOf(set: Collection | undefined, member: string): number | undefined {
  const encoded = set?.index.get(member);
  return encoded === undefined ? undefined : scoreIn(encoded);
}

/** Whether Redis would keep the set in a listpack. */
export function isSmallSortedSet(set: Collection): boolean {
  return fitsListpack(set.index, LISTPACK_MEMBERS);
}

/** Adds a member, or changes its score. `at` is where the member belongs in the index. */
export function putMember(set: Collection, at: Cursor, member: string, score: number): void {
  const encoded = encodeScore(score);
  const old = at.hasKey(member) ? at.value : undefined;
  if (old === undefined) set.index.insert(at, member, encoded);
  else {
    set.index.replace(at, encoded);
    set.items.delete(old + member);
  }
  set.items.set(encoded + member, '');
}

/**
 * Adds, changes or removes many members. `change` gets an index into `members` and the old score,
 * and returns the new score, or undefined if the member is to be absent. Returns the number of
 * changes.
 */
export function changeMembers(
  { items, index }: Collection,
  members: readonly string[],
  change: (position: number, old: number | undefined) => number | undefined,
): number {
  const entries: string[] = [];
  const values: (string | undefined)[] = [];
  let changes = 0;
  updateAll(index, members, (at, old) => {
    const score = change(at, old === undefined ? undefined : scoreIn(old));
    const encoded = score === undefined ? undefined : encodeScore(score);
    if (encoded === old) return old;
    changes++;
    if (old !== undefined) values[entries.push(old + members[at]!) - 1] = undefined;
    if (encoded !== undefined) values[entries.push(encoded + members[at]!) - 1] = '';
    return encoded;
  });
  updateAll(items, entries, (at) => values[at]);
  return changes;
}

/** Removes a member. Returns whether the set had it. */
export function removeMember(set: Collection, member: string): boolean {
  const old = set.index.delete(member);
  if (old !== undefined) set.items.delete(old + member);
  return old !== undefined;
}

/** Calls `visit` with the entries of a span. `visit` must not change the set. */
export function visitSpan(
  set: Collection,
  { start, end }: Span,
  isReversed: boolean,
  visit: (entry: string) => void,
): void {
  if (end <= start) return;
  const at = set.items.seekRank(isReversed ? end - 1 : start);
  visit(at.key);
  for (let left = end - start - 1; left > 0; left--) {
    visit((isReversed ? at.previous() : at.next()).key);
  }
}

/** Fills the empty index of a set from its entries. */
export function buildIndex({ items, index }: Collection): void {
  const members = new HeldTexts();
  const scores: number[] = [];
  for (const at = items.first(); at.isItem; at.next()) {
    members.add(memberIn(at.key));
    scores.push(scoreIn(at.key));
  }
  const { texts } = members;
  index.build((builder) => {
    for (const at of orderOfTexts(texts, index)) builder.add(texts[at]!, encodeScore(scores[at]!));
  });
}

/** Fills an empty set. The members can have any order, but must be distinct. */
export function buildSortedSet(
  { items, index }: Collection,
  members: readonly string[],
  scores: readonly number[],
  order: Uint32Array = orderOfTexts(members, index),
): void {
  index.build((builder) => {
    for (const at of order) builder.add(members[at]!, encodeScore(scores[at]!));
  });
  const ranks = orderOfNumbers(scores, items);
  visitTies(ranks, scores, (from, to) => sortByText(ranks.subarray(from, to), members, items));
  items.build((builder) => {
    for (const at of ranks) builder.add(encodeScore(scores[at]!) + members[at]!, '');
  });
}

/** Replaces the key with a new set, or deletes it if the set is empty. Returns the size. */
export function storeResult(
  keyspace: Keyspace,
  key: Uint8Array,
  event: string,
  fill: (result: Collection) => void,
): number {
  const result = newCollection(keyspace, 'zset');
  fill(result);
  const { size } = result.items;
  save(keyspace, key, result, size > 0 ? event : undefined);
  return size;
}
