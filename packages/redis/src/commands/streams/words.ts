import { latin1 } from '@dle/common/internal';
import type { Command, Protocol } from '../../backend.js';
import { unknownSubcommand, wrongArity } from '../../protocol/errors.js';
import { arrayReply, errorMessage, statusReply } from '../../protocol/replies.js';
import { Refusal } from '../access.js';
import { refusal } from '../arguments.js';
import { hasArity, type KeyCommand, type KeyPositions, NO_KEYS, read } from '../command.js';
import { CommandTable } from '../table.js';

/** Counters are numbers, so they end at 2^53. */
export function counterOf(value: number): number {
  return Math.min(value, Number.MAX_SAFE_INTEGER);
}

/** Returns what Redis shows of a word in errors: the bytes up to a zero. */
export function shown(word: Uint8Array): string {
  return latin1(word).split('\0', 1)[0]!;
}

export function noGroup(message: string): Refusal {
  return new Refusal(errorMessage(`NOGROUP ${message}`));
}

export function badSubcommand([name, subcommand]: Command): Refusal {
  const help = `Try ${latin1(name!).toUpperCase()} HELP.`;
  return refusal(
    `unknown subcommand or wrong number of arguments for '${shown(subcommand!)}'. ${help}`,
  );
}

/** The key of `XGROUP` and `XINFO` follows the subcommand. */
export const SECOND_WORD: KeyPositions = [2, 2, 1];

/** Returns a command that consists of `rows`. `usage` has a line for each. */
export function withSubcommands(
  make: typeof read,
  name: string,
  rows: readonly KeyCommand[],
  usage: readonly string[],
): KeyCommand {
  const title = `${name.toUpperCase()} <subcommand> [<arg> ...]. Subcommands are:`;
  const help = read('help', 2, NO_KEYS, () => arrayReply([title, ...usage].map(statusReply)));
  const table = new CommandTable([...rows, help]);
  const checkSubcommand = (words: Command): Uint8Array | undefined => {
    const row = table.find(words[1]!);
    if (row === undefined) return unknownSubcommand(name, words[1]!);
    return hasArity(row, words) ? undefined : wrongArity(`${name}|${row.name}`);
  };
  const run: KeyCommand['run'] = (words, keyspace, protocol) =>
    checkSubcommand(words) ?? table.find(words[1]!)!.run(words, keyspace, protocol);
  return { ...make(name, -2, SECOND_WORD, run), checkSubcommand, subcommands: table };
}

export function integerText(value: number): string {
  return `:${value}\r\n`;
}

export function nullText(protocol: Protocol): string {
  return protocol === 2 ? '$-1\r\n' : '_\r\n';
}

export function nullArrayText(protocol: Protocol): string {
  return protocol === 2 ? '*-1\r\n' : '_\r\n';
}

/** The items are encoded. */
export function arrayText(...items: readonly string[]): string {
  return `*${items.length}\r\n${items.join('')}`;
}
