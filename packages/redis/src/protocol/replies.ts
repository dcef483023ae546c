import { equalBytes } from '@dle/common';
import { EMPTY_BYTES, memoryScale } from '@dle/common/internal';
import type { Protocol } from '../backend.js';
import { copyBytes } from '../copy-bytes.js';

/** No further step of a call runs once the replies have this size, in bytes. */
export const MAX_RUN_BYTES: number = 4 * 1024 * 1024;
export const FULL_REPLY_BYTES: number = 256 * 1024 * 1024;
/** The longest reply that is built in one piece. A reply in slices can have any size. */
export const MAX_REPLY_BYTES: number = memoryScale.ofHeap(FULL_REPLY_BYTES);

/** Returns the advice for a reply that is too large. The reply has at least `bytes` bytes. */
export function replyAdvice(bytes: number): string {
  return memoryScale.advice(MAX_REPLY_BYTES, FULL_REPLY_BYTES, bytes);
}

export const OK: Uint8Array = Buffer.from('+OK\r\n');
export const QUEUED: Uint8Array = Buffer.from('+QUEUED\r\n');
export const EMPTY_ARRAY: Uint8Array = Buffer.from('*0\r\n');

const NULL_BULK = Buffer.from('$-1\r\n');
const NULL_ARRAY = Buffer.from('*-1\r\n');
const NULL = Buffer.from('_\r\n');
const NULLS = [NULL_BULK, NULL_ARRAY, NULL];

const SMALL_INTEGERS = Array.from({ length: 1_024 }, (_, value) => Buffer.from(`:${value}\r\n`));

const CR = 13;
const LF = 10;
const MINUS = 45;
const ZERO = 48;
const DOLLAR = 36;
const COLON = 58;
/** Integers from 0 to this value are encoded without creating a string. */
const MAX_QUICK_INTEGER = 2 ** 31 - 1;

/** The reply for an absent value. */
export function nullReply(protocol: Protocol): Uint8Array {
  return protocol === 2 ? NULL_BULK : NULL;
}

/** The reply for an absent array. */
export function nullArrayReply(protocol: Protocol): Uint8Array {
  return protocol === 2 ? NULL_ARRAY : NULL;
}

export function isNull(reply: Uint8Array): boolean {
  return reply.length <= 5 && NULLS.some((one) => equalBytes(one, reply));
}

export function isError(reply: Uint8Array): boolean {
  return reply[0] === MINUS;
}

/** The reply of a transaction that was aborted because a watched key has changed. */
export function abortedReply(protocol: Protocol): Uint8Array {
  return nullArrayReply(protocol);
}

/** Whether `writeLine` can write the integer. */
export function isQuickInteger(value: number | bigint): value is number {
  return typeof value === 'number' && value === (value & MAX_QUICK_INTEGER);
}

export function integerReply(value: number | bigint): Uint8Array {
  if (!isQuickInteger(value)) return Buffer.from(`:${value}\r\n`, 'latin1');
  if (value < SMALL_INTEGERS.length) return SMALL_INTEGERS[value]!;
  const reply = Buffer.allocUnsafe(digitsOf(value) + 3);
  writeLine(reply, 0, COLON, value);
  return reply;
}

/** A string of any bytes. */
export function bulkReply(value: Uint8Array): Uint8Array {
  const reply = Buffer.allocUnsafe(value.length + digitsOf(value.length) + 5);
  copyBytes(value, reply, writeLine(reply, 0, DOLLAR, value.length));
  reply[reply.length - 2] = CR;
  reply[reply.length - 1] = LF;
  return reply;
}

/** A text, encoded as UTF-8. */
export function textReply(text: string): Uint8Array {
  return bulkReply(Buffer.from(text));
}

/** A short text without line breaks. */
export function statusReply(text: string): Uint8Array {
  return Buffer.from(`+${text}\r\n`);
}

/** `message` begins with a code, such as `ERR`. Line breaks become spaces. */
export function errorMessage(message: string): Uint8Array {
  return Buffer.from(`-${message.replace(/[\r\n]/g, ' ')}\r\n`, 'latin1');
}

export function arrayReply(items: readonly Uint8Array[]): Uint8Array {
  return joined(`*${items.length}\r\n`, items);
}

/** `items` are keys and values in alternation. RESP2 has no maps, so its clients get an array. */
export function mapReply(items: readonly Uint8Array[], protocol: Protocol): Uint8Array {
  return protocol === 2 ? arrayReply(items) : joined(`%${items.length / 2}\r\n`, items);
}

/** RESP2 has no sets, so its clients get an array. */
export function setReply(items: readonly Uint8Array[], protocol: Protocol): Uint8Array {
  return protocol === 2 ? arrayReply(items) : joined(`~${items.length}\r\n`, items);
}

/** Returns a push reply, such as a Pub/Sub message. RESP2 sends it as an array. */
export function pushReply(items: readonly Uint8Array[], protocol: Protocol): Uint8Array {
  return protocol === 2 ? arrayReply(items) : joined(`>${items.length}\r\n`, items);
}

/** A long text for people. */
export function verbatimReply(text: string, protocol: Protocol): Uint8Array {
  return protocol === 2
    ? textReply(text)
    : Buffer.from(`=${Buffer.byteLength(text) + 4}\r\ntxt:${text}\r\n`);
}

/** Copies replies into one array. A single reply is returned as it is. */
export function joinReplies(replies: readonly Uint8Array[]): Uint8Array {
  if (replies.length === 1) return replies[0]!;
  if (replies.length === 0) return EMPTY_BYTES;
  return joined('', replies);
}

function joined(head: string, items: readonly Uint8Array[]): Uint8Array {
  let length = head.length;
  for (const item of items) length += item.length;
  const reply = Buffer.allocUnsafe(length);
  let offset = head === '' ? 0 : reply.write(head, 'latin1');
  for (const item of items) {
    copyBytes(item, reply, offset);
    offset += item.length;
  }
  return reply;
}

/** Writes the first line of an item at `start`, and returns where the line ends. */
export function writeLine(target: Uint8Array, start: number, sign: number, number: number): number {
  const last = start + digitsOf(number);
  target[start] = sign;
  for (let at = last, rest = number; at > start; at--, rest = (rest / 10) | 0) {
    target[at] = ZERO + (rest % 10);
  }
  target[last + 1] = CR;
  target[last + 2] = LF;
  return last + 3;
}

export function digitsOf(value: number): number {
  let digits = 1;
  for (let rest = value; rest >= 10; rest = (rest / 10) | 0) digits++;
  return digits;
}
