import { DleError, MAX_VALUE_BYTES } from '@dle/common';
import { Cursor } from './cursor.js';
import type { Reader, Writer } from './encoding.js';
import { itemBytes, Page } from './page.js';
import type { Pages } from './pages.js';

/** The key and the value of an item together. Its page must be the value of a record. */
const MAX_ITEM_BYTES: number = MAX_VALUE_BYTES - 1024;
/** The work of finding a place, without reading pages. See `Keyspace.spend`. */
const SEEK_WORK = 400;
/** The usual and the highest number of attempts to pick an item of a tree without ranks. */
const PICKS = 3;
const MAX_PICKS = 64;

/** Whether a change is in the first leaf (-1), the last one (1), or between them. */
type Side = -1 | 0 | 1;

/**
 * A B+tree whose pages are records. It needs only lookups of single records, so deleted members
 * cost nothing later. The root is in the head of the collection: a small tree has no pages. Empty
 * pages are freed, and pages are never merged.
 *
 * Keys and values have one character for each byte. A tree is ordered either by key, or by rank
 * alone with empty keys. The methods with ranks need a tree that counts its items.
 */
export class Tree {
  size = 0;
  readonly #pages: Pages;
  readonly #hasRanks: boolean;
  #root = new Page(true);
  /**
   * The counts of pages at the two ends, by page. They are in the head and overrule the counts in
   * the parents, so that a push or a pop writes one leaf at any size.
   */
  #edgeCounts: Map<number, number> | undefined;

  constructor(pages: Pages, hasRanks: boolean, reader?: Reader) {
    this.#pages = pages;
    this.#hasRanks = hasRanks;
    if (reader === undefined) return;
    this.size = reader.number();
    for (let left = reader.number(); left > 0; left--) {
      this.#edgeCounts ??= new Map();
      this.#edgeCounts.set(reader.number(), reader.number());
    }
    this.#root = Page.read(reader);
  }

  write(writer: Writer): void {
    writer.number(this.size);
    writer.number(this.#edgeCounts?.size ?? 0);
    for (const [number, count] of this.#edgeCounts ?? []) {
      writer.number(number);
      writer.number(count);
    }
    this.#root.write(writer);
  }

  get(key: string): string | undefined {
    this.spend(SEEK_WORK + key.length);
    let page = this.#root;
    while (!page.isLeaf) page = this.childOf(page, page.slotOf(key));
    const at = page.slotOf(key);
    if (page.keys[at] !== key) return undefined;
    this.spend(page.values[at]!.length);
    return page.values[at];
  }

  /** Returns the first item whose key is not less than `key`. */
  seek(key: string): Cursor {
    return this.#descend((page) => page.slotOf(key)).settle();
  }

  first(): Cursor {
    return this.#descend(() => 0);
  }

  last(): Cursor {
    return this.#descend((page) => page.length - 1);
  }

  /** Returns the item with `rank` items in front of it. `rank` is from 0 to `size`. */
  seekRank(rank: number): Cursor {
    let rest = rank;
    return this.#descend((page) => {
      if (page.isLeaf) return rest;
      let at = 0;
      while (at < page.length - 1 && rest >= page.counts[at]!) rest -= page.counts[at++]!;
      return at;
    });
  }

  /** Returns the number of items whose keys are less than `key`. */
  rankOf(key: string): number {
    return this.#descend((page) => page.slotOf(key)).rank;
  }

  /**
   * Returns a random item. `random` returns a number from 0 to below 1.
   *
   * Without ranks, a random path favours the items below small pages. So a path is rejected in
   * proportion to its chance, which leaves all but the least likely items with the same chance.
   */
  pick(random: () => number): Cursor {
    if (this.#hasRanks) return this.seekRank(Math.floor(random() * this.size));
    for (let attempt = 1; ; attempt++) {
      const at = this.#descend((page) => Math.floor(random() * page.length));
      if (at.pages.length === 1 || attempt === MAX_PICKS) return at;
      const odds = at.pages.reduce((product, { length }) => product * length, 1);
      if (random() * PICKS * this.size < odds) return at;
    }
  }

  /**
   * Continues a scan at the leaf whose `number` an earlier step has noted. A split leaves the first
   * items of a leaf in place, so none is missed. If the leaf is gone, the scan begins again.
   */
  resume(number: number): Cursor {
    const page = number > 0 ? this.#pages.find(number, true) : undefined;
    return page?.isLeaf === true ? this.seek(page.keys[0]!) : this.first();
  }

  /** Returns the old value. @throws DleError `DLE_VALUE_TOO_LARGE` */
  set(key: string, value: string): string | undefined {
    const at = this.#descend((page) => page.slotOf(key));
    const old = at.key === key ? at.value : undefined;
    if (old === undefined) this.#insert(at, key, value);
    else if (old !== value) this.replace(at, value);
    return old;
  }

  /** Returns the old value. */
  delete(key: string): string | undefined {
    const at = this.#descend((page) => page.slotOf(key));
    if (at.key !== key) return undefined;
    const { value } = at;
    this.#remove(at, 1);
    return value;
  }

  /** Adds an item to a tree without keys. @throws DleError `DLE_VALUE_TOO_LARGE` */
  insertAt(rank: number, value: string): void {
    this.#insert(this.seekRank(rank), '', value);
  }

  /** Gives the item at the cursor another value. @throws DleError `DLE_VALUE_TOO_LARGE` */
  replace(at: Cursor, value: string): void {
    const { leaf, slot } = at;
    const grows = value.length > at.value.length;
    this.#beginChange(at.key, value, grows);
    this.#pages.bytes += value.length - at.value.length;
    leaf.values[slot] = value;
    this.#pages.touch(leaf);
    this.#mend(at, 0, grows);
  }

  /** Removes `count` items from `rank` on. They must exist. */
  removeAt(rank: number, count: number): void {
    for (let left = count; left > 0; ) {
      const at = this.seekRank(rank);
      const some = Math.min(left, at.leaf.length - at.slot);
      if (some <= 0) throw new RangeError(`the tree has no item of rank ${rank}`);
      this.#remove(at, some);
      left -= some;
    }
  }

  childOf(parent: Page, at: number, keeps: boolean = true): Page {
    const page = this.#pages.get(parent.children[at]!, keeps);
    const edges = this.#edgeCounts;
    if (page.isLeaf || edges === undefined) return page;
    const { children, counts } = page;
    const last = children.length - 1;
    counts[0] = edges.get(children[0]!) ?? counts[0]!;
    counts[last] = edges.get(children[last]!) ?? counts[last]!;
    return page;
  }

  spend(work: number): void {
    this.#pages.host.spend(work);
  }

  #descend(slotIn: (page: Page) => number): Cursor {
    this.spend(SEEK_WORK);
    const cursor = new Cursor(this);
    for (let page = this.#root; ; page = this.childOf(page, cursor.slot)) {
      cursor.pages.push(page);
      cursor.slots.push(slotIn(page));
      if (page.isLeaf) return cursor;
    }
  }

  #beginChange(key: string, value: string, grows: boolean): void {
    const bytes = itemBytes(key, value);
    if (bytes > MAX_ITEM_BYTES) {
      const message = `a member of a collection can have at most ${MAX_ITEM_BYTES} bytes`;
      throw new DleError('DLE_VALUE_TOO_LARGE', message);
    }
    this.#pages.host.changing(bytes);
    this.spend(SEEK_WORK + bytes);
    if (grows) this.#pages.hasGrown = true;
  }

  #insert(at: Cursor, key: string, value: string): void {
    this.#beginChange(key, value, true);
    this.size++;
    this.#pages.bytes += itemBytes(key, value);
    const { leaf, slot } = at;
    if (this.#needsOwnLeaf(at, itemBytes(key, value))) {
      this.#addLeaf(at, key, value);
      return;
    }
    leaf.keys.splice(slot, 0, key);
    leaf.values.splice(slot, 0, value);
    this.#pages.touch(leaf);
    this.#mend(at, 1, true);
  }

  /**
   * A queue grows at one end and leaves full leaves behind, and a large item is alone in its leaf.
   * In both cases the new item begins a leaf, and its neighbour is not written again.
   */
  #needsOwnLeaf(at: Cursor, bytes: number): boolean {
    const { leaf, slot } = at;
    const { pageBytes } = this.#pages.host;
    if (at.pages.length === 1 || (slot > 0 && slot < leaf.length)) return false;
    if (leaf.bytes + bytes <= pageBytes) return false;
    return leaf.length === 1 || bytes > pageBytes || sideOf(at) === (slot === 0 ? -1 : 1);
  }

  #addLeaf(at: Cursor, key: string, value: string): void {
    const neighbour = at.pages.pop()!;
    const isInFront = at.slots.pop() === 0;
    const { leaf: parent, slot } = at;
    const added = this.#pages.add(new Page(true));
    added.keys.push(key);
    added.values.push(value);
    this.#touch(parent);
    if (isInFront) {
      parent.insertChild(slot, parent.keys[slot]!, added);
      parent.keys[slot + 1] = separator(key, neighbour.keys[0]!);
    } else {
      parent.insertChild(slot + 1, separator(neighbour.keys.at(-1)!, key), added);
      at.slots[at.slots.length - 1] = slot + 1;
    }
    this.#mend(at, 1, true);
  }

  #remove(at: Cursor, count: number): void {
    const { leaf, slot } = at;
    this.#pages.host.changing(0);
    this.size -= count;
    for (let item = slot; item < slot + count; item++) this.#pages.bytes -= leaf.bytesAt(item);
    leaf.keys.splice(slot, count);
    leaf.values.splice(slot, count);
    this.#pages.touch(leaf);
    this.#mend(at, -count, false);
  }

  /** Updates the pages above the last one of a path, which has `added` more items. */
  #mend(path: Cursor, added: number, mayOverflow: boolean): void {
    const side = sideOf(path);
    let isGrown = mayOverflow;
    for (let depth = path.pages.length - 2; depth >= 0; depth--) {
      const parent = path.pages[depth]!;
      const child = path.pages[depth + 1]!;
      const at = path.slots[depth]!;
      isGrown &&= child.bytes > this.#pages.host.pageBytes;
      if (child.length === 0) {
        this.#touch(parent);
        parent.removeChild(at);
        this.#pages.free(child);
      } else if (isGrown) this.#split(parent, at, side);
      else if (added !== 0 && this.#hasRanks) {
        parent.counts[at]! += added;
        if (side === 0 || depth === 0 || parent.isDirty) this.#touch(parent);
        else {
          this.#edgeCounts ??= new Map();
          this.#edgeCounts.set(child.number, parent.counts[at]!);
        }
      }
    }
    this.#fitRoot(side);
  }

  /** Splits a child until all parts fit. */
  #split(parent: Page, at: number, side: Side): void {
    const page = this.childOf(parent, at);
    const { length, bytes, keys } = page;
    const least = page.isLeaf ? 1 : 2;
    this.#touch(parent);
    parent.counts[at] = page.size;
    if (bytes <= this.#pages.host.pageBytes || length < 2 * least) return;
    // The part that a queue leaves behind stays full.
    let cut = side > 0 && !page.isLeaf ? length : 0;
    if (side === 0 || page.isLeaf) for (let sum = 0; sum < bytes / 2; ) sum += page.bytesAt(cut++);
    cut = Math.min(Math.max(cut, least), length - least);
    const key = page.isLeaf ? separator(keys[cut - 1]!, keys[cut]!) : keys[cut]!;
    this.#touch(page);
    parent.insertChild(at + 1, key, this.#pages.add(page.splitOff(cut)));
    this.#split(parent, at + 1, 0);
    this.#split(parent, at, 0);
  }

  /** Adds a level if the root is too large, or removes one if its only child fits into the head. */
  #fitRoot(side: Side): void {
    const root = this.#root;
    if (root.length === 0) this.#root = new Page(true);
    else if (root.length > (root.isLeaf ? 0 : 3) && root.bytes > this.#rootBytes(root)) {
      this.#root = new Page(false);
      this.#root.insertChild(0, '', this.#pages.add(root));
      this.#split(this.#root, 0, side);
    } else if (root.length === 1 && !root.isLeaf) {
      const child = this.childOf(root, 0);
      if (child.length > (child.isLeaf ? 0 : 1) && child.bytes > this.#rootBytes(child) / 2) return;
      this.#touch(child);
      this.#pages.free(child);
      this.#root = child;
      this.#fitRoot(side);
    }
  }

  /** The head is written with every change, so a root without items stays smaller than a page. */
  #rootBytes({ isLeaf }: Page): number {
    return this.#pages.host.pageBytes / (isLeaf ? 1 : 4);
  }

  /** The page will be written, with the true counts of its children. */
  #touch(page: Page): void {
    this.#pages.touch(page);
    if (page.isLeaf || this.#edgeCounts === undefined) return;
    this.#edgeCounts.delete(page.children[0]!);
    this.#edgeCounts.delete(page.children.at(-1)!);
  }
}

function sideOf({ pages, slots }: Cursor): Side {
  let isFirst = true;
  let isLast = true;
  for (let depth = 0; depth < pages.length && !pages[depth]!.isLeaf; depth++) {
    isFirst &&= slots[depth] === 0;
    isLast &&= slots[depth] === pages[depth]!.length - 1;
  }
  if (isFirst && isLast) return slots[slots.length - 1] === 0 ? -1 : 1;
  return isLast ? 1 : isFirst ? -1 : 0;
}

/** Returns the shortest key that is greater than `left` and not greater than `right`. */
function separator(left: string, right: string): string {
  let length = 0;
  while (length < left.length && left.charCodeAt(length) === right.charCodeAt(length)) length++;
  return right.slice(0, length + 1);
}
