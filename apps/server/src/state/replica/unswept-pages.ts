import { latin1 } from '@dle/common/internal';
import { Collection } from '@dle/redis';
import type { LogStore, Snapshot } from '@dle/storage';
import type { KeyCounts } from '../records/key-counts.js';
import {
  DROPPED,
  pageKey,
  pagesOfDropped,
  pagesOfEnded,
  stringsEndedBefore,
} from '../records/system-keys.js';
import { decodeSubtrees, idInAbandoned, isAbandonedKey } from '../redis-values/abandoned-pages.js';

/** The pages that `PageSweeper` has yet to delete. Keys are Latin-1 text. */
export interface UnsweptPages {
  /** For each deleted collection and string, the common beginning of the keys of its pages. */
  readonly prefixes: Set<string>;
  /** The numbers of the pages that trims have cut off, by the id of their collection. */
  readonly abandoned: Map<string, Set<number>>;
}

/** `counts` are those of the snapshot. They save a range scan where it would find nothing. */
export async function findUnsweptPages(
  store: LogStore,
  snapshot: Snapshot,
  counts: Pick<KeyCounts, 'dropped' | 'endedStrings'>,
): Promise<UnsweptPages> {
  const [prefixes, abandoned] = [new Set<string>(), new Map<string, Set<number>>()];
  const ended = { ...stringsEndedBefore(Number.MAX_SAFE_INTEGER), snapshot };
  for await (const key of counts.endedStrings > 0 ? store.keys(ended) : []) {
    prefixes.add(latin1(pagesOfEnded(key).gte));
  }
  const dropped = { ...DROPPED, snapshot };
  for await (const [key, value] of counts.dropped > 0 ? store.iterator(dropped) : []) {
    if (!isAbandonedKey(key)) {
      prefixes.add(latin1(pagesOfDropped(key).gte));
      continue;
    }
    const id = idInAbandoned(key);
    const numbers = abandoned.getOrInsert(latin1(id), new Set());
    const left = decodeSubtrees(value);
    while (left.length > 0) {
      const { number, height } = left.pop()!;
      numbers.add(number);
      if (height === 0) continue;
      const keys = [pageKey(id, number), pageKey(id, -number)];
      const [page, patch] = await store.getMany(keys, { snapshot });
      // The whole collection may have been deleted meanwhile.
      if (page !== undefined) left.push(...Collection.subtreesOf(page, height, patch));
    }
  }
  return { prefixes, abandoned };
}
