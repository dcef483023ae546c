import { UsageError } from '@dle/cli-kit';
import { operand, switchOption } from '@dle/cli-kit/internal';
import type { Argv } from 'yargs';

/** The operand `<key>`. */
export const KEY: ReturnType<typeof operand> = operand('Text, taken as UTF-8');

export interface JsonArguments {
  readonly json: boolean;
}

/** Adds the option `--json`. `what`: what it prints. */
export function withJson<T>(yargs: Argv<T>, what: string): Argv<T & { json: boolean }> {
  return yargs.option('json', switchOption(`Print ${what}`));
}

/** Prints the result as JSON or as a sentence. */
export function printResult(json: boolean, result: object, sentence: string): void {
  process.stdout.write(json ? `${JSON.stringify(result)}\n` : `${sentence}\n`);
}

/** Returns a parser for a whole number. The client checks its limits. */
export function numberOf(what: string): (text: string) => number {
  return (text) => {
    if (/^\d{1,15}$/.test(text)) return Number(text);
    throw new UsageError(`${what} must be a whole number, not "${text}"`);
  };
}
