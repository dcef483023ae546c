import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_INTEGER, BAD_SYNTAX, refusal } from '../../protocol/errors.js';
import { parseInt64, parseSmallInteger } from '../../protocol/integers.js';
import { REPLIED, type Receiver, type Replied } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { type Content, PlainString } from '../../strings/content.js';
import { findString } from '../access.js';
import { type KeyCommand, ONE_KEY, read, write } from '../command.js';
import { contentOf, openString, saveString } from '../string-content.js';
import { bitAt, offsetIn, putBit } from './bit-strings.js';

const BAD_TYPE = refusal(
  'Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.',
);
const BAD_OVERFLOW = refusal('Invalid OVERFLOW type specified');
const ONLY_GET = refusal('BITFIELD_RO only supports the GET subcommand');

/** The work of reading and writing one bit of a field. See `Keyspace.spend`. */
const BIT_WORK = 200;
const NUMBER_SIGN = 35;

const ACTIONS = ['get', 'set', 'incrby'] as const;
const OVERFLOWS = ['wrap', 'sat', 'fail'] as const;

interface Field {
  readonly isSigned: boolean;
  readonly width: number;
  readonly offset: number;
}

interface Operation extends Field {
  readonly action: (typeof ACTIONS)[number];
  readonly operand: bigint;
  readonly overflow: (typeof OVERFLOWS)[number];
}

export const BITFIELD_COMMANDS: readonly KeyCommand[] = [
  write('bitfield', -2, ONE_KEY, (words, keyspace, to) =>
    run(words[1]!, readOperations(words, keyspace), keyspace, to),
  ),
  read('bitfield_ro', -2, ONE_KEY, (words, keyspace, to) => {
    const operations = readOperations(words, keyspace);
    if (operations.some(({ action }) => action !== 'get')) throw ONLY_GET;
    return run(words[1]!, operations, keyspace, to);
  }),
];

function run(
  key: Uint8Array,
  operations: readonly Operation[],
  keyspace: Keyspace,
  to: Receiver,
): Replied {
  const stored = findString(keyspace, key);
  const old = contentOf(stored);
  const { length } = old;
  let writtenBits = 0;
  for (const { action, offset, width } of operations) {
    if (action !== 'get') writtenBits = Math.max(writtenBits, offset + width);
  }
  const end = Math.ceil(writtenBits / 8);
  const opened = end === 0 ? undefined : openString(keyspace, key, stored, end, 1);
  const value = opened ?? old;
  if (opened instanceof PlainString) keyspace.spend(opened.length);
  const hasGrown = value.length > length;
  let hasChanged = false;
  to.array(operations.length);
  const apply = (operation: Operation): Replied => {
    keyspace.spend(operation.width * BIT_WORK);
    const before = readField(value, operation);
    if (operation.action === 'get') return to.integer(before);
    const after = resultOf(operation, before);
    if (after === undefined) return to.null();
    writeField(value, operation, after);
    hasChanged ||= hasGrown || after !== before;
    return to.integer(operation.action === 'set' ? before : after);
  };
  for (const operation of operations) apply(operation);
  // As in Redis, the string also grows for an operation that fails, but without an event.
  if (hasChanged || hasGrown) saveString(keyspace, key, opened!, stored);
  if (hasChanged) keyspace.event('setbit', key);
  return REPLIED;
}

/** Returns the new value of the field, or undefined if it overflows and must fail. */
function resultOf(operation: Operation, before: bigint): bigint | undefined {
  const { action, operand, overflow, isSigned, width } = operation;
  const assigned = isSigned ? operand : BigInt.asUintN(64, operand);
  const exact = action === 'set' ? assigned : before + operand;
  const wrapped = isSigned ? BigInt.asIntN(width, exact) : BigInt.asUintN(width, exact);
  if (wrapped === exact || overflow === 'wrap') return wrapped;
  if (overflow === 'fail') return undefined;
  const limit = 1n << BigInt(isSigned ? width - 1 : width);
  if (exact > 0n) return limit - 1n;
  return isSigned ? -limit : 0n;
}

function readField(value: Content, { isSigned, width, offset }: Field): bigint {
  let bits = 0n;
  for (let at = 0; at < width; at++) bits = (bits << 1n) | BigInt(bitAt(value, offset + at));
  return isSigned ? BigInt.asIntN(width, bits) : bits;
}

function writeField(value: Content, { width, offset }: Field, number: bigint): void {
  let rest = number;
  for (let at = width - 1; at >= 0; at--, rest >>= 1n)
    putBit(value, offset + at, Number(rest & 1n));
}

/** @throws Refusal */
function readOperations(words: Command, keyspace: Keyspace): Operation[] {
  const operations: Operation[] = [];
  let overflow: Operation['overflow'] | undefined = 'wrap';
  for (let at = 2; at < words.length;) {
    keyspace.spend(BIT_WORK);
    const name = words[at++]!;
    if (isWord(name, 'overflow') && at < words.length) {
      const mode = words[at++]!;
      overflow = OVERFLOWS.find((known) => isWord(mode, known));
      if (overflow === undefined) throw BAD_OVERFLOW;
      continue;
    }
    const action = ACTIONS.find((known) => isWord(name, known));
    const needed = action === 'get' ? 2 : 3;
    if (action === undefined || at + needed > words.length) throw BAD_SYNTAX;
    const field = fieldIn(words[at]!, words[at + 1]!);
    const operand = action === 'get' ? 0n : parseInt64(words[at + 2]!);
    if (operand === undefined) throw BAD_INTEGER;
    operations.push({ ...field, action, operand, overflow });
    at += needed;
  }
  return operations;
}

/** Reads a type such as `u8`, and an offset in bits or, after `#`, in fields. @throws Refusal */
function fieldIn(type: Uint8Array, position: Uint8Array): Field {
  const letter = latin1(type.subarray(0, 1));
  const width = parseSmallInteger(type.subarray(1));
  const isSigned = letter === 'i';
  const fits = width >= 1 && width <= (isSigned ? 64 : 63);
  if (!fits || (!isSigned && letter !== 'u')) throw BAD_TYPE;
  const countsFields = position[0] === NUMBER_SIGN;
  const offset = countsFields ? offsetIn(position.subarray(1), width) : offsetIn(position);
  return { isSigned, width, offset };
}
