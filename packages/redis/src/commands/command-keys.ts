import type { Command } from '../backend.js';
import { parseInteger } from '../protocol/integers.js';
import { arrayReply, bulkReply, errorMessage } from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import { type CommandFacts, hasArity, NO_KEYS } from './command.js';

const NO_COMMAND = errorMessage('ERR Invalid command specified');
const NONE = errorMessage('ERR The command has no key arguments');
const WRONG_COUNT = errorMessage('ERR Invalid number of arguments specified for command');
const WRONG_ARGUMENTS = errorMessage('ERR Invalid arguments specified for command');

/** Returns the keys in the arguments of a command, or undefined if the arguments are invalid. */
type Finder = (words: Command) => Command | undefined;

/** The commands whose keys have no fixed positions. */
const FINDERS = new Map<string, Finder>(
  (
    [
      ['lmpop zmpop sintercard zintercard zunion zinter zdiff', (words) => counted(words, 1)],
      ['blmpop bzmpop eval evalsha eval_ro evalsha_ro', (words) => counted(words, 2)],
      ['zunionstore zinterstore zdiffstore', stored],
      ['xread xreadgroup', streams],
      ['migrate', migrated],
      ['sort sort_ro', sorted],
      ['georadius georadiusbymember', searched],
    ] satisfies [string, Finder][]
  ).flatMap(([names, find]) => names.split(' ').map((name) => [name, find] as const)),
);

export function hasMovableKeys({ name }: CommandFacts): boolean {
  return FINDERS.has(name);
}

/**
 * Answers `COMMAND GETKEYS`. `describe` encodes one key of the reply, given its index among the
 * keys.
 */
export function keysReply(
  command: CommandFacts | undefined,
  words: Command,
  describe: (key: Uint8Array, at: number) => Uint8Array = bulkReply,
): Uint8Array {
  if (command === undefined) return NO_COMMAND;
  if (!FINDERS.has(command.name) && command.keys === NO_KEYS) return NONE;
  if (!hasArity(command, words)) return WRONG_COUNT;
  const keys = keysOf(command, words);
  return keys === undefined ? WRONG_ARGUMENTS : arrayReply(keys.map(describe));
}

/** Returns the keys that a command names, or undefined if its arguments are invalid. */
export function keysOf(command: CommandFacts, words: Command): Command | undefined {
  const find = FINDERS.get(command.name);
  if (find !== undefined) return hasArity(command, words) ? find(words) : undefined;
  if (command.keys === NO_KEYS) return [];
  const [first, last, step] = command.keys;
  const end = last < 0 ? words.length + last : last;
  return words.filter((_, at) => at >= first && at <= end && (at - first) % step === 0);
}

/** Returns the keys that follow the word at `at`, which is their number. */
function counted(words: Command, at: number): Command | undefined {
  const end = at + 1 + parseInteger(words[at]!);
  return end > at && end <= words.length ? words.slice(at + 1, end) : undefined;
}

function stored(words: Command): Command | undefined {
  const sources = counted(words, 2);
  return sources && [words[1]!, ...sources];
}

function migrated(words: Command): Command {
  const start = 1 + words.findIndex((word, at) => at > 5 && isWord(word, 'keys'));
  return start > 0 && words[3]!.length === 0 ? words.slice(start) : [words[3]!];
}

function streams(words: Command): Command | undefined {
  const from = isWord(words[1]!, 'group') ? 4 : 1;
  const start = 1 + words.findIndex((word, at) => at >= from && isWord(word, 'streams'));
  const count = (words.length - start) / 2;
  return start > 0 && count >= 1 ? words.slice(start, start + count) : undefined;
}

function searched(words: Command): Command {
  const keys = [words[1]!];
  for (let at = 5; at + 1 < words.length; at++) {
    if (isWord(words[at]!, 'store') || isWord(words[at]!, 'storedist')) keys[1] = words[++at]!;
  }
  return keys;
}

function sorted(words: Command): Command {
  const keys = [words[1]!];
  for (let at = 2; at + 1 < words.length; at++) {
    if (isWord(words[at]!, 'store')) keys[1] = words[++at]!;
    else if (isWord(words[at]!, 'by') || isWord(words[at]!, 'get')) at++;
  }
  return keys;
}
