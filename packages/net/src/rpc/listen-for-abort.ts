import { allowListeners } from '@dle/common/internal';

/**
 * Calls `onAbort` when `signal` aborts. The caller must remove the listener. Thousands of calls may
 * share one signal.
 */
export function listenForAbort(signal: AbortSignal, onAbort: () => void): void {
  allowListeners(signal);
  signal.addEventListener('abort', onAbort, { once: true });
}
