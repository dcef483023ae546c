import { DleError } from '@dle/common';

/** Returns the error for a transient failure, which the client retries here or at another node. */
export function unavailable(message: string, cause?: unknown): DleError {
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true, cause });
}

/** The cluster version does not allow the request yet. */
export function upgradeNotFinished(): DleError {
  const message =
    'this needs newer nodes, and works once the upgrade of the cluster is finished: ' +
    "'dle upgrade' shows what is left to do";
  return new DleError('DLE_UNSUPPORTED', message);
}
