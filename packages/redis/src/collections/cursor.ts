import type { Page } from './page.js';

/** The work of visiting an item, without its bytes. See `Keyspace.spend`. */
const ITEM_WORK = 150;

/** What a cursor needs of its tree. */
export interface Branches {
  childOf(parent: Page, at: number, keeps: boolean): Page;
  spend(work: number): void;
  /** Called before a cursor goes on to the next leaf on a side. */
  leaving(cursor: Cursor, by: 1 | -1): void;
}

/**
 * A place in a tree: an item, or the end on either side. A change of the tree invalidates it.
 *
 *     for (const at = tree.seek(from); at.isItem; at.next()) use(at.key, at.value);
 */
export class Cursor {
  /** The path from the root to a leaf, and the slot in each of its pages. */
  readonly pages: Page[];
  readonly slots: number[];
  /** The number of leaves that the cursor has left behind. */
  leaves = 0;
  readonly #branches: Branches;

  constructor(branches: Branches, pages: Page[], slots: number[]) {
    this.pages = pages;
    this.slots = slots;
    this.#branches = branches;
  }

  get leaf(): Page {
    return this.pages[this.pages.length - 1]!;
  }

  get slot(): number {
    return this.slots[this.slots.length - 1]!;
  }

  /** False in front of the first item, and behind the last one. */
  get isItem(): boolean {
    const { slot } = this;
    return slot >= 0 && slot < this.leaf.length;
  }

  get key(): string {
    return this.leaf.keyAt(this.slot)!;
  }

  get value(): string {
    return this.leaf.valueAt(this.slot)!;
  }

  /** Whether an item with `key` is at this place. Unlike `key`, it decodes nothing. */
  hasKey(key: string): boolean {
    return this.leaf.hasKeyAt(this.slot, key);
  }

  /** The key of the leaf in its parent. The leaf must not be the root. */
  get leafKey(): string {
    return this.pages.at(-2)!.keyAt(this.slots.at(-2)!)!;
  }

  /** The least key that belongs into a later leaf. Undefined in the last one. */
  get nextLeafKey(): string | undefined {
    for (let depth = this.pages.length - 2; depth >= 0; depth--) {
      const key = this.pages[depth]!.keyAt(this.slots[depth]! + 1);
      if (key !== undefined) return key;
    }
    return undefined;
  }

  /** The number of items in front of this place. Only in a tree with ranks. */
  get rank(): number {
    let rank = 0;
    for (let depth = 0; depth < this.pages.length; depth++) {
      rank += this.pages[depth]!.countBefore(this.slots[depth]!);
    }
    return rank;
  }

  next(): this {
    return this.#move(1);
  }

  previous(): this {
    return this.#move(-1);
  }

  /**
   * Moves on to the place of `key`, and returns whether an item has it. The keys of the calls must
   * rise. Like a walk, that reads no page twice and keeps none.
   */
  advanceTo(key: string): boolean {
    const { pages, slots } = this;
    const last = pages.length - 1;
    this.#branches.spend(ITEM_WORK + key.length);
    const present = pages[last]!;
    // Trees with the same keys need no search.
    const next = slots[last]! + 1;
    slots[last] = present.hasKeyAt(next, key) ? next : present.slotOf(key);
    if (last > 0 && slots[last] === present.length) {
      this.#branches.leaving(this, 1);
      for (let depth = 0, hasMoved = false; depth < last; depth++) {
        const slot = pages[depth]!.slotOf(key);
        hasMoved ||= slot !== slots[depth];
        slots[depth] = slot;
        if (hasMoved) pages[depth + 1] = this.#branches.childOf(pages[depth]!, slot, false);
      }
      slots[last] = pages[last]!.slotOf(key);
    }
    return pages[last]!.hasKeyAt(slots[last]!, key);
  }

  /** Moves from behind the last item of a leaf to the first item of the next one. */
  settle(): this {
    if (this.slot === this.leaf.length) this.#enterLeaf(1);
    return this;
  }

  #move(by: 1 | -1): this {
    const last = this.slots.length - 1;
    const leaf = this.pages[last]!;
    const slot = this.slots[last]! + by;
    if (slot >= 0 && slot < leaf.length) {
      this.#branches.spend(ITEM_WORK + leaf.bytesAt(slot));
      this.slots[last] = slot;
    } else {
      this.slots[last] = by > 0 ? leaf.length : -1;
      this.#enterLeaf(by);
      if (this.isItem) this.#branches.spend(ITEM_WORK + this.leaf.bytesAt(this.slot));
    }
    return this;
  }

  /** Stays where it is if there is no further leaf on that side. */
  #enterLeaf(by: 1 | -1): void {
    const { pages, slots } = this;
    let depth = pages.length - 2;
    while (depth >= 0 && slots[depth] === (by > 0 ? pages[depth]!.length - 1 : 0)) depth--;
    if (depth < 0) return;
    this.#branches.leaving(this, by);
    slots[depth]! += by;
    for (; depth < pages.length - 1; depth++) {
      const child = this.#branches.childOf(pages[depth]!, slots[depth]!, false);
      pages[depth + 1] = child;
      slots[depth + 1] = by > 0 ? 0 : child.length - 1;
    }
  }
}
