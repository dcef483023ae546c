import { DleError, type DleErrorCode } from '@dle/common';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import {
  UNKNOWN_ACTION,
  UNKNOWN_CONDITION,
  UNKNOWN_FIELD,
  UNKNOWN_LIFETIME,
  UNKNOWN_OP,
  UNKNOWN_OPERATION,
} from '@dle/protocol/internal';
import { describeDuration } from '../base/duration.js';
import type { NodeConnection } from './node-connection.js';
import type { Route } from './route.js';

/** The parts of a call that its errors depend on. */
interface FailedCall {
  readonly name: string;
  readonly idempotent: boolean;
  readonly route: Route;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Whether the node runs an earlier release that does not know the request or a part of it. */
export function isUnknownRequest(error: DleError): boolean {
  const texts = [
    UNKNOWN_OP,
    UNKNOWN_CONDITION,
    UNKNOWN_OPERATION,
    UNKNOWN_LIFETIME,
    UNKNOWN_ACTION,
    UNKNOWN_FIELD,
  ];
  return (
    hasCode(error, 'DLE_INVALID_ARGUMENT') && texts.some((text) => error.message.includes(text))
  );
}

export function unsupportedError({ address }: NodeConnection, cause?: DleError): DleError {
  const node =
    address === DIRECTORY_ADDRESS ? 'the holder of the directory' : `the node at ${address}`;
  const message =
    `${node} runs an earlier release, which does not support this: ` +
    "'dle upgrade' shows which nodes to upgrade";
  return new DleError('DLE_UNSUPPORTED', message, { cause });
}

export function mayHaveEffect(error: DleError): boolean {
  return error.effect === 'unknown' || hasCode(error, 'DLE_OUTCOME_UNKNOWN');
}

/** Returns the error that the caller receives. */
export function finalError(
  call: FailedCall,
  connection: NodeConnection,
  error: DleError,
  isClosed: boolean,
): DleError {
  // An aborted read had no effect, whether it was sent or not.
  if (hasCode(error, 'DLE_ABORTED')) return call.idempotent ? aborted(call) : error;
  if (!mayHaveEffect(error) || hasCode(error, 'DLE_OUTCOME_UNKNOWN')) return error;
  const reason = isClosed ? 'the client was closed before the answer arrived' : describe(error);
  const message =
    `the ${call.name} was sent to ${connection.name}, and it is not known whether it took effect ` +
    `(${reason})`;
  return new DleError('DLE_OUTCOME_UNKNOWN', message, { cause: error, effect: 'unknown' });
}

/** Returns the error for a call that may have taken effect in one of its attempts. */
export function outcomeUnknown({ name }: { readonly name: string }, cause: DleError): DleError {
  if (hasCode(cause, 'DLE_OUTCOME_UNKNOWN')) return cause;
  if (hasCode(cause, 'DLE_ABORTED')) {
    const message = `the ${name} was aborted, and it is not known whether it took effect`;
    return new DleError('DLE_ABORTED', message, { cause: cause.cause, effect: 'unknown' });
  }
  const message = `it is not known whether the ${name} took effect (${describe(cause)})`;
  return new DleError('DLE_OUTCOME_UNKNOWN', message, { cause, effect: 'unknown' });
}

export function aborted(call: FailedCall): DleError {
  const cause = call.signal?.reason;
  return new DleError('DLE_ABORTED', `the ${call.name} was aborted`, { cause });
}

export function timeoutError(
  call: FailedCall,
  failures: ReadonlyMap<NodeConnection, DleError> = new Map(),
): DleError {
  // The reason for a refused change tells the user more than the timeout.
  const refusal = [...failures.values()].find((error) => hasCode(error, 'DLE_CHANGE_REFUSED'));
  if (refusal !== undefined) return refusal;
  return timeoutAt(call.route, `the ${call.name} did not succeed`, call.timeoutMs, failures);
}

/** Returns the error of a wait for the cluster. `what`: what has not happened in time. */
export type LateError = (what: string, timeoutMs: number) => DleError;

/** Returns a timeout that lists the nodes of `route`, each with what has gone wrong there. */
export function timeoutAt(
  route: Route,
  what: string,
  timeoutMs: number,
  failures: ReadonlyMap<NodeConnection, DleError> = new Map(),
): DleError {
  const tried = [...new Set([...route.connections(), ...failures.keys()])];
  const errors = tried.map((one) => failures.get(one) ?? one.lastError ?? one.lastFailure);
  // An error that a node has sent is a more useful cause than a failed connection.
  const answer = errors.find((error) => error && !hasCode(error, 'DLE_CONNECTION_LOST'));
  const cause = answer ?? errors.find((error) => error !== undefined);
  const isAnswered = answer !== undefined || tried.some(({ rpc }) => rpc !== undefined);
  const reports = describeAll(tried, errors).join('; ');
  const message = `${isAnswered ? what : 'no node answered'} within ${describeDuration(timeoutMs)}: ${reports}`;
  const details = isAnswered ? {} : { details: { answered: false } };
  return new DleError('DLE_TIMEOUT', message, { cause, retryable: true, ...details });
}

/** Lists the addresses with their errors, and groups addresses with the same error. */
function describeAll(
  connections: readonly NodeConnection[],
  errors: readonly (DleError | undefined)[],
): string[] {
  const addresses = new Map<string, string[]>();
  for (const [index, { address, name }] of connections.entries()) {
    const error = errors[index];
    // Many messages contain the address. It is removed, so that equal errors can be merged.
    const report = error === undefined ? 'no answer yet' : describe(error);
    const shared = report.replace(`: ${address} `, ': ').replace(` to ${address}`, '');
    addresses.getOrInsert(shared, []).push(name);
  }
  return [...addresses].map(([report, those]) => `${those.join(', ')} (${report})`);
}

function describe(error: DleError): string {
  return `${error.code}: ${error.message}`;
}

export function hasCode(error: DleError, ...codes: readonly DleErrorCode[]): boolean {
  return codes.includes(error.code);
}

/** Returns the error for a write that has taken effect, but whose result is lost because of `why`. */
export function resultLost(name: string, why: string): DleError {
  const message = `the ${name} has taken effect, but its result is not known, because ${why}: do not retry it`;
  return new DleError('DLE_RESULT_LOST', message, { effect: 'unknown' });
}
