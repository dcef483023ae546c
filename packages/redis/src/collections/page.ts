import { DleError, EMPTY_BYTES, MAX_VALUE_BYTES, StoredBytes } from '@dle/common';
import { latin1Between, pooledBytes } from '@dle/common/internal';
import {
  copyBetween,
  damaged,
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
/** About the bytes of an item beside its strings. */
const ITEM_BYTES = 2;
/** A page has room for so many more bytes, or it has to move. */
const SPARE_BYTES = 64;
/** A string up to this length is made faster in a loop. */
const SHORT_BYTES = 3;
const NONE: number[] = [];

export type ItemTest = (key: string, value: string) => boolean;

/** Where the number ends that `numberAt` has read last. */
let behind = 0;

/** Returns NaN behind the end of `bytes`. */
function numberAt(bytes: Uint8Array, start: number): number {
  let byte = bytes[start]!;
  behind = start + 1;
  if (byte < 128) return byte;
  let value = 0;
  let scale = 1;
  for (; byte >= 128; scale *= 128) {
    value += (byte - 128) * scale;
    byte = bytes[behind++]!;
  }
  return value + byte * scale;
}

/** Returns where the string ends that is encoded at `start`. */
function endOfString(bytes: Uint8Array, start: number): number {
  return numberAt(bytes, start) + behind;
}

/**
 * A node of a `Tree`. A leaf has items: keys and values. An inner page has `children`, with the
 * number of items below each. No key below a child is less than the key of that child, except
 * below the first one.
 *
 * Keys and values stay encoded, because most commands need only one of them.
 */
export class Page {
  /** 0 for the root, which is a part of the head. */
  number = 0;
  isDirty = false;
  /** Whether it was read with a patch. */
  isPatched = false;
  /** Undefined if the page has to be written whole. */
  patch: Patch | undefined;
  readonly isLeaf: boolean;
  children: number[];
  /** Only a tree with ranks keeps them up to date. They get into `#bytes` when those are written. */
  counts: number[];
  /** The encoded items or children, and room for more. */
  #bytes: Uint8Array = EMPTY_BYTES;
  #isPooled = true;
  /** Where each of them begins, and where the last one ends. */
  #starts: number[] = [0];
  /** `#bytes` as a string, of which keys and values are slices. */
  #text: string | undefined;

  constructor(isLeaf: boolean) {
    this.isLeaf = isLeaf;
    this.children = isLeaf ? NONE : [];
    this.counts = isLeaf ? NONE : [];
  }

  /** Reads the root in a head. @throws DleError `DLE_INTERNAL` */
  static readRoot(reader: Reader): Page {
    const first = reader.number();
    const page = new Page(first % 2 === 0);
    if (first < 2) return page;
    page.#scan(reader.bytes, reader.at, Math.floor(first / 2));
    page.#bytes = pooledBytes(page.bytes + SPARE_BYTES);
    copyBetween(reader.bytes, reader.at, reader.at + page.bytes, page.#bytes, 0);
    reader.at += page.bytes;
    return page;
  }

  /** `patch`: the record of its patch, if it has one. @throws DleError `DLE_INTERNAL` */
  static read(reader: Reader, patch?: Reader): Page {
    const stored = reader.number();
    const first = patch === undefined ? stored : patch.number();
    const page = new Page(first % 2 === 0);
    let length = reader.bytes.length - reader.at;
    const bytes = pooledBytes(reader.bytes.length + (patch?.bytes.length ?? 0) + SPARE_BYTES);
    bytes.set(reader.bytes);
    bytes.copyWithin(0, reader.at, reader.bytes.length);
    if (patch !== undefined) {
      page.isPatched = true;
      page.patch = new Patch(length);
      length = page.patch.read(patch, bytes);
    }
    page.#bytes = bytes;
    page.#scan(bytes, 0, Math.floor(first / 2));
    if (page.bytes !== length) throw damaged('a page has the wrong length');
    return page;
  }

  write(writer: Writer): void {
    this.#writeCounts();
    writer.number(this.#first());
    writer.bytes(this.#bytes, 0, this.bytes);
  }

  /** Writes the patch and returns true, unless it is better to write the page. */
  writePatch(writer: Writer): boolean {
    if (this.patch === undefined) return false;
    this.#writeCounts();
    if (!this.isWorthPatching) return false;
    writer.number(this.#first());
    this.patch.write(writer, this.#bytes);
    return true;
  }

  get isWorthPatching(): boolean {
    return this.patch?.isWorthIt(this.bytes) === true;
  }

  get length(): number {
    return this.#starts.length - 1;
  }

  /** The number of items in or below the page. */
  get size(): number {
    return this.countBefore(this.length);
  }

  get bytes(): number {
    return this.#starts[this.length]!;
  }

  bytesAt(at: number): number {
    return this.#starts[at + 1]! - this.#starts[at]!;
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
    const bytes = this.#bytes;
    if (at >= this.length || numberAt(bytes, this.#starts[at]!) !== key.length) return false;
    // Neighbours differ at their ends.
    let left = key.length - 1;
    while (left >= 0 && bytes[behind + left] === key.charCodeAt(left)) left--;
    return left < 0;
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
    const { isLeaf } = this;
    const bytes = this.#bytes;
    let low = isLeaf ? 0 : 1;
    let high = this.length;
    // The keys between two others begin with what both have in common with `key`.
    let commonBelow = 0;
    let commonAbove = 0;
    while (low < high) {
      const middle = (low + high) >> 1;
      const length = numberAt(bytes, this.#starts[middle]!);
      const start = behind;
      const shorter = Math.min(length, key.length);
      let common = Math.min(commonBelow, commonAbove);
      let order = 0;
      for (; common < shorter; common++) {
        order = bytes[start + common]! - key.charCodeAt(common);
        if (order !== 0) break;
      }
      if (order === 0) order = length - key.length;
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
    // Of a score or a time, few bytes change.
    const bytes = this.#bytes;
    const from = behind;
    let first = 0;
    let end = length;
    while (first < end && bytes[from + first] === value.charCodeAt(first)) first++;
    while (first < end && bytes[from + end - 1] === value.charCodeAt(end - 1)) end--;
    this.#splice(from + first, from + end, end - first);
    for (; first < end; first++) bytes[from + first] = value.charCodeAt(first);
  }

  /** Removes the items from `from` to below `to`, or those of them that go. Returns their bytes. */
  removeItems(from: number, to: number, goes?: ItemTest): number {
    let bytes = 0;
    // Neighbours that go are removed together.
    let run = 0;
    let at = from;
    for (let left = to - from; left > 0; left--) {
      const next = at + run;
      if (goes === undefined || goes(this.keyAt(next)!, this.valueAt(next)!)) {
        const size = this.bytesAt(next);
        bytes += size < 128 ? size : itemBytes(this.keyAt(next)!, this.valueAt(next)!);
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
    insert(this.children, at, number);
    insert(this.counts, at, count);
  }

  setChildKey(at: number, key: string): void {
    const [number, count] = [this.children[at]!, this.counts[at]!];
    this.removeChild(at);
    this.insertChild(at, key, number, count);
  }

  removeChild(at: number): void {
    this.#remove(at, 1);
    this.children.splice(at, 1);
    this.counts.splice(at, 1);
  }

  /** For a page that lives long, and would keep all bytes of its pool in memory. */
  leavePool(): void {
    if (this.#isPooled) this.#bytes = new StoredBytes(this.#bytes);
    this.#isPooled = false;
  }

  copy(): Page {
    return this.#from(0);
  }

  /** Moves everything from `at` on into a new page. */
  splitOff(at: number): Page {
    const right = this.#from(at);
    this.patch = undefined;
    this.#remove(at, this.length - at);
    this.children.splice(at);
    this.counts.splice(at);
    return right;
  }

  #first(): number {
    return this.length * 2 + (this.isLeaf ? 0 : 1);
  }

  #stringAt(start: number): string {
    const end = endOfString(this.#bytes, start);
    if (end - behind <= SHORT_BYTES) {
      let text = '';
      for (let at = behind; at < end; at++) text += String.fromCharCode(this.#bytes[at]!);
      return text;
    }
    this.#text ??= latin1Between(this.#bytes, 0, this.bytes);
    return this.#text.slice(behind, end);
  }

  #from(at: number): Page {
    const page = new Page(this.isLeaf);
    const start = this.#starts[at]!;
    page.#bytes = pooledBytes(this.bytes - start + SPARE_BYTES);
    copyBetween(this.#bytes, start, this.bytes, page.#bytes, 0);
    page.#starts = this.#starts.slice(at);
    page.#shift(0, -start);
    page.children = this.children.slice(at);
    page.counts = this.counts.slice(at);
    return page;
  }

  /** Finds the `length` items that begin at `first`. */
  #scan(bytes: Uint8Array, first: number, length: number): void {
    if (length > bytes.length) throw damaged('a record is too short');
    const starts: number[] = new Array(length + 1);
    let at = first;
    if (this.isLeaf) {
      for (let item = 0; item < length; item++) {
        starts[item] = at - first;
        at = endOfString(bytes, endOfString(bytes, at));
      }
    } else {
      const children: number[] = new Array(length);
      const counts: number[] = new Array(length);
      for (let child = 0; child < length; child++) {
        starts[child] = at - first;
        children[child] = numberAt(bytes, endOfString(bytes, at));
        counts[child] = numberAt(bytes, behind);
        at = behind;
      }
      this.children = children;
      this.counts = counts;
    }
    if (!(at <= bytes.length)) throw damaged('a record is too short');
    starts[length] = at - first;
    this.#starts = starts;
  }

  #writeCounts(): void {
    const { counts } = this;
    for (let at = 0; at < counts.length; at++) {
      const count = counts[at]!;
      const end = this.#starts[at + 1]!;
      let start = end - 1;
      while (this.#bytes[start - 1]! >= 128) start--;
      const old = numberAt(this.#bytes, start);
      if (old === count) continue;
      if (Math.floor(old / 128) === Math.floor(count / 128)) this.#splice(start, start + 1, 1);
      else this.#resizeEnd(at, start, numberBytes(count));
      putNumber(this.#bytes, start, count);
    }
  }

  /** Makes room for an item or child of `length` bytes, and returns its position. */
  #insert(at: number, length: number): number {
    const start = this.#starts[at]!;
    this.#splice(start, start, length);
    insert(this.#starts, at + 1, start);
    this.#shift(at + 1, length);
    return start;
  }

  #remove(at: number, count: number): void {
    if (count === 0) return;
    const starts = this.#starts;
    const from = starts[at]!;
    const to = starts[at + count]!;
    this.#splice(from, to, 0);
    for (let next = at + count; next < starts.length; next++) {
      starts[next - count] = starts[next]! - (to - from);
    }
    if (count === 1) starts.pop();
    else starts.length -= count;
  }

  /** Gives the item or child `at` room for `length` bytes from the position `from` to its end. */
  #resizeEnd(at: number, from: number, length: number): void {
    const to = this.#starts[at + 1]!;
    this.#splice(from, to, length);
    if (length !== to - from) this.#shift(at + 1, length - (to - from));
  }

  /** Puts room for `length` bytes in place of others. The caller fills it, and moves `#starts`. */
  #splice(from: number, to: number, length: number): void {
    const end = this.bytes;
    const size = end + length - (to - from);
    this.#text = undefined;
    this.patch?.note(from, to, length);
    if (size > this.#bytes.length) {
      const larger = pooledBytes(size + Math.max(end, SPARE_BYTES));
      copyBetween(this.#bytes, 0, end, larger, 0);
      this.#bytes = larger;
      this.#isPooled = true;
    }
    if (size !== end && to < end) this.#bytes.copyWithin(from + length, to, end);
  }

  #shift(from: number, by: number): void {
    const starts = this.#starts;
    for (let at = from; at < starts.length; at++) starts[at]! += by;
  }
}

function insert(numbers: number[], at: number, number: number): void {
  let last = numbers.length;
  for (; last > at; last--) numbers[last] = numbers[last - 1]!;
  numbers[last] = number;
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
