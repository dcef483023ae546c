import { UsageError } from '@dle/cli-kit';
import { operand, switchOption } from '@dle/cli-kit/internal';
import type { CommandModule } from 'yargs';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { KEY_TTL } from '../conditions.js';

interface IncrArguments extends ClusterArguments {
  readonly key: string;
  readonly by: string;
  readonly ttl: number | undefined;
  readonly json: boolean;
}

export const incrCommand: CommandModule<ClusterArguments, IncrArguments> = {
  command: 'incr <key> [by]',
  describe: 'Add to the number under a key, and print the sum',
  builder: (yargs) =>
    yargs
      .positional('key', operand('Text, taken as UTF-8; an absent key counts as 0'))
      .positional('by', {
        describe: 'A whole number, also a negative one',
        type: 'string',
        default: '1',
      })
      .option('ttl', {
        ...KEY_TTL,
        describe: 'Delete the key after this time, if the command creates it [default: never]',
      })
      .option('json', switchOption('Print {"value":…,"revision":…}'))
      .example([
        ['$0 incr visits', ''],
        ['$0 incr stock/17 -3', ''],
        ['$0 incr calls/anna --ttl 1m', 'how often within a minute'],
      ]),
  async handler(options) {
    const { key, by, ttl: ttlMs, json } = options;
    const step = Number(by);
    if (!/^[+-]?\d+$/.test(by) || !Number.isSafeInteger(step)) {
      throw new UsageError(`incr adds a whole number, not "${by}"`);
    }
    const { value, revision } = await withClient(options, (client) =>
      client.increment(key, step, ttlMs === undefined ? {} : { ttlMs }),
    );
    process.stdout.write(json ? `${JSON.stringify({ value, revision })}\n` : `${value}\n`);
  },
};
