import { operand } from '@dle/cli-kit/internal';
import type { CommandModule } from 'yargs';
import { LogStore } from '../../store/log-store.js';
import type { CommonArguments, Context } from '../context.js';
import { report } from '../context.js';

interface BackupArguments extends CommonArguments {
  readonly target: string;
}

interface RestoreArguments extends CommonArguments {
  readonly backup: string;
}

const DIRECTORY = operand('Directory');

export function backupCommand(context: Context): CommandModule<CommonArguments, BackupArguments> {
  return {
    command: 'backup <target>',
    describe: 'Write a backup to another directory, or update the one there',
    builder: (yargs) => yargs.positional('target', DIRECTORY),
    handler: (args) =>
      context.reading(async (store) => {
        const { target } = args;
        const made = await context.showing('backup', args, (task) => store.backup(target, task));
        await report(args, made, `${made.files} files, ${made.bytes} bytes, in ${target}`);
      }),
  };
}

export function restoreCommand(context: Context): CommandModule<CommonArguments, RestoreArguments> {
  return {
    command: 'restore <backup>',
    describe: 'Create a store in DIR from a backup',
    builder: (yargs) => yargs.positional('backup', DIRECTORY),
    async handler(args) {
      const { directory } = context;
      const made = await context.showing('restore', args, (task) =>
        LogStore.restore(args.backup, directory, task),
      );
      await report(args, made, `${made.files} files, ${made.bytes} bytes, in ${directory}`);
    },
  };
}
