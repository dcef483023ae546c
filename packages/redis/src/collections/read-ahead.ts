import type { Branches, Cursor } from './cursor.js';
import type { Page } from './page.js';
import type { Pages } from './pages.js';

/* Tells a store which pages of a tree a command will need, so that its disk reads them together. */

/** A walk reads ahead at most this many leaves, which is more than one slice of a reply has. */
const MAX_LEAVES = 512;
/** About the number of children of an inner page. */
const CHILDREN = 32;

/** Expects the pages on the way to `key`. Returns whether they are all in memory. */
export function reaches(tree: Branches, pages: Pages, root: Page, key: string): boolean {
  for (let page = root; !page.isLeaf;) {
    const at = page.slotOf(key);
    if (pages.expect(page.childAt(at))) return false;
    page = tree.childOf(page, at, true);
  }
  return true;
}

/**
 * Announces the next leaves of a walk. In a rehearsal, their number grows with the number of leaves
 * that the walk has passed.
 */
export function expectLeaves(tree: Branches, pages: Pages, cursor: Cursor, by: 1 | -1): void {
  const expect = (count: number): void => {
    let left = count;
    const below = (parent: Page, from: number, height: number): void => {
      for (let at = from; left > 0 && at >= 0 && at < parent.length; at += by) {
        if (pages.expect(parent.childAt(at)) || height === 0) left -= CHILDREN ** height;
        else {
          const child = tree.childOf(parent, at, false);
          below(child, by > 0 ? 0 : child.length - 1, height - 1);
        }
      }
    };
    const lowest = cursor.pages.length - 2;
    for (let depth = lowest; depth >= 0; depth--) {
      below(cursor.pages[depth]!, cursor.slots[depth]! + by, lowest - depth);
    }
  };
  const leaves = ++cursor.leaves;
  if (!pages.isRehearsal) pages.host.readAhead!.walking!(cursor, () => expect(MAX_LEAVES));
  else if ((leaves & (leaves - 1)) === 0 || leaves % (MAX_LEAVES / 2) === 0) {
    expect(Math.min(4 * leaves, MAX_LEAVES));
  }
}
