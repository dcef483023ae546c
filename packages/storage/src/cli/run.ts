import { existsSync } from 'node:fs';
import { commandLine, reportFailure, UsageError } from '@dle/cli-kit';
import { failureOf, switchOption } from '@dle/cli-kit/internal';
import { DleError } from '@dle/common';
import type { Argv, CommandModule } from 'yargs';
import { ENCODINGS, type Encoding } from './bytes-text.js';
import { backupCommand, restoreCommand } from './commands/backup.js';
import { compactCommand } from './commands/compact.js';
import { delCommand } from './commands/del.js';
import { dumpCommand } from './commands/dump.js';
import { getCommand } from './commands/get.js';
import { loadCommand } from './commands/load.js';
import { putCommand } from './commands/put.js';
import { repairCommand } from './commands/repair.js';
import { scanCommand } from './commands/scan.js';
import { statsCommand } from './commands/stats.js';
import { verifyCommand } from './commands/verify.js';
import { type CommonArguments, Context, DIRECTORY_FIRST, PROGRAM } from './context.js';

/** Exit code after Ctrl-C, as in shells. */
const EXIT_INTERRUPTED = 130;

const COMMANDS = [
  getCommand,
  putCommand,
  delCommand,
  scanCommand,
  statsCommand,
  verifyCommand,
  compactCommand,
  backupCommand,
  restoreCommand,
  repairCommand,
  dumpCommand,
  loadCommand,
];

/** Runs the command line `words`. Returns the exit code. */
export async function run(words: readonly string[]): Promise<number> {
  const interruption = new AbortController();
  const stop = (): void => interruption.abort(new DleError('DLE_ABORTED', 'interrupted'));
  process.on('SIGINT', stop);
  process.on('SIGTERM', stop);
  // The directory comes first. The rest is a command line for yargs.
  const [directory, ...rest] = words;
  const isThere = directory !== undefined && !directory.startsWith('-');
  const context = new Context(isThere ? directory : undefined, interruption.signal);
  try {
    const isForgotten = isThere && isCommand(directory, context);
    const wantsHelp = words.includes('--help') || words.includes('-h') || directory === 'help';
    if (isForgotten && !wantsHelp) throw new UsageError(DIRECTORY_FIRST);
    await parser(isThere && !isForgotten ? rest : words, context).parseAsync();
    return Number(process.exitCode ?? 0);
  } catch (error) {
    const exitCode = reportFailure(PROGRAM, error);
    return failureOf(error).code === 'DLE_ABORTED' ? EXIT_INTERRUPTED : exitCode;
  } finally {
    process.off('SIGINT', stop);
    process.off('SIGTERM', stop);
  }
}

/** Whether the user has forgotten the directory and began with a command. */
function isCommand(word: string, context: Context): boolean {
  const commands = COMMANDS.map((command) => String(command(context).command).split(' ')[0]);
  return [...commands, 'help'].includes(word) && !existsSync(word);
}

function parser(words: readonly string[], context: Context) {
  return withCommonOptions(commandLine(`${PROGRAM} DIR`, words))
    .option('compression', {
      ...switchOption('Compress the files that compaction writes'),
      default: true,
    })
    .middleware(({ compression }) => {
      context.compression = compression;
    })
    .usage('$0 <command>\n\nReads, writes, checks and repairs the store in the directory DIR.')
    .command(COMMANDS.map((command) => command(context)) as CommandModule[])
    .epilogue(
      'Exit codes: 0 (done), 1 (not found, damaged, or failed), 2 (wrong usage), 130 (interrupted).',
    )
    .demandCommand(1);
}

function withCommonOptions(yargs: Argv): Argv<CommonArguments> {
  return yargs.option('json', switchOption('Print JSON')).option('encoding', {
    describe: 'How keys and values are written on the command line and printed',
    choices: ENCODINGS,
    default: 'text' as Encoding,
  });
}
