import { print } from '@dle/cli-kit/internal';
import type { CommandModule } from 'yargs';
import type { LogStoreStats } from '../../store/types.js';
import type { CommonArguments, Context } from '../context.js';

const NAME_COLUMNS = 16;

export function statsCommand(context: Context): CommandModule<CommonArguments, CommonArguments> {
  return {
    command: 'stats',
    describe: 'Print the size and state of the store',
    async handler({ json }) {
      const stats = await context.reading(async (store) => store.stats());
      if (json) await print(`${JSON.stringify(stats)}\n`);
      else await print(Object.entries(stats).map(lineOf).join(''));
    },
  };
}

function lineOf([name, value]: [string, unknown]): string {
  return `${name.padEnd(NAME_COLUMNS)} ${textOf(value)}\n`;
}

function textOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  if (!Array.isArray(value)) {
    return Object.entries(value)
      .map(([part, of]) => `${part} ${of}`)
      .join(', ');
  }
  const places = value as LogStoreStats['damage'];
  return places.length === 0 ? 'none' : places.map(({ message }) => message).join('; ');
}
