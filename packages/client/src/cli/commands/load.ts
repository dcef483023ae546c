import { openInput, showProgress, UsageError } from '@dle/cli-kit';
import {
  complain,
  describeProgress,
  describeStored,
  EXIT_FAILED,
  LOAD_FLAGS,
  type LoadFlags,
  readOptionsOf,
  switchOption,
} from '@dle/cli-kit/internal';
import type { Argv, CommandModule } from 'yargs';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { describeFailure } from '../failure.js';
import { type Interruption, interruptible } from '../interruption.js';
import { Loader, loadFile } from '../loader.js';

interface LoadArguments extends ClusterArguments, LoadFlags {
  readonly concurrency: string;
  readonly json: boolean;
}

const DEFAULT_CONCURRENCY = 256;
const MAX_CONCURRENCY = 4_096;

/**
 * The default time without progress after which a load ends. It is long enough for a restart of the
 * cluster.
 */
const DEFAULT_STALL_TIMEOUT_MS = 60_000;

export const loadCommand: CommandModule<ClusterArguments, LoadArguments> = {
  command: 'load <file>',
  describe: 'Store all records of a file',
  builder: (yargs) => {
    const { file, ...flags } = LOAD_FLAGS;
    return yargs
      .describe('timeout', 'How long to retry without storing any record [default: 60s]')
      .positional('file', file)
      .options(flags)
      .option('concurrency', {
        describe: `How many puts to send at once, 1 to ${MAX_CONCURRENCY}`,
        type: 'string',
        requiresArg: true,
        default: String(DEFAULT_CONCURRENCY),
      })
      .option('json', switchOption('Print {"stored":…,"unsure":…,"storedBeforeLine":…}'))
      .example([
        ['$0 load cities.tsv', ''],
        ['zcat names.jsonl.gz | $0 load -', ''],
        ['$0 load contacts.csv --delimiter ";"', ''],
      ]) as unknown as Argv<LoadArguments>;
  },
  handler: (options) => interruptible((interruption) => load(options, interruption)),
};

async function load(options: LoadArguments, interruption: Interruption): Promise<void> {
  const { file, json, quiet } = options;
  const { stop } = interruption;
  const readOptions = readOptionsOf('dle', options);
  const concurrency = parseConcurrency(options.concurrency);
  const stallTimeoutMs = options.timeout ?? DEFAULT_STALL_TIMEOUT_MS;
  const input = await openInput(file, stop);
  const startedAt = performance.now();
  await withClient({ ...options, timeout: stallTimeoutMs }, async (client) => {
    const loader = new Loader(client, { concurrency, stallTimeoutMs, ...interruption });
    const snapshot = () => ({
      records: loader.stored,
      bytes: input.doneBytes,
      totalBytes: input.totalBytes,
    });
    const hideProgress = quiet ? () => {} : showProgress(snapshot);
    const failure = await loadFile(input, readOptions, loader).then(
      () => undefined,
      (error: unknown) => ({ error: stop.aborted ? stop.reason : error }),
    );
    hideProgress();
    if (json) process.stdout.write(`${JSON.stringify(report(loader))}\n`);
    if (failure !== undefined) {
      const left = describeStored(loader.stored, loader.unsure, loader.storedBeforeLine);
      complain('dle', `${describeFailure(failure.error, 'load', options.endpoints)}; ${left}`);
      process.exitCode = EXIT_FAILED;
    } else if (!json) {
      const total = { ...snapshot(), totalBytes: undefined };
      const [records, ...rest] = describeProgress(total, performance.now() - startedAt).split(', ');
      process.stdout.write(`${records} stored (${rest.join(', ')})\n`);
    }
  });
}

function report({ stored, unsure, storedBeforeLine }: Loader): object {
  return { stored, unsure, storedBeforeLine };
}

function parseConcurrency(text: string): number {
  const concurrency = Number(text);
  if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > MAX_CONCURRENCY) {
    throw new UsageError(`--concurrency must be 1 to ${MAX_CONCURRENCY}`);
  }
  return concurrency;
}
