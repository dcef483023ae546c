import type { Command, Protocol } from '../../backend.js';
import { keysReply } from '../../commands/command-keys.js';
import { KEY_COMMANDS } from '../../commands/run-step.js';
import { CommandTable } from '../../commands/table.js';
import {
  arrayReply,
  bulkReply,
  integerReply,
  mapReply,
  nullReply,
  setReply,
  statusReply,
  textReply,
} from '../../protocol/replies.js';
import { aclCommand } from '../admin/acl.js';
import { CLIENT_COMMAND } from '../admin/client-commands.js';
import { CONFIG_COMMAND } from '../admin/config.js';
import { GREETING_COMMANDS } from '../admin/greeting.js';
import { OPERATOR_COMMANDS } from '../admin/operator-commands.js';
import { SERVER_COMMANDS } from '../admin/server-commands.js';
import type { Answer, PortWork } from '../answers.js';
import { docsOf } from '../catalog/command-docs.js';
import { infoOf } from '../catalog/command-info.js';
import { CommandList, type Listed, nameIn } from '../catalog/command-list.js';
import { flagsOfKey } from '../catalog/key-flags.js';
import { DATABASE_COMMANDS } from '../keys/database-commands.js';
import { TRANSACTION_COMMANDS } from '../keys/transaction.js';
import { type AnyCommand, type PortCommand, portCommand } from '../port-command.js';
import { PUBSUB_COMMANDS } from '../pubsub/pubsub.js';
import { SENTINEL_COMMAND } from '../sentinel/sentinel-commands.js';

/** The command `COMMAND` with its subcommands, which describe the available commands. */
const COMMAND_COMMAND: PortCommand = {
  ...portCommand('command', -1, info),
  subcommands: new CommandTable([
    portCommand('count', 2, () => integerReply(COMMANDS.rows.length)),
    portCommand('info', -2, info),
    portCommand('getkeys', -3, (words) => keysReply(COMMANDS.find(words[2]!), words.slice(2))),
    portCommand('getkeysandflags', -3, keysWithFlags),
    portCommand('list', -2, (words) => commandList().list(words)),
    portCommand('docs', -2, docs),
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
  aclCommand(commandList),
];

/** All commands that clients can use. */
export const COMMANDS: CommandTable<AnyCommand> = new CommandTable<AnyCommand>([
  ...KEY_COMMANDS.rows.filter((row) => !PORT_COMMANDS.some(({ name }) => name === row.name)),
  ...PORT_COMMANDS,
]);

let list: CommandList | undefined;

function keysWithFlags(all: Command, { protocol }: { readonly protocol: Protocol }): Uint8Array {
  const words = all.slice(2);
  const command = COMMANDS.find(words[0]!);
  return keysReply(command, words, (key, at) => {
    const flags = flagsOfKey(command!, words, at).map(statusReply);
    return arrayReply([bulkReply(key), setReply(flags, protocol)]);
  });
}

function commandList(): CommandList {
  list ??= new CommandList(COMMANDS.rows);
  return list;
}

function info(words: Command, { protocol }: { readonly protocol: Protocol }): Answer {
  return describe(namedIn(words), arrayReply, (command) => [
    command === undefined ? nullReply(protocol) : infoOf(command, protocol),
  ]);
}

function docs(words: Command, { protocol }: { readonly protocol: Protocol }): Answer {
  return describe(
    new Set(namedIn(words)),
    (items) => mapReply(items, protocol),
    (command) =>
      command === undefined ? [] : [textReply(command.name), docsOf(command, protocol)],
  );
}

function namedIn(words: Command): readonly (Listed | undefined)[] {
  if (words.length < 3) return commandList().commands;
  return words.slice(2).map((word) => commandList().find(nameIn(word)));
}

function* describe<Item>(
  commands: Iterable<Item>,
  join: (items: readonly Uint8Array[]) => Uint8Array,
  itemsOf: (command: Item) => readonly Uint8Array[],
): PortWork {
  const items: Uint8Array[] = [];
  for (const command of commands) {
    items.push(...itemsOf(command));
    yield;
  }
  return join(items);
}
