import { matchesGlob } from '@dle/redis/internal';
import { DATABASES } from './address.js';

/** Which keys are copied, and where to. */
export interface Scope {
  /** Default: all. */
  readonly databases?: readonly number[] | undefined;
  /** The database of the target, if there is one in `databases`. Default: the same number. */
  readonly into?: number | undefined;
  /** A pattern of `SCAN`, with one character for each byte. */
  readonly match?: string | undefined;
}

/** Returns where a database of the source goes, or undefined if it is not copied. */
export function targetOf({ databases, into }: Scope, database: number): number | undefined {
  if (databases?.includes(database) === false) return undefined;
  return (into ?? database) < DATABASES ? (into ?? database) : undefined;
}

export function matches({ match }: Scope, key: string): boolean {
  if (match === undefined) return true;
  return matchesGlob(Buffer.from(match, 'latin1'), Buffer.from(key, 'latin1'));
}
