import type { CommandModule } from 'yargs';
import type { CommonArguments, Context } from '../context.js';
import { report } from '../context.js';

export function compactCommand(context: Context): CommandModule<CommonArguments, CommonArguments> {
  return {
    command: 'compact',
    describe: 'Free the disk space of overwritten and deleted records',
    handler: (args) =>
      context.writing(async (store) => {
        const before = store.stats().bytes;
        await context.showing('compact', args, (task) => store.compact(task));
        const after = store.stats().bytes;
        await report(args, { before, after }, `${before} bytes before, ${after} after`);
      }),
  };
}
