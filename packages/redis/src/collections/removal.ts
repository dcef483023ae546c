import { thresholds } from '../thresholds.js';
import type { ItemTest, Page } from './page.js';
import type { Pages, Subtree } from './pages.js';

/** The work of testing an item. See `Keyspace.spend`. */
const TEST_WORK = 50;

/** What a removal needs of its tree. */
interface Branches {
  childOf(parent: Page, at: number, keeps: boolean): Page;
  touch(page: Page): void;
}

/** Removes a range of items in one pass. It visits each page at most once, and keeps none decoded. */
export class Removal {
  /** The number and the size of the removed items, without those in `unread`. */
  items = 0;
  bytes = 0;
  /** The subtrees that were cut off as a whole, without being read. */
  readonly unread: Subtree[] = [];
  readonly #pages: Pages;
  readonly #tree: Branches;
  readonly #goes: ItemTest | undefined;

  /** Without `goes`, all items of the range are removed. */
  constructor(pages: Pages, tree: Branches, goes: ItemTest | undefined) {
    this.#pages = pages;
    this.#tree = tree;
    this.#goes = goes;
  }

  /**
   * Removes the ranks from `from` to below `to` under a page, and returns the number of removed
   * items. An infinite `to` stands for the end, and needs no counts.
   */
  run(page: Page, height: number, from: number, to: number): number {
    if (page.isLeaf) return this.#inLeaf(page, from, Math.min(to, page.length));
    let removed = 0;
    for (let at = 0, start = 0; at < page.length && start < to; at++) {
      const count = page.countAt(at);
      const first = Math.max(from - start, 0);
      const end = to - start >= count ? Number.POSITIVE_INFINITY : to - start;
      start += count;
      if (first > 0 && first >= count) continue;
      if (first === 0 && end > count && this.#hasReadEnough) {
        this.#change(page);
        this.unread.push({ number: page.childAt(at), height: height - 1 });
        page.removeChild(at--);
        removed += count;
        continue;
      }
      if (this.#pages.expect(page.childAt(at))) continue;
      const child = this.#tree.childOf(page, at, false);
      const fewer = this.run(child, height - 1, first, end);
      if (fewer === 0 && child.length > 0) continue;
      this.#change(page);
      removed += fewer;
      if (child.length === 0) {
        page.removeChild(at--);
        this.#pages.free(child);
      } else {
        page.setCount(at, child.size);
        this.#pages.close(child);
      }
    }
    return removed;
  }

  get #hasReadEnough(): boolean {
    const { sweeps, pageBytes } = this.#pages.host;
    return (
      sweeps === true && this.#goes === undefined && this.bytes > thresholds.freedPages * pageBytes
    );
  }

  #inLeaf(leaf: Page, from: number, to: number): number {
    const before = leaf.length;
    this.#pages.host.spend(before * TEST_WORK);
    this.bytes += leaf.removeItems(from, to, this.#goes);
    const removed = before - leaf.length;
    this.items += removed;
    // An empty leaf is not written.
    if (leaf.length === 0) this.#pages.host.changing(0);
    else if (removed > 0) this.#change(leaf);
    return removed;
  }

  #change(page: Page): void {
    this.#pages.host.changing(0);
    this.#tree.touch(page);
  }
}
