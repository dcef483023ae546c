import { EMPTY_BYTES } from '@dle/common';
import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { parseSmallInteger } from '../../protocol/integers.js';
import { errorMessage, integerReply } from '../../protocol/replies.js';
import { findString } from '../access.js';
import { choiceIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read, write } from '../command.js';
import { BYTE_WORK, bitAt, copyWithRoom, offsetIn, putBit } from './bit-strings.js';
import { BITFIELD_COMMANDS } from './bitfield.js';
import { SEARCH_COMMANDS } from './search.js';

const NO_BIT = errorMessage('ERR bit is not an integer or out of range');
const NOT_OF_MANY = errorMessage('ERR BITOP NOT must be called with a single source key.');

const OPERATORS = ['and', 'or', 'xor', 'not'] as const;

export const BIT_COMMANDS: readonly KeyCommand[] = [
  read('getbit', 3, ONE_KEY, getBit),
  write('setbit', 4, ONE_KEY, setBit),
  write('bitop', -4, [2, -1, 1], combine),
  ...SEARCH_COMMANDS,
  ...BITFIELD_COMMANDS,
];

function getBit(words: Command, keyspace: Keyspace): Uint8Array {
  const offset = offsetIn(words[2]!);
  return integerReply(bitAt(findString(keyspace, words[1]!)?.value ?? EMPTY_BYTES, offset));
}

function setBit(words: Command, keyspace: Keyspace): Uint8Array {
  const key = words[1]!;
  const offset = offsetIn(words[2]!);
  const bit = parseSmallInteger(words[3]!);
  if (bit !== 0 && bit !== 1) return NO_BIT;
  const stored = findString(keyspace, key);
  const old = stored?.value ?? EMPTY_BYTES;
  const before = bitAt(old, offset);
  if (before !== bit || offset >= old.length * 8) {
    const value = copyWithRoom(old, offset + 1);
    putBit(value, offset, bit);
    keyspace.set(key, value, stored?.expiresAt, stored);
    keyspace.event('setbit', key);
  }
  return integerReply(before);
}

function combine(words: Command, keyspace: Keyspace): Uint8Array {
  const key = words[2]!;
  const operator = OPERATORS[choiceIn(words[1]!, OPERATORS)]!;
  if (operator === 'not' && words.length > 4) return NOT_OF_MANY;
  // The result begins as the neutral operand. NOT is XOR with ones.
  const neutral = operator === 'and' || operator === 'not' ? 255 : 0;
  let result: Uint8Array | undefined;
  for (let at = 3; at < words.length; at++) {
    const source = findString(keyspace, words[at]!)?.value ?? EMPTY_BYTES;
    result ??= Buffer.alloc(source.length, neutral);
    if (result.length < source.length) result = copyWithRoom(result, source.length * 8);
    keyspace.spend?.(result.length * BYTE_WORK);
    apply(operator, result, source);
  }
  if (result!.length > 0) {
    keyspace.set(key, result!);
    keyspace.event('set', key);
  } else if (keyspace.delete(key)) keyspace.event('del', key);
  return integerReply(result!.length);
}

/** `result` is at least as long as `source`, which goes on with zeros. */
function apply(operator: (typeof OPERATORS)[number], result: Uint8Array, source: Uint8Array): void {
  const { length } = source;
  if (operator === 'and') {
    for (let at = 0; at < length; at++) result[at]! &= source[at]!;
    result.fill(0, length);
  } else if (operator === 'or') for (let at = 0; at < length; at++) result[at]! |= source[at]!;
  else for (let at = 0; at < length; at++) result[at]! ^= source[at]!;
}
