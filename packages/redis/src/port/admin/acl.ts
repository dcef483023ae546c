import { randomBytes } from 'node:crypto';
import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { hasArity } from '../../commands/command.js';
import { CommandTable } from '../../commands/table.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR, wrongArity } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import {
  arrayReply,
  EMPTY_ARRAY,
  errorMessage,
  mapReply,
  nullReply,
  OK,
  setReply,
  textReply,
} from '../../protocol/replies.js';
import { CATEGORIES, type CommandList, nameIn } from '../catalog/command-list.js';
import { DEFAULT_USER, type PortClient } from '../client.js';
import { type PortCommand, portCommand } from '../port-command.js';

const HAS_TOKENS = errorMessage(
  'ERR this cluster has tokens in place of users: see dle token list and dle role list',
);
const MAX_BITS = 4_096;
const BAD_BITS = errorMessage(
  `ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to ${MAX_BITS}`,
);

/** Returns `ACL`, without the management of users. */
export function aclCommand(commands: () => CommandList): PortCommand {
  return {
    ...portCommand('acl', -2, () => SYNTAX_ERROR),
    subcommands: new CommandTable([
      portCommand('whoami', 2, (_words, client) => () => textReply(client.user)),
      portCommand('cat', -2, (words) => listCategory(words, commands())),
      portCommand('genpass', -2, makePassword),
      withoutTokens('users', 2, () => arrayReply([textReply(DEFAULT_USER)])),
      withoutTokens('list', 2, () => arrayReply([textReply('user default on nopass ~* &* +@all')])),
      withoutTokens('getuser', 3, describeUser),
      withoutTokens('dryrun', -4, (words) => dryRun(words, commands())),
    ]),
  };
}

/**
 * Returns a subcommand that works only in a cluster without tokens, which behaves like a Redis with
 * only its default user.
 */
function withoutTokens(name: string, arity: number, run: PortCommand['run']): PortCommand {
  return portCommand(name, arity, (words, client) =>
    client.port.backend.anonymous === undefined ? HAS_TOKENS : run(words, client),
  );
}

function listCategory(words: Command, commands: CommandList): Uint8Array {
  if (words.length > 3) return wrongArity('acl|cat').reply;
  if (words.length === 2) return arrayReply(CATEGORIES.map(textReply));
  const category = nameIn(words[2]!);
  return commands.inCategory(category) ?? errorMessage(`ERR Unknown category '${category}'`);
}

function makePassword(words: Command): Uint8Array {
  if (words.length > 3) return wrongArity('acl|genpass').reply;
  const bits = words.length === 2 ? 256 : parseInteger(words[2]!);
  if (Number.isNaN(bits)) return NOT_AN_INTEGER;
  if (bits <= 0 || bits > MAX_BITS) return BAD_BITS;
  const digits = randomBytes(Math.ceil(bits / 8)).toString('hex');
  return textReply(digits.slice(0, Math.ceil(bits / 4)));
}

function describeUser(words: Command, { protocol }: PortClient): Uint8Array {
  if (shown(words[2]!) !== DEFAULT_USER) return nullReply(protocol);
  const items = [
    [textReply('flags'), setReply(['on', 'nopass'].map(textReply), protocol)],
    [textReply('passwords'), EMPTY_ARRAY],
    ['commands', '+@all', 'keys', '~*', 'channels', '&*'].map(textReply),
    [textReply('selectors'), EMPTY_ARRAY],
  ];
  return mapReply(items.flat(), protocol);
}

function dryRun(words: Command, commands: CommandList): Uint8Array {
  const user = shown(words[2]!);
  if (user !== DEFAULT_USER) return errorMessage(`ERR User '${user}' not found`);
  const name = shown(words[3]!);
  const found = commands.find(`${name}|${words[4] && shown(words[4])}`) ?? commands.find(name);
  if (found === undefined) return errorMessage(`ERR Command '${name}' not found`);
  return hasArity(found.facts, words.slice(3)) ? OK : wrongArity(found.name).reply;
}

function shown(word: Uint8Array): string {
  return latin1(word.subarray(0, 128));
}
