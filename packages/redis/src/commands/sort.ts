import { MAX_KEY_BYTES } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import type { Collection } from '../collections/collection.js';
import type { Keyspace } from '../keyspace.js';
import { BAD_SYNTAX, refusal } from '../protocol/errors.js';
import { giveTextOrNull, REPLIED, type Receiver, type Replied } from '../protocol/receiver.js';
import { isWord } from '../protocol/words.js';
import { findCollection, newCollection, save } from './access.js';
import { integerIn } from './arguments.js';
import { type KeyCommand, NO_KEYS, read, write } from './command.js';
import { isListpack, itemsInOrder } from './compact.js';
import { getField } from './hashes/hash.js';
import { HeldTexts, orderOfNumbers, sortByText, visitTies } from './ordering.js';
import { memberOf } from './sets/member-keys.js';
import { memberIn } from './sorted-sets/members.js';
import { parseLeniently } from './sorted-sets/scores.js';
import { bytesOf } from './string-content.js';

/** The fixed work of parsing or looking up the sort value of one element. See `Keyspace.spend`. */
const ELEMENT_WORK = 400;
const NO_NUMBER = refusal("One or more scores can't be converted into double");

/** `SORT` declares no keys, because its patterns can name any key. */
export const SORT_COMMANDS: readonly KeyCommand[] = [
  write('sort', -2, NO_KEYS, (words, keyspace, to) => sort(words, keyspace, to, true)),
  read('sort_ro', -2, NO_KEYS, (words, keyspace, to) => sort(words, keyspace, to, false)),
];

/** Returns the value that a pattern names for an element. */
type Lookup = (element: string) => string | undefined;

const ITSELF: Lookup = (element) => element;

interface SortOptions {
  isDescending: boolean;
  isAlpha: boolean;
  /** False after a `BY` without a star. */
  sorts: boolean;
  by: Lookup;
  readonly gets: Lookup[];
  offset: number;
  /** Negative for all. */
  count: number;
  target: Uint8Array | undefined;
}

function sort(words: Command, keyspace: Keyspace, to: Receiver, mayStore: boolean): Replied {
  const options = optionsIn(words, keyspace, mayStore);
  const type = keyspace.get(words[1]!)?.collection?.type;
  const source = findCollection(
    keyspace,
    words[1]!,
    type === 'set' || type === 'zset' ? type : 'list',
  );
  const elements = source === undefined ? [] : select(source, options);
  const { target } = options;
  const gets = options.gets.length > 0 ? options.gets : [ITSELF];
  const visitValues = (visit: (value: string | undefined) => void): void => {
    for (const element of elements) {
      keyspace.spend(gets.length * (ELEMENT_WORK + element.length));
      for (const get of gets) visit(get(element));
    }
  };
  if (target === undefined) {
    to.array(elements.length * gets.length);
    visitValues((value) => giveTextOrNull(to, value));
    return REPLIED;
  }
  const list = newCollection(keyspace, 'list');
  list.items.build((builder) => visitValues((value) => builder.add('', value ?? '')));
  save(keyspace, target, list, list.items.size > 0 ? 'sortstore' : undefined);
  return to.integer(list.items.size);
}

function optionsIn(words: Command, keyspace: Keyspace, mayStore: boolean): SortOptions {
  const options: SortOptions = {
    isDescending: false,
    isAlpha: false,
    sorts: true,
    by: ITSELF,
    gets: [],
    offset: 0,
    count: -1,
    target: undefined,
  };
  for (let at = 2; at < words.length; at++) {
    const word = words[at]!;
    const left = words.length - at - 1;
    if (isWord(word, 'asc')) options.isDescending = false;
    else if (isWord(word, 'desc')) options.isDescending = true;
    else if (isWord(word, 'alpha')) options.isAlpha = true;
    else if (left === 0) throw BAD_SYNTAX;
    else if (isWord(word, 'get')) options.gets.push(lookupOf(latin1(words[++at]!), keyspace));
    else if (isWord(word, 'store') && mayStore) options.target = words[++at]!;
    else if (isWord(word, 'by')) {
      const pattern = latin1(words[++at]!);
      options.sorts &&= pattern.includes('*');
      options.by = lookupOf(pattern, keyspace);
    } else if (isWord(word, 'limit') && left >= 2) {
      options.offset = Math.max(integerIn(words[++at]!), 0);
      options.count = integerIn(words[++at]!);
    } else throw BAD_SYNTAX;
  }
  return options;
}

/**
 * Returns the lookup for a pattern of `BY` or `GET`. The element replaces the first star.
 * `key->field` names a field of a hash, and `#` the element itself.
 */
function lookupOf(pattern: string, keyspace: Keyspace): Lookup {
  if (pattern === '#') return ITSELF;
  const star = pattern.indexOf('*');
  if (star < 0) return () => undefined;
  const arrow = pattern.indexOf('->', star);
  const field = arrow < 0 ? '' : pattern.slice(arrow + 2);
  const prefix = pattern.slice(0, star);
  const suffix = pattern.slice(star + 1, field === '' ? undefined : arrow);
  return (element) => {
    const key = prefix + element + suffix;
    if (key.length > MAX_KEY_BYTES) return undefined;
    const stored = keyspace.get(Buffer.from(key, 'latin1'));
    if (stored === undefined) return undefined;
    const { collection } = stored;
    if (field !== '') return collection?.type === 'hash' ? getField(collection, field) : undefined;
    const value = bytesOf(stored);
    keyspace.spend(value.length);
    return collection === undefined ? latin1(value) : undefined;
  };
}

/** Returns the elements within the limit, in their final order. */
function select(source: Collection, options: SortOptions): string[] {
  const { type, items } = source;
  const { sorts, offset, isDescending, target } = options;
  const count = options.count < 0 ? items.size : options.count;
  if (!sorts && type !== 'set') return elementsOf(source, offset, count, isDescending);
  if (!sorts && target === undefined) return elementsOf(source, offset, count, false);
  // A set has no order of its own, so Redis stores it in alphabetical order.
  const order = sorts ? options : { isAlpha: true, by: ITSELF, isDescending };
  return sorted(source, order, offset, count);
}

function elementsOf(
  source: Collection,
  offset: number,
  count: number,
  isReversed: boolean,
): string[] {
  const { type, items } = source;
  if (offset >= items.size) return [];
  if (isListpack(source))
    return itemsInOrder(source)
      .keys.slice(offset, offset + count)
      .map(memberOf);
  const elements = new HeldTexts();
  const hasRanks = type !== 'set';
  const at = hasRanks
    ? items.seekRank(isReversed ? items.size - 1 - offset : offset)
    : items.first();
  if (!hasRanks) for (let left = offset; left > 0; left--) at.next();
  for (let left = count; at.isItem && left > 0; left--, isReversed ? at.previous() : at.next()) {
    elements.add(type === 'list' ? at.value : (hasRanks ? memberIn : memberOf)(at.key));
  }
  return elements.texts;
}

function sorted(
  source: Collection,
  { isAlpha, by, isDescending }: Pick<SortOptions, 'isAlpha' | 'by' | 'isDescending'>,
  offset: number,
  count: number,
): string[] {
  const { items } = source;
  const elements = elementsOf(source, 0, items.size, false);
  // The result is reversed again after the stable sort, so equal elements keep their order.
  if (isDescending) elements.reverse();
  // Elements sort by number, and then by text. With `ALPHA`, those without a value come first.
  const numbers = new Float64Array(elements.length);
  const weights = isAlpha && by !== ITSELF ? new HeldTexts() : undefined;
  for (let at = 0; at < elements.length; at++) {
    items.spend(ELEMENT_WORK);
    const value = by(elements[at]!);
    weights?.add(value ?? '', elements[at]!.length);
    const number = isAlpha ? Number(value !== undefined) : parseLeniently(value ?? '');
    if (Number.isNaN(number)) throw NO_NUMBER;
    numbers[at] = number;
  }
  const texts = weights?.texts ?? elements;
  const order = orderOfNumbers(numbers, items);
  visitTies(order, numbers, (from, to) => sortByText(order.subarray(from, to), texts, items));
  if (isDescending) order.reverse();
  const selected: string[] = [];
  for (const at of order.subarray(offset, offset + count)) selected.push(elements[at]!);
  return selected;
}
