import { DleError } from '@dle/common';
import { isError } from '@dle/common/internal';
import { describeDuration } from '../base/duration.js';

/** `details.reason` of `DLE_COPY_STOPPED`. docs/errors.md explains each. */
export type StopReason = 'apply' | 'restore' | 'decode' | 'version' | 'foreignState' | 'keys';

export function stoppedError(reason: StopReason, why: string, cause?: unknown): DleError {
  const detail = cause === undefined ? '' : `: ${messageOf(cause)}`;
  const options = { cause, details: { reason } };
  return new DleError(
    'DLE_COPY_STOPPED',
    `the replica has stopped, because ${why}${detail}`,
    options,
  );
}

/** The error for a command that stops a replica. It names what `dle machine skip` needs. */
export function commandError(
  reason: 'apply' | 'decode',
  what: string,
  details: { readonly revision: number; readonly command: number },
  cause?: unknown,
): DleError {
  const why = `${what} at revision ${details.revision}, command ${details.command}`;
  const { code, message } = stoppedError(reason, why, cause);
  return new DleError(code, message, { cause, details: { reason, ...details } });
}

export function changedKeysError(): DleError {
  return stoppedError('keys', 'the keys of its machine were deleted or replaced');
}

export function tooOldError(what: string, needed: number, version: number): DleError {
  const why = `${what} has version ${needed}, and this code knows version ${version}: deploy newer code`;
  return stoppedError('version', why);
}

/**
 * The error for a command that is in the log, but whose answer is unknown. Its `effect` is not
 * `none`, so that no caller retries the command.
 */
export function resultLostError(cause: DleError | undefined): DleError {
  const why = cause?.message ?? 'this replica has restored a snapshot that already contains it';
  const message = `the command has taken effect, but its result is not known (${why}): do not retry it`;
  return new DleError('DLE_RESULT_LOST', message, { cause, effect: 'unknown' });
}

export function lateError(what: string, timeoutMs: number): DleError {
  const message = `${what} within ${describeDuration(timeoutMs)}`;
  return new DleError('DLE_TIMEOUT', message, { retryable: true });
}

export function messageOf(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown);
}

export function invalid(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
