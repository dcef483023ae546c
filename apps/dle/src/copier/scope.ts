import { matchesGlob } from '@dle/redis/internal';
import { DATABASES } from './address.js';

/** Which keys are copied, and where to. */
export interface Scope {
  /** Default: all. */
  readonly databases?: readonly number[] | undefined;
  /**
   * The database of the target, if `databases` has exactly one. Default: the same number as in the
   * source.
   */
  readonly into?: number | undefined;
  /** Patterns of `SCAN`, with one character for each byte. A key must match one of them. */
  readonly match?: readonly string[] | undefined;
}

/** Returns where a database of the source goes, or undefined if it is not copied. */
export function targetOf({ databases, into }: Scope, database: number): number | undefined {
  if (databases?.includes(database) === false) return undefined;
  return (into ?? database) < DATABASES ? (into ?? database) : undefined;
}

export function matches({ match }: Scope, key: string): boolean {
  if (match === undefined) return true;
  const bytes = Buffer.from(key, 'latin1');
  return match.some((pattern) => matchesGlob(Buffer.from(pattern, 'latin1'), bytes));
}
