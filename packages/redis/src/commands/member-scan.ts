import type { Command } from '../backend.js';
import type { Collection, CollectionType } from '../collections/collection.js';
import type { Cursor } from '../collections/cursor.js';
import type { Page } from '../collections/page.js';
import type { Tree } from '../collections/tree.js';
import type { Keyspace } from '../keyspace.js';
import { BAD_SYNTAX } from '../protocol/errors.js';
import type { Receiver, Replied } from '../protocol/receiver.js';
import { findCollection } from './access.js';
import { visitInOrder } from './compact.js';
import {
  cursorAtHash,
  cursorAtLeaf,
  HASHES,
  hashOf,
  MAX_RESTARTS,
  type Position,
  positionIn,
} from './member-cursors.js';
import { giveScanned, matches, scanOptionsIn } from './scan-options.js';
import type { GiveItem } from './slices.js';

/*
 * `HSCAN`, `SSCAN` and `ZSCAN` return the members in the order of the tree, in whole leaves. A
 * cursor is too small for a member, so it has the number of the next leaf and a hash of that leaf's
 * key. If the leaf is gone, because it was emptied or the collection was replaced, the scan starts
 * over with larger replies.
 *
 * If the collection is replaced again and again, such a scan would never end. So after
 * `MAX_RESTARTS`, the scan goes by the hashes of the members, which do not depend on the tree. That
 * takes only a few calls, but each of them reads the whole collection.
 */

/** A reply ends after the leaf with which it exceeds this size, whatever the `COUNT`. */
const MAX_BYTES = 1024 * 1024;
/** Each restart multiplies the count by this, up to a limit that a script can still `unpack`. */
const GROWTH = 4;
const MAX_GROWN_COUNT = 1_000;
/**
 * The maximum number of calls of a scan by hash, and the approximate maximum size of each reply.
 */
const HASH_CALLS = 32;
const HASH_REPLY_BYTES = 8 * 1024 * 1024;

type Visit = (leaf: Page, slot: number) => void;

/** The parts of a scan that depend on the type of the collection. */
export interface Scanned {
  readonly type: CollectionType;
  /**
   * Whether Redis would use a compact encoding for the collection. Redis then returns all items in
   * one reply and in order, and programs rely on that. They come from the first tree.
   */
  readonly isSmall: (collection: Collection) => boolean;
  /** Returns the function that writes a member, and its value or score. */
  readonly giverOf: (collection: Collection, isSmall: boolean) => GiveItem;
  /** Extracts the member from the key of an item. Default: the key itself. */
  readonly memberOf?: (key: string, isSmall: boolean) => string;
}

export function scanMembers(
  words: Command,
  keyspace: Keyspace,
  to: Receiver,
  scanned: Scanned,
): Replied {
  const position = positionIn(words[2]!);
  const collection = findCollection(keyspace, words[1]!, scanned.type);
  if (collection === undefined) return giveScanned(to, '0', to.newList());
  const { pattern, limit, type } = scanOptionsIn(words, 3);
  if (type !== undefined) throw BAD_SYNTAX;
  const isSmall = scanned.isSmall(collection);
  const give = scanned.giverOf(collection, isSmall);
  const list = to.newList();
  const visit: Visit = (leaf, slot) => {
    if (pattern !== undefined) {
      const key = leaf.keyAt(slot)!;
      const member = scanned.memberOf?.(key, isSmall) ?? key;
      if (!matches(pattern, Buffer.from(member, 'latin1'), keyspace)) return;
    }
    give(list, leaf, slot);
  };
  if (isSmall) visitInOrder(collection, visit);
  const cursor = isSmall ? 0 : scanFrom(collection, position, limit, visit);
  return giveScanned(to, `${cursor}`, list);
}

/**
 * Visits the next items, and returns the next cursor. A sorted set is scanned through its index,
 * which is ordered by member.
 */
function scanFrom(collection: Collection, position: Position, count: number, visit: Visit): number {
  const tree = collection.type === 'zset' ? collection.index : collection.items;
  if (position === undefined) return scanLeaves(tree.first(), 0, count, visit);
  if (typeof position !== 'number') {
    const { leaf, isKey, restarts } = position;
    const at = tree.resume(leaf, isKey);
    if (at !== undefined) return scanLeaves(at, restarts, count, visit);
    // A collection that is too large for a scan by hash keeps scanning by leaves. No single step
    // can write that much, so it cannot be replaced again and again.
    if (restarts < MAX_RESTARTS || collection.bytes > HASH_CALLS * HASH_REPLY_BYTES) {
      return scanLeaves(tree.first(), Math.min(restarts + 1, MAX_RESTARTS), count, visit);
    }
  }
  const wanted = Math.max(Math.max(count, MAX_GROWN_COUNT) / tree.size, 1 / HASH_CALLS);
  const share = Math.min(wanted, HASH_REPLY_BYTES / (collection.bytes + 1));
  return scanHashes(tree, typeof position === 'number' ? position : 0, share, visit);
}

function scanLeaves(at: Cursor, restarts: number, count: number, visit: Visit): number {
  let left = Math.max(count, Math.min(count * GROWTH ** restarts, MAX_GROWN_COUNT));
  let before: Page | undefined;
  for (let bytes = 0; at.isItem; at.next(), left--) {
    const { leaf, slot } = at;
    if (slot === 0 && (left <= 0 || bytes > MAX_BYTES)) {
      // The scan may stop only where the leaf's key separates the returned members from the rest.
      // The first leaf of a parent can have members below its key.
      const { key, leafKey } = at;
      const last = before?.keyAt(before.length - 1) ?? '';
      if (last < leafKey && leafKey <= key) return cursorAtLeaf(leaf.number, leafKey, restarts);
    }
    bytes += leaf.bytesAt(slot);
    before = leaf;
    visit(leaf, slot);
  }
  return 0;
}

function scanHashes(tree: Tree, from: number, share: number, visit: Visit): number {
  const to = from + Math.ceil(share * HASHES);
  for (const at = tree.first(); at.isItem; at.next()) {
    const hash = hashOf(at.key);
    if (hash >= from && hash < to) visit(at.leaf, at.slot);
  }
  return to < HASHES ? cursorAtHash(to) : 0;
}
