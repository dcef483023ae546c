import { once } from 'node:events';
import { EXIT_FAILED, operand } from '@dle/cli-kit/internal';
import { DleError } from '@dle/common';
import { isBytes } from '@dle/common/internal';
import type { Argv, CommandModule } from 'yargs';
import { Client } from '../../client.js';
import { printable } from '../../queue/queue.js';
import type { IndexReport, IndexStatus } from '../../table/index-builds.js';
import { type AnyTable, findTable, tableNames } from '../../table/tables.js';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { numberOf } from '../common-options.js';
import { table as aligned } from '../table.js';

interface TableArguments extends ClusterArguments {
  readonly name: string;
  readonly index: string | undefined;
  readonly limit: number | undefined;
}

const NAME = operand('Name of the table');

const list: CommandModule<ClusterArguments, ClusterArguments> = {
  command: ['list', '$0'],
  describe: 'Show the tables, with their records and indexes',
  handler: (options) =>
    withClient(options, async (client) => {
      const rows: string[][] = [];
      for await (const name of tableNames(Client.tablesOf(client))) {
        const table = await tableOf(client, name);
        const indexes = (await table.indexes()).map(describeIndex).join(', ');
        const cells = [name, `${await table.count()}`, table.key.join(' '), indexes || '-'];
        rows.push(cells.map(printable));
      }
      await print(aligned(['table', 'records', 'key', 'indexes'], rows));
    }),
};

const show: CommandModule<ClusterArguments, TableArguments> = {
  command: 'show <name>',
  describe: 'Print the records as of one moment, one line of JSON for each',
  builder: (yargs) =>
    yargs
      .positional('name', NAME)
      .option('limit', {
        describe: 'Print at most this number of records',
        type: 'string',
        requiresArg: true,
        coerce: numberOf('--limit'),
      })
      .example('$0 table show issues --limit 10', '') as unknown as Argv<TableArguments>,
  handler: (options) =>
    withClient(options, async (client) => {
      const table = await tableOf(client, options.name);
      for await (const record of table.range([], { limit: options.limit })) {
        await print(`${JSON.stringify(record, asJson)}\n`);
      }
    }),
};

function checkCommand(
  action: 'verify' | 'rebuild',
  describe: string,
): CommandModule<ClusterArguments, TableArguments> {
  return {
    command: `${action} <name> [index]`,
    describe,
    builder: (yargs) =>
      yargs.positional('name', NAME).positional('index', {
        describe: 'Name of the index [default: all]',
        type: 'string',
      }) as unknown as Argv<TableArguments>,
    handler: (options) =>
      withClient(options, async (client) => {
        const table = await tableOf(client, options.name);
        const all = (await table.indexes()).filter(({ state }) => state !== 'dropping');
        for (const index of options.index === undefined
          ? all.map(({ name }) => name)
          : [options.index]) {
          const report = await table[action](index);
          await print(`${printable(describeReport(report, action === 'rebuild'))}\n`);
          const faults = action === 'verify' ? report.missing + report.stale : 0;
          if (faults + report.duplicates.length > 0) process.exitCode = EXIT_FAILED;
        }
      }),
  };
}

export const tableCommand: CommandModule<ClusterArguments, ClusterArguments> = {
  command: 'table',
  describe: 'List tables, show their records, and check their indexes',
  builder: (yargs) =>
    yargs
      .command(list)
      .command(show)
      .command(
        checkCommand('verify', 'Compare indexes with the records; exit with 1 if they differ'),
      )
      .command(
        checkCommand('rebuild', 'Add the missing entries of indexes, and delete stale ones'),
      ),
  handler: () => {},
};

async function tableOf(client: Client, name: string): Promise<AnyTable> {
  const table = await findTable(Client.tablesOf(client), name);
  if (table !== undefined) return table;
  throw new DleError('DLE_INVALID_ARGUMENT', `there is no table "${name}": "dle table" lists them`);
}

function describeIndex({ name, fields, isUnique, state, records }: IndexStatus): string {
  const notes = { ready: '', building: ` building, at ${records} records`, dropping: ' dropping' };
  return `${name} (${isUnique ? 'unique: ' : ''}${fields.join(' ')})${notes[state]}`;
}

function describeReport(
  { name, records, missing, stale, duplicates }: IndexReport,
  isMended: boolean,
): string {
  const faults = isMended
    ? `added ${missing} entries and deleted ${stale}`
    : `${missing} entries are missing, and ${stale} are stale: "dle table rebuild" mends that`;
  const notes = [
    ...(missing + stale > 0 ? [faults] : []),
    ...(duplicates.length > 0
      ? [`these records have the same values: ${duplicates.join('; ')}`]
      : []),
  ];
  return `${name}: ${notes.join('; ') || `right for all ${records} records`}`;
}

/** Writes what JSON lacks as text: bytes in base64, and a bigint or an infinity in its usual form. */
function asJson(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const original = this[name];
  if (isBytes(original)) return original.toBase64();
  const isLacking =
    typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value));
  return isLacking ? `${value}` : value;
}

async function print(text: string): Promise<void> {
  if (!process.stdout.write(text)) await once(process.stdout, 'drain');
}
