import { type DumpFlags, dumpRecords } from '@dle/cli-kit';
import { complain, dumpFlags, EXIT_FAILED, switchOption } from '@dle/cli-kit/internal';
import type { Omitted } from '@dle/protocol';
import type { Argv, CommandModule } from 'yargs';
import type { KeyRange } from '../../base/key-range.js';
import type { Client } from '../../client.js';
import type { RangeOptions } from '../../kv/ranges.js';
import { type ClusterArguments, withReadingClient } from '../cluster-options.js';
import { interruptible } from '../interruption.js';
import { parseLimit, type RangeArguments, rangeOf, withRange } from '../key-range.js';
import { shown } from '../labels.js';
import { type ReadLevelArguments, readLevelOf, withReadLevel } from '../read-level.js';

interface RangeCommandArguments
  extends ClusterArguments,
    RangeArguments,
    ReadLevelArguments,
    DumpFlags {
  readonly limit: number | undefined;
  readonly reverse: boolean;
  readonly 'keys-only': boolean;
  readonly partial: boolean;
}

const PARTIAL = switchOption('Exit with 0 even if data of Redis clients is left out');

/** The default format. `--format` and the name of the file can change it. */
const FORMAT = 'tsv';

export const rangeCommand: CommandModule<ClusterArguments, RangeCommandArguments> = {
  command: 'range [prefix]',
  describe: 'Print keys and values as of one moment, sorted by key',
  builder: (yargs) =>
    withReadLevel(withRange(yargs))
      .option('limit', {
        describe: 'Print at most this number of keys',
        type: 'string',
        requiresArg: true,
        coerce: parseLimit,
      })
      .option('reverse', switchOption('Begin at the last key'))
      .option('keys-only', switchOption('Print no values'))
      .options(dumpFlags(FORMAT))
      .option('partial', PARTIAL)
      .example([
        ['$0 range jobs/', ''],
        ['$0 range --from 2026-01 --to 2026-07 --limit 10', ''],
        ['$0 range jobs/ --reverse --limit 1 --format jsonl', 'the last one'],
      ]) as unknown as Argv<RangeCommandArguments>,
  handler: (options) =>
    interruptible(({ stop: signal }) => {
      const range = rangeOf(options);
      const { limit, reverse, 'keys-only': keysOnly } = options;
      const rangeOptions = { level: readLevelOf(options), limit, reverse, keysOnly, signal };
      const isExport = !keysOnly && (options.out !== undefined || !process.stdout.isTTY);
      return withReadingClient(options, (client) =>
        dumpRecords(
          entriesOf(client, range, rangeOptions, isExport, options.partial),
          options,
          FORMAT,
        ),
      );
    }),
};

/**
 * Yields the entries of a range. An export leaves out Redis collections, because their label is not
 * their value. Output for a person shows the label.
 */
async function* entriesOf(
  client: Client,
  range: KeyRange,
  options: RangeOptions,
  isExport: boolean,
  isPartial: boolean,
): AsyncGenerator<{ key: Uint8Array; value: Uint8Array | undefined }> {
  const onOmitted = ({ collections }: Omitted): void => {
    const what = `${collections} Redis collections, which have no value to export`;
    reportOmission(`this leaves out ${what}. --keys-only shows their keys`, isPartial);
  };
  if (!isExport) {
    for await (const entry of client.range(range, options)) yield shown(entry);
    return;
  }
  yield* client.range(range, { ...options, onOmitted });
}

interface DumpArguments extends ClusterArguments, ReadLevelArguments, DumpFlags {
  readonly partial: boolean;
}

export const dumpCommand: CommandModule<ClusterArguments, DumpArguments> = {
  command: 'dump',
  describe: 'Write all keys and values as of one moment, sorted by key',
  builder: (yargs) =>
    withReadLevel(yargs)
      .options(dumpFlags(FORMAT))
      .option('partial', PARTIAL)
      .example([
        ['$0 dump --out dump.jsonl', ''],
        ['$0 dump | head', ''],
        ['$0 dump --stale --endpoints 127.0.0.1:9002', 'what that node holds'],
      ]) as unknown as Argv<DumpArguments>,
  handler: (options) =>
    interruptible(({ stop: signal }) => {
      const level = readLevelOf(options);
      const onOmitted = (omitted: Omitted) => reportOmission(describe(omitted), options.partial);
      return withReadingClient(options, (client) =>
        dumpRecords(client.dump({ level, signal, onOmitted }), options, FORMAT),
      );
    }),
};

function describe({ collections, otherKeys }: Omitted): string {
  return (
    `the dump leaves out data of Redis clients (hashes, lists, sets, sorted sets and streams: ${collections}; ` +
    `keys in the databases 1 to 15: ${otherKeys}). 'dle backup' saves everything`
  );
}

function reportOmission(text: string, isPartial: boolean): void {
  complain('dle', isPartial ? text : `${text}. If that is intended, pass --partial`);
  if (!isPartial) process.exitCode = EXIT_FAILED;
}
