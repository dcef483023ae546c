import { UsageError } from '@dle/cli-kit';
import { bytesToJson, jsonlWriter, print, switchOption } from '@dle/cli-kit/internal';
import type { CommandModule } from 'yargs';
import type { IteratorOptions } from '../../scan/types.js';
import type { LogStore } from '../../store/log-store.js';
import { formatBytes, parseBytes } from '../bytes-text.js';
import type { CommonArguments, Context } from '../context.js';

const PAGE_PAIRS = 1_000;
const BOUNDS = ['prefix', 'gt', 'gte', 'lt', 'lte'] as const;
const SHOWN = ['pairs', 'keys', 'values', 'count'] as const;

/**
 * These characters are escaped, so that each record is one line. All other text is printed as it
 * is. Only `--json` is exact.
 */
const ESCAPES: Readonly<Record<string, string>> = { '\t': '\\t', '\n': '\\n', '\r': '\\r' };

interface ScanArguments extends CommonArguments {
  readonly prefix: string | undefined;
  readonly gt: string | undefined;
  readonly gte: string | undefined;
  readonly lt: string | undefined;
  readonly lte: string | undefined;
  readonly reverse: boolean;
  readonly limit: number | undefined;
  readonly show: (typeof SHOWN)[number];
}

export function scanCommand(context: Context): CommandModule<CommonArguments, ScanArguments> {
  const text = { type: 'string', requiresArg: true } as const;
  return {
    command: 'scan',
    describe: 'Print keys and values, sorted by key',
    builder: (yargs) =>
      yargs
        .option('prefix', { describe: 'Only keys with this prefix', ...text })
        .option('gt', { describe: 'Only keys greater than this one', ...text })
        .option('gte', { describe: 'Only keys greater than or equal to this one', ...text })
        .option('lt', { describe: 'Only keys less than this one', ...text })
        .option('lte', { describe: 'Only keys less than or equal to this one', ...text })
        .option('reverse', switchOption('In descending order'))
        .option('limit', {
          describe: 'Stop after this number of keys',
          ...text,
          coerce: parseLimit,
        })
        .option('show', { describe: 'What to print', choices: SHOWN, default: SHOWN[0] }),
    async handler(args) {
      const { json, show, reverse, limit = -1 } = args;
      const range = { ...boundsOf(args), reverse, limit, signal: context.signal };
      const count = await context.reading((store) => printPairs(store, range, formatOf(args)));
      if (show === 'count') await print(json ? `{"count":${count}}\n` : `${count}\n`);
    },
  };
}

function boundsOf(args: ScanArguments): Partial<Record<(typeof BOUNDS)[number], Uint8Array>> {
  const given = BOUNDS.filter((name) => args[name] !== undefined);
  return Object.fromEntries(given.map((name) => [name, parseBytes(args[name]!, args.encoding)]));
}

function formatOf({
  json,
  show,
  encoding,
}: ScanArguments): (key: Uint8Array, value: Uint8Array) => string | Uint8Array {
  if (show === 'count') return () => '';
  const shown = (bytes: Uint8Array): string =>
    json
      ? JSON.stringify(bytesToJson(bytes))
      : formatBytes(bytes, encoding).replace(/[\t\n\r]/g, (found) => ESCAPES[found]!);
  if (show === 'keys') return (key) => `${shown(key)}\n`;
  if (show === 'values') return (_, value) => `${shown(value)}\n`;
  if (json) return (key, value) => jsonlWriter.format({ key, value });
  return (key, value) => `${shown(key)}\t${shown(value)}\n`;
}

function parseLimit(word: string): number {
  const limit = Number(word);
  if (Number.isSafeInteger(limit) && limit >= 0) return limit;
  throw new UsageError(`--limit must be a whole number, not ${word}`);
}

/** Returns the number of pairs. It prints a page at a time, because each write is a system call. */
async function printPairs(
  store: LogStore,
  range: IteratorOptions,
  format: ReturnType<typeof formatOf>,
): Promise<number> {
  const iterator = store.iterator(range);
  try {
    for (let count = 0; ;) {
      const page = await iterator.nextv(PAGE_PAIRS);
      if (page.length === 0) return count;
      count += page.length;
      await print(Buffer.concat(page.map(([key, value]) => Buffer.from(format(key, value)))));
    }
  } finally {
    await iterator.close();
  }
}
