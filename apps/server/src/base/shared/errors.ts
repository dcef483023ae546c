import { DleError } from '@dle/common';

/** Returns the error for a transient failure, which the client retries here or at another node. */
export function unavailable(message: string, cause?: unknown): DleError {
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true, cause });
}
