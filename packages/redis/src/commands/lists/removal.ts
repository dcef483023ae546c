import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { newCollection, save, saveRest } from '../access.js';
import type { RankRange } from '../arguments.js';

/** Freeing so many pages in the step itself is cheap. */
const FEW_PAGES = 64;
/** Copying an element costs about so many times as much as removing one. */
const COPY_COST = 8;

/**
 * Removes the ranges, which are in order and do not overlap, and saves the list. If little of a
 * large list stays, that is copied into a new one, and the store frees the old one later.
 */
export function removeRanges(
  keyspace: Keyspace,
  key: Uint8Array,
  list: Collection,
  ranges: readonly RankRange[],
  event: string,
): void {
  const removed = ranges.reduce((sum, { count }) => sum + count, 0);
  if (list.pageCount <= FEW_PAGES || (list.items.size - removed) * COPY_COST > removed) {
    for (const { first, count } of ranges.toReversed()) list.items.removeAt(first, count);
    save(keyspace, key, list, event);
    return;
  }
  const rest = newCollection(keyspace, 'list');
  let rank = 0;
  for (const { first, count } of [...ranges, { first: list.items.size, count: 0 }]) {
    for (const at = list.items.seekRank(rank); rank < first; rank++, at.next()) {
      rest.items.insertAt(rest.items.size, at.value);
    }
    rank += count;
  }
  saveRest(keyspace, key, rest, event);
}
