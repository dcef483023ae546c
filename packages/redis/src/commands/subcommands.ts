import type { Command } from '../backend.js';
import { type Refusal, unknownSubcommand, wrongArity } from '../protocol/errors.js';
import { giveLines } from '../protocol/receiver.js';
import { hasArity, type KeyCommand, type KeyPositions, NO_KEYS, read } from './command.js';
import { CommandTable } from './table.js';

/**
 * The key position of commands such as `XINFO STREAM key`, where the key follows the subcommand.
 */
export const SECOND_WORD: KeyPositions = [2, 2, 1];

/**
 * Returns a command with the subcommands in `rows`, and with `HELP`, which replies with `usage`.
 */
export function withSubcommands(
  make: typeof read,
  name: string,
  rows: readonly KeyCommand[],
  usage: readonly string[],
): KeyCommand {
  const lines = [`${name.toUpperCase()} <subcommand> [<arg> ...]. Subcommands are:`, ...usage];
  const help = read('help', 2, NO_KEYS, (_words, _keyspace, to) => giveLines(to, lines));
  const table = new CommandTable([...rows, help]);
  const checkSubcommand = (words: Command): Refusal | undefined => {
    const row = table.find(words[1]!);
    if (row === undefined) return unknownSubcommand(name, words[1]!);
    return hasArity(row, words) ? undefined : wrongArity(`${name}|${row.name}`);
  };
  const run: KeyCommand['run'] = (words, keyspace, to) => {
    const refusal = checkSubcommand(words);
    if (refusal !== undefined) throw refusal;
    return table.find(words[1]!)!.run(words, keyspace, to);
  };
  return { ...make(name, -2, SECOND_WORD, run), checkSubcommand, subcommands: table };
}
