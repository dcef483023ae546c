import type { Collection } from '../../collections/collection.js';
import type { Cursor } from '../../collections/cursor.js';
import type { Source } from '../../collections/merge.js';
import type { Tree } from '../../collections/tree.js';
import { HeldTexts, orderOfTexts } from '../ordering.js';
import { keyOfMember, memberOf } from '../sets/member-keys.js';
import { scoreIn } from './members.js';

/* The inputs of unions, intersections and differences: sorted sets, and sets with all scores 1. */

/** Members in the order of their bytes. */
export interface ScoredSource extends Source {
  readonly score: number;
}

export function membersOf(set: Collection): ScoredSource {
  if (set.type === 'zset') return new TreeMembers(set.index.first(), true);
  return hasPlainKeys(set.items)
    ? new TreeMembers(set.items.first(), false)
    : new Sorted(set.items);
}

/**
 * Returns a function that looks up the score of a member. It must be called with members in
 * ascending order.
 */
export function lookupIn(set: Collection): (member: string) => number | undefined {
  if (set.type === 'zset') {
    const at = set.index.first();
    return (member) => (at.advanceTo(member) ? scoreIn(at.value) : undefined);
  }
  return (member) => (set.items.get(keyOfMember(member)) === undefined ? undefined : 1);
}

/** Whether each key in the tree of a set equals its member. Encoded keys begin with the byte 0. */
function hasPlainKeys(items: Tree): boolean {
  const at = items.seek('\0');
  return !at.isItem || at.key.charCodeAt(0) !== 0;
}

class TreeMembers implements ScoredSource {
  readonly #at: Cursor;
  readonly #hasScores: boolean;

  constructor(at: Cursor, hasScores: boolean) {
    this.#at = at;
    this.#hasScores = hasScores;
  }

  get isItem(): boolean {
    return this.#at.isItem;
  }

  get key(): string {
    return this.#at.key;
  }

  get score(): number {
    return this.#hasScores ? scoreIn(this.#at.value) : 1;
  }

  next(): void {
    this.#at.next();
  }
}

/**
 * The members of a set that has integers, sorted in memory, because its tree is not in the order of
 * their bytes.
 */
class Sorted implements ScoredSource {
  readonly score = 1;
  readonly #members: readonly string[];
  readonly #order: Uint32Array;
  #at = 0;

  constructor(items: Tree) {
    const members = new HeldTexts();
    for (const at = items.first(); at.isItem; at.next()) members.add(memberOf(at.key));
    this.#members = members.texts;
    this.#order = orderOfTexts(members.texts, items);
  }

  get isItem(): boolean {
    return this.#at < this.#order.length;
  }

  get key(): string {
    return this.#members[this.#order[this.#at]!]!;
  }

  next(): void {
    this.#at++;
  }
}
