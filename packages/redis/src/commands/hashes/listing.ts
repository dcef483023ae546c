import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX, refusal } from '../../protocol/errors.js';
import { giveArray, type Receiver, type Replied } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { findCollection } from '../access.js';
import { signedCountIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read } from '../command.js';
import { isListpack, PLACE_BYTES, visitInOrder } from '../compact.js';
import { type Scanned, scanMembers } from '../member-scan.js';
import { visitRandom } from '../random-members.js';
import { type GiveItem, giveKey, giveValue, itemSlices, NO_SLICES, sliced } from '../slices.js';
import { isSmallHash } from './hash.js';

const TOO_MANY_PAIRS = refusal('value is out of range');

const givePlacedValue: GiveItem = (to, leaf, slot) =>
  to.part(leaf.memory, leaf.valueStart(slot) + PLACE_BYTES, leaf.valueEnd(slot));
const giveBoth: GiveItem = (to, leaf, slot) => {
  giveKey(to, leaf, slot);
  return giveValue(to, leaf, slot);
};
const givePlacedBoth: GiveItem = (to, leaf, slot) => {
  giveKey(to, leaf, slot);
  return givePlacedValue(to, leaf, slot);
};

const SCANNED: Scanned = {
  type: 'hash',
  isSmall: isSmallHash,
  giverOf: (hash) => (isListpack(hash) ? givePlacedBoth : giveBoth),
};

/** Commands that count or list the fields of a hash. */
export const HASH_LISTING_COMMANDS: readonly KeyCommand[] = [
  read('hlen', 2, ONE_KEY, (words, keyspace, to) =>
    to.integer(findCollection(keyspace, words[1]!, 'hash')?.items.size ?? 0),
  ),
  listing('hkeys', 'array', giveKey, giveKey),
  listing('hvals', 'array', giveValue, givePlacedValue),
  listing('hgetall', 'map', giveBoth, givePlacedBoth),
  read('hscan', -3, ONE_KEY, (words, keyspace, to) => scanMembers(words, keyspace, to, SCANNED)),
  read('hrandfield', -2, ONE_KEY, (words, keyspace, to) =>
    (words.length === 2 ? randomField : randomFields)(words, keyspace, to),
  ),
];

/** `givePlaced` is for the items of a listpack, whose values begin with their places. */
function listing(
  name: string,
  kind: 'array' | 'map',
  give: GiveItem,
  givePlaced: GiveItem,
): KeyCommand {
  return sliced(name, 2, ONE_KEY, (words, keyspace, to) => {
    const hash = findCollection(keyspace, words[1]!, 'hash');
    const size = hash?.items.size ?? 0;
    to[kind](size);
    if (hash === undefined) return NO_SLICES;
    if (!isListpack(hash)) return itemSlices(to, hash.items.first(), size, false, give);
    visitInOrder(hash, (leaf, slot) => givePlaced(to, leaf, slot));
    return NO_SLICES;
  });
}

function randomField(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const at = findCollection(keyspace, words[1]!, 'hash')?.items.pick(() => keyspace.random());
  return at === undefined ? to.null() : to.text(at.key);
}

function randomFields(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const count = signedCountIn(words[2]!);
  const withValues = words.length > 3;
  if (words.length > 4 || (withValues && !isWord(words[3]!, 'withvalues'))) throw BAD_SYNTAX;
  if (withValues && Math.abs(count) >= 2 ** 62) throw TOO_MANY_PAIRS;
  const hash = findCollection(keyspace, words[1]!, 'hash');
  if (hash === undefined) return to.array(0);
  const list = to.newList();
  visitRandom(hash, count, keyspace, (field, value) => {
    if (withValues && to.protocol === 3) list.array(2);
    list.text(field);
    if (withValues) list.text(value);
  });
  return giveArray(to, list);
}
