import { DleError } from '@dle/common';

/* A healthy leader refuses some calls, and their node sends them again. */

export const OUT_OF_ORDER: DleError = refusal(
  'outOfOrder',
  'the commands in front of these have not all run; try again',
);

export const COLD_GROUP: DleError = refusal(
  'cold',
  'a record has to be read from the disk first; try again',
);

/** Whether the error is one of these refusals. It may have come from another member. */
export function isRoutine({ details }: DleError): boolean {
  return [OUT_OF_ORDER, COLD_GROUP].some((one) => details?.reason === one.details!.reason);
}

function refusal(reason: string, message: string): DleError {
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true, details: { reason } });
}
