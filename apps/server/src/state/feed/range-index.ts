import { compareBytes, type Random } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { KeyBounds } from '@dle/protocol';

/** A key within a larger buffer, for example in a `RecordView`. */
export interface KeyView {
  readonly bytes: Uint8Array;
  readonly keyStart: number;
  readonly keyLength: number;
}

/** A node of the tree. `RangeIndex.remove` takes it. */
export interface RangeNode<Item> {
  readonly item: Item;
  readonly range: KeyBounds;
  readonly sequence: number;
  readonly priority: number;
  /** The highest upper bound in this subtree. Undefined if a range has no upper bound. */
  end: Uint8Array | undefined;
  left: RangeNode<Item> | undefined;
  right: RangeNode<Item> | undefined;
}

type Tree<Item> = RangeNode<Item> | undefined;

/**
 * Finds all ranges that contain a key. It is an interval tree: a treap ordered by lower bound, in
 * which each node stores the highest upper bound of its subtree.
 */
export class RangeIndex<Item> {
  readonly #random: Random;
  #root: Tree<Item>;
  #sequence = 0;

  constructor(components: { readonly random: Random }) {
    this.#random = components.random;
  }

  get isEmpty(): boolean {
    return this.#root === undefined;
  }

  add(range: KeyBounds, item: Item): RangeNode<Item> {
    const sequence = ++this.#sequence;
    const priority = this.#random.nextUint32();
    const ends = { end: range.lt, left: undefined, right: undefined };
    const node: RangeNode<Item> = { item, range, sequence, priority, ...ends };
    this.#root = insert(this.#root, node);
    return node;
  }

  remove(node: RangeNode<Item>): void {
    this.#root = remove(this.#root, node);
  }

  /** Calls `visit` for each item whose range contains `key`. `visit` must not change the index. */
  find(key: KeyView, visit: (item: Item) => void): void {
    visitMatches(this.#root, key, visit);
  }
}

function visitMatches<Item>(tree: Tree<Item>, key: KeyView, visit: (item: Item) => void): void {
  if (tree === undefined || !isBelow(key, tree.end)) return;
  visitMatches(tree.left, key, visit);
  if (isBelow(key, tree.range.gte)) return;
  if (isBelow(key, tree.range.lt)) visit(tree.item);
  visitMatches(tree.right, key, visit);
}

/**
 * Whether a key is below `bound`. It compares in a loop, because `compareBytes` would need a new
 * view for each key.
 */
function isBelow({ bytes, keyStart, keyLength }: KeyView, bound: Uint8Array | undefined): boolean {
  if (bound === undefined) return true;
  const common = Math.min(keyLength, bound.length);
  for (let at = 0; at < common; at++) {
    const difference = bytes[keyStart + at]! - bound[at]!;
    if (difference !== 0) return difference < 0;
  }
  return keyLength < bound.length;
}

function isBefore<Item>(one: RangeNode<Item>, other: RangeNode<Item>): boolean {
  const order = compareBytes(one.range.gte, other.range.gte);
  return order === 0 ? one.sequence < other.sequence : order < 0;
}

function insert<Item>(tree: Tree<Item>, node: RangeNode<Item>): RangeNode<Item> {
  if (tree === undefined) return node;
  if (node.priority > tree.priority) {
    [node.left, node.right] = split(tree, node);
    return updateEnd(node);
  }
  if (isBefore(node, tree)) tree.left = insert(tree.left, node);
  else tree.right = insert(tree.right, node);
  return updateEnd(tree);
}

/** Splits the tree into the nodes before `node` and those after it. */
function split<Item>(tree: Tree<Item>, node: RangeNode<Item>): [Tree<Item>, Tree<Item>] {
  if (tree === undefined) return [undefined, undefined];
  if (isBefore(tree, node)) {
    const [before, after] = split(tree.right, node);
    tree.right = before;
    return [updateEnd(tree), after];
  }
  const [before, after] = split(tree.left, node);
  tree.left = after;
  return [before, updateEnd(tree)];
}

function remove<Item>(tree: Tree<Item>, node: RangeNode<Item>): Tree<Item> {
  if (tree === undefined) return undefined;
  if (tree === node) return merge(tree.left, tree.right);
  if (isBefore(node, tree)) tree.left = remove(tree.left, node);
  else tree.right = remove(tree.right, node);
  return updateEnd(tree);
}

/** Joins two trees. All nodes of `before` must come before those of `after`. */
function merge<Item>(before: Tree<Item>, after: Tree<Item>): Tree<Item> {
  if (before === undefined || after === undefined) return before ?? after;
  if (before.priority > after.priority) {
    before.right = merge(before.right, after);
    return updateEnd(before);
  }
  after.left = merge(before, after.left);
  return updateEnd(after);
}

function updateEnd<Item>(node: RangeNode<Item>): RangeNode<Item> {
  node.end = higher(node.range.lt, higher(endOf(node.left), endOf(node.right)));
  return node;
}

/** Returns the highest upper bound of a tree, or the lowest possible bound if it is empty. */
function endOf<Item>(tree: Tree<Item>): Uint8Array | undefined {
  return tree === undefined ? EMPTY_BYTES : tree.end;
}

function higher(
  one: Uint8Array | undefined,
  other: Uint8Array | undefined,
): Uint8Array | undefined {
  if (one === undefined || other === undefined) return undefined;
  return compareBytes(one, other) < 0 ? other : one;
}
