import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { CommandFacts } from '../../commands/command.js';
import { matchesGlob } from '../../commands/glob.js';
import { SYNTAX_ERROR } from '../../protocol/errors.js';
import { arrayReply, EMPTY_ARRAY, errorMessage, textReply } from '../../protocol/replies.js';
import { isWord } from '../../protocol/words.js';
import { type AnyCommand, helpFor, isKeyCommand } from '../port-command.js';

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
      /^(copy|dbsize|del$|dump|exists|p?expire|flush|keys|migrate|move|object|persist|p?ttl|randomkey|rename|restore|scan|swapdb|touch|type|unlink)/,
    list: /^(b?l(?!ast|atency|cs|olwut)|b?rp|sort)/,
    pubsub: /publish|subscribe|^pubsub\|(?!help)/,
    scripting: /^(eval|function\||script)/,
    set: /^s(add|card|diff|inter|ismember|members|mismember|move|ort|pop|randmember|rem|scan|union)/,
    sortedset: /^(b?z|sort)/,
    stream: /^x/,
    string: /^(append|decr|delex|incr|lcs|strlen|substr|[mp]?[gs]et(?!bit))/,
    transaction: /^(discard|exec|multi|unwatch|watch)$/,
  }),
);
/** These categories describe how Redis implements its commands, and do not apply to dle. */
const UNKNOWN_CATEGORIES = ['admin', 'dangerous', 'fast', 'slow'];
/** The backend runs these commands, but they are in neither category `read` nor `write`. */
const NOT_ON_KEYS = /^(eval|script|time|memory\|(?!usage))|\|help$/;
const HELP = Buffer.from('help');

export const CATEGORIES: readonly string[] = ['read', 'write', ...TOPICS.keys()];

/** A command or a subcommand. */
export interface Listed {
  /** Such as `get` or `client|list`. */
  readonly name: string;
  readonly facts: CommandFacts;
  readonly categories: readonly string[];
  readonly subcommands: readonly Listed[];
}

/** All commands with their subcommands and categories. */
export class CommandList {
  /** The top-level commands. Each one lists its subcommands. */
  readonly commands: readonly Listed[];
  readonly #byName: ReadonlyMap<string, Listed>;

  constructor(commands: readonly AnyCommand[]) {
    this.commands = commands.map((command) => {
      const help = isKeyCommand(command)
        ? undefined
        : command.subcommands && helpFor(command, HELP);
      const rows = [...(command.subcommands?.rows ?? []), ...(help ? [help] : [])];
      const subcommands = rows.map((row) => listed(`${command.name}|${row.name}`, row, []));
      return listed(command.name, command, subcommands);
    });
    const all = this.commands.flatMap((command) => [command, ...command.subcommands]);
    this.#byName = new Map(all.map((command) => [command.name, command]));
  }

  find(name: string): Listed | undefined {
    return this.#byName.get(name.toLowerCase());
  }

  /** Answers `COMMAND LIST`. */
  list(words: Command): Uint8Array {
    if (words.length === 2) return this.#names(() => true);
    if (words.length !== 5 || !isWord(words[2]!, 'filterby')) return SYNTAX_ERROR;
    const filter = nameIn(words[4]!);
    if (isWord(words[3]!, 'module')) return EMPTY_ARRAY;
    if (isWord(words[3]!, 'aclcat')) return this.inCategory(filter) ?? EMPTY_ARRAY;
    if (!isWord(words[3]!, 'pattern')) return SYNTAX_ERROR;
    const pattern = Buffer.from(filter, 'latin1');
    return this.#names(({ name }) => matchesGlob(pattern, Buffer.from(name)));
  }

  /** Returns a reply with names, or undefined if Redis has no such category either. */
  inCategory(category: string): Uint8Array | undefined {
    if (UNKNOWN_CATEGORIES.includes(category)) {
      return errorMessage(`ERR dle does not sort commands into the category '${category}'`);
    }
    if (!CATEGORIES.includes(category)) return undefined;
    return this.#names(({ categories }) => categories.includes(category));
  }

  #names(isWanted: (command: Listed) => boolean): Uint8Array {
    return arrayReply(
      [...this.#byName.values()].filter(isWanted).map(({ name }) => textReply(name)),
    );
  }
}

/** Returns the name of a command or category in lower case. */
export function nameIn(word: Uint8Array): string {
  return latin1(word.subarray(0, MAX_FILTER_BYTES)).toLowerCase();
}

function listed(name: string, facts: CommandFacts, subcommands: readonly Listed[]): Listed {
  // As in Redis, a command that needs a subcommand has no categories.
  if (subcommands.length > 0 && facts.arity < -1)
    return { name, facts, categories: [], subcommands };
  const categories = [...TOPICS].filter(([, names]) => names.test(name)).map(([topic]) => topic);
  if ('isWrite' in facts && !NOT_ON_KEYS.test(name)) {
    categories.unshift(facts.isWrite ? 'write' : 'read');
  }
  return { name, facts, categories, subcommands };
}
