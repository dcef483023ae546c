import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace, StoredString } from '../../keyspace.js';
import { type Refusal, wrongArity } from '../../protocol/errors.js';
import { REPLIED, type Receiver } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { Checksum } from '../../rdb/checksum.js';
import { CODES } from '../../rdb/format.js';
import { doubleText, lengthText, stringText } from '../../rdb/output.js';
import type { Content } from '../../strings/content.js';
import { thresholds } from '../../thresholds.js';
import { type KeyCommand, ONE_KEY } from '../command.js';
import { isListpack, itemsInOrder } from '../compact.js';
import { memberOf } from '../sets/member-keys.js';
import { type Slices, sliced } from '../slices.js';
import { memberIn, scoreIn } from '../sorted-sets/members.js';
import { Stream } from '../streams/stream.js';
import { contentOf } from '../string-content.js';
import { streamSlices } from './dump-stream.js';

/** The work of the checksum for each byte. See `Keyspace.spend`. */
export const CHECKSUM_WORK = 4;
/** A payload ends with the RDB version, and the checksum of all bytes before that checksum. */
export const FOOTER_BYTES = 10;

/**
 * The first RDB version that has each type code. Redis refuses a payload with a newer version than
 * its own. Codes that are not listed get version 6.
 */
const VERSIONS: Readonly<Record<number, number>> = {
  [CODES.zset]: 8,
  [CODES.stream]: 9,
  [CODES.streamWithCounts]: 10,
  [CODES.streamWithActivity]: 11,
};

type ItemText = (key: string, value: string) => string;

const ITEM_TEXTS: Readonly<Record<'list' | 'set' | 'zset' | 'hash', ItemText>> = {
  list: (_key, value) => stringText(value),
  set: (key) => stringText(memberOf(key)),
  zset: (entry) => stringText(memberIn(entry)) + doubleText(scoreIn(entry)),
  hash: (field, value) => stringText(field) + stringText(value),
};

export const DUMP_COMMAND: KeyCommand = {
  ...sliced('dump', -2, ONE_KEY, dump),
  checkSubcommand: refusalOf,
};

function refusalOf(words: Command): Refusal | undefined {
  const isRight = words.length === 2 || (words.length === 3 && isWord(words[2]!, 'redis6'));
  return isRight ? undefined : wrongArity('dump');
}

/** Runs `DUMP`. The reply begins with its length, so a large value is read twice. */
function* dump(words: Command, keyspace: Keyspace, to: Receiver): Slices {
  const refusal = refusalOf(words);
  if (refusal !== undefined) throw refusal;
  const stored = keyspace.get(words[1]!);
  if (stored === undefined) return to.null();
  const slices = (): Iterable<string> => valueSlices(stored, keyspace, words);
  let kept = '';
  let length = 0;
  for (const slice of slices()) {
    length += slice.length;
    if (length <= thresholds.keptSearchBytes) kept += slice;
    if (length > thresholds.sliceBytes) yield;
  }
  const checksum = new Checksum();
  to.beginText(length + FOOTER_BYTES);
  for (const slice of length <= thresholds.keptSearchBytes ? [kept] : slices()) {
    keyspace.spend(CHECKSUM_WORK * slice.length);
    checksum.add(Buffer.from(slice, 'latin1'));
    if (slice !== '') to.piece(slice);
    if (length > thresholds.keptSearchBytes) yield;
  }
  const version = String.fromCharCode(VERSIONS[kept.charCodeAt(0)] ?? 6, 0);
  to.piece(version + latin1(checksum.add(Buffer.from(version, 'latin1')).bytes));
  return REPLIED;
}

/** Yields the type code and the value, in the oldest RDB encoding that loses nothing. */
function valueSlices(stored: StoredString, keyspace: Keyspace, words: Command): Iterable<string> {
  const { collection } = stored;
  if (collection === undefined) return stringSlices(contentOf(stored));
  const { type } = collection;
  if (type !== 'stream') return memberSlices(collection, CODES[type], ITEM_TEXTS[type]);
  return streamSlices(new Stream(keyspace, words[1]!, collection), words.length === 3);
}

function* stringSlices(content: Content): Generator<string> {
  yield String.fromCharCode(CODES.string) + lengthText(content.length);
  for (let at = 0; at < content.length; at += thresholds.sliceBytes) {
    yield latin1(content.read(at, Math.min(at + thresholds.sliceBytes, content.length)));
  }
}

function* memberSlices(collection: Collection, code: number, textOf: ItemText): Generator<string> {
  const { items } = collection;
  yield String.fromCharCode(code) + lengthText(items.size);
  if (isListpack(collection)) {
    const { keys, values } = itemsInOrder(collection);
    return yield keys.map((key, at) => textOf(key, values[at]!)).join('');
  }
  let text = '';
  for (const at = items.first(); at.isItem; at.next()) {
    text += textOf(at.key, at.value);
    if (text.length < thresholds.sliceBytes) continue;
    yield text;
    text = '';
  }
  yield text;
}
