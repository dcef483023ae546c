import type { Command, Protocol } from '../backend.js';
import { keysReply } from '../commands/command-keys.js';
import { KEY_COMMANDS } from '../commands/run-step.js';
import { CommandTable } from '../commands/table.js';
import {
  arrayReply,
  bulkReply,
  EMPTY_ARRAY,
  integerReply,
  mapReply,
  nullReply,
  setReply,
  statusReply,
  textReply,
} from '../protocol/replies.js';
import { CLIENT_COMMAND } from './client-commands.js';
import { listCommands } from './command-list.js';
import { CONFIG_COMMAND } from './config.js';
import { DATABASE_COMMANDS } from './database-commands.js';
import { GREETING_COMMANDS } from './greeting.js';
import { flagsOfKey } from './key-flags.js';
import { OPERATOR_COMMANDS } from './operator-commands.js';
import { type AnyCommand, type PortCommand, portCommand } from './port-command.js';
import { PUBSUB_COMMANDS } from './pubsub.js';
import { SENTINEL_COMMAND } from './sentinel-commands.js';
import { SERVER_COMMANDS } from './server-commands.js';
import { TRANSACTION_COMMANDS } from './transaction.js';

/** `COMMAND` and what follows it: what there is, for clients and people. */
const COMMAND_COMMAND: PortCommand = {
  ...portCommand('command', -1, describe),
  subcommands: new CommandTable([
    portCommand('count', 2, () => integerReply(COMMANDS.rows.length)),
    portCommand('info', -2, describe),
    portCommand('getkeys', -3, (words) => keysReply(COMMANDS.find(words[2]!), words.slice(2))),
    portCommand('getkeysandflags', -3, keysWithFlags),
    portCommand('list', -2, (words) => listCommands(COMMANDS.rows, words)),
    portCommand('docs', -2, (_words, client) => mapReply([], client.protocol)),
  ]),
};

const PORT_COMMANDS: readonly PortCommand[] = [
  ...GREETING_COMMANDS,
  ...DATABASE_COMMANDS,
  ...TRANSACTION_COMMANDS,
  ...PUBSUB_COMMANDS,
  ...SERVER_COMMANDS,
  ...OPERATOR_COMMANDS,
  SENTINEL_COMMAND,
  CLIENT_COMMAND,
  CONFIG_COMMAND,
  COMMAND_COMMAND,
];

/** All commands that clients can use. */
export const COMMANDS: CommandTable<AnyCommand> = new CommandTable<AnyCommand>([
  ...KEY_COMMANDS.rows.filter((row) => !PORT_COMMANDS.some(({ name }) => name === row.name)),
  ...PORT_COMMANDS,
]);

function keysWithFlags(all: Command, { protocol }: { readonly protocol: Protocol }): Uint8Array {
  const words = all.slice(2);
  const command = COMMANDS.find(words[0]!);
  return keysReply(command, words, (key, at) => {
    const flags = flagsOfKey(command!, words, at).map(statusReply);
    return arrayReply([bulkReply(key), setReply(flags, protocol)]);
  });
}

function describe(words: Command, { protocol }: { readonly protocol: Protocol }): Uint8Array {
  if (words.length < 3) return arrayReply(COMMANDS.rows.map((row) => factsOf(row, protocol)));
  return arrayReply(
    words.slice(2).map((word) => {
      const found = COMMANDS.find(word);
      return found === undefined ? nullReply(protocol) : factsOf(found, protocol);
    }),
  );
}

/** Ten fields: the last ones, which are empty, are categories, hints, key positions, subcommands. */
function factsOf({ name, arity, flags, keys }: AnyCommand, protocol: Protocol): Uint8Array {
  return arrayReply([
    textReply(name),
    integerReply(arity),
    setReply(flags.map(statusReply), protocol),
    ...keys.map(integerReply),
    setReply([], protocol),
    EMPTY_ARRAY,
    EMPTY_ARRAY,
    EMPTY_ARRAY,
  ]);
}
