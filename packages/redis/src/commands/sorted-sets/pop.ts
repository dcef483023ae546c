import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX } from '../../protocol/errors.js';
import { REPLIED, type Receiver, type Replied } from '../../protocol/receiver.js';
import { findCollection } from '../access.js';
import {
  blocking,
  countIn,
  keysAndTimeoutIn,
  type MultiPop,
  multiPopIn,
  timeoutIn,
} from '../arguments.js';
import {
  type KeyCommand,
  type KeyPositions,
  NO_KEYS,
  ONE_KEY,
  type Wait,
  write,
} from '../command.js';
import { visitSpan } from './members.js';
import { removeSpan } from './remove.js';
import { beginScored, giveEntry, type Layout, layoutOf } from './scored-list.js';

const SIDES = ['min', 'max'];
const KEYS_AND_TIMEOUT: KeyPositions = [1, -2, 1];

export const POP_COMMANDS: readonly KeyCommand[] = [
  popping('zpopmin', false),
  popping('zpopmax', true),
  waiting('bzpopmin', false),
  waiting('bzpopmax', true),
  write('zmpop', -4, NO_KEYS, (words, keyspace, to) =>
    popFirst(multiPopIn(words, 1, SIDES), keyspace, to),
  ),
  blocking(
    write('bzmpop', -5, NO_KEYS, (words, keyspace, to) =>
      popFirst(timedPopIn(words), keyspace, to),
    ),
    (words) => waitToPop(timedPopIn(words)),
  ),
];

function popping(name: string, isMax: boolean): KeyCommand {
  return write(name, -2, ONE_KEY, (words, keyspace, to) => {
    if (words.length > 3) throw BAD_SYNTAX;
    const count = words.length === 3 ? countIn(words[2]!) : 1;
    const set = findCollection(keyspace, words[1]!, 'zset');
    if (set === undefined || count === 0) return to.array(0);
    const layout = words.length === 3 ? layoutOf(true, to) : 'flat';
    beginScored(to, layout, Math.min(count, set.items.size));
    return pop(keyspace, words[1]!, set, isMax, count, to, layout);
  });
}

function waiting(name: string, isMax: boolean): KeyCommand {
  const command = write(name, -3, KEYS_AND_TIMEOUT, (words, keyspace, to) => {
    for (const key of keysAndTimeoutIn(words).keys) {
      const set = findCollection(keyspace, key, 'zset');
      if (set === undefined) continue;
      to.array(3);
      to.bytes(key);
      return pop(keyspace, key, set, isMax, 1, to, 'flat');
    }
    return to.nullArray();
  });
  return blocking(command, (words) => waitToPop(keysAndTimeoutIn(words)));
}

function waitToPop({ keys, timeoutMs }: Pick<Wait, 'keys' | 'timeoutMs'>): Wait {
  return { keys, type: 'zset', timeoutMs };
}

function timedPopIn(words: Command): MultiPop & { readonly timeoutMs: number } {
  return { ...multiPopIn(words, 2, SIDES), timeoutMs: timeoutIn(words[1]!) };
}

/** Pops from the first key that exists. */
function popFirst({ keys, side, count }: MultiPop, keyspace: Keyspace, to: Receiver): Replied {
  for (const key of keys) {
    const set = findCollection(keyspace, key, 'zset');
    if (set === undefined) continue;
    to.array(2);
    to.bytes(key);
    to.array(Math.min(count, set.items.size));
    return pop(keyspace, key, set, SIDES[side] === 'max', count, to, 'pairs');
  }
  return to.nullArray();
}

/** Pops up to `most` members, and writes them as items of the array that the caller has begun. */
function pop(
  keyspace: Keyspace,
  key: Uint8Array,
  set: Collection,
  isMax: boolean,
  most: number,
  to: Receiver,
  layout: Layout,
): Replied {
  const { size } = set.items;
  const count = Math.min(most, size);
  const span = isMax ? { start: size - count, end: size } : { start: 0, end: count };
  visitSpan(set, span, isMax, (entry) => giveEntry(to, layout, entry));
  keyspace.removals?.range(key, set, span.start, count, true);
  removeSpan(keyspace, key, set, span, isMax ? 'zpopmax' : 'zpopmin');
  return REPLIED;
}
