import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { parseSmallInteger } from '../../protocol/integers.js';
import { errorMessage, integerReply } from '../../protocol/replies.js';
import { findString } from '../access.js';
import { type KeyCommand, ONE_KEY, read, write } from '../command.js';
import { contentOf, openString, saveString } from '../string-content.js';
import { bitAt, byteOf, offsetIn, putBit } from './bit-strings.js';
import { BITFIELD_COMMANDS } from './bitfield.js';
import { BITOP_COMMAND } from './bitop.js';
import { SEARCH_COMMANDS } from './search.js';

const NO_BIT = errorMessage('ERR bit is not an integer or out of range');

export const BIT_COMMANDS: readonly KeyCommand[] = [
  read('getbit', 3, ONE_KEY, getBit),
  write('setbit', 4, ONE_KEY, setBit),
  BITOP_COMMAND,
  ...SEARCH_COMMANDS,
  ...BITFIELD_COMMANDS,
];

function getBit(words: Command, keyspace: Keyspace): Uint8Array {
  const offset = offsetIn(words[2]!);
  return integerReply(bitAt(contentOf(findString(keyspace, words[1]!)), offset));
}

function setBit(words: Command, keyspace: Keyspace): Uint8Array {
  const key = words[1]!;
  const offset = offsetIn(words[2]!);
  const bit = parseSmallInteger(words[3]!);
  if (bit !== 0 && bit !== 1) return NO_BIT;
  const stored = findString(keyspace, key);
  const old = contentOf(stored);
  const before = bitAt(old, offset);
  if (before !== bit || offset >= old.length * 8) {
    const string = openString(keyspace, key, stored, byteOf(offset) + 1, 1);
    putBit(string, offset, bit);
    saveString(keyspace, key, string, stored);
    keyspace.event('setbit', key);
  }
  return integerReply(before);
}
