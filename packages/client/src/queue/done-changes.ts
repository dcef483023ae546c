import { type DleErrorCode, isDleError } from '@dle/common';
import { isBytes } from '@dle/common/internal';
import { withoutSpaces } from '../kv/space-txn.js';
import { isQueueOperation, operationOf, type TxnOperation } from '../kv/txn.js';
import { withoutRetry } from './job-errors.js';

/** Changes that are refused with these codes would be refused in each further attempt too. */
const FINAL_CODES: readonly DleErrorCode[] = [
  'DLE_FORBIDDEN',
  'DLE_INVALID_ARGUMENT',
  'DLE_KEY_TOO_LARGE',
  'DLE_LIMIT',
  'DLE_VALUE_TOO_LARGE',
  'DLE_WRONG_TYPE',
];

/**
 * Returns the arguments of `done` as they are now, encoded and checked.
 *
 * @throws DleError what `txn` would throw for one of them
 */
export function fixedChanges(client: object, changes: readonly TxnOperation[]): TxnOperation[] {
  try {
    return withoutSpaces(client, { do: changes }).do!.map((change) => {
      operationOf(change, () => 'unlimited');
      return isQueueOperation(change) ? change : withOwnBytes(change);
    });
  } catch (thrown) {
    throw refusalOfChanges(thrown);
  }
}

/** Lets the job fail at once if a retry would only repeat the side effects of its handler. */
export function refusalOfChanges(thrown: unknown): unknown {
  return isDleError(thrown, ...FINAL_CODES) ? withoutRetry(thrown) : thrown;
}

function withOwnBytes<Part extends object>(part: Part): Part {
  const own = { ...part } as Record<string, unknown>;
  for (const [name, field] of Object.entries(own)) {
    if (isBytes(field)) own[name] = new Uint8Array(field);
    else if (name === 'deleteRange') own[name] = withOwnBytes(field as object);
  }
  return own as Part;
}
