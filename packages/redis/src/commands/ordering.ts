import { DleError } from '@dle/common';
import { memoryScale } from '@dle/common/internal';
import { compareKeys } from '../collections/page.js';
import type { Change, Tree } from '../collections/tree.js';
import type { Keyspace } from '../keyspace.js';

/*
 * Stable sorts for many members. They sort indices in a typed array, so that a million members need
 * no objects.
 */

/** Below this number of items, a comparison sort is used in place of the radix sort. */
const FEW = 128;
const DIGIT_BITS = 11;
const DIGITS = 2 ** DIGIT_BITS;
/** This many bytes of a text fit into one double, with an extra symbol for the end of the text. */
const CHUNK_BYTES = 6;
/** The work of sorting an item by one number. See `Keyspace.spend`. */
const ITEM_WORK = 100;
/**
 * The memory that one command may use for the members that it holds, and the overhead of each
 * member.
 */
const FULL_HELD_BYTES = 512 * 1024 * 1024;
const MAX_HELD_BYTES = memoryScale.ofHeap(FULL_HELD_BYTES);
const HELD_MEMBER_BYTES = 96;

/** From this many members on, `updateAll` is faster than a separate change for each member. */
export const MANY_MEMBERS = 256;

type Spender = Pick<Keyspace, 'spend'>;

/**
 * Collects texts that a command needs in memory all at once, and fails the command before they
 * exhaust the memory.
 */
export class HeldTexts {
  readonly texts: string[] = [];
  #bytes = 0;

  /** `more` is the size of other data that is held with the text. @throws DleError `DLE_LIMIT` */
  add(text: string, more: number = 0): void {
    this.texts.push(text);
    this.#bytes += text.length + more + HELD_MEMBER_BYTES;
    if (this.#bytes <= MAX_HELD_BYTES) return;
    const message = `a command can sort or shuffle at most ${MAX_HELD_BYTES} bytes, where each member counts ${HELD_MEMBER_BYTES} more: work on parts`;
    throw new DleError(
      'DLE_LIMIT',
      message + memoryScale.advice(MAX_HELD_BYTES, FULL_HELD_BYTES, this.#bytes),
    );
  }
}

/** Applies `change` to the items with these keys. Several changes of one key keep their order. */
export function updateAll(tree: Tree, keys: readonly string[], change: Change): void {
  tree.update(keys, orderOfTexts(keys, tree), change);
}

export function deleteAll(tree: Tree, keys: readonly string[]): void {
  if (keys.length >= MANY_MEMBERS) updateAll(tree, keys, () => undefined);
  else for (const key of keys) tree.delete(key);
}

/** Returns the indices of the numbers, in ascending order of the numbers. None may be NaN. */
export function orderOfNumbers(numbers: ArrayLike<number>, work: Spender): Uint32Array {
  const { length } = numbers;
  work.spend(length * ITEM_WORK);
  let order = positions(length);
  if (length < FEW) return order.sort((a, b) => numbers[a]! - numbers[b]! || a - b);
  let spare: Uint32Array = new Uint32Array(length);
  for (const words of sortableWords(numbers)) {
    for (let shift = 0; shift < 32; shift += DIGIT_BITS) {
      if (sortByDigit(order, spare, words, shift)) [order, spare] = [spare, order];
    }
  }
  return order;
}

/** Returns the indices of the texts, sorted by the bytes of the texts. */
export function orderOfTexts(texts: readonly string[], work: Spender): Uint32Array {
  const order = positions(texts.length);
  sortByText(order, texts, work);
  return order;
}

/** Sorts `all`, which has indices into `texts`, in place by the bytes of the texts. */
export function sortByText(all: Uint32Array, texts: readonly string[], work: Spender): void {
  // Each part is a range that remains to be sorted. Its texts are equal up to its offset.
  const parts: [order: Uint32Array, offset: number][] = [[all, 0]];
  const compare = (a: number, b: number): number => {
    work.spend(ITEM_WORK + Math.min(texts[a]!.length, texts[b]!.length));
    return compareKeys(texts[a]!, texts[b]!);
  };
  for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
    const [order, offset] = part;
    if (order.length < FEW) {
      order.sort(compare);
      continue;
    }
    const chunks = new Float64Array(order.length);
    for (let at = 0; at < order.length; at++) chunks[at] = chunkOf(texts[order[at]!]!, offset);
    const places = orderOfNumbers(chunks, work);
    const before = order.slice();
    for (let at = 0; at < order.length; at++) order[at] = before[places[at]!]!;
    visitTies(places, chunks, (from, to) => {
      const goOn = texts[order[from]!]!.length >= offset + CHUNK_BYTES;
      if (goOn) parts.push([order.subarray(from, to), offset + CHUNK_BYTES]);
    });
  }
}

/** Calls `visit` with each range of `order` in which several numbers are equal. */
export function visitTies(
  order: Uint32Array,
  numbers: ArrayLike<number>,
  visit: (from: number, to: number) => void,
): void {
  for (let from = 0, to = 1; from < order.length; from = to++) {
    const number = numbers[order[from]!];
    while (to < order.length && numbers[order[to]!] === number) to++;
    if (to - from > 1) visit(from, to);
  }
}

function positions(length: number): Uint32Array {
  const order = new Uint32Array(length);
  for (let at = 0; at < length; at++) order[at] = at;
  return order;
}

function chunkOf(text: string, offset: number): number {
  let chunk = 0;
  for (let at = offset; at < offset + CHUNK_BYTES; at++) {
    chunk = chunk * 257 + (at < text.length ? text.charCodeAt(at) + 1 : 0);
  }
  return chunk;
}

/** Returns the low and the high 32 bits of the numbers, changed so that they sort like them. */
function sortableWords(numbers: ArrayLike<number>): [Uint32Array, Uint32Array] {
  const view = new DataView(new ArrayBuffer(8));
  const low = new Uint32Array(numbers.length);
  const high = new Uint32Array(numbers.length);
  for (let at = 0; at < numbers.length; at++) {
    view.setFloat64(0, numbers[at]! + 0);
    const flip = view.getInt32(0) >> 31;
    high[at] = view.getInt32(0) ^ (flip | 0x8000_0000);
    low[at] = view.getInt32(4) ^ flip;
  }
  return [low, high];
}

/** One pass of a radix sort. Returns false, and leaves `to` alone, if all digits are equal. */
function sortByDigit(
  from: Uint32Array,
  to: Uint32Array,
  words: Uint32Array,
  shift: number,
): boolean {
  const starts = new Uint32Array(DIGITS + 1);
  for (let at = 0; at < words.length; at++) starts[((words[at]! >>> shift) & (DIGITS - 1)) + 1]!++;
  if (starts.includes(words.length)) return false;
  for (let digit = 1; digit < DIGITS; digit++) starts[digit]! += starts[digit - 1]!;
  for (let at = 0; at < from.length; at++) {
    const position = from[at]!;
    to[starts[(words[position]! >>> shift) & (DIGITS - 1)]!++] = position;
  }
  return true;
}
