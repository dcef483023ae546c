import { setMaxListeners } from 'node:events';

const sources = new WeakMap<AbortSignal, readonly AbortSignal[]>();

/**
 * Returns a signal that aborts with the first of `signals`, and keeps them in memory. Node would
 * collect an `AbortSignal.timeout` without listeners, and the result would then never abort.
 */
export function anySignal(signals: readonly AbortSignal[]): AbortSignal {
  const combined = AbortSignal.any([...signals]);
  sources.set(combined, signals);
  return combined;
}

/**
 * Turns off Node's warning about many listeners, for a signal that dle has created. Test runners
 * with a DOM have signals of their own, which never warn.
 */
export function allowListeners(signal: AbortSignal): void {
  try {
    setMaxListeners(0, signal);
  } catch {
    // It is one of those.
  }
}
