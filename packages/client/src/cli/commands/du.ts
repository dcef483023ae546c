import { print, switchOption } from '@dle/cli-kit/internal';
import type { Argv, CommandModule } from 'yargs';
import { type ClusterArguments, withReadingClient } from '../cluster-options.js';
import { interruptible } from '../interruption.js';
import { type RangeArguments, rangeOf, withRange } from '../key-range.js';
import { type ReadLevelArguments, readLevelOf, withReadLevel } from '../read-level.js';

interface DuArguments extends ClusterArguments, RangeArguments, ReadLevelArguments {
  readonly json: boolean;
}

export const duCommand: CommandModule<ClusterArguments, DuArguments> = {
  command: 'du [prefix]',
  describe: 'Print the number of keys, and their size with their values',
  builder: (yargs) =>
    withReadLevel(withRange(yargs))
      .option('json', switchOption('Print JSON'))
      .example([
        ['$0 du session/', ''],
        ['$0 du --from log/2026-01 --to log/2026-07 --json', ''],
      ]) as unknown as Argv<DuArguments>,
  handler: (options) =>
    interruptible(({ stop: signal }) => {
      const [range, level] = [rangeOf(options), readLevelOf(options)];
      return withReadingClient(options, async (client) => {
        const { keys, bytes, asOf } = await client.measure(range, { level, signal });
        const text = `${keys} ${keys === 1 ? 'key' : 'keys'}, ${bytes} bytes`;
        await print(`${options.json ? JSON.stringify({ keys, bytes, revision: asOf }) : text}\n`);
      });
    }),
};
