import type { Command, Cover, Receipt, Step } from '../backend.js';
import type { Adding } from '../keyspace.js';
import { detachMessages } from '../protocol/messages.js';
import { stringsIn } from '../protocol/split-array.js';
import { isWord } from '../protocol/words.js';
import { covers } from './cover.js';
import { CommandTable } from './table.js';

interface Pop {
  readonly name: string;
  /** Whether the reply begins with the key. */
  readonly namesKey: boolean;
  /** Undefined if the words of the pop name its side of the list. */
  readonly adding: Adding | undefined;
}

const NX = Buffer.from('nx');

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

const POPS = new CommandTable<Pop>([
  ...pops(false, 'lpush', 'lpop'),
  ...pops(true, 'lpush', 'blpop'),
  ...pops(false, 'rpush', 'rpop'),
  ...pops(true, 'rpush', 'brpop'),
  ...pops(true, undefined, 'lmpop', 'blmpop'),
  ...pops(false, 'zadd', 'zpopmin', 'zpopmax'),
  ...pops(true, 'zadd', 'bzpopmin', 'bzpopmax', 'zmpop', 'bzmpop'),
  ...pops(false, 'sadd', 'spop'),
]);

function pops(namesKey: boolean, adding: Pop['adding'], ...names: string[]): Pop[] {
  return names.map((name) => ({ name, namesKey, adding }));
}

/** The side of `LMPOP` and `BLMPOP` is the last word, or comes before `COUNT`. */
function addingToSide(words: Command): Adding {
  const side = isWord(words.at(-1)!, 'left') || isWord(words.at(-1)!, 'right') ? -1 : -3;
  return isWord(words.at(side)!, 'left') ? 'lpush' : 'rpush';
}

/**
 * Returns the command that puts elements back. `items` has them in the order of their removal, each
 * member of a sorted set with its score behind it. A member that was added again meanwhile keeps
 * its new score.
 */
export function addBack(
  key: Uint8Array,
  adding: Adding,
  items: Command,
  expiresAt: Uint8Array | undefined,
): Command {
  const name = Buffer.from(adding);
  const inOrder = adding.endsWith('push') ? items.toReversed() : items;
  const rest = adding === 'zadd' ? [NX, ...items.map((_, at) => items[at ^ 1]!)] : inOrder;
  return expiresAt ? [...WITH_EXPIRY, key, expiresAt, name, ...rest] : [name, key, ...rest];
}

export function isPopCommand(name: Uint8Array): boolean {
  return POPS.find(name) !== undefined;
}

/** Whether the reply of this pop begins with the key, as the command can name several. */
export function namesKeyInReply(name: Uint8Array): boolean {
  return POPS.find(name)?.namesKey === true;
}

/**
 * Whether the step is one command that removes elements, which afterwards exist only in its reply.
 * For scripts and transactions, see `Removals`.
 */
export function isPop({ commands, isTransaction }: Step): boolean {
  return !isTransaction && isPopCommand(commands[0]![0]!);
}

/** How to undo a pop. */
export interface Undo {
  readonly words: Command;
  /** The number of elements that the pop has taken. */
  readonly elements: number;
  /** The receipt of the pop, if that covers its key. */
  readonly receipt: Receipt | undefined;
}

/** Whether a pop command names a key that is covered. Other words can be mistaken for one. */
export function mayCover(cover: Cover, words: Command): boolean {
  const { namesKey, adding = 'lpush' } = POPS.find(words[0]!)!;
  if (!namesKey) return covers(cover, words[1]!, adding);
  return words.some((word, at) => at > 0 && covers(cover, word, adding));
}

/**
 * Returns how to put back what a step has popped, or undefined if it has popped nothing. `reply`
 * may still have the notes of the backend attached.
 */
export function giveBackOf(step: Step, reply: Uint8Array): Undo | undefined {
  if (!isPop(step)) return undefined;
  const words = step.commands[0]!;
  const detached = detachMessages(reply);
  const items = stringsIn(detached?.reply ?? reply);
  if (items.length === 0) return undefined;
  const { namesKey, adding = addingToSide(words) } = POPS.find(words[0]!)!;
  const key = namesKey ? items.shift()! : words[1]!;
  const expiresAt = detached?.notes.find(({ kind }) => kind === 'expiry')?.word ?? step.expiresAt;
  const { receipt } = step;
  return {
    words: addBack(key, adding, items, expiresAt),
    elements: adding === 'zadd' ? items.length / 2 : items.length,
    receipt: receipt?.cover && covers(receipt.cover, key, adding) ? receipt : undefined,
  };
}
