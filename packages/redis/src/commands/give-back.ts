import type { Command, Receipt, Step } from '../backend.js';
import { detachMessages } from '../protocol/messages.js';
import { stringsIn } from '../protocol/split-array.js';
import { isWord } from '../protocol/words.js';
import { CommandTable } from './table.js';

interface Pop {
  readonly name: string;
  /** Whether the reply begins with the key. */
  readonly namesKey: boolean;
  /** Returns the command that puts `items` back. */
  readonly undo: (key: Uint8Array, items: Command, words: Command) => Command;
}

const [LPUSH, RPUSH, SADD, ZADD, NX] = ['lpush', 'rpush', 'sadd', 'zadd', 'nx'].map((word) =>
  Buffer.from(word),
);

/**
 * A script that runs the command `ARGV[2]` on a key, in batches that are small enough for `unpack`.
 * It sets the expiry `ARGV[1]` only if it creates the key: an existing key keeps the expiry that
 * its last writer has chosen.
 */
const WITH_EXPIRY = [
  'eval',
  `local key, words = KEYS[1], ARGV
local isNew = redis.call('exists', key) == 0
local first = words[2] == 'zadd' and 4 or 3
for at = first, #words, 1000 do
  local last = math.min(at + 999, #words)
  if first == 3 then redis.call(words[2], key, unpack(words, at, last))
  else redis.call(words[2], key, words[3], unpack(words, at, last)) end
end
if isNew then redis.call('pexpireat', key, words[1]) end`,
  '1',
].map((word) => Buffer.from(word));

const pushLeft: Pop['undo'] = (key, items) => [LPUSH!, key, ...items.toReversed()];
const pushRight: Pop['undo'] = (key, items) => [RPUSH!, key, ...items.toReversed()];
/** Undoes `LMPOP` and `BLMPOP`. Their side is the last word, or comes before `COUNT`. */
const pushToSide: Pop['undo'] = (key, items, words) => {
  const side = isWord(words.at(-1)!, 'left') || isWord(words.at(-1)!, 'right') ? -1 : -3;
  return (isWord(words.at(side)!, 'left') ? pushLeft : pushRight)(key, items, words);
};
/** Undoes a pop from a sorted set. A member that was added again meanwhile keeps its new score. */
const addScored: Pop['undo'] = (key, items) => [
  ZADD!,
  key,
  NX!,
  ...items.map((_, at) => items[at ^ 1]!),
];

const POPS = new CommandTable<Pop>([
  ...pops(false, pushLeft, 'lpop'),
  ...pops(true, pushLeft, 'blpop'),
  ...pops(false, pushRight, 'rpop'),
  ...pops(true, pushRight, 'brpop'),
  ...pops(true, pushToSide, 'lmpop', 'blmpop'),
  ...pops(false, addScored, 'zpopmin', 'zpopmax'),
  ...pops(true, addScored, 'bzpopmin', 'bzpopmax', 'zmpop', 'bzmpop'),
  ...pops(false, (key, items) => [SADD!, key, ...items], 'spop'),
]);

function pops(namesKey: boolean, undo: Pop['undo'], ...names: string[]): Pop[] {
  return names.map((name) => ({ name, namesKey, undo }));
}

/**
 * Whether the step removes elements that afterwards exist only in its reply. A transaction does not
 * count, because it is never undone in part.
 */
export function isPop({ commands, isTransaction }: Step): boolean {
  return !isTransaction && POPS.find(commands[0]![0]!) !== undefined;
}

/** How to undo a pop. */
export interface Undo {
  readonly words: Command;
  /** The number of elements that the pop has taken. */
  readonly elements: number;
  /** The receipt of the pop, if that covers its key. */
  readonly receipt: Receipt | undefined;
}

export function hasPrefix(key: Uint8Array, prefixes: readonly Uint8Array[]): boolean {
  return prefixes.some((prefix) => prefix.every((byte, at) => key[at] === byte));
}

/**
 * Returns how to put back what a step has popped, or undefined if it has popped nothing. `reply`
 * may still have the notes of the backend attached.
 */
export function giveBackOf(step: Step, reply: Uint8Array): Undo | undefined {
  if (!isPop(step)) return undefined;
  const words = step.commands[0]!;
  const { namesKey, undo } = POPS.find(words[0]!)!;
  const detached = detachMessages(reply);
  const items = stringsIn(detached?.reply ?? reply);
  if (items.length === 0) return undefined;
  const key = namesKey ? items.shift()! : words[1]!;
  const push = undo(key, items, words);
  const expiresAt = detached?.notes.find(({ kind }) => kind === 'expiry')?.word ?? step.expiresAt;
  const { receipt } = step;
  return {
    words: expiresAt ? [...WITH_EXPIRY, key, expiresAt, push[0]!, ...push.slice(2)] : push,
    elements: undo === addScored ? items.length / 2 : items.length,
    receipt: receipt && hasPrefix(key, receipt.prefixes) ? receipt : undefined,
  };
}
