import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { refusal } from '../../protocol/errors.js';
import { parseSmallInteger } from '../../protocol/integers.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import { findString } from '../access.js';
import { type KeyCommand, ONE_KEY, read, write } from '../command.js';
import { contentOf, openString, saveString } from '../string-content.js';
import { bitAt, byteOf, offsetIn, putBit } from './bit-strings.js';
import { BITFIELD_COMMANDS } from './bitfield.js';
import { BITOP_COMMAND } from './bitop.js';
import { SEARCH_COMMANDS } from './search.js';

const NO_BIT = refusal('bit is not an integer or out of range');

export const BIT_COMMANDS: readonly KeyCommand[] = [
  read('getbit', 3, ONE_KEY, getBit),
  write('setbit', 4, ONE_KEY, setBit),
  BITOP_COMMAND,
  ...SEARCH_COMMANDS,
  ...BITFIELD_COMMANDS,
];

function getBit(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const offset = offsetIn(words[2]!);
  return to.integer(bitAt(contentOf(findString(keyspace, words[1]!)), offset));
}

function setBit(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const key = words[1]!;
  const offset = offsetIn(words[2]!);
  const bit = parseSmallInteger(words[3]!);
  if (bit !== 0 && bit !== 1) throw NO_BIT;
  const stored = findString(keyspace, key);
  const old = contentOf(stored);
  const before = bitAt(old, offset);
  if (before !== bit || offset >= old.length * 8) {
    const string = openString(keyspace, key, stored, byteOf(offset) + 1, 1);
    putBit(string, offset, bit);
    saveString(keyspace, key, string, stored);
    keyspace.event('setbit', key);
  }
  return to.integer(before);
}
