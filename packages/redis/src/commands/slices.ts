import type { Command } from '../backend.js';
import type { Cursor } from '../collections/cursor.js';
import type { Page } from '../collections/page.js';
import type { Keyspace } from '../keyspace.js';
import { REPLIED, type Receiver, type Replied } from '../protocol/receiver.js';
import { thresholds } from '../thresholds.js';
import { type KeyCommand, type KeyPositions, read } from './command.js';

/*
 * Helpers for reads whose replies can have any size. Such a read writes its reply item by item, and
 * can pause in between.
 */

/** Writes a reply while it is iterated, and yields wherever the caller may pause. */
export type Slices = Iterable<unknown>;
/** Writes an item of a tree to a receiver, straight from the bytes of its leaf. */
export type GiveItem = (to: Receiver, leaf: Page, slot: number) => Replied;

export const giveKey: GiveItem = (to, leaf, slot) =>
  to.part(leaf.memory, leaf.keyStart(slot), leaf.keyEnd(slot));

export const giveValue: GiveItem = (to, leaf, slot) =>
  to.part(leaf.memory, leaf.valueStart(slot), leaf.valueEnd(slot));

/** The slices of a command that has already written its whole reply. */
export const NO_SLICES: Slices = [];

/**
 * Defines a read command whose reply comes in slices. `slices` may throw a `Refusal` only before it
 * writes its first item.
 */
export function sliced(
  name: string,
  arity: number,
  keys: KeyPositions,
  slices: (words: Command, keyspace: Keyspace, to: Receiver) => Slices,
): KeyCommand {
  const run: KeyCommand['run'] = (words, keyspace, to) => giveAtOnce(slices(words, keyspace, to));
  return { ...read(name, arity, keys, run), slices };
}

export function giveAtOnce(slices: Slices): Replied {
  if (slices !== NO_SLICES) for (const _ of slices);
  return REPLIED;
}

/** Writes `count` items, starting at the cursor. That many items must exist. */
export function* itemSlices(
  to: Receiver,
  at: Cursor,
  count: number,
  isReversed: boolean,
  give: GiveItem,
): Slices {
  for (let left = count; left > 0; left--) {
    give(to, at.leaf, at.slot);
    if (left === 1) break;
    if (isReversed) at.previous();
    else at.next();
    if (to.isSliceFull()) yield;
  }
}

/**
 * Writes an array or a set whose length is known only after a search. A large result is not kept in
 * memory, so `search` then runs twice. `search` yields undefined for each item that it skips.
 */
export function* foundSlices<T>(
  to: Receiver,
  kind: 'array' | 'set',
  search: () => Iterable<T | undefined>,
  give: (to: Receiver, found: T) => Replied,
): Slices {
  const kept = to.newList();
  let count = 0;
  let seen = 0;
  for (const found of search()) {
    if (++seen % thresholds.sliceItems === 0) yield;
    if (found === undefined) continue;
    count++;
    if (kept.length <= thresholds.keptSearchBytes) give(kept, found);
  }
  to[kind](count);
  if (kept.count === count) {
    to.items(kept);
    return;
  }
  for (const found of search()) {
    if (found !== undefined) give(to, found);
    if (++seen % thresholds.sliceItems === 0 || to.isSliceFull()) yield;
  }
}
