import type { Command, Protocol } from '../backend.js';
import type { Collection } from '../collections/collection.js';
import type { Keyspace, StoredString } from '../keyspace.js';
import { unknownSubcommand, wrongArity } from '../protocol/errors.js';
import { parseInt64 } from '../protocol/integers.js';
import {
  arrayReply,
  errorMessage,
  integerReply,
  nullReply,
  statusReply,
  textReply,
} from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import { type KeyCommand, NO_KEYS, read } from './command.js';
import { isSmallHash } from './hashes/hash.js';
import { encodingOfSet } from './sets/set.js';
import { isSmallSortedSet } from './sorted-sets/members.js';

/** The default limits of the compact encodings of Redis. */
const EMBEDDED_BYTES = 44;
const LIST_BYTES = 8 * 1024;

/** Redis begins with the same words unless it evicts keys by frequency. */
const NO_FREQUENCY = errorMessage(
  'ERR An LFU maxmemory policy is not selected, access frequency not tracked. ' +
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

const SUBCOMMANDS: readonly (readonly [string, (stored: StoredString) => Uint8Array])[] = [
  ['encoding', (stored) => textReply(encodingOf(stored))],
  ['freq', () => NO_FREQUENCY],
  ['idletime', () => integerReply(0)],
  ['refcount', () => integerReply(1)],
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

function describe(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  if (isWord(words[1]!, 'help')) {
    return words.length === 2 ? arrayReply(HELP.map(statusReply)) : wrongArity('object|help');
  }
  const subcommand = SUBCOMMANDS.find(([name]) => isWord(words[1]!, name));
  if (subcommand === undefined) return unknownSubcommand('object', words[1]!);
  const [name, reply] = subcommand;
  if (words.length !== 3) return wrongArity(`object|${name}`);
  const stored = keyspace.get(words[2]!);
  return stored === undefined ? nullReply(protocol) : reply(stored);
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
