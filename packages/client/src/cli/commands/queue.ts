import { UsageError } from '@dle/cli-kit';
import {
  bytesToJson,
  complain,
  EXIT_FAILED,
  operand,
  readValue,
  STANDARD_INPUT,
  tsvWriter,
} from '@dle/cli-kit/internal';
import { bytes } from '@dle/common';
import type { JobState, QueueCounts } from '@dle/protocol';
import { JOB_STATES, MAX_TTL_MS } from '@dle/protocol/internal';
import type { Argv, CommandModule } from 'yargs';
import { NO_TIMEOUT_MS } from '../../base/duration.js';
import type { Client } from '../../client.js';
import { printable, type Queue, type QueuedJob } from '../../queue/queue.js';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { type JsonArguments, numberOf, printResult, withJson } from '../common-options.js';
import { durationOf } from '../duration.js';
import { interruptible } from '../interruption.js';
import { runJobs } from '../job-command.js';
import { table } from '../table.js';

interface QueueArguments extends ClusterArguments {
  readonly name: string;
}

interface JobArguments extends QueueArguments, JsonArguments {
  readonly id: string | undefined;
}

interface AddArguments extends JobArguments {
  readonly job: string;
  readonly delay: number | undefined;
  readonly priority: number | undefined;
}

interface ListArguments extends QueueArguments, JsonArguments {
  readonly state: JobState | undefined;
}

interface StatusArguments extends ClusterArguments, JsonArguments {
  readonly name: string | undefined;
}

interface WorkArguments extends QueueArguments {
  readonly jobTimeout: number | undefined;
  readonly concurrency: number | undefined;
  readonly tries: number | undefined;
}

const NAME = operand('Name of the queue');

/** The same queue as in applications. Jobs are the text or bytes that the application stores. */
function queueOf(client: Client, { name }: QueueArguments): Queue<Uint8Array> {
  return client.queue(name, bytes);
}

const addCommand: CommandModule<ClusterArguments, AddArguments> = {
  command: 'add <name> <job>',
  describe: 'Add a job',
  builder: (yargs) =>
    withJson(yargs, '{"id":…,"added":…}')
      .positional('name', NAME)
      .positional('job', operand('Text; - reads the job from standard input'))
      .option('id', { describe: 'Add a job with this id only once', type: 'string' })
      .option('delay', {
        describe: 'Start the job after this time, such as 30s or 2h',
        type: 'string',
        requiresArg: true,
        coerce: durationOf('--delay', {
          what: 'a duration such as 30s or 2h, at most 36500d',
          minMs: 0,
          maxMs: MAX_TTL_MS,
        }),
      })
      .option('priority', {
        describe: '0 to 9; jobs with a higher priority come first [default: 5]',
        type: 'string',
        requiresArg: true,
        coerce: numberOf('--priority'),
      })
      .example([
        ['$0 queue add mail ada@example.org', ''],
        ['$0 queue add report today --id report/$(date +%F)', 'from cron, on every machine'],
      ]) as unknown as Argv<AddArguments>,
  async handler(options) {
    const { job, id, delay: delayMs, priority, json } = options;
    const content = job === STANDARD_INPUT ? await readValue(job) : Buffer.from(job);
    const chosen = {
      ...(id !== undefined && { id }),
      ...(delayMs !== undefined && { delayMs }),
      ...(priority !== undefined && { priority }),
    };
    const answer = await withClient(options, (client) =>
      queueOf(client, options).add(content, chosen),
    );
    const what = answer.added ? 'added job' : 'there was already a job';
    printResult(json, answer, printable(`${what} ${answer.id}`));
  },
};

const listCommand: CommandModule<ClusterArguments, ListArguments> = {
  command: 'list <name> [state]',
  describe: 'Show the jobs that are not done',
  builder: (yargs) =>
    withJson(yargs, 'a line of JSON for each job')
      .positional('name', NAME)
      .positional('state', { describe: 'Only jobs in this state', choices: JOB_STATES })
      .example([
        ['$0 queue list mail', ''],
        ['$0 queue list mail failed --json', 'with the reasons'],
      ]) as unknown as Argv<ListArguments>,
  handler: (options) =>
    interruptible(({ stop }) =>
      withClient(options, async (client) => {
        for await (const job of queueOf(client, options).list(options.state)) {
          if (stop.aborted) return;
          process.stdout.write(options.json ? jsonOf(job) : lineOf(job));
        }
      }),
    ),
};

const statusCommand: CommandModule<ClusterArguments, StatusArguments> = {
  command: 'status [name]',
  describe: 'Show the queues, and the number of their jobs in each state',
  builder: (yargs) =>
    withJson(yargs, 'a line of JSON for each queue')
      .positional('name', { describe: 'Only this queue', type: 'string' })
      .example('$0 queue status', '') as unknown as Argv<StatusArguments>,
  async handler(options) {
    const { name, json } = options;
    const queues = await withClient(options, async (client) =>
      name === undefined ? client.queues() : [await client.queue(name, bytes).counts()],
    );
    const lines = (): string => queues.map((queue) => `${JSON.stringify(queue)}\n`).join('');
    process.stdout.write(json ? lines() : tableOf(queues));
  },
};

const getCommand: CommandModule<ClusterArguments, JobArguments> = {
  command: 'get <name> <id>',
  describe: 'Show a job that is not done',
  builder: (yargs) =>
    withJson(yargs, 'the job with its attempts and its last error')
      .positional('name', NAME)
      .positional('id', operand('Id of the job'))
      .example('$0 queue get mail auto-1042 --json', '') as unknown as Argv<JobArguments>,
  async handler(options) {
    const { id, json } = options;
    const job = await withClient(options, (client) => queueOf(client, options).get(id!));
    if (job !== undefined) process.stdout.write(json ? jsonOf(job) : lineOf(job));
    else {
      process.exitCode = EXIT_FAILED;
      complain('dle', printable(`there is no job ${id}`));
    }
  },
};

const retryCommand: CommandModule<ClusterArguments, JobArguments> = {
  command: 'retry <name> [id]',
  describe: 'Retry failed jobs',
  builder: (yargs) =>
    withJson(yargs, '{"retried":…}')
      .positional('name', NAME)
      .positional('id', { describe: 'Only this job', type: 'string' })
      .example('$0 queue retry mail', '') as unknown as Argv<JobArguments>,
  async handler(options) {
    const { id, json } = options;
    const retried = await withClient(options, (client) => queueOf(client, options).retry(id));
    if (retried === 0 && id !== undefined) process.exitCode = EXIT_FAILED;
    printResult(json, { retried }, `${retried} ${retried === 1 ? 'job is' : 'jobs are'} ready`);
  },
};

const removeCommand: CommandModule<ClusterArguments, JobArguments> = {
  command: 'remove <name> <id>',
  describe: 'Remove a job that is not done',
  builder: (yargs) =>
    withJson(yargs, '{"removed":…}')
      .positional('name', NAME)
      .positional('id', operand('Id of the job'))
      .example('$0 queue remove mail auto-1042', '') as unknown as Argv<JobArguments>,
  async handler(options) {
    const { id, json } = options;
    const removed = await withClient(options, (client) => queueOf(client, options).remove(id!));
    if (!removed) process.exitCode = EXIT_FAILED;
    printResult(json, { removed }, printable(`${removed ? 'removed' : 'there is no'} job ${id}`));
  },
};

const pauseCommand = switchCommand('pause', 'Let workers take no more jobs', 'is paused');
const resumeCommand = switchCommand('resume', 'Let workers take jobs again', 'goes on');

/** Defines `dle queue work`. `program` is the command to run, with its arguments. */
const workCommand = (
  program: readonly string[],
): CommandModule<ClusterArguments, WorkArguments> => ({
  command: 'work <name> <command..>',
  describe: 'Run a command for each job',
  builder: (yargs) =>
    yargs
      .usage('$0 queue work <name> -- <command..>\n\nRun a command for each job, until Ctrl-C')
      .positional('name', NAME)
      .positional('command', operand('The command and its arguments'))
      .option('concurrency', {
        describe: 'How many commands run at the same time [default: 1]',
        type: 'string',
        requiresArg: true,
        coerce: numberOf('--concurrency'),
      })
      .option('tries', {
        describe: 'Maximum number of attempts for a job [default: 5]',
        type: 'string',
        requiresArg: true,
        coerce: numberOf('--tries'),
      })
      .option('job-timeout', {
        describe: 'End a command after this time, such as 30s; the attempt has then failed',
        type: 'string',
        requiresArg: true,
        coerce: durationOf('--job-timeout', {
          what: 'a duration such as 30s or 2h, at most 24d',
          maxMs: NO_TIMEOUT_MS,
        }),
      })
      .example('$0 queue work mail -- ./send.sh', '')
      .epilogue(
        'The command gets the job on standard input, and its id in DLE_JOB_ID. The job is done if ' +
          'the exit code is 0. Otherwise it is retried with backoff.',
      ) as unknown as Argv<WorkArguments>,
  async handler(options) {
    if (program.length === 0) {
      throw new UsageError('write the command after --', ': dle queue work <name> -- <command..>');
    }
    const { concurrency, tries, jobTimeout: jobTimeoutMs } = options;
    const chosen = {
      ...(concurrency !== undefined && { concurrency }),
      ...(tries !== undefined && { tries }),
      ...(jobTimeoutMs !== undefined && { jobTimeoutMs }),
    };
    process.exitCode = await interruptible((interruption) =>
      withClient(options, (client) =>
        runJobs(queueOf(client, options), program, chosen, interruption),
      ),
    );
  },
});

/** Defines `dle queue`. `program` has the words after `--`. */
export const queueCommand = (
  program: readonly string[],
): CommandModule<ClusterArguments, ClusterArguments> => ({
  command: 'queue <command>',
  describe: 'Add jobs to a queue, and run them',
  builder: (yargs) =>
    yargs
      .command(addCommand)
      .command(workCommand(program))
      .command(statusCommand)
      .command(listCommand)
      .command(getCommand)
      .command(retryCommand)
      .command(removeCommand)
      .command(pauseCommand)
      .command(resumeCommand)
      .demandCommand(1),
  handler: () => {},
});

function switchCommand(
  name: 'pause' | 'resume',
  describe: string,
  state: string,
): CommandModule<ClusterArguments, QueueArguments> {
  return {
    command: `${name} <name>`,
    describe,
    builder: (yargs) => yargs.positional('name', NAME),
    async handler(options) {
      await withClient(options, (client) => queueOf(client, options)[name]());
      process.stdout.write(`the queue ${printable(options.name)} ${state}\n`);
    },
  };
}

function tableOf(queues: readonly QueueCounts[]): string {
  const rows = queues.map((queue) => [
    printable(queue.name),
    ...JOB_STATES.map((state) => `${queue[state]}`),
    `${queue.workers}`,
    queue.paused ? 'yes' : 'no',
  ]);
  return table(['queue', ...JOB_STATES, 'workers', 'paused'], rows);
}

function jsonOf({ job, ...rest }: QueuedJob<Uint8Array>): string {
  return `${JSON.stringify({ ...rest, job: bytesToJson(job) })}\n`;
}

/** Formats a job as `state<TAB>id<TAB>job`, with the escapes of `dle dump`. */
function lineOf({ state, id, job }: QueuedJob<Uint8Array>): string {
  const line = `${state}\t${Buffer.from(tsvWriter.format({ key: Buffer.from(id), value: job }))}`;
  // A dump keeps these control characters, but a terminal may act on them.
  return line.replace(/[\x80-\x9f]/g, (one) => `\\xc2${printable(one)}`);
}
