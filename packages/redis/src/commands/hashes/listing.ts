import type { Command, Protocol } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { EMPTY_ARRAY, integerReply, nullReply } from '../../protocol/replies.js';
import { bulkText, ReplyList, replyOf } from '../../protocol/reply-list.js';
import { isWord } from '../../protocol/words.js';
import { findCollection, random } from '../access.js';
import { BAD_SYNTAX, refusal, signedCountIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read } from '../command.js';
import { isListpack, itemsInOrder } from '../compact.js';
import { type Scanned, scanMembers } from '../member-scan.js';
import { visitRandom } from '../random-members.js';
import { type ItemText, itemSlices, sliced } from '../slices.js';
import { isSmallHash } from './hash.js';

const TOO_MANY_PAIRS = refusal('value is out of range');

type Add = (reply: ReplyList, field: string, value: string) => void;

const addField: Add = (reply, field) => reply.add(field);
const addPair: Add = (reply, field, value) =>
  reply.addEncoded(`*2\r\n${bulkText(field)}${bulkText(value)}`);
const addBoth: Add = (reply, field, value) => {
  reply.add(field);
  reply.add(value);
};

const SCANNED: Scanned = {
  type: 'hash',
  smallItems: (hash) => (isSmallHash(hash) ? itemsInOrder(hash) : undefined),
  detailOf: (value) => value,
};

/** Commands that count or list the fields of a hash. */
export const HASH_LISTING_COMMANDS: readonly KeyCommand[] = [
  read('hlen', 2, ONE_KEY, (words, keyspace) =>
    integerReply(findCollection(keyspace, words[1]!, 'hash')?.items.size ?? 0),
  ),
  listing('hkeys', 1, (field) => bulkText(field)),
  listing('hvals', 1, (_field, value) => bulkText(value)),
  listing('hgetall', 2, (field, value) => bulkText(field) + bulkText(value)),
  read('hscan', -3, ONE_KEY, (words, keyspace) => scanMembers(words, keyspace, SCANNED)),
  read('hrandfield', -2, ONE_KEY, (words, keyspace, protocol) =>
    (words.length === 2 ? randomField : randomFields)(words, keyspace, protocol),
  ),
];

/** `width`: the number of items of the reply for each field. */
function listing(name: string, width: 1 | 2, textOf: ItemText): KeyCommand {
  return sliced(name, 2, ONE_KEY, (words, keyspace, protocol) => {
    const hash = findCollection(keyspace, words[1]!, 'hash');
    const size = hash?.items.size ?? 0;
    let text = width === 2 && protocol === 3 ? `%${size}\r\n` : `*${size * width}\r\n`;
    if (hash === undefined) return [text];
    if (!isListpack(hash)) return itemSlices(text, hash.items.first(), size, false, textOf);
    const { keys, values } = itemsInOrder(hash);
    for (let at = 0; at < size; at++) text += textOf(keys[at]!, values[at]!);
    return [text];
  });
}

function randomField(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const at = findCollection(keyspace, words[1]!, 'hash')?.items.pick(() => random(keyspace));
  return at === undefined ? nullReply(protocol) : replyOf(bulkText(at.key));
}

function randomFields(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const count = signedCountIn(words[2]!);
  const withValues = words.length > 3;
  if (words.length > 4 || (withValues && !isWord(words[3]!, 'withvalues'))) throw BAD_SYNTAX;
  if (withValues && Math.abs(count) >= 2 ** 62) throw TOO_MANY_PAIRS;
  const hash = findCollection(keyspace, words[1]!, 'hash');
  if (hash === undefined) return EMPTY_ARRAY;
  const addWithValue = protocol === 2 ? addBoth : addPair;
  const add = withValues ? addWithValue : addField;
  const reply = new ReplyList();
  visitRandom(hash, count, keyspace, (field, value) => add(reply, field, value));
  return replyOf(reply.array());
}
