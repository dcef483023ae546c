import { latin1 } from '@dle/common/internal';
import type { Command, Protocol } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { SYNTAX_ERROR } from '../../protocol/errors.js';
import { EMPTY_ARRAY, nullArrayReply } from '../../protocol/replies.js';
import { bulkText, replyOf } from '../../protocol/reply-list.js';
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
import { layoutOf, ScoredList } from './scored-list.js';

const SIDES = ['min', 'max'];
const KEYS_AND_TIMEOUT: KeyPositions = [1, -2, 1];

export const POP_COMMANDS: readonly KeyCommand[] = [
  popping('zpopmin', false),
  popping('zpopmax', true),
  waiting('bzpopmin', false),
  waiting('bzpopmax', true),
  write('zmpop', -4, NO_KEYS, (words, keyspace, protocol) =>
    popFirst(multiPopIn(words, 1, SIDES), keyspace, protocol),
  ),
  blocking(
    write('bzmpop', -5, NO_KEYS, (words, keyspace, protocol) =>
      popFirst(timedPopIn(words), keyspace, protocol),
    ),
    (words) => waitToPop(timedPopIn(words)),
  ),
];

function popping(name: string, isMax: boolean): KeyCommand {
  return write(name, -2, ONE_KEY, (words, keyspace, protocol) => {
    if (words.length > 3) return SYNTAX_ERROR;
    const count = words.length === 3 ? countIn(words[2]!) : 1;
    const set = findCollection(keyspace, words[1]!, 'zset');
    if (set === undefined || count === 0) return EMPTY_ARRAY;
    const reply = new ScoredList(words.length === 3 ? layoutOf(true, protocol) : 'flat', protocol);
    pop(keyspace, words[1]!, set, isMax, count, reply);
    return replyOf(reply.array());
  });
}

function waiting(name: string, isMax: boolean): KeyCommand {
  const command = write(name, -3, KEYS_AND_TIMEOUT, (words, keyspace, protocol) => {
    for (const key of keysAndTimeoutIn(words).keys) {
      const set = findCollection(keyspace, key, 'zset');
      if (set === undefined) continue;
      const reply = new ScoredList('flat', protocol);
      reply.add(latin1(key));
      pop(keyspace, key, set, isMax, 1, reply);
      return replyOf(reply.array());
    }
    return nullArrayReply(protocol);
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
function popFirst(
  { keys, side, count }: MultiPop,
  keyspace: Keyspace,
  protocol: Protocol,
): Uint8Array {
  for (const key of keys) {
    const set = findCollection(keyspace, key, 'zset');
    if (set === undefined) continue;
    const members = new ScoredList('pairs', protocol);
    pop(keyspace, key, set, SIDES[side] === 'max', count, members);
    return replyOf(`*2\r\n${bulkText(latin1(key))}${members.array()}`);
  }
  return nullArrayReply(protocol);
}

function pop(
  keyspace: Keyspace,
  key: Uint8Array,
  set: Collection,
  isMax: boolean,
  most: number,
  reply: ScoredList,
): void {
  const { size } = set.items;
  const count = Math.min(most, size);
  const span = isMax ? { start: size - count, end: size } : { start: 0, end: count };
  visitSpan(set, span, isMax, (entry) => reply.addEntry(entry));
  removeSpan(keyspace, key, set, span, isMax ? 'zpopmax' : 'zpopmin');
}
