import { DleError, type DleErrorCode } from '@dle/common';
import { errorReply, failureOf } from '../protocol/errors.js';

/*
 * What has run of a connection is a beginning of what it has sent. A command is **dropped** if it
 * fails for a fault of the cluster, or because its client is gone. Unlike an error such as
 * `WRONGTYPE`, that also fails the commands that were sent behind it.
 */

/**
 * If a client has ended its side, and its commands have waited for this many milliseconds, it may
 * have timed out. The port then checks that it still reads before it begins more of them.
 */
export const STALE_MS = 100;

export const CLIENT_LEFT: DleError = new DleError('DLE_UNAVAILABLE', 'the client has left', {
  retryable: true,
});

export const TWO_LEADERS: DleError = new DleError(
  'DLE_LIMIT',
  'two leaders were lost during this command, so it is not sent to a third. It has changed nothing',
);

export const BEHIND_DROPPED: Uint8Array = errorReply(
  new DleError(
    'DLE_UNAVAILABLE',
    'an earlier command of this connection has failed, so this one has not run; try again',
    { retryable: true },
  ),
);

/**
 * The errors that a command owes to itself, to its caller or to a lack of space. Every other error
 * drops it, so a new error is safe until someone lists it here.
 */
const OWN_CODES = new Set<DleErrorCode>([
  'DLE_ABORTED',
  'DLE_FORBIDDEN',
  'DLE_INVALID_ARGUMENT',
  'DLE_KEY_TOO_LARGE',
  'DLE_LIMIT',
  'DLE_READ_ONLY',
  'DLE_UNAUTHENTICATED',
  'DLE_UNSUPPORTED',
  'DLE_VALUE_TOO_LARGE',
]);

/** Whether this error drops its command. The port, its node and the leader all decide by this. */
export function drops(error: DleError): boolean {
  const { code, effect, retryable } = error;
  if (effect === 'unknown' || error === TWO_LEADERS) return true;
  return code !== 'DLE_DISK_FULL' && (retryable || !OWN_CODES.has(code));
}

/** Whether this is the reply of a dropped command. */
export function isDropped(reply: Uint8Array): boolean {
  const error = failureOf(reply);
  return error !== undefined && drops(error);
}
