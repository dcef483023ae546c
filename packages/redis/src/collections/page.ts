import type { Reader, Writer } from './encoding.js';

/** About the bytes of an item, or of a reference to a child, beside its strings. */
const ITEM_BYTES = 2;
const CHILD_BYTES = 6;

/**
 * A node of a `Tree`. A leaf has items: `keys` and `values`. An inner page has `children`, with the
 * number of items below each. No key below a child is less than the key of that child, except
 * below the first one.
 */
export class Page {
  /** 0 for the root, which is a part of the head. */
  number = 0;
  isDirty = false;
  readonly isLeaf: boolean;
  keys: string[] = [];
  values: string[] = [];
  children: number[] = [];
  /** Only a tree with ranks keeps them up to date. */
  counts: number[] = [];

  constructor(isLeaf: boolean) {
    this.isLeaf = isLeaf;
  }

  static read(reader: Reader): Page {
    const first = reader.number();
    const page = new Page(first % 2 === 0);
    for (let left = Math.floor(first / 2); left > 0; left--) {
      page.keys.push(reader.string());
      if (page.isLeaf) page.values.push(reader.string());
      else {
        page.children.push(reader.number());
        page.counts.push(reader.number());
      }
    }
    return page;
  }

  write(writer: Writer): void {
    const { keys, isLeaf } = this;
    writer.number(keys.length * 2 + (isLeaf ? 0 : 1));
    for (let at = 0; at < keys.length; at++) {
      writer.string(keys[at]!);
      if (isLeaf) writer.string(this.values[at]!);
      else {
        writer.number(this.children[at]!);
        writer.number(this.counts[at]!);
      }
    }
  }

  get length(): number {
    return this.keys.length;
  }

  /** The number of items in or below the page. */
  get size(): number {
    return this.isLeaf ? this.keys.length : this.countBefore(this.keys.length);
  }

  get bytes(): number {
    let bytes = 0;
    for (let at = 0; at < this.keys.length; at++) bytes += this.bytesAt(at);
    return bytes;
  }

  bytesAt(at: number): number {
    const key = this.keys[at]!;
    return this.isLeaf ? itemBytes(key, this.values[at]!) : key.length + CHILD_BYTES;
  }

  /** Returns the number of items in front of the item or child `slot`. */
  countBefore(slot: number): number {
    if (this.isLeaf) return slot;
    let count = 0;
    for (let at = 0; at < slot; at++) count += this.counts[at]!;
    return count;
  }

  /** Returns the first item that is not less than `key`, or the child below which it belongs. */
  slotOf(key: string): number {
    const { keys, isLeaf } = this;
    let low = isLeaf ? 0 : 1;
    let high = keys.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (isLeaf ? keys[middle]! < key : keys[middle]! <= key) low = middle + 1;
      else high = middle;
    }
    return isLeaf ? low : low - 1;
  }

  insertChild(at: number, key: string, child: Page): void {
    this.keys.splice(at, 0, key);
    this.children.splice(at, 0, child.number);
    this.counts.splice(at, 0, child.size);
  }

  removeChild(at: number): void {
    this.keys.splice(at, 1);
    this.children.splice(at, 1);
    this.counts.splice(at, 1);
  }

  /** Moves everything from `at` on into a new page. */
  splitOff(at: number): Page {
    const right = new Page(this.isLeaf);
    right.keys = this.keys.splice(at);
    right.values = this.values.splice(at);
    right.children = this.children.splice(at);
    right.counts = this.counts.splice(at);
    return right;
  }
}

export function itemBytes(key: string, value: string): number {
  return key.length + value.length + ITEM_BYTES;
}
