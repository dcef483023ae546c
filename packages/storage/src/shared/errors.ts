import { DleError, isDleError } from '@dle/common';
import { MAX_SEGMENTS } from './limits.js';

/** The source of some bytes: a file, or a description, and the offset of the first byte in it. */
export interface Origin {
  readonly name: string;
  readonly offset: number;
}

/**
 * The error `DLE_CORRUPT` for damaged bytes. The message and `details` name the file and the
 * offset.
 */
export function corrupt(origin: Origin, offset: number, what: string): DleError {
  const place = origin.offset + offset;
  return new DleError('DLE_CORRUPT', `${origin.name} at byte ${place}: ${what}`, {
    details: { file: origin.name, offset: place },
  });
}

/** Adds to a `DLE_CORRUPT` error what users can do with a damaged standalone store. */
export function withAdvice(thrown: unknown): unknown {
  if (!isDleError(thrown, 'DLE_CORRUPT')) return thrown;
  const { message, details, cause } = thrown;
  const advice = "restore a backup, or save the rest with 'dle-store repair'";
  return new DleError('DLE_CORRUPT', `${message}: ${advice}`, { cause, details });
}

/** System errors that say that a file, or a part of it, is lost. */
const LOST = new Set(['EIO', 'ENOENT', 'EBADMSG', 'EUCLEAN', 'ENXIO']);

/**
 * Whether `thrown` says that data is damaged or missing. Other errors, such as missing permissions,
 * say nothing about the data.
 */
export function isDamage(thrown: unknown): thrown is DleError {
  if (isDleError(thrown, 'DLE_CORRUPT')) return true;
  return isDleError(thrown, 'DLE_IO') && LOST.has(systemCode(thrown.cause));
}

/** The error `DLE_FORMAT` for valid bytes of an unknown version. The message names the place. */
export function unknownFormat(origin: Origin, offset: number, what: string): DleError {
  return new DleError(
    'DLE_FORMAT',
    `${origin.name} at byte ${origin.offset + offset}: ${what}; ` +
      'a newer version of dle may have written it: open it with that one',
  );
}

/** The error `DLE_TOO_MANY_SEGMENTS`. */
export function tooManySegments(directory: string): DleError {
  const message = `${directory} has ${MAX_SEGMENTS} segments, which is the maximum`;
  return new DleError('DLE_TOO_MANY_SEGMENTS', `${message}: open it with a larger segmentSize`);
}

/** Returns the code of a system error, such as `ENOENT`. Empty if there is none. */
export function systemCode(thrown: unknown): string {
  const code = (thrown as { code?: unknown } | undefined)?.code;
  return typeof code === 'string' ? code : '';
}

/** Handles a failure of work on a file that is only a cache. */
export function ignoreFileError(thrown: unknown): undefined {
  if (!isDleError(thrown)) throw thrown;
  return undefined;
}
