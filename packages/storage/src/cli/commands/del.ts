import { EXIT_FAILED, operand } from '@dle/cli-kit/internal';
import type { CommandModule } from 'yargs';
import { parseBytes } from '../bytes-text.js';
import type { CommonArguments, Context } from '../context.js';
import { report } from '../context.js';

interface DelArguments extends CommonArguments {
  readonly key: string;
}

export function delCommand(context: Context): CommandModule<CommonArguments, DelArguments> {
  return {
    command: 'del <key>',
    describe: 'Delete a key',
    builder: (yargs) => yargs.positional('key', operand('The key')),
    async handler(args) {
      const key = parseBytes(args.key, args.encoding);
      await context.writing(async (store) => {
        const existed = store.has(key);
        if (existed) await store.del(key);
        else process.exitCode = EXIT_FAILED;
        await report(args, { existed }, existed ? 'deleted' : 'there was no such key');
      });
    },
  };
}
