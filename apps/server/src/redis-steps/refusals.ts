import { DleError } from '@dle/common';

/*
 * A healthy leader refuses some calls, and their node sends them again. Members up to 0.5.0 send no
 * `reason` and compare the texts, so these must stay as they are while such members can take part.
 */

export const OUT_OF_ORDER: DleError = refusal(
  'outOfOrder',
  'the commands in front of these have not all run; try again',
);

export const COLD_GROUP: DleError = refusal(
  'cold',
  'a record has to be read from the disk first; try again',
);

/** Whether the error is one of these refusals. It may have come from another member. */
export function isRoutine({ details, message }: DleError): boolean {
  const reason = details?.reason;
  return [OUT_OF_ORDER, COLD_GROUP].some((one) =>
    reason === undefined ? message.includes(one.message) : reason === one.details!.reason,
  );
}

function refusal(reason: string, message: string): DleError {
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true, details: { reason } });
}
