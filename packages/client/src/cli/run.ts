import { commandLine, reportFailure } from '@dle/cli-kit';
import { wordsBehind } from '@dle/cli-kit/internal';
import { DleError } from '@dle/common';
import { type FurtherCommand, type Places, withClusterOptions } from './cluster-options.js';
import { completionCommand } from './commands/completion.js';
import { duCommand } from './commands/du.js';
import { getCommand } from './commands/get.js';
import { incrCommand } from './commands/incr.js';
import { loadCommand } from './commands/load.js';
import { lockCommand } from './commands/lock.js';
import { lockListCommand } from './commands/lock-list.js';
import { machineCommand } from './commands/machine.js';
import { memberCommand, transferCommand } from './commands/member.js';
import { delCommand, putCommand } from './commands/put-and-del.js';
import { queueCommand } from './commands/queue.js';
import { dumpCommand, rangeCommand } from './commands/range.js';
import { roleCommand } from './commands/role.js';
import { statusCommand } from './commands/status.js';
import { tableCommand } from './commands/table.js';
import { tokenCommand } from './commands/token.js';
import { txnCommand } from './commands/txn.js';
import { upgradeCommand } from './commands/upgrade.js';
import { watchCommand } from './commands/watch.js';
import { describeFailure } from './failure.js';

/** Replaces the commands of the package `dle`, which this package does not contain. */
const MISSING_COMMANDS: readonly FurtherCommand[] = [
  'up',
  'console',
  'backup',
  'restore',
  'repair',
  'import-redis',
  'export-redis',
].map((command) => ({
  command,
  // Hidden in the help, because the command does nothing here.
  describe: false,
  builder: (yargs) => yargs.strict(false),
  handler: () => {
    const message = `install the package dle to use "dle ${command}"`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  },
}));

/**
 * Runs the command line `words`, with the commands of this package and `furtherCommands`. Returns
 * the exit code: 0 (success), 1 (not found, or failed), 2 (wrong usage) or 3 (a condition was not
 * met).
 */
export async function run(
  words: readonly string[],
  furtherCommands: readonly FurtherCommand[] = MISSING_COMMANDS,
  places?: Places,
): Promise<number> {
  let command: string | undefined;
  let endpoints: readonly string[] | undefined;
  try {
    const line = parser(words, furtherCommands, places).middleware(({ _: [name], ...options }) => {
      command = String(name);
      endpoints = options.endpoints;
    });
    await line.parseAsync();
    return Number(process.exitCode ?? 0);
  } catch (error) {
    return reportFailure('dle', error, describeFailure(error, command, endpoints));
  }
}

function parser(
  words: readonly string[],
  furtherCommands: readonly FurtherCommand[],
  places: Places | undefined,
) {
  const program = wordsBehind(words);
  const isList = words.slice(0, words.length - program.length).includes('--list');
  return withClusterOptions(commandLine('dle', words), places)
    .usage('$0 <command>\n\nReads and writes keys in a dle cluster, and manages its nodes.')
    .command(putCommand)
    .command(getCommand)
    .command(delCommand)
    .command(rangeCommand)
    .command(duCommand)
    .command(watchCommand)
    .command(incrCommand)
    .command(txnCommand)
    .command([isList ? lockListCommand : lockCommand(program)] as FurtherCommand[])
    .command(queueCommand(program))
    .command(tableCommand)
    .command(machineCommand)
    .command(loadCommand)
    .command(dumpCommand)
    .command(statusCommand)
    .command(memberCommand)
    .command(transferCommand)
    .command(upgradeCommand)
    .command(tokenCommand)
    .command(roleCommand)
    .command([...furtherCommands])
    .command(completionCommand)
    .example([
      ['$0 put greeting hello', 'store a value'],
      ['$0 get greeting', 'print it'],
      ['$0 put -- -key -value', 'a key and a value that begin with a dash'],
      ['$0 range jobs/', 'print the keys that begin with this text'],
      ['$0 lock backup -- ./backup.sh', 'run a command on one machine at a time'],
      ['$0 load cities.tsv', 'store all records of a file'],
      ['$0 dump --out dump.jsonl', 'write all keys and values to a file'],
      ['$0 status', 'show the nodes and the leader'],
      ['$0 member --help', 'add, remove and replace nodes'],
    ])
    .epilogue(
      'Exit codes: 0 (done), 1 (not found, or failed), 2 (wrong usage), 3 (a condition was not ' +
        'met).',
    )
    .demandCommand(1);
}
