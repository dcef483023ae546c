import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX, NO_SUCH_KEY, refusal, wrongArity } from '../../protocol/errors.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { findCollection } from '../access.js';
import { integerIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read, write } from '../command.js';
import { NO_SLICES, type Slices, sliced } from '../slices.js';
import { packFields } from './entries.js';
import {
  endIn,
  giveId,
  type Id,
  idAt,
  idIn,
  isSign,
  MAX_ID,
  MIN_ID,
  nextId,
  PART_BYTES,
  startIn,
} from './ids.js';
import { Stream } from './stream.js';
import { Trim } from './trim.js';
import { counterOf } from './words.js';

const DASH = 45;
const STAR = 42;

const ZERO_ID = refusal('The ID specified in XADD must be greater than 0-0');
const OLD_ID = refusal(
  'The ID specified in XADD is equal or smaller than the target stream top item',
);
const NO_ID_LEFT = refusal(
  'The stream has exhausted the last possible ID, unable to add more items',
);
const NEGATIVE_ADDED = refusal('entries_added must be positive');
const BELOW_DELETED = refusal(
  'The ID specified in XSETID is smaller than the provided max_deleted_entry_id',
);
const BELOW_OLD_DELETED = refusal(
  'The ID specified in XSETID is smaller than current max_deleted_entry_id',
);
const BELOW_TOP = refusal('The ID specified in XSETID is smaller than the target stream top item');
const BELOW_LENGTH = refusal(
  'The entries_added specified in XSETID is smaller than the target stream length',
);

/** The commands that add, read and remove entries. */
export const ENTRY_COMMANDS: readonly KeyCommand[] = [
  write('xadd', -5, ONE_KEY, add),
  write('xtrim', -4, ONE_KEY, trimStream),
  write('xdel', -3, ONE_KEY, deleteEntries),
  write('xsetid', -3, ONE_KEY, setLastId),
  read('xlen', 2, ONE_KEY, (words, keyspace, to) =>
    to.integer(findCollection(keyspace, words[1]!, 'stream')?.items.size ?? 0),
  ),
  sliced('xrange', -4, ONE_KEY, (words, keyspace, to) => range(words, keyspace, to, false)),
  sliced('xrevrange', -4, ONE_KEY, (words, keyspace, to) => range(words, keyspace, to, true)),
];

function add(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const trim = new Trim();
  let creates = true;
  let at = 2;
  while (at < words.length) {
    const length = trim.read(words, at);
    if (length === 0 && !isWord(words[at]!, 'nomkstream')) break;
    if (length === 0) creates = false;
    at += length || 1;
  }
  const word = words[at];
  const given = word === undefined || isSign(word, '*') ? undefined : word;
  // `5-*` asks for the next id of that millisecond.
  const isOpen = given?.at(-1) === STAR && given.indexOf(DASH) === given.length - 2;
  const wanted = given && idIn(isOpen ? given.subarray(0, -2) : given);
  trim.check(false);
  const fields = words.length - at - 1;
  if (fields < 2 || fields % 2 === 1) throw wrongArity('xadd');
  if (wanted === MIN_ID && !isOpen) throw ZERO_ID;

  const found = Stream.find(keyspace, words[1]!);
  if (found === undefined && !creates) return to.null();
  const lastId = found?.lastId ?? MIN_ID;
  if (lastId === MAX_ID) throw NO_ID_LEFT;
  let id = wanted ?? idAt(keyspace.now);
  if (id <= lastId) {
    // Ids must rise, even if the clock of this leader is behind that of the previous one.
    id = nextId(lastId)!;
    if (wanted !== undefined && !(isOpen && haveSameTime(id, wanted))) throw OLD_ID;
  }
  const stream = found ?? Stream.create(keyspace, words[1]!);
  const packed = packFields(words, at + 1);
  stream.entries.append(id, packed);
  stream.lastId = id;
  stream.entriesAdded = counterOf(stream.entriesAdded + 1);
  const removed = trim.apply(stream, packed);
  stream.save('xadd');
  if (removed > 0) keyspace.event('xtrim', stream.key);
  return giveId(to, id);
}

function haveSameTime(left: Id, right: Id): boolean {
  return left.startsWith(right.slice(0, PART_BYTES));
}

function trimStream(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const trim = new Trim();
  for (let at = 2; at < words.length;) {
    const length = trim.read(words, at);
    if (length === 0) throw BAD_SYNTAX;
    at += length;
  }
  trim.check(true);
  const stream = Stream.find(keyspace, words[1]!);
  const removed = stream === undefined ? 0 : trim.apply(stream);
  if (removed > 0) stream!.save('xtrim');
  return to.integer(removed);
}

function deleteEntries(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const stream = Stream.find(keyspace, words[1]!);
  if (stream === undefined) return to.integer(0);
  let count = 0;
  for (const id of words.slice(2).map((word) => idIn(word))) {
    if (stream.entries.delete(id) === undefined) continue;
    if (id > stream.maxDeletedId) stream.maxDeletedId = id;
    count++;
  }
  if (count > 0) stream.save('xdel');
  return to.integer(count);
}

function setLastId(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const id = idIn(words[2]!);
  let entriesAdded: number | undefined;
  let maxDeletedId = MIN_ID;
  for (let at = 3; at < words.length; at += 2) {
    const value = words[at + 1];
    if (value !== undefined && isWord(words[at]!, 'entriesadded')) {
      entriesAdded = counterOf(integerIn(value));
      if (entriesAdded < 0) throw NEGATIVE_ADDED;
    } else if (value !== undefined && isWord(words[at]!, 'maxdeletedid')) {
      maxDeletedId = idIn(value);
      if (id < maxDeletedId) throw BELOW_DELETED;
    } else throw BAD_SYNTAX;
  }
  const stream = Stream.find(keyspace, words[1]!);
  if (stream === undefined) throw NO_SUCH_KEY;
  if (id < stream.maxDeletedId) throw BELOW_OLD_DELETED;
  if (id < stream.topId) throw BELOW_TOP;
  if (entriesAdded !== undefined && entriesAdded < stream.entries.size) throw BELOW_LENGTH;
  stream.lastId = id;
  stream.entriesAdded = entriesAdded ?? stream.entriesAdded;
  if (maxDeletedId !== MIN_ID) stream.maxDeletedId = maxDeletedId;
  stream.save('xsetid');
  return to.ok();
}

function range(words: Command, keyspace: Keyspace, to: Receiver, isReverse: boolean): Slices {
  const start = startIn(words[isReverse ? 3 : 2]!);
  const end = endIn(words[isReverse ? 2 : 3]!);
  let count = Number.POSITIVE_INFINITY;
  for (let at = 4; at < words.length; at += 2) {
    if (!isWord(words[at]!, 'count') || at + 1 === words.length) throw BAD_SYNTAX;
    count = integerIn(words[at + 1]!);
  }
  const stream = Stream.find(keyspace, words[1]!);
  if (stream !== undefined && count > 0) return stream.range(to, start, end, count, isReverse);
  if (stream === undefined) to.array(0);
  else to.nullArray();
  return NO_SLICES;
}
