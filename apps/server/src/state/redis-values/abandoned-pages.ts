import type { Subtree } from '@dle/redis/internal';
import { DROPPED, droppedKey, ID_BYTES } from '../records/system-keys.js';

/*
 * The record that lists the pages which a large trim has cut off a collection. Its key is
 * `droppedKey` followed by the index of the entry. Its value lists the roots of the subtrees.
 */

const NUMBER_BYTES = 6;
const SUBTREE_BYTES = NUMBER_BYTES + 1;

export function abandonedKey(id: Uint8Array, index: number): Uint8Array {
  const place = Buffer.allocUnsafe(NUMBER_BYTES);
  place.writeUIntBE(index, 0, NUMBER_BYTES);
  return Buffer.concat([droppedKey(id), place]);
}

/** Whether `key` is from `abandonedKey`, and not the `droppedKey` of a deleted collection. */
export function isAbandonedKey(key: Uint8Array): boolean {
  return idInAbandoned(key).length === ID_BYTES;
}

/** Returns the id of the collection in a key from `abandonedKey`. */
export function idInAbandoned(key: Uint8Array): Uint8Array {
  return key.subarray(DROPPED.gte.length, -NUMBER_BYTES);
}

export function encodeSubtrees(subtrees: readonly Subtree[]): Uint8Array {
  const value = Buffer.allocUnsafe(subtrees.length * SUBTREE_BYTES);
  for (const [at, { number, height }] of subtrees.entries()) {
    value.writeUIntBE(number, at * SUBTREE_BYTES, NUMBER_BYTES);
    value[at * SUBTREE_BYTES + NUMBER_BYTES] = height;
  }
  return value;
}

export function decodeSubtrees(value: Uint8Array): Subtree[] {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  return Array.from({ length: value.length / SUBTREE_BYTES }, (_, at) => ({
    number: bytes.readUIntBE(at * SUBTREE_BYTES, NUMBER_BYTES),
    height: bytes[at * SUBTREE_BYTES + NUMBER_BYTES]!,
  }));
}
