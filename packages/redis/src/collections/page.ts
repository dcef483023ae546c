import { DleError, MAX_VALUE_BYTES } from '@dle/common';
import { EMPTY_BYTES, latin1Between, pooledBytes } from '@dle/common/internal';
import { copyBetween } from '../copy-bytes.js';
import {
  damaged,
  endOfNumber,
  endOfString,
  isString,
  numberAt,
  numberBytes,
  putNumber,
  putString,
  type Reader,
  stringBytes,
  type Writer,
} from './encoding.js';
import { Patch } from './patch.js';

/** The key and the value of an item together. Its page must be the value of a record. */
const MAX_ITEM_BYTES: number = MAX_VALUE_BYTES - 1024;
/** The approximate overhead of an item in addition to its key and value, in bytes. */
const ITEM_BYTES = 2;
/** Spare room of a page, in bytes and items. A page that grows by more is reallocated. */
const SPARE_BYTES = 64;
const SPARE_ITEMS = 2;
/** A string up to this length is made faster in a loop. */
const SHORT_BYTES = 3;

export type ItemTest = (key: string, value: string) => boolean;

/**
 * A node of a `Tree`. A leaf has items: keys and values. An inner page has children, with the
 * number of items below each. No key below a child is less than the key of that child, except
 * below the first one.
 *
 * A page is searched and changed as bytes, because most commands need only one item or child.
 */
export class Page {
  /** 0 for the root, which is a part of the head. */
  number = 0;
  isDirty = false;
  /** Whether the tree has applied its `#edgeCounts` to this page. */
  hasEdgeCounts = false;
  /** Whether the page was read with a patch. */
  isPatched = false;
  /** Undefined if the page has to be written whole. */
  patch: Patch | undefined;
  readonly isLeaf: boolean;
  /** The number of items or children, and their size. */
  length = 0;
  bytes = 0;
  /** The encoded items or children, and room for more. */
  #bytes: Uint8Array = EMPTY_BYTES;
  /** The offset of each item or child, and the end of the last. Further numbers mean nothing. */
  #starts: number[];
  /** `#bytes` as a string, of which keys and values are slices. */
  #text: string | undefined;

  constructor(isLeaf: boolean, starts: number[] = [0]) {
    this.isLeaf = isLeaf;
    this.#starts = starts;
  }

  /** Reads the root in a head. @throws DleError `DLE_INTERNAL` */
  static readRoot(reader: Reader): Page {
    const first = reader.number();
    if (first < 2) return new Page(first === 0);
    const page = Page.#scan(reader.bytes, reader.at, first);
    page.#bytes = pooledBytes(page.bytes + SPARE_BYTES);
    copyBetween(reader.bytes, reader.at, reader.at + page.bytes, page.#bytes, 0);
    reader.at += page.bytes;
    return page;
  }

  /** `patchRecord`: the record of its patch, if it has one. @throws DleError `DLE_INTERNAL` */
  static read(record: Uint8Array, patchRecord?: Uint8Array): Page {
    let first = numberAt(record, 0);
    let length = record.length - numberBytes(first);
    const bytes = pooledBytes(record.length + (patchRecord?.length ?? 0) + SPARE_BYTES);
    bytes.set(record);
    bytes.copyWithin(0, numberBytes(first), record.length);
    let patch: Patch | undefined;
    if (patchRecord !== undefined) {
      first = numberAt(patchRecord, 0);
      patch = new Patch(length);
      length = patch.read(patchRecord, numberBytes(first), bytes);
    }
    const page = Page.#scan(bytes, 0, first);
    if (page.bytes !== length) throw damaged('a page has the wrong length');
    page.#bytes = bytes;
    page.patch = patch;
    page.isPatched = patch !== undefined;
    return page;
  }

  /** Finds the items or children that begin at `start`. `first`: the first number of the page. */
  static #scan(bytes: Uint8Array, start: number, first: number): Page {
    if (!(first <= 2 * bytes.length)) throw damaged('a record is too short');
    const isLeaf = first % 2 === 0;
    const length = first >>> 1;
    const starts: number[] = new Array(length + 1 + SPARE_ITEMS);
    let at = start;
    for (let item = 0; item < length; item++) {
      starts[item] = at - start;
      at = endOfString(bytes, at);
      if (isLeaf) at = endOfString(bytes, at);
      else {
        while (bytes[at++]! >= 128);
        while (bytes[at++]! >= 128);
      }
    }
    if (!(at <= bytes.length)) throw damaged('a record is too short');
    const page = new Page(isLeaf, starts);
    page.length = length;
    page.bytes = starts[length] = at - start;
    return page;
  }

  /** Writes the root into a head. */
  write(writer: Writer): void {
    writer.number(this.#first());
    writer.bytes(this.#bytes, 0, this.bytes);
  }

  /** Returns the record of the whole page. */
  encode(): Uint8Array {
    const record = pooledBytes(numberBytes(this.#first()) + this.bytes);
    copyBetween(this.#bytes, 0, this.bytes, record, putNumber(record, 0, this.#first()));
    return record;
  }

  /** Returns the record of the patch, unless it is better to write the page. */
  encodePatch(): Uint8Array | undefined {
    return this.isWorthPatching ? this.patch!.encode(this.#first(), this.#bytes) : undefined;
  }

  get isWorthPatching(): boolean {
    return this.patch?.isWorthIt(this.bytes) === true;
  }

  /** The number of items in or below the page. */
  get size(): number {
    return this.countBefore(this.length);
  }

  bytesAt(at: number): number {
    return this.#starts[at + 1]! - this.#starts[at]!;
  }

  /** The bytes to which the next four positions refer. A change of the page invalidates both. */
  get memory(): Uint8Array {
    return this.#bytes;
  }

  keyStart(at: number): number {
    return endOfNumber(this.#bytes, this.#starts[at]!);
  }

  keyEnd(at: number): number {
    return endOfString(this.#bytes, this.#starts[at]!);
  }

  valueStart(at: number): number {
    return endOfNumber(this.#bytes, this.keyEnd(at));
  }

  valueEnd(at: number): number {
    return this.#starts[at + 1]!;
  }

  /** Undefined outside of the page. */
  keyAt(at: number): string | undefined {
    return at >= 0 && at < this.length ? this.#stringAt(this.#starts[at]!) : undefined;
  }

  /** Undefined outside of the page. */
  valueAt(at: number): string | undefined {
    if (at < 0 || at >= this.length) return undefined;
    return this.#stringAt(endOfString(this.#bytes, this.#starts[at]!));
  }

  /** Returns the value at `at` if that item has `key`. */
  valueOfKey(at: number, key: string): string | undefined {
    return this.hasKeyAt(at, key) ? this.valueAt(at) : undefined;
  }

  hasKeyAt(at: number, key: string): boolean {
    return at < this.length && isString(this.#bytes, this.#starts[at]!, key);
  }

  hasValueAt(at: number, value: string): boolean {
    return isString(this.#bytes, this.keyEnd(at), value);
  }

  /** Returns the number of the page of a child. */
  childAt(at: number): number {
    return numberAt(this.#bytes, endOfString(this.#bytes, this.#starts[at]!));
  }

  get children(): number[] {
    return Array.from({ length: this.isLeaf ? 0 : this.length }, (_, at) => this.childAt(at));
  }

  /** Returns the number of items below a child. Only a tree with ranks keeps it up to date. */
  countAt(at: number): number {
    return numberAt(this.#bytes, this.#startOfCount(at));
  }

  setCount(at: number, count: number): void {
    const start = this.#startOfCount(at);
    const old = numberAt(this.#bytes, start);
    if (old === count) return;
    if (old - (old & 127) === count - (count & 127)) this.#splice(start, start + 1, 1);
    else this.#resizeEnd(at, start, numberBytes(count));
    putNumber(this.#bytes, start, count);
  }

  /** Returns the number of items in front of the item or child `slot`. */
  countBefore(slot: number): number {
    if (this.isLeaf) return slot;
    let count = 0;
    for (let at = 0; at < slot; at++) count += this.countAt(at);
    return count;
  }

  /** Returns the first item that is not less than `key`, or the child below which it belongs. */
  slotOf(key: string): number {
    const { isLeaf } = this;
    const bytes = this.#bytes;
    const starts = this.#starts;
    const keyLength = key.length;
    let low = isLeaf ? 0 : 1;
    let high = this.length;
    // The keys between two others begin with what both have in common with `key`.
    let commonBelow = 0;
    let commonAbove = 0;
    while (low < high) {
      const middle = (low + high) >> 1;
      const length = numberAt(bytes, starts[middle]!);
      const start = starts[middle]! + numberBytes(length);
      const shorter = Math.min(length, keyLength);
      let common = Math.min(commonBelow, commonAbove);
      let order = 0;
      for (; common < shorter; common++) {
        order = bytes[start + common]! - key.charCodeAt(common);
        if (order !== 0) break;
      }
      if (order === 0) order = length - keyLength;
      if (isLeaf ? order < 0 : order <= 0) {
        low = middle + 1;
        commonBelow = common;
      } else {
        high = middle;
        commonAbove = common;
      }
    }
    return isLeaf ? low : low - 1;
  }

  insertItem(at: number, key: string, value: string): void {
    const start = this.#insert(at, stringBytes(key) + stringBytes(value));
    putString(this.#bytes, putString(this.#bytes, start, key), value);
  }

  setValue(at: number, value: string): void {
    const start = endOfString(this.#bytes, this.#starts[at]!);
    const length = numberAt(this.#bytes, start);
    if (length !== value.length || this.patch === undefined) {
      this.#resizeEnd(at, start, stringBytes(value));
      putString(this.#bytes, start, value);
      return;
    }
    // Patches only the bytes that differ, which are few for a score or a time.
    const bytes = this.#bytes;
    const from = start + numberBytes(length);
    let first = 0;
    let end = length;
    while (first < end && bytes[from + first] === value.charCodeAt(first)) first++;
    while (first < end && bytes[from + end - 1] === value.charCodeAt(end - 1)) end--;
    this.#splice(from + first, from + end, end - first);
    for (; first < end; first++) bytes[from + first] = value.charCodeAt(first);
  }

  /**
   * Removes the items from `from` to below `to`, or only those for which `goes` is true. Returns
   * their size.
   */
  removeItems(from: number, to: number, goes?: ItemTest): number {
    let bytes = 0;
    // Adjacent items are removed together.
    let run = 0;
    let at = from;
    for (let left = to - from; left > 0; left--) {
      const next = at + run;
      if (goes === undefined || goes(this.keyAt(next)!, this.valueAt(next)!)) {
        const keyBytes = this.keyEnd(next) - this.keyStart(next);
        bytes += keyBytes + this.valueEnd(next) - this.valueStart(next) + ITEM_BYTES;
        run++;
      } else {
        this.#remove(at++, run);
        run = 0;
      }
    }
    this.#remove(at, run);
    return bytes;
  }

  insertChild(at: number, key: string, number: number, count: number): void {
    const start = this.#insert(at, stringBytes(key) + numberBytes(number) + numberBytes(count));
    const bytes = this.#bytes;
    putNumber(bytes, putNumber(bytes, putString(bytes, start, key), number), count);
  }

  setChildKey(at: number, key: string): void {
    const [number, count] = [this.childAt(at), this.countAt(at)];
    this.removeChild(at);
    this.insertChild(at, key, number, count);
  }

  removeChild(at: number): void {
    this.#remove(at, 1);
  }

  copy(): Page {
    return this.#from(0);
  }

  /** Moves everything from `at` on into a new page. */
  splitOff(at: number): Page {
    const right = this.#from(at);
    this.patch = undefined;
    this.#remove(at, this.length - at);
    return right;
  }

  #first(): number {
    return this.length * 2 + (this.isLeaf ? 0 : 1);
  }

  #startOfCount(at: number): number {
    let start = this.#starts[at + 1]! - 1;
    while (this.#bytes[start - 1]! >= 128) start--;
    return start;
  }

  #stringAt(at: number): string {
    const length = numberAt(this.#bytes, at);
    const start = at + numberBytes(length);
    if (length <= SHORT_BYTES) {
      let text = '';
      for (let next = 0; next < length; next++) {
        text += String.fromCharCode(this.#bytes[start + next]!);
      }
      return text;
    }
    this.#text ??= latin1Between(this.#bytes, 0, this.bytes);
    return this.#text.slice(start, start + length);
  }

  #from(at: number): Page {
    const start = this.#starts[at]!;
    const page = new Page(this.isLeaf, this.#starts.slice(at, this.length + 1));
    page.length = this.length - at;
    page.bytes = this.bytes - start;
    page.#bytes = pooledBytes(page.bytes + SPARE_BYTES);
    copyBetween(this.#bytes, start, this.bytes, page.#bytes, 0);
    page.#shift(0, -start);
    return page;
  }

  /** Makes room for an item or child of `length` bytes, and returns its position. */
  #insert(at: number, length: number): number {
    const starts = this.#starts;
    const start = starts[at]!;
    this.#splice(start, start, length);
    for (let next = this.length++; next >= at; next--) starts[next + 1] = starts[next]! + length;
    return start;
  }

  #remove(at: number, count: number): void {
    if (count === 0) return;
    const starts = this.#starts;
    const from = starts[at]!;
    const to = starts[at + count]!;
    this.#splice(from, to, 0);
    for (let next = at + count; next <= this.length; next++) {
      starts[next - count] = starts[next]! - (to - from);
    }
    this.length -= count;
  }

  /** Gives the item or child `at` room for `length` bytes from the position `from` to its end. */
  #resizeEnd(at: number, from: number, length: number): void {
    const to = this.#starts[at + 1]!;
    this.#splice(from, to, length);
    if (length !== to - from) this.#shift(at + 1, length - (to - from));
  }

  /**
   * Replaces the bytes from `from` to `to` by room for `length` bytes. The caller fills that room,
   * and updates `#starts`.
   */
  #splice(from: number, to: number, length: number): void {
    const end = this.bytes;
    const size = end + length - (to - from);
    this.bytes = size;
    this.#text = undefined;
    this.patch?.note(from, to, length);
    if (size > this.#bytes.length) {
      const larger = pooledBytes(size + Math.max(end, SPARE_BYTES));
      copyBetween(this.#bytes, 0, end, larger, 0);
      this.#bytes = larger;
    }
    if (size !== end && to < end) this.#bytes.copyWithin(from + length, to, end);
  }

  #shift(from: number, by: number): void {
    const starts = this.#starts;
    for (let at = from; at <= this.length; at++) starts[at]! += by;
  }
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

/**
 * Returns the `itemBytes` of a new item, and checks its size. @throws DleError
 * `DLE_VALUE_TOO_LARGE`
 */
export function checkedBytes(key: string, value: string): number {
  const bytes = itemBytes(key, value);
  if (bytes <= MAX_ITEM_BYTES) return bytes;
  const message = `a member of a collection can have at most ${MAX_ITEM_BYTES} bytes`;
  throw new DleError('DLE_VALUE_TOO_LARGE', message);
}
