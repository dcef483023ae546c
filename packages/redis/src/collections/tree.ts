import { isDleError } from '@dle/common';
import { Builder } from './builder.js';
import { Cursor } from './cursor.js';
import type { Reader, Writer } from './encoding.js';
import { checkedBytes, type ItemTest, itemBytes, Page, separator } from './page.js';
import type { Pages } from './pages.js';
import { expectLeaves, reaches } from './read-ahead.js';
import { Removal } from './removal.js';

/** The work of finding a place, without reading pages. See `Keyspace.spend`. */
const SEEK_WORK = 400;
/** The usual and the highest number of attempts to pick an item of a tree without ranks. */
const PICKS = 3;
const MAX_PICKS = 64;

/** Returns the value for the key at a position. Undefined stands for no item. */
export type Change = (position: number, old: string | undefined) => string | undefined;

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
  #root: Page;
  /**
   * The item counts of the pages at the two ends of the tree. They are in the head and overrule the
   * counts in the parents, so that a push or a pop writes one leaf at any size.
   */
  #edgeCounts: Map<number, number> | undefined;
  /** The length of the last path, to preallocate the next one. Growing an array is far slower. */
  #levels = 1;

  constructor(pages: Pages, hasRanks: boolean, reader?: Reader) {
    this.#pages = pages;
    this.#hasRanks = hasRanks;
    if (reader === undefined) {
      this.#root = new Page(true);
      return;
    }
    this.size = reader.number();
    pages.items += this.size;
    for (let left = reader.number(); left > 0; left--) {
      this.#edgeCounts ??= new Map();
      this.#edgeCounts.set(reader.number(), reader.number());
    }
    this.#root = Page.readRoot(reader);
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

  get hasPages(): boolean {
    return !this.#root.isLeaf;
  }

  get(key: string): string | undefined {
    this.#pages.makeRoom();
    this.spend(SEEK_WORK + key.length);
    if (this.#skips(key)) return undefined;
    let page = this.#root;
    while (!page.isLeaf) page = this.childOf(page, page.slotOf(key));
    const value = page.valueOfKey(page.slotOf(key), key);
    if (value !== undefined) this.spend(value.length);
    return value;
  }

  /** Returns the place of `key` for `insert` or `replace`. It may be behind the end of a leaf. */
  find(key: string): Cursor {
    if (!this.#skips(key)) return this.#find(key);
    // In a rehearsal, a member whose page is cold goes into a dummy leaf outside of the tree.
    return new Cursor(this, [new Page(true)], [0]);
  }

  /** Returns the first item whose key is not less than `key`. */
  seek(key: string): Cursor {
    return this.#find(key).settle();
  }

  first(): Cursor {
    return this.#descend(firstSlot);
  }

  last(): Cursor {
    return this.#descend((page) => page.length - 1);
  }

  /** Returns the item with `rank` items in front of it. `rank` is from 0 to `size`. */
  seekRank(rank: number): Cursor {
    if (rank === 0) return this.first();
    if (rank === this.size) return this.#descend(slotBehindAll);
    let rest = rank;
    let size = this.size;
    return this.#descend((page) => {
      if (page.isLeaf) return rest;
      // The counts are added up from the nearer end.
      let at = 2 * rest < size ? 0 : page.length - 1;
      if (at === 0) {
        while (at < page.length - 1 && rest >= page.countAt(at)) rest -= page.countAt(at++);
      } else {
        rest -= size - page.countAt(at);
        while (at > 0 && rest < 0) rest += page.countAt(--at);
      }
      size = page.countAt(at);
      return at;
    });
  }

  /** Returns the number of items whose keys are less than `key`. */
  rankOf(key: string): number {
    return this.#find(key).rank;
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
   * Continues a scan at the `leafKey` of the leaf `number`, if that passes `isKey`. A key is a
   * position in any tree, so the leaf may be another one than that of the earlier step.
   */
  resume(number: number, isKey: (key: string) => boolean): Cursor | undefined {
    const leaf = this.hasPages && number > 0 ? this.#pages.find(number, false) : undefined;
    if (leaf?.isLeaf !== true) return undefined;
    const { pages, slots } = this.#find(leaf.keyAt(0)!);
    const slot = slots.at(-2)!;
    // A new leaf in front takes over the key.
    const key = [slot, Math.max(slot - 1, 0)].map((at) => pages.at(-2)!.keyAt(at)!).find(isKey);
    return key === undefined ? undefined : this.seek(key);
  }

  /** Returns the old value. @throws DleError `DLE_VALUE_TOO_LARGE` */
  set(key: string, value: string): string | undefined {
    const at = this.find(key);
    const old = at.leaf.valueOfKey(at.slot, key);
    if (old === undefined) this.insert(at, key, value);
    else if (old !== value) this.replace(at, value);
    return old;
  }

  /** Returns the old value. */
  delete(key: string): string | undefined {
    const at = this.find(key);
    const value = at.leaf.valueOfKey(at.slot, key);
    if (value !== undefined) this.#remove(at, 1);
    return value;
  }

  /**
   * Does the same as `set` or `delete` for many keys, but finds and rebalances each leaf once.
   * `order` has the positions of the keys in ascending order. @throws DleError
   * `DLE_VALUE_TOO_LARGE`
   */
  update(keys: readonly string[], order: Uint32Array, change: Change): void {
    if (this.size === 0) {
      this.#buildFrom(keys, order, change);
      return;
    }
    if (this.#pages.isRehearsal) for (const key of keys) this.#skips(key);
    for (let next = 0; next < order.length;) {
      const at = this.#find(keys[order[next]!]!);
      const { leaf, nextLeafKey } = at;
      const { length } = leaf;
      let hasChanged = false;
      let tooLarge: [key: string, value: string] | undefined;
      for (; next < order.length && tooLarge === undefined; next++) {
        const key = keys[order[next]!]!;
        if (nextLeafKey !== undefined && key >= nextLeafKey) break;
        this.spend(SEEK_WORK + key.length);
        const slot = leaf.slotOf(key);
        const old = leaf.valueOfKey(slot, key);
        const value = change(order[next]!, old);
        if (value === old) continue;
        if (this.#changeWithin(leaf, slot, key, old, value)) hasChanged = true;
        else tooLarge = [key, value!];
      }
      if (hasChanged) {
        this.#pages.touch(leaf);
        this.#mend(at, leaf.length - length, false);
      }
      if (tooLarge !== undefined) this.set(...tooLarge);
    }
  }

  /** Does the same as `update` for an empty tree, without searches and splits. */
  #buildFrom(keys: readonly string[], order: Uint32Array, change: Change): void {
    const builder = new Builder(this.#pages);
    let value: string | undefined;
    for (let next = 0; next < order.length;) {
      const key = keys[order[next]!]!;
      value = change(order[next++]!, value);
      if (value === undefined || (next < order.length && keys[order[next]!] === key)) continue;
      builder.add(key, value);
      value = undefined;
    }
    if (builder.size === 0) return;
    this.#pages.hasGrown = true;
    this.#take(builder);
  }

  /** Does the same as `set` for a key that is greater than all others, without a search. */
  append(key: string, value: string): void {
    this.insert(
      this.#pages.isRehearsal ? this.find(key) : this.#descend(slotBehindAll),
      key,
      value,
    );
  }

  /** Adds an item to a tree without keys. @throws DleError `DLE_VALUE_TOO_LARGE` */
  insertAt(rank: number, value: string): void {
    this.insert(this.seekRank(rank), '', value);
  }

  /**
   * Adds the values one by one at an end of a tree without keys, but rebalances it once for each
   * leaf.
   */
  push(values: readonly string[], isInFront: boolean): void {
    for (let next = 0; next < values.length;) {
      this.insertAt(isInFront ? 0 : this.size, values[next++]!);
      if (next === values.length) return;
      const at = this.seekRank(isInFront ? 0 : this.size);
      const { leaf } = at;
      const first = next;
      for (; next < values.length; next++) {
        const slot = isInFront ? 0 : leaf.length;
        if (!this.#changeWithin(leaf, slot, '', undefined, values[next])) break;
      }
      if (next === first) continue;
      this.#pages.touch(leaf);
      this.#mend(at, next - first, false);
    }
  }

  /** Adds an item at its place. @throws DleError `DLE_VALUE_TOO_LARGE` */
  insert(at: Cursor, key: string, value: string): void {
    const bytes = this.#beginChange(key, value, true);
    this.#count(1, bytes);
    if (this.#needsOwnLeaf(at, bytes)) {
      this.#addLeaf(at, key, value);
      return;
    }
    at.leaf.insertItem(at.slot, key, value);
    this.#pages.touch(at.leaf);
    this.#mend(at, 1, true);
  }

  /**
   * Fills an empty tree from the leaves up. `fill` adds the items in their order. They do not count
   * as growth. @throws DleError `DLE_VALUE_TOO_LARGE`
   */
  build(fill: (builder: Pick<Builder, 'add'>) => void): void {
    const builder = new Builder(this.#pages);
    fill(builder);
    this.#take(builder);
  }

  #take(builder: Builder): void {
    this.#pages.host.changing(0);
    this.#count(builder.size, builder.bytes);
    this.#root = builder.finish((root) => this.#isTooLarge(root));
  }

  /** Fills an empty tree of a new collection with the pages of a tree of another one. */
  copy(source: Tree): void {
    const copyBelow = ({ children }: Page, height: number): void => {
      for (const number of children) source.#pages.expect(number);
      for (const number of children) {
        this.#pages.addCopy(source.#pages, number);
        if (height > 1) copyBelow(source.#pages.get(number, false), height - 1);
      }
    };
    copyBelow(source.#root, source.#height());
    this.#count(source.size, 0);
    this.#root = source.#root.copy();
    this.#edgeCounts = source.#edgeCounts && new Map(source.#edgeCounts);
  }

  /**
   * Calls `visit` for each item that can still be read, from the first to the last. Returns whether
   * the tree is whole: no page is missing or unreadable, and all counts are right.
   *
   * @internal
   */
  salvage(visit: (key: string, value: string) => void): boolean {
    const seen = new Set<number>();
    let isWhole = true;
    const walk = (page: Page): number => {
      let items = page.isLeaf ? page.length : 0;
      for (let at = 0; at < page.length; at++) {
        if (page.isLeaf) {
          visit(page.keyAt(at)!, page.valueAt(at)!);
          continue;
        }
        // An old version of a page can name a child that belongs to another parent by now.
        const child = seen.has(page.childAt(at)) ? undefined : this.#readableChildOf(page, at);
        seen.add(page.childAt(at));
        const count = child === undefined ? 0 : walk(child);
        if (child === undefined || (this.#hasRanks && count !== page.countAt(at))) isWhole = false;
        items += count;
      }
      return items;
    };
    return walk(this.#root) === this.size && isWhole;
  }

  #readableChildOf(parent: Page, at: number): Page | undefined {
    try {
      return this.childOf(parent, at, false);
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_INTERNAL')) throw thrown;
      return undefined;
    }
  }

  /** Gives the item at the cursor another value. @throws DleError `DLE_VALUE_TOO_LARGE` */
  replace(at: Cursor, value: string): void {
    const { leaf, slot } = at;
    const growth = value.length - at.value.length;
    const grows = growth > 0;
    this.#beginChange(at.key, value, grows);
    this.#pages.bytes += growth;
    leaf.setValue(slot, value);
    this.#pages.touch(leaf);
    this.#mend(at, 0, grows);
  }

  /**
   * Removes `count` items from `rank` on, or only those for which `goes` is true. The items must
   * exist. In a tree without ranks, the range must be all items.
   */
  removeAt(rank: number, count: number, goes?: ItemTest): void {
    if (count <= 0) return;
    if (rank + count > this.size) throw new RangeError(`the tree has no rank ${rank + count - 1}`);
    if (goes === undefined && this.#hasRanks) {
      const at = this.seekRank(rank);
      if (at.slot + count <= at.leaf.length) {
        this.#remove(at, count);
        return;
      }
    }
    const branches = { childOf: this.childOf.bind(this), touch: this.#touch.bind(this) };
    const removal = new Removal(this.#pages, branches, goes);
    const end = count === this.size ? Number.POSITIVE_INFINITY : rank + count;
    removal.run(this.#root, this.#height(), rank, end);
    this.#count(-removal.items, -removal.bytes);
    if (removal.unread.length > 0) {
      this.size -= count - removal.items;
      this.#pages.abandon(removal.unread, count - removal.items);
    }
    this.#fitRoot(0);
    this.#forgetLostEdges();
  }

  childOf(parent: Page, at: number, keeps: boolean = true): Page {
    const page = this.#pages.get(parent.childAt(at), keeps, this.#hasRanks);
    if (page.isLeaf || page.hasEdgeCounts) return page;
    page.hasEdgeCounts = true;
    const edges = this.#edgeCounts;
    if (edges === undefined) return page;
    const first = edges.get(page.childAt(0));
    const last = edges.get(page.childAt(page.length - 1));
    if (first !== undefined) page.setCount(0, first);
    if (last !== undefined) page.setCount(page.length - 1, last);
    return page;
  }

  spend(work: number): void {
    this.#pages.host.spend(work);
  }

  leaving(cursor: Cursor, by: 1 | -1): void {
    if (this.#pages.host.readAhead !== undefined) expectLeaves(this, this.#pages, cursor, by);
  }

  /** Whether a rehearsal leaves out `key`, because a page on the way to it is only on the disk. */
  #skips(key: string): boolean {
    const pages = this.#pages;
    if (pages.host.readAhead === undefined || !pages.isRehearsal) return false;
    return !reaches(this, pages, this.#root, key);
  }

  #height(): number {
    return this.first().pages.length - 1;
  }

  #find(key: string): Cursor {
    return this.#descend(key);
  }

  /** Goes down to a key, or to the slots that a function picks. */
  #descend(way: string | ((page: Page) => number)): Cursor {
    this.#pages.makeRoom();
    this.spend(SEEK_WORK);
    const pages: Page[] = new Array(this.#levels);
    const slots: number[] = new Array(this.#levels);
    let depth = 0;
    for (let page = this.#root; ;) {
      const slot = typeof way === 'string' ? page.slotOf(way) : way(page);
      pages[depth] = page;
      slots[depth++] = slot;
      if (page.isLeaf) break;
      page = this.childOf(page, slot);
    }
    if (depth < pages.length) pages.length = slots.length = depth;
    this.#levels = depth;
    return new Cursor(this, pages, slots);
  }

  /** Returns the size of the item. */
  #beginChange(key: string, value: string, grows: boolean): number {
    const bytes = checkedBytes(key, value);
    this.#pages.host.changing(bytes);
    this.spend(SEEK_WORK + bytes);
    if (grows) this.#pages.hasGrown = true;
    return bytes;
  }

  /** Changes only the leaf, and leaves the rest to the caller. Returns false if it has no room. */
  #changeWithin(leaf: Page, slot: number, key: string, old?: string, value?: string): boolean {
    if (value === undefined) {
      this.#pages.host.changing(0);
      this.#count(-1, -leaf.removeItems(slot, slot + 1));
      return true;
    }
    const growth = old === undefined ? itemBytes(key, value) : value.length - old.length;
    if (growth > 0 && leaf.bytes + growth > this.#pages.host.pageBytes) return false;
    this.#beginChange(key, value, growth > 0);
    this.#count(old === undefined ? 1 : 0, growth);
    if (old === undefined) leaf.insertItem(slot, key, value);
    else leaf.setValue(slot, value);
    return true;
  }

  #count(items: number, bytes: number): void {
    this.size += items;
    this.#pages.items += items;
    this.#pages.bytes += bytes;
  }

  #forgetLostEdges(): void {
    const edges = this.#edgeCounts;
    if (edges === undefined || edges.size === 0) return;
    const ends = [...this.first().pages, ...this.last().pages].map(({ number }) => number);
    for (const number of edges.keys()) if (!ends.includes(number)) edges.delete(number);
  }

  /**
   * Whether a new item gets its own leaf. A queue grows at one end and leaves full leaves behind,
   * and a large item is alone in its leaf. In both cases the new item begins a leaf, and its
   * neighbour is not written again.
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
    added.insertItem(0, key, value);
    this.#touch(parent);
    if (isInFront) {
      parent.insertChild(slot, parent.keyAt(slot)!, added.number, 1);
      parent.setChildKey(slot + 1, separator(key, neighbour.keyAt(0)!));
    } else {
      const last = neighbour.keyAt(neighbour.length - 1)!;
      parent.insertChild(slot + 1, separator(last, key), added.number, 1);
      at.slots[at.slots.length - 1] = slot + 1;
    }
    this.#mend(at, 1, true);
  }

  #remove(at: Cursor, count: number): void {
    const { leaf, slot } = at;
    this.#pages.host.changing(0);
    this.#count(-count, -leaf.removeItems(slot, slot + count));
    this.#pages.touch(leaf);
    this.#mend(at, -count, false);
  }

  /**
   * Updates the ancestors of the last page of a path, which has `added` more items: their counts,
   * and splits or removals of children.
   */
  #mend(path: Cursor, added: number, mayOverflow: boolean): void {
    const side = sideOf(path);
    let isGrown = mayOverflow;
    for (let depth = path.pages.length - 2; depth >= 0; depth--) {
      const parent = path.pages[depth]!;
      const child = path.pages[depth + 1]!;
      const at = path.slots[depth]!;
      // A leaf is split only when it has to be written whole.
      isGrown &&=
        child.bytes > this.#pages.host.pageBytes && !(child.isLeaf && child.isWorthPatching);
      if (child.length === 0) {
        this.#touch(parent);
        parent.removeChild(at);
        this.#pages.free(child);
      } else if (isGrown) this.#split(parent, at, side);
      else if (added !== 0 && this.#hasRanks) {
        const count = parent.countAt(at) + added;
        parent.setCount(at, count);
        if (side === 0 || depth === 0 || parent.isDirty) this.#touch(parent);
        else {
          this.#edgeCounts ??= new Map();
          this.#edgeCounts.set(child.number, count);
        }
      }
    }
    this.#fitRoot(side);
  }

  /** Splits a child until all parts fit. */
  #split(parent: Page, at: number, side: Side): void {
    const page = this.childOf(parent, at);
    const { length, bytes } = page;
    const least = page.isLeaf ? 1 : 2;
    this.#touch(parent);
    parent.setCount(at, page.size);
    if (bytes <= this.#pages.host.pageBytes || length < 2 * least) return;
    // The part that a queue leaves behind stays full.
    let cut = side > 0 && !page.isLeaf ? length : 0;
    if (side === 0 || page.isLeaf) for (let sum = 0; sum < bytes / 2;) sum += page.bytesAt(cut++);
    cut = Math.min(Math.max(cut, least), length - least);
    const first = page.keyAt(cut)!;
    const key = page.isLeaf ? separator(page.keyAt(cut - 1)!, first) : first;
    this.#touch(page);
    const right = this.#pages.add(page.splitOff(cut));
    // Counts change far more often than children. Each patch would repeat the new child.
    parent.patch = undefined;
    parent.insertChild(at + 1, key, right.number, right.size);
    this.#split(parent, at + 1, 0);
    this.#split(parent, at, 0);
  }

  /** Adds a level if the root is too large, or removes one if its only child fits into the head. */
  #fitRoot(side: Side): void {
    const root = this.#root;
    if (root.length === 0) this.#root = new Page(true);
    else if (this.#isTooLarge(root)) {
      this.#root = new Page(false);
      this.#root.insertChild(0, '', this.#pages.add(root).number, root.size);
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

  #isTooLarge(root: Page): boolean {
    return root.length > (root.isLeaf ? 0 : 3) && root.bytes > this.#rootBytes(root);
  }

  /** The head is written with every change, so a root without items stays smaller than a page. */
  #rootBytes({ isLeaf }: Page): number {
    return this.#pages.host.pageBytes / (isLeaf ? 1 : 4);
  }

  /**
   * Marks the page to be written, and drops the edge counts of its children, which it then holds.
   */
  #touch(page: Page): void {
    this.#pages.touch(page);
    const edges = this.#edgeCounts;
    if (page.isLeaf || edges === undefined || edges.size === 0) return;
    edges.delete(page.childAt(0));
    edges.delete(page.childAt(page.length - 1));
  }
}

function firstSlot(): number {
  return 0;
}

function slotBehindAll({ isLeaf, length }: Page): number {
  return isLeaf ? length : length - 1;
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
