import { endOfNumber, endOfString } from '../../collections/encoding.js';
import type { Page } from '../../collections/page.js';
import type { Tree } from '../../collections/tree.js';
import { ID_BYTES, PART_BYTES } from './ids.js';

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
/** The minimum overhead of an entry in a leaf: its id, and two lengths. */
const ITEM_BYTES = ID_BYTES + 2;
const MINUS = 45;
const ZERO = 48;
/** A listpack stores a word of up to this many digits as an integer. */
const MAX_DIGITS = 19;

/** The sizes of the words of an entry. One object serves a whole walk. */
class Sizes {
  /** The length of all words. */
  length = 0;
  /** What the field names and the values take in a node. */
  fields = 0;
  values = 0;

  ofItem(leaf: Page, slot: number): this {
    return this.of(leaf.memory, leaf.valueStart(slot), leaf.valueEnd(slot));
  }

  of(bytes: Uint8Array, start: number, end: number): this {
    this.length = this.fields = this.values = 0;
    for (let at = start, isField = true; at < end; isField = !isField) {
      const from = endOfNumber(bytes, at);
      at = endOfString(bytes, at);
      const size = wordBytes(bytes, from, at);
      this.length += at - from;
      if (isField) this.fields += size;
      else this.values += size;
    }
    return this;
  }
}

/** Whether `count` entries of the size of `packed` would fill a node. */
export function fillNode(count: number, packed: string): boolean {
  if (count >= MAX_ENTRIES) return true;
  if (count * packed.length < MAX_BYTES) return false;
  const { values } = new Sizes().of(Buffer.from(packed, 'latin1'), 0, packed.length);
  return count * (ENTRY_BYTES + values) >= MAX_BYTES;
}

/** Whether the first node can end within `count` entries. It needs only the sizes of their leaves. */
export function mayFillFirstNode(entries: Tree, count: number): boolean {
  if (count >= MAX_ENTRIES) return true;
  let bytes = NODE_BYTES;
  // Redis begins a new node if the words of the next entry would fill the current one. An encoded
  // word takes at most twice its length.
  for (let rank = 0; rank <= count;) {
    // Unlike a walk, a search keeps the leaf, for `wholeNodes` and for the next command.
    const { leaf } = entries.seekRank(rank);
    const items = Math.min(leaf.length, count + 1 - rank);
    bytes += items * MOST_ENTRY_BYTES + 2 * (leaf.valueEnd(items - 1) - items * ITEM_BYTES);
    rank += items;
  }
  return bytes >= MAX_BYTES;
}

/**
 * Returns a lower bound for the rank at which the node of the entry at `rank` begins. The bound
 * holds whatever was trimmed or deleted before.
 */
export function nodeStartAtLeast(entries: Tree, rank: number): number {
  if (rank === entries.size) return rank;
  const at = entries.seekRank(rank);
  const sizes = new Sizes();
  let bytes = NODE_BYTES + sizes.ofItem(at.leaf, at.slot).length;
  let start = rank;
  for (; start > 0 && rank - start < MAX_ENTRIES - 1 && bytes < MAX_BYTES; start--) {
    at.previous();
    bytes += ENTRY_BYTES + sizes.ofItem(at.leaf, at.slot).values;
    if (bytes >= MAX_BYTES) break;
  }
  return start;
}

/**
 * Returns the number of entries in the leading whole nodes that have at most `limit` entries
 * together. `limit` must be below the length of the stream.
 */
export function wholeNodes(entries: Tree, limit: number): number {
  const at = entries.first();
  const sizes = new Sizes();
  let start = 0;
  let bytes = MAX_BYTES;
  let { leaf: firstLeaf, slot: firstSlot } = at;
  for (let rank = 0; ; rank++, at.next()) {
    const { leaf, slot } = at;
    const { length, fields, values } = sizes.ofItem(leaf, slot);
    if (rank - start === MAX_ENTRIES || bytes + length >= MAX_BYTES) {
      start = rank;
      firstLeaf = leaf;
      firstSlot = slot;
      bytes = NODE_BYTES + fields;
    }
    if (rank === limit) return start;
    // An entry stores its own field names only if they differ from those of the node's first entry.
    if (!haveSameFields(leaf, slot, firstLeaf, firstSlot)) bytes += 2 + fields;
    bytes += 4 + values + idBytes(leaf, slot, firstLeaf, firstSlot);
  }
}

function haveSameFields(leaf: Page, slot: number, other: Page, otherSlot: number): boolean {
  const bytes = leaf.memory;
  const otherBytes = other.memory;
  const end = leaf.valueEnd(slot);
  const otherEnd = other.valueEnd(otherSlot);
  let at = leaf.valueStart(slot);
  let otherAt = other.valueStart(otherSlot);
  while (at < end && otherAt < otherEnd) {
    const value = endOfString(bytes, at);
    while (at < value) if (bytes[at++] !== otherBytes[otherAt++]) return false;
    at = endOfString(bytes, at);
    otherAt = endOfString(otherBytes, otherAt);
  }
  return at === end && otherAt === otherEnd;
}

/** Returns the size of an id in a node, which stores each part as the difference to its first id. */
function idBytes(leaf: Page, slot: number, first: Page, firstSlot: number): number {
  const bytes = leaf.memory;
  const firstBytes = first.memory;
  let at = leaf.keyStart(slot);
  let firstAt = first.keyStart(firstSlot);
  let time = 0;
  let sequence = 0;
  for (const end = at + PART_BYTES; at < end; at++, firstAt++) {
    time = time * 256 + bytes[at]! - firstBytes[firstAt]!;
    sequence = sequence * 256 + bytes[at + PART_BYTES]! - firstBytes[firstAt + PART_BYTES]!;
  }
  return integerBytes(time) + integerBytes(sequence);
}

function wordBytes(bytes: Uint8Array, start: number, end: number): number {
  const length = end - start;
  const asText = length + (length < 64 ? 2 : length < 126 ? 3 : 4);
  const first = length > 0 && bytes[start] === MINUS ? start + 1 : start;
  if (first === end || end - first > MAX_DIGITS) return asText;
  if (length > 1 && bytes[first] === ZERO) return asText;
  let value = 0;
  for (let at = first; at < end; at++) {
    const digit = bytes[at]! - ZERO;
    if (digit < 0 || digit > 9) return asText;
    value = value * 10 + digit;
  }
  return integerBytes(first > start ? -value : value);
}

function integerBytes(value: number): number {
  if (value >= 0 && value < 128) return 2;
  const size = value < 0 ? -1 - value : value;
  if (size < 2 ** 15) return size < 2 ** 12 ? 3 : 4;
  return size < 2 ** 23 ? 5 : size < 2 ** 31 ? 6 : 10;
}
