import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { matchesGlob } from '../commands/glob.js';
import { SYNTAX_ERROR } from '../protocol/errors.js';
import { arrayReply, EMPTY_ARRAY, errorMessage, textReply } from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import { type AnyCommand, isKeyCommand } from './port-command.js';

/** No name of a command or category comes near this length. */
const MAX_FILTER_BYTES = 256;

/** The categories of Redis that say what a command is about, by the names of their commands. */
const TOPICS = new Map(
  Object.entries({
    bitmap: /^(bit|[gs]etbit)/,
    blocking: /^(b[lrz]|xread)/,
    connection: /^(asking|auth|client\||command|echo|hello|ping|quit|read|reset|select|wait)/,
    geo: /^geo/,
    hash: /^h(?!ello)/,
    hyperloglog: /^pf/,
    keyspace:
      /^(copy|dbsize|del$|dump|exists|p?expire|flush|keys|move|object|persist|p?ttl|randomkey|rename|restore|scan|swapdb|touch|type|unlink)/,
    list: /^(b?l(?!ast|atency|cs|olwut)|b?rp|sort)/,
    pubsub: /publish|subscribe|^pubsub\|/,
    scripting: /^(eval|function\||script)/,
    set: /^s(add|card|diff|inter|ismember|members|mismember|move|ort|pop|randmember|rem|scan|union)/,
    sortedset: /^(b?z|sort)/,
    stream: /^x/,
    string: /^(append|decr|delex|incr|lcs|strlen|substr|[mp]?[gs]et(?!bit))/,
    transaction: /^(discard|exec|multi|unwatch|watch)$/,
  }),
);
/** These describe the commands of Redis, and would say nothing true of dle. */
const UNKNOWN_CATEGORIES = ['admin', 'dangerous', 'fast', 'slow'];

/** Answers `COMMAND LIST`. */
export function listCommands(commands: readonly AnyCommand[], words: Command): Uint8Array {
  const list = (isWanted: (name: string, command: AnyCommand) => boolean): Uint8Array =>
    arrayReply(
      commands
        .flatMap((command) => namesOf(command).filter((name) => isWanted(name, command)))
        .map(textReply),
    );
  if (words.length === 2) return list(() => true);
  if (words.length !== 5 || !isWord(words[2]!, 'filterby')) return SYNTAX_ERROR;
  const filter = latin1(words[4]!.subarray(0, MAX_FILTER_BYTES)).toLowerCase();
  if (isWord(words[3]!, 'module')) return EMPTY_ARRAY;
  if (isWord(words[3]!, 'pattern')) {
    const pattern = Buffer.from(filter, 'latin1');
    return list((name) => matchesGlob(pattern, Buffer.from(name)));
  }
  if (!isWord(words[3]!, 'aclcat')) return SYNTAX_ERROR;
  if (UNKNOWN_CATEGORIES.includes(filter)) {
    return errorMessage(`ERR dle does not sort commands into the category '${filter}'`);
  }
  if (filter !== 'read' && filter !== 'write') {
    return list((name) => TOPICS.get(filter)?.test(name) === true);
  }
  return list(
    (name, command) =>
      isKeyCommand(command) &&
      command.isWrite === (filter === 'write') &&
      !/^(eval|script|time)/.test(name),
  );
}

function namesOf(command: AnyCommand): readonly string[] {
  const subcommands = isKeyCommand(command) ? [] : (command.subcommands?.rows ?? []);
  return [command.name, ...subcommands.map(({ name }) => `${command.name}|${name}`)];
}
