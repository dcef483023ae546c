import { thresholds } from '../thresholds.js';
import { checkedBytes, Page, separator } from './page.js';
import type { Pages } from './pages.js';

/** The work of adding an item, without its bytes. See `Keyspace.spend`. */
const ITEM_WORK = 100;
/**
 * The size of the leaves after the first `smallLeaves`, in usual pages. Such a leaf is split when
 * items are added to it.
 */
const LARGE_LEAF = 4;

/** Makes the pages of a tree from its items in order, and encodes each page when it is full. */
export class Builder {
  size = 0;
  /** The size of all items. */
  bytes = 0;
  readonly #pages: Pages;
  /** All complete leaves, as the children of one page of any size. */
  readonly #leaves = new Page(false);
  #leaf = new Page(true);
  #lastKey = '';

  constructor(pages: Pages) {
    this.#pages = pages;
  }

  /** @throws DleError `DLE_VALUE_TOO_LARGE` */
  add(key: string, value: string): void {
    const bytes = checkedBytes(key, value);
    const { host } = this.#pages;
    host.spend(ITEM_WORK + bytes);
    const most = host.pageBytes * (this.#leaves.length < thresholds.smallLeaves ? 1 : LARGE_LEAF);
    if (this.#leaf.bytes + bytes > most) this.#endLeaf();
    this.#leaf.insertItem(this.#leaf.length, key, value);
    this.size++;
    this.bytes += bytes;
  }

  /** Returns the root. */
  finish(isTooLarge: (root: Page) => boolean): Page {
    if (this.#leaves.length === 0 && !isTooLarge(this.#leaf)) return this.#leaf;
    this.#endLeaf();
    let root = this.#leaves;
    while (isTooLarge(root)) root = this.#levelAbove(root);
    return root;
  }

  #endLeaf(): void {
    const leaf = this.#leaf;
    if (leaf.length === 0) return;
    const key = this.#leaves.length === 0 ? '' : separator(this.#lastKey, leaf.keyAt(0)!);
    this.#addTo(this.#leaves, key, leaf);
    this.#lastKey = leaf.keyAt(leaf.length - 1)!;
    this.#leaf = new Page(true);
  }

  #levelAbove(level: Page): Page {
    const { length } = level;
    const above = new Page(false);
    for (let at = 0; at < length;) {
      const page = new Page(false);
      do page.insertChild(page.length, level.keyAt(at)!, level.childAt(at), level.countAt(at));
      while (++at < length && this.#takes(page, level.bytesAt(at)));
      this.#addTo(above, page.keyAt(0)!, page);
    }
    return above;
  }

  /** Whether `page` takes another child. It takes at least two, or the levels would never end. */
  #takes(page: Page, bytes: number): boolean {
    return page.length < 2 || page.bytes + bytes <= this.#pages.host.pageBytes;
  }

  #addTo(parent: Page, key: string, child: Page): void {
    parent.insertChild(parent.length, key, this.#pages.addComplete(child), child.size);
  }
}
