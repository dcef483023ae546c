import type { Command } from '../backend.js';
import type { Collection } from '../collections/collection.js';
import type { Keyspace, StoredString } from '../keyspace.js';
import { refusal, unknownSubcommand, wrongArity } from '../protocol/errors.js';
import { parseInt64 } from '../protocol/integers.js';
import { giveLines, type Receiver, type Replied } from '../protocol/receiver.js';
import { isWord } from '../protocol/words.js';
import { type KeyCommand, NO_KEYS, read } from './command.js';
import { isSmallHash } from './hashes/hash.js';
import { encodingOfSet } from './sets/set.js';
import { isSmallSortedSet } from './sorted-sets/members.js';

/** The default limits of the compact encodings of Redis. */
const EMBEDDED_BYTES = 44;
const LIST_BYTES = 8 * 1024;

/**
 * The error of `OBJECT FREQ`. Its first sentence is that of a Redis that does not evict by
 * frequency.
 */
const NO_FREQUENCY = refusal(
  'An LFU maxmemory policy is not selected, access frequency not tracked. ' +
    'dle evicts no keys: give them an expiry.',
);

const HELP = [
  'OBJECT <subcommand> [<key>]. Subcommands are:',
  'ENCODING <key>',
  '    The encoding that Redis would use for a value of this type and size.',
  'FREQ <key>',
  '    An error: dle evicts no keys, and does not count accesses.',
  'IDLETIME <key>',
  '    Always 0: dle does not record accesses.',
  'REFCOUNT <key>',
  '    Always 1: keys do not share values.',
  'HELP',
  '    This text.',
];

type Describe = (to: Receiver, stored: StoredString) => Replied;

const SUBCOMMANDS: readonly (readonly [string, Describe])[] = [
  ['encoding', (to, stored) => to.text(encodingOf(stored))],
  [
    'freq',
    () => {
      throw NO_FREQUENCY;
    },
  ],
  ['idletime', (to) => to.integer(0)],
  ['refcount', (to) => to.integer(1)],
];

/** `OBJECT` describes the memory of Redis. Tools that browse keys expect an answer. */
export const OBJECT_COMMAND: KeyCommand = {
  ...read('object', -2, [2, 2, 1], describe),
  subcommands: {
    rows: [
      ...SUBCOMMANDS.map(([name]) => read(name, 3, [2, 2, 1], describe)),
      read('help', 2, NO_KEYS, describe),
    ],
  },
};

function describe(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  if (isWord(words[1]!, 'help')) {
    if (words.length !== 2) throw wrongArity('object|help');
    return giveLines(to, HELP);
  }
  const subcommand = SUBCOMMANDS.find(([name]) => isWord(words[1]!, name));
  if (subcommand === undefined) throw unknownSubcommand('object', words[1]!);
  const [name, give] = subcommand;
  if (words.length !== 3) throw wrongArity(`object|${name}`);
  const stored = keyspace.get(words[2]!);
  return stored === undefined ? to.null() : give(to, stored);
}

function encodingOf({ value, collection, paged }: StoredString): string {
  if (collection !== undefined) return collectionEncoding(collection);
  if (paged !== undefined) return 'raw';
  if (parseInt64(value) !== undefined) return 'int';
  return value.length <= EMBEDDED_BYTES ? 'embstr' : 'raw';
}

function collectionEncoding(collection: Collection): string {
  switch (collection.type) {
    case 'hash':
      return isSmallHash(collection) ? 'listpack' : 'hashtable';
    case 'zset':
      return isSmallSortedSet(collection) ? 'listpack' : 'skiplist';
    case 'set':
      return encodingOfSet(collection);
    case 'list':
      return collection.bytes <= LIST_BYTES ? 'listpack' : 'quicklist';
    case 'stream':
      return 'stream';
  }
}
