import { DleError } from '@dle/common';

/**
 * Throws `DLE_INVALID_ARGUMENT` unless `signal` is absent or an `AbortSignal`, which may be of
 * another realm. An `AbortController` in its place would silently never abort.
 */
export function checkSignal(signal: AbortSignal | undefined, call: string): void {
  if (signal === undefined || signal === null || typeof signal.aborted === 'boolean') return;
  const message = `${call}: signal must be an AbortSignal, such as controller.signal`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}
