import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { refusal } from '../../protocol/errors.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import type { Content } from '../../strings/content.js';
import { findString } from '../access.js';
import { choiceIn } from '../arguments.js';
import { type KeyCommand, write } from '../command.js';
import { contentOf, newString, saveString } from '../string-content.js';
import { BYTE_WORK } from './bit-strings.js';

const NOT_OF_MANY = refusal('BITOP NOT must be called with a single source key.');

const OPERATORS = ['and', 'or', 'xor', 'not'] as const;
type Operator = (typeof OPERATORS)[number];

/** `BITOP` combines its sources in blocks of this size. */
const BLOCK_BYTES = 64 * 1024;

export const BITOP_COMMAND: KeyCommand = write('bitop', -4, [2, -1, 1], combine);

function combine(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const key = words[2]!;
  const operator = OPERATORS[choiceIn(words[1]!, OPERATORS)]!;
  if (operator === 'not' && words.length > 4) throw NOT_OF_MANY;
  const sources = words.slice(3).map((name) => contentOf(findString(keyspace, name)));
  const length = sources.reduce((most, source) => Math.max(most, source.length), 0);
  if (length === 0) {
    if (keyspace.delete(key)) keyspace.event('del', key);
    return to.integer(0);
  }
  // The result of AND can have bits only where the sparsest source has them.
  sources.sort((one, other) => one.storedBytes - other.storedBytes);
  const leading = operator === 'and' ? sources.slice(0, 1) : sources;
  const filled = leading.reduce((sum, { storedBytes }) => sum + storedBytes, 0);
  const result = newString(keyspace, key, length, operator === 'not' ? length : filled);
  const block = Buffer.allocUnsafe(Math.min(length, BLOCK_BYTES));
  const apply = (source: Content, start: number, end: number, first: Uint8Array): void => {
    keyspace.spend((end - start) * BYTE_WORK);
    const bytes = block.subarray(0, end - start);
    bytes.set(first);
    if (operator === 'not') for (let at = 0; at < bytes.length; at++) bytes[at]! ^= 255;
    else if (operator !== 'and') merge(operator, bytes, result, start);
    else {
      for (const other of sources) {
        keyspace.spend(bytes.length * BYTE_WORK);
        if (other !== source) merge(operator, bytes, other, start);
      }
    }
    result.write(start, bytes);
  };
  for (const source of leading) {
    for (const { start, end, bytes } of blocksOf(source, operator === 'not')) {
      apply(source, start, end, bytes);
    }
  }
  saveString(keyspace, key, result, undefined);
  keyspace.event('set', key);
  return to.integer(length);
}

/**
 * Yields the content in pieces of at most one block. Unless `withHoles` is set, it skips the ranges
 * of zeros that are not stored.
 */
function* blocksOf(
  source: Content,
  withHoles: boolean,
): Generator<{ readonly start: number; readonly end: number; readonly bytes: Uint8Array }> {
  for (const part of withHoles ? [undefined] : source.parts(0, source.length)) {
    const first = part?.start ?? 0;
    const last = first + (part?.bytes ?? source).length;
    for (let start = first; start < last; start += BLOCK_BYTES) {
      const end = Math.min(start + BLOCK_BYTES, last);
      const bytes = part?.bytes.subarray(start - first, end - first) ?? source.read(start, end);
      yield { start, end, bytes };
    }
  }
}

/**
 * Combines `bytes` in place with the bytes of `other` from `start` on. Bytes past its end count as
 * 0.
 */
function merge(operator: Operator, bytes: Uint8Array, other: Content, start: number): void {
  const end = Math.min(start + bytes.length, other.length);
  const length = Math.max(end - start, 0);
  if (operator === 'and') bytes.fill(0, length);
  if (length === 0) return;
  const source = other.read(start, end);
  if (operator === 'and') for (let at = 0; at < length; at++) bytes[at]! &= source[at]!;
  else if (operator === 'or') for (let at = 0; at < length; at++) bytes[at]! |= source[at]!;
  else for (let at = 0; at < length; at++) bytes[at]! ^= source[at]!;
}
