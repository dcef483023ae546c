import type { Command } from '../backend.js';
import { type CommandFacts, type KeyCommand, NO_KEYS } from '../commands/command.js';
import type { CommandTable } from '../commands/table.js';
import { arrayReply, statusReply } from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import type { Answer } from './answers.js';
import type { PortClient } from './client.js';

/** A command that the port itself answers. */
export interface PortCommand extends CommandFacts {
  readonly run: (words: Command, client: PortClient) => Answer;
  /** Returns the error with which `run` would refuse the client. It aborts a transaction. */
  readonly refusal?: (words: Command, client: PortClient) => Uint8Array | undefined;
  readonly subcommands?: CommandTable<PortCommand>;
}

export type AnyCommand = KeyCommand | PortCommand;

export function isKeyCommand(command: AnyCommand): command is KeyCommand {
  return 'isWrite' in command;
}

/** Flags of a command, in the words of Redis. */
export const NO_AUTH = 'no_auth';
export const NOT_IN_TRANSACTION = 'no_multi';
/** In a transaction, a subcommand with this flag runs before the commands on keys. */
export const BEFORE_KEYS = 'before_keys';

export function portCommand(
  name: string,
  arity: number,
  run: PortCommand['run'],
  ...flags: readonly string[]
): PortCommand {
  return { name, arity, keys: NO_KEYS, flags: ['loading', 'stale', ...flags], run };
}

/** Returns the subcommand `HELP` if `word` names it. Errors for unknown subcommands refer to it. */
export function helpFor(command: PortCommand, word: Uint8Array): PortCommand | undefined {
  if (!isWord(word, 'help')) return undefined;
  const names = command.subcommands!.rows.map(({ name }) => name.toUpperCase());
  const title = `${command.name.toUpperCase()} <subcommand> [<arg> ...]. Subcommands are:`;
  return portCommand('help', 2, () => arrayReply([title, ...names, 'HELP'].map(statusReply)));
}
