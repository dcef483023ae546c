import { parseInteger } from './integers.js';
import { isNull } from './replies.js';

/*
 * Replies come from the leader in the RESP encoding of their client, and slots store them that way.
 * This file is the only parser of replies, for the few commands that the port has to complete.
 */

const LF = 10;
/** The signs of strings, which have a line for their length: `$`, `=` and `!`. */
const STRINGS = new Set([36, 61, 33]);
/** The signs of replies that contain others: `*`, `~` and `>`, and `%` with two for each count. */
const ARRAYS = new Map([
  [42, 1],
  [126, 1],
  [62, 1],
  [37, 2],
]);
const STAR = 42;
const COMMA = 44;

/** Returns the items of an encoded array, or the reply itself if it is not an array. */
export function splitArray(reply: Uint8Array): Uint8Array[] | Uint8Array {
  return reply[0] === STAR && !isNull(reply) ? itemsOf(reply) : reply;
}

function itemsOf(reply: Uint8Array): Uint8Array[] {
  const count = lengthAt(reply, 0) * ARRAYS.get(reply[0]!)!;
  const items: Uint8Array[] = [];
  let start = nextLine(reply, 0);
  for (let item = 0; item < count; item++) {
    // The last item is often a long list, which need not be parsed to find its end.
    const end = item === count - 1 ? reply.length : replyEnd(reply, start);
    items.push(reply.subarray(start, end));
    start = end;
  }
  return items;
}

/** Returns the text of a string, or of a reply of one line such as a number. */
export function contentOf(reply: Uint8Array): Uint8Array {
  return reply.subarray(STRINGS.has(reply[0]!) ? nextLine(reply, 0) : 1, -2);
}

/** Returns the strings and scores in a reply, whatever arrays, sets and maps they are in. */
export function stringsIn(reply: Uint8Array): Uint8Array[] {
  const strings: Uint8Array[] = [];
  // The head of an array is a line like any other, and its items follow it.
  for (let start = 0, end = 0; start < reply.length; start = end) {
    end = nextLine(reply, start) || reply.length;
    if (reply[start] === COMMA) strings.push(reply.subarray(start + 1, end - 2));
    const length = STRINGS.has(reply[start]!) ? lengthAt(reply, start) : -1;
    if (length < 0) continue;
    strings.push(reply.subarray(end, end + length));
    end += length + 2;
  }
  return strings;
}

/** Returns the position after the reply that begins at `start`, or -1 if it is not complete. */
export function replyEnd(bytes: Uint8Array, start: number): number {
  let end = nextLine(bytes, start);
  if (end === 0) return -1;
  const kind = bytes[start]!;
  if (STRINGS.has(kind)) {
    const length = lengthAt(bytes, start);
    if (length >= 0) end += length + 2;
    return end <= bytes.length ? end : -1;
  }
  const items = lengthAt(bytes, start) * (ARRAYS.get(kind) ?? 0);
  for (let item = 0; item < items && end >= 0; item++) end = replyEnd(bytes, end);
  return end;
}

/** Returns 0 if the line is not complete. */
function nextLine(bytes: Uint8Array, start: number): number {
  return bytes.indexOf(LF, start) + 1;
}

function lengthAt(bytes: Uint8Array, start: number): number {
  return parseInteger(bytes.subarray(start + 1, nextLine(bytes, start) - 2));
}
