import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import type { CollectionType } from '../collections/collection.js';
import type { Keyspace } from '../keyspace.js';
import { bulkText, ReplyList, replyOf } from '../protocol/reply-list.js';
import { findCollection } from './access.js';
import { BAD_SYNTAX } from './arguments.js';
import { fitsListpack } from './object.js';
import { INVALID_CURSOR, matches, scanOptionsIn } from './scan-options.js';

const CURSOR = /^[+-]?\d{0,20}$/;
/** A reply ends with the leaf that takes it above so many bytes, whatever the count. */
const MAX_BYTES = 1024 * 1024;
const NOTHING = replyOf('*2\r\n$1\r\n0\r\n*0\r\n');

/**
 * `HSCAN`, `SSCAN` and `ZSCAN`. The cursor is the number of the next leaf, so it needs no state
 * and holds at every node. A reply has whole leaves. `add` puts an item into the reply; for a
 * sorted set, that is an item of its index. `memberOf` returns the member in the key of an item.
 */
export function scanMembers(
  words: Command,
  keyspace: Keyspace,
  type: CollectionType,
  add: (reply: ReplyList, member: string, value: string) => void,
  memberOf: (key: string) => string = (key) => key,
): Uint8Array {
  const cursor = cursorIn(words[2]!);
  const collection = findCollection(keyspace, words[1]!, type);
  if (collection === undefined) return NOTHING;
  const { pattern, limit, type: wantedType } = scanOptionsIn(words, 3);
  if (wantedType !== undefined) throw BAD_SYNTAX;
  const tree = type === 'zset' ? collection.index : collection.items;
  const reply = new ReplyList();
  const at = tree.resume(cursor);
  // Redis returns a small collection at once, and applications rely on it.
  let left = fitsListpack(tree) ? tree.size : limit;
  for (let bytes = 0; at.isItem; at.next(), left--) {
    if (at.slot === 0 && (left <= 0 || bytes > MAX_BYTES)) break;
    bytes += at.key.length + at.value.length;
    const member = memberOf(at.key);
    if (pattern === undefined || matches(pattern, Buffer.from(member, 'latin1'), keyspace)) {
      add(reply, member, at.value);
    }
  }
  return replyOf(`*2\r\n${bulkText(`${at.isItem ? at.leaf.number : 0}`)}${reply.array()}`);
}

function cursorIn(word: Uint8Array): number {
  const text = word.length > 21 ? '-' : latin1(word);
  if (!CURSOR.test(text) || !(Math.abs(Number(text)) < 2 ** 64)) throw INVALID_CURSOR;
  return Number(text);
}
