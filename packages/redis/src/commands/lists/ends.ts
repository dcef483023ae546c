import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { wrongArity } from '../../protocol/errors.js';
import { REPLIED, type Receiver, type Replied } from '../../protocol/receiver.js';
import { findCollection, openCollection, save } from '../access.js';
import {
  blocking,
  choiceIn,
  countIn,
  keysAndTimeoutIn,
  type MultiPop,
  multiPopIn,
  timeoutIn,
} from '../arguments.js';
import { type KeyCommand, NO_KEYS, ONE_KEY, TWO_KEYS, type Wait, write } from '../command.js';
import { giveAtOnce, giveValue, itemSlices } from '../slices.js';

/** A side of a list, `LEFT` or `RIGHT`, is an index into these tables. */
const SIDES = ['left', 'right'];
const PUSHES = ['lpush', 'rpush'] as const;
const POPS = ['lpop', 'rpop'];
const LEFT = 0;
const RIGHT = 1;

type CommandHandler = KeyCommand['run'];

/** Commands at the two ends of a list. */
export const END_COMMANDS: readonly KeyCommand[] = [
  write('lpush', -3, ONE_KEY, push(LEFT, openCollection)),
  write('rpush', -3, ONE_KEY, push(RIGHT, openCollection)),
  write('lpushx', -3, ONE_KEY, push(LEFT, findCollection)),
  write('rpushx', -3, ONE_KEY, push(RIGHT, findCollection)),
  write('lpop', -2, ONE_KEY, pop(LEFT)),
  write('rpop', -2, ONE_KEY, pop(RIGHT)),
  blocking(write('blpop', -3, [1, -2, 1], popFirst(LEFT)), (words) =>
    waitToPop(keysAndTimeoutIn(words)),
  ),
  blocking(write('brpop', -3, [1, -2, 1], popFirst(RIGHT)), (words) =>
    waitToPop(keysAndTimeoutIn(words)),
  ),
  write('lmpop', -4, NO_KEYS, (words, keyspace, to) =>
    popSeveral(multiPopIn(words, 1, SIDES), keyspace, to),
  ),
  blocking(
    write('blmpop', -5, NO_KEYS, (words, keyspace, to) =>
      popSeveral(blockingMultiPopIn(words), keyspace, to),
    ),
    (words) => waitToPop(blockingMultiPopIn(words)),
  ),
  write('lmove', 5, TWO_KEYS, move),
  write('rpoplpush', 3, TWO_KEYS, move),
  blockingMove('blmove', 6),
  blockingMove('brpoplpush', 4),
];

function pushOne({ items }: Collection, side: number, element: string): void {
  items.insertAt(side === LEFT ? 0 : items.size, element);
}

function popOne({ items }: Collection, side: number): string {
  const { value } = side === LEFT ? items.first() : items.last();
  items.removeAt(side === LEFT ? 0 : items.size - 1, 1);
  return value;
}

/** Pops up to `most` elements, replies with them as an array, and saves the list. */
function popCount(
  keyspace: Keyspace,
  key: Uint8Array,
  list: Collection,
  side: number,
  most: number,
  to: Receiver,
): Replied {
  const { items } = list;
  const count = Math.min(most, items.size);
  const at = side === LEFT ? items.first() : items.last();
  to.array(count);
  giveAtOnce(itemSlices(to, at, count, side === RIGHT, giveValue));
  const start = side === LEFT ? 0 : items.size - count;
  keyspace.removals?.range(key, list, start, count, true, side === RIGHT);
  items.removeAt(start, count);
  if (count > 0) save(keyspace, key, list, POPS[side]);
  return REPLIED;
}

function push(side: number, listOf: typeof findCollection): CommandHandler {
  return (words, keyspace, to) => {
    const list = listOf(keyspace, words[1]!, 'list');
    if (list === undefined) return to.integer(0);
    if (words.length === 3) pushOne(list, side, latin1(words[2]!));
    else list.items.push(words.slice(2).map(latin1), side === LEFT);
    save(keyspace, words[1]!, list, PUSHES[side]);
    return to.integer(list.items.size);
  };
}

function pop(side: number): CommandHandler {
  return (words, keyspace, to) => {
    if (words.length > 3) throw wrongArity(POPS[side]!);
    const key = words[1]!;
    const count = words[2] && countIn(words[2]);
    const list = findCollection(keyspace, key, 'list');
    if (list === undefined) return count === undefined ? to.null() : to.nullArray();
    if (count !== undefined) return popCount(keyspace, key, list, side, count, to);
    const element = popOne(list, side);
    keyspace.removals?.element(key, PUSHES[side]!, element);
    save(keyspace, key, list, POPS[side]);
    return to.text(element);
  };
}

/** Returns a handler that pops from the first existing one of several keys. */
function popFirst(side: number): CommandHandler {
  return (words, keyspace, to) => {
    for (const key of keysAndTimeoutIn(words).keys) {
      const list = findCollection(keyspace, key, 'list');
      if (list === undefined) continue;
      const element = popOne(list, side);
      keyspace.removals?.element(key, PUSHES[side]!, element);
      save(keyspace, key, list, POPS[side]);
      to.array(2);
      to.bytes(key);
      return to.text(element);
    }
    return to.nullArray();
  };
}

function popSeveral({ keys, side, count }: MultiPop, keyspace: Keyspace, to: Receiver): Replied {
  for (const key of keys) {
    const list = findCollection(keyspace, key, 'list');
    if (list === undefined) continue;
    to.array(2);
    to.bytes(key);
    return popCount(keyspace, key, list, side, count, to);
  }
  return to.nullArray();
}

function blockingMultiPopIn(words: Command): MultiPop & { readonly timeoutMs: number } {
  return { ...multiPopIn(words, 2, SIDES), timeoutMs: timeoutIn(words[1]!) };
}

/** Returns the sides of a move. `RPOPLPUSH` and `BRPOPLPUSH` have no arguments for them. */
function sidesIn(words: Command): readonly [from: number, to: number] {
  return words.length < 5
    ? [RIGHT, LEFT]
    : [choiceIn(words[3]!, SIDES), choiceIn(words[4]!, SIDES)];
}

function move(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const [fromSide, toSide] = sidesIn(words);
  const source = findCollection(keyspace, words[1]!, 'list');
  if (source === undefined) return to.null();
  const target = openCollection(keyspace, words[2]!, 'list');
  const element = popOne(source, fromSide);
  pushOne(target, toSide, element);
  save(keyspace, words[2]!, target, PUSHES[toSide]);
  save(keyspace, words[1]!, source, POPS[fromSide]);
  return to.text(element);
}

function waitToPop({ keys, timeoutMs }: Pick<Wait, 'keys' | 'timeoutMs'>): Wait {
  return { keys, type: 'list', timeoutMs };
}

function blockingMove(name: string, arity: number): KeyCommand {
  const waitIn = (words: Command): Wait => {
    sidesIn(words);
    return { keys: [words[1]!], type: 'list', timeoutMs: timeoutIn(words.at(-1)!) };
  };
  const run: CommandHandler = (words, keyspace, to) => {
    waitIn(words);
    return move(words, keyspace, to);
  };
  return blocking(write(name, arity, TWO_KEYS, run), waitIn);
}
