import type { Collection } from './collection.js';
import { compareKeys } from './page.js';
import type { Tree } from './tree.js';

const SCORE_BYTES = 8;

/** Whether a collection has all its pages, and they fit together. */
export function isWhole({ items, index }: Collection): boolean {
  return [items, index].every((tree: Tree | undefined) => tree?.salvage(() => {}) !== false);
}

/** Adds all that can be read of `damaged` to `empty`, a new collection of the same type. */
export function copyReadable(damaged: Collection, empty: Collection): void {
  empty.facts = damaged.facts;
  if (damaged.type === 'list') {
    empty.items.build((to) => void damaged.items.salvage((key, value) => to.add(key, value)));
    return;
  }
  if (damaged.type !== 'zset') {
    fill(empty.items, itemsOf(damaged.items));
    if (damaged.type === 'stream') fill(empty.index, itemsOf(damaged.index));
    return;
  }
  // Each tree of a sorted set has all members with their scores.
  const scores = itemsOf(damaged.index);
  damaged.items.salvage((key) => {
    scores.getOrInsert(key.slice(SCORE_BYTES), key.slice(0, SCORE_BYTES));
  });
  fill(empty.index, scores);
  fill(empty.items, new Map(Array.from(scores, ([member, score]) => [score + member, ''])));
}

function itemsOf(tree: Tree): Map<string, string> {
  const items = new Map<string, string>();
  tree.salvage((key, value) => void items.set(key, value));
  return items;
}

function fill(tree: Tree, items: ReadonlyMap<string, string>): void {
  tree.build((to) => {
    for (const key of [...items.keys()].sort(compareKeys)) to.add(key, items.get(key)!);
  });
}
