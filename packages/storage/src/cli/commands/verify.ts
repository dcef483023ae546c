import { EXIT_FAILED, print } from '@dle/cli-kit/internal';
import type { CommandModule } from 'yargs';
import type { CommonArguments, Context } from '../context.js';
import { report } from '../context.js';

export function verifyCommand(context: Context): CommandModule<CommonArguments, CommonArguments> {
  return {
    command: 'verify',
    describe: 'Read all data, and report damage',
    async handler(args) {
      const found = await context.reading((store) =>
        context.showing('verify', args, (task) => store.verify(task)),
      );
      const { files, bytes, records, damage, harmless } = found;
      if (!args.json) {
        for (const { message } of damage) await print(`damaged: ${message}\n`);
        for (const { message } of harmless) await print(`harmless: ${message}\n`);
      }
      const what = damage.length === 0 ? 'all is well' : `${damage.length} places are damaged`;
      await report(args, found, `${what}: ${records} records, ${bytes} bytes in ${files} files`);
      if (damage.length > 0) process.exitCode = EXIT_FAILED;
    },
  };
}
