import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { Refusal, refusal } from '../../protocol/errors.js';

/** Caps a counter at 2^53 - 1, because counters are JavaScript numbers. */
export function counterOf(value: number): number {
  return Math.min(value, Number.MAX_SAFE_INTEGER);
}

/** Returns what Redis shows of a word in errors: the bytes up to a zero. */
export function shown(word: Uint8Array): string {
  return latin1(word).split('\0', 1)[0]!;
}

export function noGroup(message: string): Refusal {
  throw new Refusal(`NOGROUP ${message}`);
}

export function badSubcommand([name, subcommand]: Command): Refusal {
  const help = `Try ${latin1(name!).toUpperCase()} HELP.`;
  return refusal(
    `unknown subcommand or wrong number of arguments for '${shown(subcommand!)}'. ${help}`,
  );
}
