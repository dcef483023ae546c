import { DleError, isDleError } from '@dle/common';
import { errorReply, failureOf, isRetryableReply } from '../protocol/errors.js';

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

/** Whether this is the reply of a dropped command. */
export function isDropped(reply: Uint8Array): boolean {
  const error = failureOf(reply);
  if (error === undefined) return false;
  if (error.effect === 'unknown' || isRetryableReply(reply) || error === TWO_LEADERS) return true;
  // No retry at this node ends these faults, but they are not the command's own either.
  return isDleError(error, 'DLE_MEMBER_REMOVED', 'DLE_IO', 'DLE_CORRUPT', 'DLE_STORAGE_POISONED');
}
