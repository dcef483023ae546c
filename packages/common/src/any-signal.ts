import { setMaxListeners } from 'node:events';
import { offAbort, onAbort } from './abort-listeners.js';

interface LinkedSignal {
  readonly signal: AbortSignal;
  /** Removes the listeners from the sources. An abort does that too. */
  readonly unlink: () => void;
}

/**
 * Returns a signal that aborts as soon as any of `signals` does, and that can be unlinked. Use it
 * if one of them lives long: Node keeps a signal of `AbortSignal.any` that has a listener as long
 * as a source lives.
 */
export function linkSignal(...signals: readonly (AbortSignal | undefined)[]): LinkedSignal {
  const given = signals.filter((signal) => signal !== undefined);
  if (given.length === 1) return { signal: given[0]!, unlink: () => {} };
  const controller = new AbortController();
  const unlink = (): void => {
    for (const signal of given) offAbort(signal, follow);
  };
  const follow = (): void => {
    const first = given.find(({ aborted }) => aborted);
    if (first === undefined) return;
    unlink();
    controller.abort(first.reason);
  };
  for (const signal of given) onAbort(signal, follow);
  follow();
  return { signal: controller.signal, unlink };
}

/** Runs `work` with a signal that aborts as soon as any of `signals` does. */
export async function withSignals<Result>(
  signals: readonly (AbortSignal | undefined)[],
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const { signal, unlink } = linkSignal(...signals);
  try {
    return await work(signal);
  } finally {
    unlink();
  }
}

/**
 * Turns off Node's warning about many listeners, for a signal that dle has created. Test runners
 * with a DOM have signals of their own, which never warn.
 */
export function allowListeners(signal: AbortSignal): void {
  try {
    setMaxListeners(0, signal);
  } catch {
    // The signal comes from a test runner with a DOM.
  }
}
