import { type DumpFlags, dumpRecords } from '@dle/cli-kit';
import { dumpFlags } from '@dle/cli-kit/internal';
import type { Argv, CommandModule } from 'yargs';
import type { CommonArguments, Context } from '../context.js';

interface DumpArguments extends CommonArguments, DumpFlags {}

/** Default format, unless `--format` or the file name says otherwise. */
const FORMAT = 'jsonl';

export function dumpCommand(context: Context): CommandModule<CommonArguments, DumpArguments> {
  const { signal } = context;
  return {
    command: 'dump',
    describe: 'Write all keys and values, sorted by key',
    builder: (yargs) =>
      yargs.hide('encoding').options(dumpFlags(FORMAT)) as unknown as Argv<DumpArguments>,
    async handler(args) {
      await context.reading((store) => dumpRecords(store.entries({ signal }), args, FORMAT));
    },
  };
}
