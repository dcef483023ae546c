import type { Command, Protocol } from '../backend.js';
import type { Cursor } from '../collections/cursor.js';
import type { Keyspace } from '../keyspace.js';
import { checkReplyLength, replyOf } from '../protocol/reply-list.js';
import { thresholds } from '../thresholds.js';
import { type KeyCommand, type KeyPositions, read } from './command.js';

/* Reads whose replies can have any size. They produce a reply piece by piece, and can pause. */

/** The pieces of an encoded reply. An empty one is only a chance to pause. */
export type Slices = Iterable<string>;
/** Returns the encoding of an item of a tree. */
export type ItemText = (key: string, value: string) => string;

/** Returns a command that only reads. `slices` throws a `Refusal` before its first piece or never. */
export function sliced(
  name: string,
  arity: number,
  keys: KeyPositions,
  slices: (words: Command, keyspace: Keyspace, protocol: Protocol) => Slices,
): KeyCommand {
  const run: KeyCommand['run'] = (words, keyspace, protocol) =>
    wholeReply(slices(words, keyspace, protocol));
  return { ...read(name, arity, keys, run), slices };
}

/** @throws DleError `DLE_LIMIT` */
export function wholeReply(slices: Slices): Uint8Array {
  let text = '';
  let length = 0;
  let parts: Uint8Array[] | undefined;
  for (const slice of slices) {
    length += slice.length;
    checkReplyLength(length);
    text += slice;
    if (text.length < thresholds.sliceBytes) continue;
    // As text, the reply would keep an object for each member.
    parts ??= [];
    parts.push(replyOf(text));
    text = '';
  }
  return parts === undefined ? replyOf(text) : Buffer.concat([...parts, replyOf(text)]);
}

/** Yields `head`, and then `count` items from the cursor on. They must exist. */
export function* itemSlices(
  head: string,
  at: Cursor,
  count: number,
  isReversed: boolean,
  textOf: ItemText,
): Slices {
  let text = head;
  for (let left = count; left > 0; left--) {
    text += textOf(at.key, at.value);
    if (left === 1) break;
    if (isReversed) at.previous();
    else at.next();
    if (text.length < thresholds.sliceBytes) continue;
    yield text;
    text = '';
  }
  yield text;
}

/**
 * Yields an array or a set (`sign`) whose length only a search can tell. `search` yields undefined
 * for each item that it passes over.
 */
export function* foundSlices<T>(
  sign: string,
  search: () => Iterable<T | undefined>,
  textOf: (found: T) => string,
): Slices {
  let text = '';
  let count = 0;
  let seen = 0;
  for (const found of search()) {
    if (++seen % thresholds.sliceItems === 0) yield '';
    if (found === undefined) continue;
    count++;
    if (text.length <= thresholds.keptSearchBytes) text += textOf(found);
  }
  const isKept = text.length <= thresholds.keptSearchBytes;
  text = `${sign}${count}\r\n${isKept ? text : ''}`;
  for (const found of isKept ? [] : search()) {
    if (found !== undefined) text += textOf(found);
    if (++seen % thresholds.sliceItems !== 0 && text.length < thresholds.sliceBytes) continue;
    yield text;
    text = '';
  }
  yield text;
}
