import { UsageError } from '@dle/cli-kit';
import { textOption } from '@dle/cli-kit/internal';
import type { Argv } from 'yargs';
import type { KeyRange } from '../base/key-range.js';

export interface RangeArguments {
  readonly prefix: string | undefined;
  readonly from: string | undefined;
  readonly to: string | undefined;
}

/** Adds the options that select a range of keys: a prefix, or two bounds. */
export function withRange<T>(yargs: Argv<T>): Argv<T & RangeArguments> {
  return yargs
    .positional('prefix', {
      describe: 'Only keys that begin with this text [default: all]',
      type: 'string',
    })
    .option('from', textOption('First key of the range'))
    .option('to', textOption('End of the range, which is not included'));
}

/** @throws UsageError */
export function rangeOf({ prefix, from, to }: RangeArguments): KeyRange {
  if (prefix === undefined) return { gte: from, lt: to };
  if (from === undefined && to === undefined) return { prefix };
  throw new UsageError('a prefix excludes --from and --to');
}

/** Parses `--limit`. */
export function parseLimit(text: string): number {
  const limit = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(limit) && limit > 0) return limit;
  throw new UsageError(`--limit must be 1 or more, not "${text}"`);
}
