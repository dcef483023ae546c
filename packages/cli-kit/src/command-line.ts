import { VERSION } from '@dle/common/internal';
import yargs, { type Argv } from 'yargs';
import { type OnRepeat, reportDropped } from './dropped-options.js';
import { UsageError } from './failure.js';
import { type CommandHelp, explainMistake, seeHelp, unknownCommand } from './mistakes.js';
import { markOperands, unmarkArguments, WORDS_AS_THEY_STAND } from './words.js';

/** The maximum width of the help, because longer lines are hard to read. */
const MAX_WIDTH = 100;

/** The width if that of the terminal is unknown. */
const USUAL_WIDTH = 80;

interface YargsInternals {
  getInternalMethods(): { getUsageInstance(): CommandHelp & { cacheHelpMessage(): void } };
}

/**
 * Creates the parser for a command line with the parts that all programs share: `--help`,
 * `help <command>`, `--version`, and the messages about mistakes. The caller adds options and
 * commands.
 *
 * `parseAsync` rejects with a `UsageError` for a mistake, and with the errors of the commands.
 */
export function commandLine(program: string, words: readonly string[], onRepeat?: OnRepeat): Argv {
  // For completion, the shell passes on the words of the user unchanged.
  const isCompletion = words[0] === '--get-yargs-completions';
  const marked = isCompletion ? words : markOperands(spelledOut(withHelpOption(words)));
  const given = () => ({
    program,
    words: marked,
    parsed: line.parsed ? line.parsed.argv : { _: [] },
  });
  const line: Argv = yargs(marked)
    .scriptName(program)
    .parserConfiguration(WORDS_AS_THEY_STAND)
    .middleware(unmarkArguments)
    .strict()
    .locale('en')
    .help('help', 'Show help (also -h)')
    .version('version', 'Show the version (also -v)', VERSION)
    .wrap(Math.min(process.stdout.columns || USUAL_WIDTH, MAX_WIDTH))
    .exitProcess(false)
    .fail((message, error, yargsHelp) => {
      const help = yargsHelp as unknown as CommandHelp;
      if (error instanceof UsageError) error.advice ??= seeHelp(program, help);
      // For a mistake in the command line, yargs passes no error or a `YError`.
      if (error != null && error.name !== 'YError') throw error;
      const mistake = explainMistake(message, given(), help);
      mistake.advice ??= seeHelp(program, help);
      throw mistake;
    });
  if (!isCompletion) reportDropped(line, program.split(' ')[0]!, marked, onRepeat);
  const help = (line as unknown as YargsInternals).getInternalMethods().getUsageInstance();
  // yargs lays out the help of each command that it runs, to print it after a failure. That takes
  // longer than most commands, and `fail` above does not print it.
  help.cacheHelpMessage = () => {};
  if (words[0] === 'help') {
    // For an unknown command, yargs would show the general help without a word about the mistake.
    const showHelp = line.showHelp.bind(line);
    line.showHelp = () => {
      const mistake = unknownCommand(given(), help);
      if (mistake === undefined) return showHelp('log');
      mistake.advice ??= seeHelp(program, help);
      throw mistake;
    };
  }
  return line;
}

/** Turns `help put` into `--help put`. */
function withHelpOption(words: readonly string[]): readonly string[] {
  return words[0] === 'help' ? ['--help', ...words.slice(1)] : words;
}

/**
 * Replaces the short options. They are not aliases of yargs, because yargs would also find them in
 * a value such as `-value` and print the version.
 */
function spelledOut([first, ...words]: readonly string[]): string[] {
  if (first === undefined) return [];
  const end = words.indexOf('--');
  const isHelp = (word: string, index: number) => word === '-h' && (end === -1 || index < end);
  const rest = words.map((word, index) => (isHelp(word, index) ? '--help' : word));
  return [first === '-h' ? '--help' : first === '-v' ? '--version' : first, ...rest];
}
