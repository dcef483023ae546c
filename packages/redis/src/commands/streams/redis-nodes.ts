import type { Tree } from '../../collections/tree.js';
import { unpackFields } from './entries.js';
import { type Id, PART_BYTES } from './ids.js';

/*
 * Redis keeps the entries of a stream in nodes of its radix tree, and a trim with `~` removes only
 * whole nodes. dle has no such nodes, so these functions compute where Redis would have them.
 */

/** The defaults of `stream-node-max-entries` and `stream-node-max-bytes`. */
const MAX_ENTRIES = 100;
const MAX_BYTES = 4_096;
/** The size of a node without its entries and without the field names of its first entry. */
const NODE_BYTES = 15;
/** The minimum overhead of an entry: its flags, the two parts of its id, and its length. */
const ENTRY_BYTES = 8;
/** The maximum overhead of an entry, which also includes the number of its fields. */
const MOST_ENTRY_BYTES = 26;
/** Pairs of bits and bytes: an integer below 2^bits takes that many bytes in a listpack. */
const INTEGER_BYTES = [
  [12, 3],
  [15, 4],
  [23, 5],
  [31, 6],
] as const;
const NINE = 57;
const INTEGER = /^(0|-?[1-9]\d{0,18})$/;

/** Whether `count` entries of the size of `packed` would fill a node. */
export function fillNode(count: number, packed: string): boolean {
  if (count >= MAX_ENTRIES) return true;
  // The first condition is a cheap check that avoids decoding the entry.
  return count * packed.length >= MAX_BYTES && count * leastBytes(packed) >= MAX_BYTES;
}

/** Whether the first node can end within `count` entries. It decodes none of them. */
export function mayFillFirstNode(entries: Tree, count: number): boolean {
  if (count >= MAX_ENTRIES) return true;
  let bytes = NODE_BYTES;
  const at = entries.first();
  // Redis begins a new node if the words of the next entry would fill the current one. An encoded
  // word takes at most twice its length.
  for (let rank = 0; rank <= count; rank++, at.next())
    bytes += MOST_ENTRY_BYTES + 2 * at.value.length;
  return bytes >= MAX_BYTES;
}

/**
 * Returns a lower bound for the rank at which the node of the entry at `rank` begins. The bound
 * holds whatever was trimmed or deleted before.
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

/**
 * Returns the number of entries in the leading whole nodes that have at most `limit` entries
 * together. `limit` must be below the length of the stream.
 */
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
    // An entry stores its own field names only if they differ from those of the node's first entry.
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

/** Returns the encoded size in a node of the words that `counts` selects by their index. */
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

/**
 * Returns the encoded size of one part of an id. A node stores it as the difference to its first
 * id.
 */
function distanceBytes(id: Id, firstId: Id, part: number): number {
  let distance = 0;
  for (let at = part; at < part + PART_BYTES; at++) {
    distance = distance * 256 + id.charCodeAt(at) - firstId.charCodeAt(at);
  }
  return integerBytes(distance);
}
