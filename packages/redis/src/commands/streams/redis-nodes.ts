import type { Tree } from '../../collections/tree.js';
import { unpackFields } from './entries.js';
import { type Id, PART_BYTES } from './ids.js';

/*
 * Redis keeps the entries of a stream in nodes, and a trim with `~` removes only whole ones. The
 * tree has no such nodes, so these functions work out where they would be.
 */

/** The defaults of `stream-node-max-entries` and `stream-node-max-bytes`. */
const MAX_ENTRIES = 100;
const MAX_BYTES = 4_096;
/** What a node takes without its entries and the fields of the first one. */
const NODE_BYTES = 15;
/** The flags of an entry, the two parts of its id and its length take at least so many bytes. */
const ENTRY_BYTES = 8;
/** With the number of its fields, they take at most so many. */
const MOST_ENTRY_BYTES = 26;
/** An integer below 2 to each of these powers takes so many bytes. */
const INTEGER_BYTES = [
  [12, 3],
  [15, 4],
  [23, 5],
  [31, 6],
] as const;
const NINE = 57;
const INTEGER = /^(0|-?[1-9]\d{0,18})$/;

/** Whether `count` entries like this one fill a node. */
export function fillNode(count: number, packed: string): boolean {
  if (count >= MAX_ENTRIES) return true;
  // The first test needs no decoding.
  return count * packed.length >= MAX_BYTES && count * leastBytes(packed) >= MAX_BYTES;
}

/** Whether the first node can end within `count` entries. It decodes none of them. */
export function mayFillFirstNode(entries: Tree, count: number): boolean {
  if (count >= MAX_ENTRIES) return true;
  let bytes = NODE_BYTES;
  const at = entries.first();
  // An entry does not fit if its words would fill the node. A word takes at most twice its bytes.
  for (let rank = 0; rank <= count; rank++, at.next())
    bytes += MOST_ENTRY_BYTES + 2 * at.value.length;
  return bytes >= MAX_BYTES;
}

/**
 * Returns the least rank at which the node of the entry at `rank` can begin, whatever was trimmed
 * or deleted before.
 */
export function nodeStartAtLeast(entries: Tree, rank: number): number {
  if (rank === entries.size) return rank;
  const at = entries.seekRank(rank);
  let bytes = NODE_BYTES + lengthOf(unpackFields(at.value));
  let start = rank;
  for (; start > 0 && rank - start < MAX_ENTRIES - 1 && bytes < MAX_BYTES; start--) {
    at.previous();
    bytes += leastBytes(at.value);
    if (bytes >= MAX_BYTES) break;
  }
  return start;
}

/** Returns the number of entries in the first nodes, up to `limit`, which is below the size. */
export function wholeNodes(entries: Tree, limit: number): number {
  const at = entries.seekRank(0);
  let [start, bytes, firstId] = [0, MAX_BYTES, at.key];
  let first: readonly string[] = [];
  for (let rank = 0; rank <= limit; rank++, at.next()) {
    const words = unpackFields(at.value);
    if (rank - start === MAX_ENTRIES || bytes + lengthOf(words) >= MAX_BYTES) {
      [start, firstId, first] = [rank, at.key, words];
      bytes = NODE_BYTES + bytesOf(words, isField);
    }
    // An entry has its own fields only if they differ from those of the first one.
    const isLike =
      words.length === first.length && words.every((word, at) => isValue(at) || word === first[at]);
    bytes += bytesOf(words, isValue) + (isLike ? 0 : 2 + bytesOf(words, isField));
    bytes += 4 + distanceBytes(at.key, firstId, 0) + distanceBytes(at.key, firstId, PART_BYTES);
  }
  return start;
}

const isField = (at: number): boolean => at % 2 === 0;
const isValue = (at: number): boolean => at % 2 === 1;

function leastBytes(packed: string): number {
  return ENTRY_BYTES + bytesOf(unpackFields(packed), isValue);
}

function lengthOf(words: readonly string[]): number {
  return words.reduce((sum, { length }) => sum + length, 0);
}

/** Returns what some of the words take in a node. */
function bytesOf(words: readonly string[], counts: (at: number) => boolean): number {
  return words.reduce((sum, word, at) => sum + (counts(at) ? wordBytes(word) : 0), 0);
}

function wordBytes(word: string): number {
  const { length } = word;
  if (word.charCodeAt(0) <= NINE && INTEGER.test(word)) return integerBytes(Number(word));
  return length + (length < 64 ? 2 : length < 126 ? 3 : 4);
}

function integerBytes(value: number): number {
  if (value >= 0 && value < 128) return 2;
  return INTEGER_BYTES.find(([bits]) => value >= -(2 ** bits) && value < 2 ** bits)?.[1] ?? 10;
}

/** A node has each part of an id as its distance from the first id. */
function distanceBytes(id: Id, firstId: Id, part: number): number {
  let distance = 0;
  for (let at = part; at < part + PART_BYTES; at++) {
    distance = distance * 256 + id.charCodeAt(at) - firstId.charCodeAt(at);
  }
  return integerBytes(distance);
}
