import { UsageError } from '@dle/cli-kit';
import { textOption } from '@dle/cli-kit/internal';
import { MAX_TTL_MS } from '@dle/protocol/internal';
import type { Argv } from 'yargs';
import type { WriteOptions } from '../sessions/write-options.js';
import { durationOf } from './duration.js';

/** The environment variable in which `dle lock` passes the fencing token to its command. */
export const TOKEN_VARIABLE = 'DLE_LOCK_TOKEN';

export interface ConditionArguments {
  readonly 'if-revision': number | undefined;
  readonly 'while-held': string | undefined;
}

export function withConditions<T>(yargs: Argv<T>): Argv<T & ConditionArguments> {
  return yargs
    .option('if-revision', {
      describe:
        'Compare-and-swap: only if the key has this revision, which "dle get --revision-info" shows',
      type: 'string',
      requiresArg: true,
      coerce: revisionOf('--if-revision'),
    })
    .option(
      'while-held',
      textOption('Only while the "dle lock" that runs this command holds the lock of this name'),
    ) as unknown as Argv<T & ConditionArguments>;
}

/** @throws UsageError */
export function conditionsOf({
  'if-revision': ifRevision,
  'while-held': name,
}: ConditionArguments): Pick<WriteOptions, 'ifRevision' | 'whileHeld'> {
  const revision = ifRevision === undefined ? {} : { ifRevision };
  if (name === undefined) return revision;
  const token = process.env[TOKEN_VARIABLE];
  if (token === undefined) {
    throw new UsageError(`--while-held works only in a command that "dle lock" runs`);
  }
  return { ...revision, whileHeld: { key: name, token: revisionOf(TOKEN_VARIABLE)(token) } };
}

/** Returns a parser for an option that takes a revision. */
export function revisionOf(option: string): (text: string) => number {
  return (text) => {
    const revision = Number(text);
    if (/^\d+$/.test(text) && Number.isSafeInteger(revision)) return revision;
    throw new UsageError(`${option} takes a revision, a whole number, not "${text}"`);
  };
}

interface TtlOption {
  readonly type: 'string';
  readonly requiresArg: true;
  readonly coerce: (text: string) => number;
}

const parseTtl = durationOf('--ttl', {
  what: 'a duration such as 30s, 5m or 2h',
  maxMs: MAX_TTL_MS,
});

export const KEY_TTL: TtlOption = { type: 'string', requiresArg: true, coerce: parseTtl };
