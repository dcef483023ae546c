import { UsageError } from '@dle/cli-kit';
import { operand, readValue, STANDARD_INPUT, textOption } from '@dle/cli-kit/internal';
import type { CommandModule } from 'yargs';
import { parseBytes } from '../bytes-text.js';
import type { CommonArguments, Context } from '../context.js';
import { report } from '../context.js';

interface PutArguments extends CommonArguments {
  readonly key: string;
  readonly value: string | undefined;
  readonly 'value-file': string | undefined;
}

export function putCommand(context: Context): CommandModule<CommonArguments, PutArguments> {
  return {
    command: 'put <key> [value]',
    describe: 'Store a value under a key',
    builder: (yargs) =>
      yargs
        .positional('key', operand('The key'))
        .positional('value', {
          describe: 'The value; - reads it from standard input',
          type: 'string',
        })
        .option('value-file', textOption('Store the content of this file')),
    async handler(args) {
      const key = parseBytes(args.key, args.encoding);
      const value = await givenValue(args, context.signal);
      await context.making(async (store) => {
        await store.put(key, value);
        await report(args, { index: store.appliedIndex }, 'stored');
      });
    },
  };
}

async function givenValue(
  { value, 'value-file': file, encoding }: PutArguments,
  signal: AbortSignal,
): Promise<Uint8Array> {
  if ((value === undefined) === (file === undefined)) {
    throw new UsageError(
      'put needs one value: as text, as - for standard input, or with --value-file',
    );
  }
  if (file !== undefined) return readValue(file, signal);
  return value === STANDARD_INPUT ? readValue(value, signal) : parseBytes(value!, encoding);
}
