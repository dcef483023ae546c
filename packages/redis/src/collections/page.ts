import { DleError, MAX_VALUE_BYTES } from '@dle/common';
import type { Reader, Writer } from './encoding.js';

/** The key and the value of an item together. Its page must be the value of a record. */
const MAX_ITEM_BYTES: number = MAX_VALUE_BYTES - 1024;
/** About the bytes of an item, or of a reference to a child, beside its strings. */
const ITEM_BYTES = 2;
const CHILD_BYTES = 6;
/** Shorter items are encoded faster one by one. */
const JOINED_ITEM_BYTES = 20;

export type ItemTest = (key: string, value: string) => boolean;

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
  /** Negative until it is needed. */
  #bytes = -1;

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
    if (isLeaf && this.bytes >= keys.length * JOINED_ITEM_BYTES) {
      writer.pairs(keys, this.values);
      return;
    }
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
    if (this.#bytes >= 0) return this.#bytes;
    let bytes = 0;
    for (let at = 0; at < this.keys.length; at++) bytes += this.bytesAt(at);
    this.#bytes = bytes;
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

  insertItem(at: number, key: string, value: string): void {
    insert(this.keys, at, key);
    insert(this.values, at, value);
    if (this.#bytes >= 0) this.#bytes += itemBytes(key, value);
  }

  setValue(at: number, value: string): void {
    if (this.#bytes >= 0) this.#bytes += value.length - this.values[at]!.length;
    this.values[at] = value;
  }

  /** Removes the items from `from` to below `to`, or those of them that go. Returns their bytes. */
  removeItems(from: number, to: number, goes?: ItemTest): number {
    const { keys, values } = this;
    let bytes = 0;
    let kept = from;
    for (let at = from; at < to; at++) {
      if (goes === undefined || goes(keys[at]!, values[at]!)) bytes += this.bytesAt(at);
      else {
        keys[kept] = keys[at]!;
        values[kept++] = values[at]!;
      }
    }
    keys.splice(kept, to - kept);
    values.splice(kept, to - kept);
    if (this.#bytes >= 0) this.#bytes -= bytes;
    return bytes;
  }

  insertChild(at: number, key: string, number: number, count: number): void {
    insert(this.keys, at, key);
    insert(this.children, at, number);
    insert(this.counts, at, count);
    if (this.#bytes >= 0) this.#bytes += this.bytesAt(at);
  }

  setChildKey(at: number, key: string): void {
    this.keys[at] = key;
    this.#bytes = -1;
  }

  removeChild(at: number): void {
    this.keys.splice(at, 1);
    this.children.splice(at, 1);
    this.counts.splice(at, 1);
    this.#bytes = -1;
  }

  copy(): Page {
    const copy = new Page(this.isLeaf);
    copy.keys = [...this.keys];
    copy.values = [...this.values];
    copy.children = [...this.children];
    copy.counts = [...this.counts];
    return copy;
  }

  /** Moves everything from `at` on into a new page. */
  splitOff(at: number): Page {
    const right = new Page(this.isLeaf);
    this.#bytes = -1;
    right.keys = this.keys.splice(at);
    right.values = this.values.splice(at);
    right.children = this.children.splice(at);
    right.counts = this.counts.splice(at);
    return right;
  }
}

function insert<T>(items: T[], at: number, item: T): void {
  if (at === items.length) items.push(item);
  else items.splice(at, 0, item);
}

/** Returns a negative number if `left` is less, and 0 if they are equal. */
export function compareKeys(left: string, right: string): number {
  return left < right ? -1 : Number(left !== right);
}

/** Returns the shortest key that is greater than `left` and not greater than `right`. */
export function separator(left: string, right: string): string {
  let length = 0;
  while (length < left.length && left.charCodeAt(length) === right.charCodeAt(length)) length++;
  return right.slice(0, length + 1);
}

export function itemBytes(key: string, value: string): number {
  return key.length + value.length + ITEM_BYTES;
}

/** Does the same for a new item. @throws DleError `DLE_VALUE_TOO_LARGE` */
export function checkedBytes(key: string, value: string): number {
  const bytes = itemBytes(key, value);
  if (bytes <= MAX_ITEM_BYTES) return bytes;
  const message = `a member of a collection can have at most ${MAX_ITEM_BYTES} bytes`;
  throw new DleError('DLE_VALUE_TOO_LARGE', message);
}
