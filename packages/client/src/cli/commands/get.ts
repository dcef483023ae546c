import { openOutput } from '@dle/cli-kit';
import {
  bytesToJson,
  complain,
  EXIT_FAILED,
  jsonlWriter,
  switchOption,
  textOption,
  tsvWriter,
} from '@dle/cli-kit/internal';
import type { ReadLevel } from '@dle/protocol';
import type { CommandModule } from 'yargs';
import type { Client } from '../../client.js';
import { type ClusterArguments, withReadingClient } from '../cluster-options.js';
import { KEY } from '../common-options.js';
import { type ReadLevelArguments, readLevelOf, withReadLevel } from '../read-level.js';

const LINE_FEED: Uint8Array = Buffer.from('\n');

interface GetArguments extends ClusterArguments, ReadLevelArguments {
  readonly key: string;
  readonly out: string | undefined;
  readonly 'revision-info': boolean;
  readonly json: boolean;
}

export const getCommand: CommandModule<ClusterArguments, GetArguments> = {
  command: 'get <key>',
  describe: 'Print the value of a key, byte for byte',
  builder: (yargs) =>
    withReadLevel(yargs.positional('key', KEY))
      .option('out', textOption('Write the value to this file'))
      .option(
        'revision-info',
        switchOption(
          'Print revision, time to live and value, a line each, in the format of "dle dump"',
        ),
      )
      .option(
        'json',
        switchOption('Print key and value as JSON, as "dle dump --format jsonl" does'),
      )
      .example([
        ['$0 get greeting', ''],
        ['$0 get logo --out logo.png', ''],
        ['$0 get greeting --revision-info', ''],
        ['$0 get greeting --level lease', ''],
        ['$0 get greeting --level follower --endpoints 127.0.0.1:9002', ''],
      ]),
  async handler(options) {
    const { out, json, 'revision-info': hasInfo } = options;
    const level = readLevelOf(options);
    const text = await withReadingClient(options, (client) =>
      hasInfo ? entryText(client, options, level) : valueText(client, options, level),
    );
    if (text === undefined) {
      complain('dle', 'not found');
      process.exitCode = EXIT_FAILED;
      return;
    }
    const output = await openOutput(out);
    await output.write(text);
    // A line break for readability on a terminal. Pipes and files get exactly the value.
    const isValue = !json && !hasInfo;
    if (out === undefined && isValue && process.stdout.isTTY) await output.write(LINE_FEED);
    await output.finish();
  },
};

async function valueText(
  client: Client,
  { key, json }: GetArguments,
  level: ReadLevel,
): Promise<Uint8Array | undefined> {
  const value = await client.get(key, { level });
  if (value === undefined || !json) return value;
  return jsonlWriter.format({ key: Buffer.from(key), value });
}

/** Returns one line for each field, or JSON. */
async function entryText(
  client: Client,
  { key, json }: GetArguments,
  level: ReadLevel,
): Promise<Uint8Array | undefined> {
  const { value, revision, ttlMs: exactTtlMs } = await client.entry(key, { level });
  if (value === undefined) return undefined;
  const ttlMs = exactTtlMs && Math.floor(exactTtlMs);
  if (json) {
    const entry = { key, value: bytesToJson(value), revision, ttlMs };
    return Buffer.from(`${JSON.stringify(entry)}\n`);
  }
  const fields: readonly (readonly [string, string | Uint8Array])[] = [
    ['revision', `${revision}`],
    ['ttl', ttlMs === undefined ? '-' : `${ttlMs}ms`],
    ['value', value],
  ];
  return Buffer.concat(
    fields.map(([name, field]) =>
      tsvWriter.format({ key: Buffer.from(name), value: Buffer.from(field) }),
    ),
  );
}
