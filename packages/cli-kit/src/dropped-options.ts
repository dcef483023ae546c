import type { Argv } from 'yargs';
import { complain, UsageError } from './failure.js';
import { withoutMark } from './words.js';

/** One occurrence of an option in a command line. */
interface GivenOption {
  readonly name: string;
  readonly value: string | undefined;
}

/** What a program does if an option with one value is given several times. */
export type OnRepeat = 'warn' | 'refuse';

/** What yargs knows about the options of the command that runs. */
interface Declarations {
  getOptions(): Record<'array' | 'boolean' | 'hiddenOptions', readonly string[]> & {
    readonly key: Readonly<Record<string, unknown>>;
  };
  getGroups(): Readonly<Record<string, readonly string[] | undefined>>;
}

/**
 * Makes sure that yargs drops no option of `words` silently. The values of a `listOption` add up.
 * If any other option has no effect, the program warns on standard error and goes on, because
 * scripts override their defaults with later options. A hidden option is one that the command
 * inherits and does not use.
 */
export function reportDropped<T>(
  line: Argv<T>,
  program: string,
  words: readonly string[],
  onRepeat: OnRepeat = 'warn',
): Argv<T> {
  let hasRun = false;
  const check = (parsed: Record<string, unknown>): void => {
    // After a subcommand, yargs runs this again for the command above it.
    if (hasRun) return;
    hasRun = true;
    const declarations = line as unknown as Declarations;
    const {
      key: known,
      array: lists,
      boolean: switches,
      hiddenOptions,
    } = declarations.getOptions();
    const operands = declarations.getGroups()['Positionals:'] ?? [];
    for (const [name, values] of byName(optionsIn(words, switches, lists))) {
      if (!Object.hasOwn(known, name)) continue;
      const [isSwitch, last] = [switches.includes(name), values.at(-1)];
      const warn = (text: string): void => complain(program, `--${name}${text}`);
      if (hiddenOptions.includes(name)) warn(' has no effect on this command');
      else if (operands.includes(name) && withoutMark(String(parsed[name])) !== last) {
        warn(` has no effect, because the argument <${name}> is given too`);
      } else if (lists.includes(name)) parsed[name] = values;
      else if (isSwitch && last !== 'true' && last !== 'false') {
        warn(`=${last} turns the option off: write --${name} alone to turn it on`);
      } else if (onRepeat === 'refuse' && !isSwitch && values.length > 1) {
        throw new UsageError(`--${name} is given ${values.length} times`);
      } else warnOfRepeat(program, name, values);
    }
  };
  return line.middleware(check, true);
}

/** Warns of each option of which only the last value counts. */
export function warnOfRepeats(program: string, given: readonly GivenOption[]): void {
  for (const [name, values] of byName(given)) warnOfRepeat(program, name, values);
}

function warnOfRepeat(program: string, name: string, values: readonly unknown[]): void {
  if (new Set(values).size === 1) return;
  complain(program, `--${name} is given ${values.length} times, and only the last one counts`);
}

function byName(given: readonly GivenOption[]): Map<string, GivenOption['value'][]> {
  const all = new Map<string, GivenOption['value'][]>();
  for (const { name, value } of given) all.getOrInsert(name, []).push(value);
  return all;
}

/** Reads the options as yargs does. It never takes a word that begins with `--` as a value. */
function optionsIn(
  words: readonly string[],
  switches: readonly string[],
  lists: readonly string[],
): GivenOption[] {
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  return words.slice(0, end).flatMap((word, at) => {
    const [, spelling, attached] = /^--([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    if (spelling === undefined) return [];
    const name = spelling.replaceAll(/[A-Z]/g, '-$&').toLowerCase();
    if (attached !== undefined) {
      const isQuoted = lists.includes(name) && /^(["']).*\1$/s.test(attached);
      return [{ name, value: isQuoted ? attached.slice(1, -1) : attached }];
    }
    const next = words[at + 1];
    if (switches.includes(name)) return [{ name, value: `${next !== 'false'}` }];
    return [{ name, value: next && withoutMark(next) }];
  });
}
