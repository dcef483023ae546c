import { UsageError } from '@dle/cli-kit';
import {
  complain,
  EXIT_FAILED,
  readValue,
  STANDARD_INPUT,
  switchOption,
  textOption,
} from '@dle/cli-kit/internal';
import type { Argv, CommandModule } from 'yargs';
import type { DeleteProgress } from '../../kv/range-deletes.js';
import type { PutOptions } from '../../sessions/write-options.js';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { KEY, printResult } from '../common-options.js';
import { type ConditionArguments, conditionsOf, KEY_TTL, withConditions } from '../conditions.js';
import { interruptible } from '../interruption.js';

/** Interval at which a long delete shows its progress, in milliseconds. */
const SHOW_MS = 5_000;

interface PutArguments extends ClusterArguments, ConditionArguments {
  readonly key: string;
  readonly value: string | undefined;
  readonly 'value-file': string | undefined;
  readonly ttl: number | undefined;
  readonly 'if-absent': boolean;
  readonly 'if-exists': boolean;
  readonly json: boolean;
}

export const putCommand: CommandModule<ClusterArguments, PutArguments> = {
  command: 'put <key> [value]',
  describe: 'Store a value under a key',
  builder: (yargs) =>
    withConditions(
      yargs
        .positional('key', KEY)
        .positional('value', {
          describe: 'Text; - reads the value from standard input',
          type: 'string',
        })
        .option('value-file', textOption('Store the content of this file'))
        .option('ttl', {
          ...KEY_TTL,
          describe: 'Delete the key after this time, such as 30s, 5m or 2h [default: never]',
        }),
    )
      .option('if-absent', switchOption('Only if there is no such key'))
      .option('if-exists', switchOption('Only if there is such a key'))
      .option('json', switchOption('Print {"index":…}'))
      .example([
        ['$0 put greeting hello', ''],
        ['$0 put logo --value-file logo.png', ''],
        ['date | $0 put now -', ''],
        ['$0 put jobs/17 mine --if-absent --ttl 5m', ''],
      ]) as unknown as Argv<PutArguments>,
  async handler(options) {
    const { key, value, json, 'value-file': valueFile, ttl: ttlMs } = options;
    if ((value === undefined) === (valueFile === undefined)) {
      throw new UsageError(
        'put needs one value: as text, as - for standard input, or with --value-file',
      );
    }
    const conditions = expected(options);
    const lifetime = ttlMs === undefined ? {} : { ttlMs };
    const file = value === STANDARD_INPUT ? STANDARD_INPUT : valueFile;
    const bytes = file === undefined ? (value ?? '') : await readValue(file);
    const { index } = await withClient(options, (client) =>
      client.put(key, bytes, { ...conditions, ...lifetime }),
    );
    process.stdout.write(json ? `${JSON.stringify({ index })}\n` : `stored at revision ${index}\n`);
  },
};

/** @throws UsageError */
function expected(options: PutArguments): PutOptions {
  const { 'if-absent': mustBeAbsent, 'if-exists': ifExists } = options;
  const conditions = conditionsOf(options);
  if ([conditions.ifRevision !== undefined, mustBeAbsent, ifExists].filter(Boolean).length > 1) {
    throw new UsageError('--if-revision, --if-absent and --if-exists exclude each other');
  }
  if (ifExists) return { ...conditions, ifExists };
  return mustBeAbsent ? { ...conditions, ifRevision: 0 } : conditions;
}

interface DelArguments extends ClusterArguments, ConditionArguments {
  readonly key: string | undefined;
  readonly prefix: string | undefined;
  readonly json: boolean;
}

export const delCommand: CommandModule<ClusterArguments, DelArguments> = {
  command: 'del [key]',
  describe: 'Delete a key, or all keys that begin with a text',
  builder: (yargs) =>
    withConditions(
      yargs
        .positional('key', { describe: KEY.describe, type: 'string' })
        .option(
          'prefix',
          textOption('Delete all keys that begin with this text, and print how many'),
        ),
    )
      .option(
        'json',
        switchOption('Print {"index":…,"existed":…}, or {"index":…,"deleted":…} with --prefix'),
      )
      .example([
        ['$0 del greeting', ''],
        ['$0 del --prefix jobs/2025/', '"dle range jobs/2025/ --keys-only" shows them first'],
      ]) as unknown as Argv<DelArguments>,
  async handler(options) {
    const { key, prefix } = options;
    if ((key === undefined) === (prefix === undefined)) {
      throw new UsageError('del needs a key, or --prefix');
    }
    const { ifRevision, ...held } = conditionsOf(options);
    if (key !== undefined) await deleteKey(options, key);
    else if (ifRevision === undefined) await deletePrefix(options, prefix!, held);
    else throw new UsageError('--if-revision works only with a single key');
  },
};

async function deleteKey(options: DelArguments, key: string): Promise<void> {
  const { index, existed } = await withClient(options, (client) =>
    client.del(key, conditionsOf(options)),
  );
  if (options.json) process.stdout.write(`${JSON.stringify({ index, existed })}\n`);
  else if (existed) process.stdout.write(`deleted at revision ${index}\n`);
  else complain('dle', 'not found');
  if (!existed) process.exitCode = EXIT_FAILED;
}

async function deletePrefix(
  options: DelArguments,
  prefix: string,
  held: Pick<PutOptions, 'whileHeld'>,
): Promise<void> {
  if (prefix === '') {
    throw new UsageError('--prefix is empty, which would delete all keys; is a variable not set?');
  }
  await interruptible(({ stop: signal }) =>
    withClient(options, async (client) => {
      let shownAt = performance.now();
      const onProgress = ({ deleted }: DeleteProgress): void => {
        if (performance.now() - shownAt < SHOW_MS) return;
        shownAt = performance.now();
        process.stderr.write(`${describeDeleted(deleted)} so far\n`);
      };
      const given = { inParts: true, onProgress, signal, ...held };
      const { index, deleted } = await client.deleteRange({ prefix }, given);
      printResult(options.json, { index, deleted }, describeDeleted(deleted));
    }),
  );
}

function describeDeleted(count: number): string {
  return `deleted ${count} ${count === 1 ? 'key' : 'keys'}`;
}
