import { DleError, type DleErrorCode, type ErrorDetails } from '@dle/common';
import type { Control } from './types.js';

/**
 * The longest error message that is sent, in characters. It must fit into a frame before the hello.
 */
const MAX_MESSAGE_LENGTH = 2_000;

/** Returns the control part of a response that reports an error. */
export function errorControl(error: DleError): Control {
  const { code, retryable, effect, details } = error;
  return { error: { code, message: shorten(error.message), retryable, effect, details } };
}

/** Returns the error that a response contains. Codes that this side does not know are kept. */
export function errorFrom(value: unknown): DleError {
  const { code, message, retryable, effect, details } = fieldsOf(value);
  return new DleError(codeOf(code), messageOf(message), {
    retryable: retryable === true,
    effect: effect === 'none' ? 'none' : 'unknown',
    ...(isDetails(details) && { details }),
  });
}

/**
 * Returns the control part of a refusal: the reason why this side closes the connection, and how
 * many requests it has read from the connection.
 */
export function refusalOf(error: DleError, taken?: number): Control {
  return {
    code: error.code,
    message: shorten(error.message),
    ...(taken !== undefined && { taken }),
  };
}

/** Returns the error that a refusal contains. See `takenBefore`. */
export function refusalFrom({ code, message, taken }: Control): DleError {
  const isCount = typeof taken === 'number' && Number.isSafeInteger(taken) && taken >= 0;
  const options = { retryable: true, ...(isCount && { details: { taken } }) };
  return new DleError(codeOf(code), messageOf(message), options);
}

/** Returns how many requests the other side has taken before `refusal`, if it has said so. */
export function takenBefore(refusal: DleError | undefined): number | undefined {
  return refusal?.details?.taken as number | undefined;
}

function fieldsOf(value: unknown): Control {
  return typeof value === 'object' && value !== null ? (value as Control) : {};
}

function isDetails(value: unknown): value is ErrorDetails {
  const plain = ['string', 'number', 'boolean'];
  return (
    typeof value === 'object' &&
    value !== null &&
    Object.values(value).every((detail) => plain.includes(typeof detail))
  );
}

function codeOf(code: unknown): DleErrorCode {
  return (typeof code === 'string' ? code : 'DLE_INTERNAL') as DleErrorCode;
}

function messageOf(message: unknown): string {
  return typeof message === 'string' ? message : 'the other side gave no reason';
}

function shorten(message: string): string {
  return message.length <= MAX_MESSAGE_LENGTH
    ? message
    : `${message.slice(0, MAX_MESSAGE_LENGTH)}…`;
}
