import { badData } from './format.js';
import { Bytes } from './input.js';

/* The encodings in which Redis keeps several items in one string. */

export type Item = string | number | bigint;

const END = 255;
/** In a count of two bytes, this value means that there are too many items to count. */
export const MANY_ITEMS = 0xffff;
/**
 * The sizes in bytes of the integers of a listpack whose first byte is 0xf1, 0xf2, 0xf3 or 0xf4.
 */
const LISTPACK_INTEGERS = [2, 3, 4, 8];
const ZIPLIST_INTEGERS: Readonly<Record<number, number>> = {
  192: 2,
  208: 4,
  224: 8,
  240: 3,
  254: 1,
};

/** Reads the items of a packed string one by one. The caller knows which type comes next. */
export class Items {
  readonly #items: Iterator<Item, void>;
  #next: Item | undefined;

  constructor(items: Iterator<Item, void>) {
    this.#items = items;
    this.#advance();
  }

  get hasMore(): boolean {
    return this.#next !== undefined;
  }

  item(): Item {
    const item = this.#next;
    if (item === undefined) throw badData('an item is missing');
    this.#advance();
    return item;
  }

  text(): string {
    return `${this.item()}`;
  }

  integer(): number | bigint {
    const item = this.item();
    if (typeof item === 'string') throw badData('an item is no integer');
    return item;
  }

  #advance(): void {
    this.#next = this.#items.next().value ?? undefined;
  }
}

export function* listpackItems(blob: Buffer): Generator<Item, void> {
  const bytes = new Bytes(blob, 'a listpack');
  const size = bytes.unsigned(4);
  const stated = bytes.unsigned(2);
  let count = 0;
  for (let first = bytes.byte(); first !== END; first = bytes.byte(), count++) {
    const start = bytes.at - 1;
    const item = listpackItem(bytes, first);
    const length = bytes.at - start;
    // Each item is followed by its length, for reading backwards. Redis pads some with a zero.
    let back = bytes.byte();
    for (let digits = 1; back < length && digits < 5; digits++) {
      back = back * 128 + (bytes.byte() & 127);
    }
    if (back !== length) throw badData('an item of a listpack has a wrong length');
    yield item;
  }
  const isCounted = stated === count || stated === MANY_ITEMS;
  if (size !== blob.length || bytes.left > 0 || !isCounted) throw wrongSize('a listpack');
}

function listpackItem(bytes: Bytes, first: number): Item {
  if (first < 0x80) return first;
  if (first < 0xc0) return bytes.text(first & 63);
  if (first < 0xe0) return (((first << 8) | bytes.byte()) << 19) >> 19;
  if (first < 0xf0) return bytes.text(((first & 15) << 8) | bytes.byte());
  if (first === 0xf0) return bytes.text(bytes.unsigned(4));
  const size = LISTPACK_INTEGERS[first - 0xf1];
  if (size === undefined) throw badData('an item of a listpack has an unknown encoding');
  return bytes.signed(size);
}

export function* ziplistItems(blob: Buffer): Generator<Item, void> {
  const bytes = new Bytes(blob, 'a ziplist');
  const size = bytes.unsigned(4);
  // Skips the offset of the last item.
  bytes.skip(4);
  const stated = bytes.unsigned(2);
  let count = 0;
  for (let first = bytes.byte(), before = 0; first !== END; first = bytes.byte(), count++) {
    const start = bytes.at - 1;
    if ((first < 254 ? first : bytes.unsigned(4)) !== before) throw wrongSize('a ziplist');
    yield ziplistItem(bytes, bytes.byte());
    before = bytes.at - start;
  }
  const isCounted = stated === count || stated === MANY_ITEMS;
  if (size !== blob.length || bytes.left > 0 || !isCounted) throw wrongSize('a ziplist');
}

function ziplistItem(bytes: Bytes, first: number): Item {
  if (first < 0x40) return bytes.text(first);
  if (first < 0x80) return bytes.text(((first & 63) << 8) | bytes.byte());
  if (first < 0xc0) return bytes.text(bytes.bigEndian(4));
  if (first > 0xf0 && first < 0xfe) return first - 0xf1;
  const size = ZIPLIST_INTEGERS[first];
  if (size === undefined) throw badData('an item of a ziplist has an unknown encoding');
  return bytes.signed(size);
}

export function* intsetItems(blob: Buffer): Generator<Item, void> {
  const bytes = new Bytes(blob, 'an intset');
  const size = bytes.unsigned(4);
  const count = bytes.unsigned(4);
  if (![2, 4, 8].includes(size) || size * count !== bytes.left) throw wrongSize('an intset');
  while (bytes.left > 0) yield bytes.signed(size);
}

/** Yields alternating fields and values. */
export function* zipmapItems(blob: Buffer): Generator<Item, void> {
  const bytes = new Bytes(blob, 'a zipmap');
  const lengthFrom = (first: number): number => (first < 254 ? first : bytes.unsigned(4));
  const stated = bytes.byte();
  let count = 0;
  for (let first = bytes.byte(); first !== END; first = bytes.byte(), count++) {
    yield bytes.text(lengthFrom(first));
    const length = lengthFrom(bytes.byte());
    const unused = bytes.byte();
    yield bytes.text(length);
    bytes.skip(unused);
  }
  if (bytes.left > 0 || (stated < 254 && stated !== count)) throw wrongSize('a zipmap');
}

function wrongSize(name: string): Error {
  return badData(`${name} has a wrong size`);
}
