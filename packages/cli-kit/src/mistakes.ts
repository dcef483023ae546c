import { closest } from '@dle/common/internal';
import { HelpNeeded, UsageError } from './failure.js';
import { withoutMark } from './words.js';

/** The help of yargs for the given command, or for the program if no command was given. */
export interface CommandHelp {
  /** Lines such as `$0 put <key> [value]`, each with a description. */
  getUsage(): readonly (readonly [string, string])[];
  /** The possible subcommands, such as `put <key> [value]`, each with further properties. */
  getCommands(): readonly (readonly [string, ...unknown[]])[];
  /** The descriptions by name of option or operand. */
  getDescriptions(): Readonly<Record<string, string>>;
  help(): string;
}

interface GivenWords {
  readonly program: string;
  readonly words: readonly string[];
  /** The words as yargs has parsed them so far. */
  readonly parsed: Readonly<Record<string, unknown>> & { readonly _: readonly (string | number)[] };
}

/** The usage of a command. */
interface Usage {
  /** Such as `dle put <key> [value]`. */
  readonly line: string;
  /** Such as `dle put`. */
  readonly command: string;
  /** Such as `key` and `value`. */
  readonly operands: readonly string[];
}

/** Operands that may contain spaces, so that the user may have forgotten quotes. */
const TEXTS: ReadonlySet<string | undefined> = new Set(['key', 'value']);

const LISTING = ['list', 'scan', 'range'];

/**
 * Command names of similar programs, with the commands of dle that do the same. The first one that
 * the program has is suggested.
 */
const OTHER_NAMES: ReadonlyMap<string, readonly string[]> = new Map([
  ['set', ['put']],
  ['rm', ['del', 'remove']],
  ['remove', ['del']],
  ['keys', LISTING],
  ['list', LISTING],
  ['ls', LISTING],
  ['range', LISTING],
  ['scan', LISTING],
  ['start', ['up']],
  ['stop', ['up --stop']],
  ['down', ['up --stop']],
  ['health', ['status']],
  ['info', ['status']],
  ['nodes', ['status']],
  ['import', ['load']],
  ['export', ['dump']],
]);

/** The longest command line that is shown as an example, in characters. */
const MAX_EXAMPLE = 80;

/** Explains a mistake in the command line, and what to do. `found` is the message of yargs. */
export function explainMistake(found: string, given: GivenWords, help: CommandHelp): UsageError {
  const usage = usageOf(given.program, help);
  const hasCommands = help.getCommands().length > 0;
  const operands = operandsOf(given, usage);
  const missing = /^Not enough non-option arguments: got (\d+)/.exec(found);
  if (hasCommands && missing === null) {
    const command = operands[0] === 'help' ? shortHelp(usage, help) : unknownCommand(given, help);
    if (command !== undefined) return command;
  }
  const option = unknownOption(given, help, usage);
  if (option !== undefined) return option;
  if (missing === null) return wrongValue(found, usage) ?? tooMany(found, operands, usage);
  if (hasCommands) return shortHelp(usage, help);
  const name = usage.operands[Number(missing[1])];
  return new UsageError(`the argument <${name}> is missing`, `\nusage: ${usage.line}`);
}

/** Returns the mistake if a command is expected, and the given word is not one. */
export function unknownCommand(given: GivenWords, help: CommandHelp): UsageError | undefined {
  const commands = help.getCommands().map(([command]) => command.split(' ')[0]!);
  const [word] = operandsOf(given, usageOf(given.program, help));
  if (commands.length === 0 || word === undefined || commands.includes(word)) return undefined;
  return unknown('command', word, commands);
}

/** Refers to the help of the given command. */
export function seeHelp(program: string, help: CommandHelp): string {
  return `; see "${usageOf(program, help).command} --help"`;
}

function usageOf(program: string, help: CommandHelp): Usage {
  const [line = ''] = (help.getUsage()[0]?.[0] ?? '').replaceAll('$0', program).split('\n');
  const [command = ''] = line.split(/ [<[]/);
  return {
    line,
    command,
    operands: [...line.matchAll(/[<[]([\w-]+)(?:\.\.)?[>\]]/g)].map(([, name]) => name!),
  };
}

/**
 * Returns the operands after the name of the command. yargs may not have assigned them to names
 * yet.
 */
function operandsOf({ program, parsed }: GivenWords, { command, operands }: Usage): string[] {
  const named = operands.map((name) => parsed[name]).filter((value) => typeof value === 'string');
  const depth = command.split(' ').length - program.split(' ').length;
  return [...named, ...parsed._.slice(depth).map(String)].map(withoutMark);
}

/** Returns only the list of commands, without options and examples. */
function shortHelp({ command }: Usage, help: CommandHelp): HelpNeeded {
  const [commands] = help.help().split('\n\nOptions:');
  return new HelpNeeded(`${commands}\n\n"${command} --help" lists options and examples.\n`);
}

function unknown(what: string, word: string, candidates: readonly string[]): UsageError {
  const otherName = OTHER_NAMES.get(word)?.find((name) => candidates.includes(name.split(' ')[0]!));
  const meant = otherName ?? closest(word, candidates);
  const advice = meant === undefined ? undefined : `; did you mean ${meant}?`;
  return new UsageError(`unknown ${what} ${word}`, advice);
}

function unknownOption(
  { program, words }: GivenWords,
  help: CommandHelp,
  { line, operands }: Usage,
): UsageError | undefined {
  const names = Object.keys(help.getDescriptions());
  const isKnown = (name: string) => names.includes(name.replaceAll(/[A-Z]/g, '-$&').toLowerCase());
  for (const [index, word] of words.entries()) {
    // A negative number is not an option.
    const [, dashes, name = ''] = /^(--?)([^-\d=][^=]*)/.exec(word) ?? [];
    // After a single dash, each letter is an option.
    if (dashes === undefined || (dashes === '--' ? [name] : [...name]).every(isKnown)) continue;
    const options = names.filter((one) => !operands.includes(one));
    if (dashes === '-' && options.includes(name)) {
      return new UsageError(`unknown option -${name}`, `; did you mean --${name}?`);
    }
    // After a single dash, a key or a value is more likely than a misspelled option.
    const candidates = dashes === '--' ? options.map((one) => `--${one}`) : [];
    const mistake = unknown('option', dashes + name, candidates);
    if (mistake.advice !== undefined) return mistake;
    if (help.getCommands().length > 0) {
      return new UsageError(`${mistake.message}; write the options of a command after its name`);
    }
    if (operands.at(-1) === 'command') {
      return new UsageError(`${mistake.message}; write the command after --`, `\nusage: ${line}`);
    }
    if (!TEXTS.has(operands.at(-1))) return mistake;
    const example = [program, ...words.slice(0, index), '--', ...words.slice(index)];
    return new UsageError(
      `${mistake.message}; a key or a value that begins with a dash must follow --`,
      `: ${example.map(withoutMark).map(quoted).join(' ')}`,
    );
  }
  return undefined;
}

function wrongValue(found: string, { operands }: Usage): UsageError | undefined {
  const without = /^Not enough arguments following: (.+)/.exec(found);
  if (without !== null) return new UsageError(`--${without[1]} needs a value`);
  const [, name, value, choices] = /Argument: (.+), Given: "(.*)", Choices: (.+)/.exec(found) ?? [];
  if (name === undefined || choices === undefined) return undefined;
  const what = operands.includes(name) ? `<${name}>` : `--${name}`;
  // yargs lists the choices as `"a", "b", "c"`.
  const list = choices.replaceAll('"', '').replace(/, ([^,]*)$/, ' or $1');
  return new UsageError(`${what} takes ${list}, not "${value}"`);
}

function tooMany(found: string, given: readonly string[], usage: Usage): UsageError {
  const { command, line, operands } = usage;
  if (given.length <= operands.length) return new UsageError(withoutMark(found));
  const unexpected = `unexpected argument ${quoted(given[operands.length]!)}`;
  const last = operands.at(-1);
  if (!TEXTS.has(last)) return new UsageError(unexpected, `\nusage: ${line}`);
  const before = given.slice(0, operands.length - 1);
  const text = given.slice(operands.length - 1).join(' ');
  const example = [command, ...[...before, text].map(quoted)].join(' ');
  const advice = example.length > MAX_EXAMPLE ? `\nusage: ${line}` : `: ${example}`;
  return new UsageError(`${unexpected}; quote a ${last} that has spaces`, advice);
}

/** Quotes the text for a shell, if necessary. */
function quoted(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
