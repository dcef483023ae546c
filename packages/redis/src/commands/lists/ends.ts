import { latin1 } from '@dle/common/internal';
import type { Command, Protocol } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { wrongArity } from '../../protocol/errors.js';
import { integerReply, nullArrayReply, nullReply } from '../../protocol/replies.js';
import { bulkText, replyOf } from '../../protocol/reply-list.js';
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
import { itemSlices, wholeReply } from '../slices.js';

/** An end of a list is its position in these tables. */
const SIDES = ['left', 'right'];
const PUSHES = ['lpush', 'rpush'];
const POPS = ['lpop', 'rpop'];
const LEFT = 0;
const RIGHT = 1;

type Run = KeyCommand['run'];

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
  write('lmpop', -4, NO_KEYS, (words, keyspace, protocol) =>
    popSeveral(multiPopIn(words, 1, SIDES), keyspace, protocol),
  ),
  blocking(
    write('blmpop', -5, NO_KEYS, (words, keyspace, protocol) =>
      popSeveral(blockingMultiPopIn(words), keyspace, protocol),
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

/** Saves the list, and replies with `head` and the array of the elements. */
function popCount(
  keyspace: Keyspace,
  key: Uint8Array,
  list: Collection,
  side: number,
  most: number,
  head: string,
): Uint8Array {
  const { items } = list;
  const count = Math.min(most, items.size);
  const at = side === LEFT ? items.first() : items.last();
  const slices = itemSlices(`${head}*${count}\r\n`, at, count, side === RIGHT, elementText);
  const reply = wholeReply(slices);
  items.removeAt(side === LEFT ? 0 : items.size - count, count);
  if (count > 0) save(keyspace, key, list, POPS[side]);
  return reply;
}

function elementText(_key: string, element: string): string {
  return bulkText(element);
}

function push(side: number, listOf: typeof findCollection): Run {
  return (words, keyspace) => {
    const list = listOf(keyspace, words[1]!, 'list');
    if (list === undefined) return integerReply(0);
    if (words.length === 3) pushOne(list, side, latin1(words[2]!));
    else list.items.push(words.slice(2).map(latin1), side === LEFT);
    save(keyspace, words[1]!, list, PUSHES[side]);
    return integerReply(list.items.size);
  };
}

function pop(side: number): Run {
  return (words, keyspace, protocol) => {
    if (words.length > 3) return wrongArity(POPS[side]!);
    const key = words[1]!;
    const count = words[2] && countIn(words[2]);
    const list = findCollection(keyspace, key, 'list');
    if (list === undefined) return (count === undefined ? nullReply : nullArrayReply)(protocol);
    if (count !== undefined) return popCount(keyspace, key, list, side, count, '');
    const element = popOne(list, side);
    save(keyspace, key, list, POPS[side]);
    return replyOf(bulkText(element));
  };
}

/** Pops from the first of several keys that exists. */
function popFirst(side: number): Run {
  return (words, keyspace, protocol) => {
    for (const key of keysAndTimeoutIn(words).keys) {
      const list = findCollection(keyspace, key, 'list');
      if (list === undefined) continue;
      const element = popOne(list, side);
      save(keyspace, key, list, POPS[side]);
      return replyOf(`*2\r\n${bulkText(latin1(key))}${bulkText(element)}`);
    }
    return nullArrayReply(protocol);
  };
}

function popSeveral(
  { keys, side, count }: MultiPop,
  keyspace: Keyspace,
  protocol: Protocol,
): Uint8Array {
  for (const key of keys) {
    const list = findCollection(keyspace, key, 'list');
    if (list === undefined) continue;
    return popCount(keyspace, key, list, side, count, `*2\r\n${bulkText(latin1(key))}`);
  }
  return nullArrayReply(protocol);
}

function blockingMultiPopIn(words: Command): MultiPop & { readonly timeoutMs: number } {
  return { ...multiPopIn(words, 2, SIDES), timeoutMs: timeoutIn(words[1]!) };
}

/** `RPOPLPUSH` and `BRPOPLPUSH` have no words for their sides. */
function sidesIn(words: Command): readonly [from: number, to: number] {
  return words.length < 5
    ? [RIGHT, LEFT]
    : [choiceIn(words[3]!, SIDES), choiceIn(words[4]!, SIDES)];
}

function move(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const [from, to] = sidesIn(words);
  const source = findCollection(keyspace, words[1]!, 'list');
  if (source === undefined) return nullReply(protocol);
  const target = openCollection(keyspace, words[2]!, 'list');
  const element = popOne(source, from);
  pushOne(target, to, element);
  save(keyspace, words[2]!, target, PUSHES[to]);
  save(keyspace, words[1]!, source, POPS[from]);
  return replyOf(bulkText(element));
}

function waitToPop({ keys, timeoutMs }: Pick<Wait, 'keys' | 'timeoutMs'>): Wait {
  return { keys, type: 'list', timeoutMs };
}

function blockingMove(name: string, arity: number): KeyCommand {
  const waitIn = (words: Command): Wait => {
    sidesIn(words);
    return { keys: [words[1]!], type: 'list', timeoutMs: timeoutIn(words.at(-1)!) };
  };
  const run: Run = (words, keyspace, protocol) => {
    waitIn(words);
    return move(words, keyspace, protocol);
  };
  return blocking(write(name, arity, TWO_KEYS, run), waitIn);
}
