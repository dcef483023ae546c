import { bytesToJson, print } from '@dle/cli-kit/internal';
import type { CommandModule } from 'yargs';
import { LogStore } from '../../store/log-store.js';
import type { CommonArguments, Context } from '../context.js';

/** The command needs no confirmation, because the damaged files are kept. */
export function repairCommand(context: Context): CommandModule<CommonArguments, CommonArguments> {
  return {
    command: 'repair',
    describe: 'Repair a damaged store, and report what is lost',
    async handler(args) {
      await context.mustExist();
      const found = await context.showing('repair', args, (task) =>
        LogStore.repair(context.directory, task),
      );
      const shown = (_: string, value: unknown): unknown =>
        value instanceof Uint8Array ? bytesToJson(value) : value;
      await print(`${JSON.stringify(found, shown, args.json ? undefined : 2)}\n`);
    },
  };
}
