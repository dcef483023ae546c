interface Shared {
  readonly listeners: Set<() => void>;
  readonly callAll: () => void;
}

const sharedBySignal = new WeakMap<AbortSignal, Shared>();

/**
 * Calls `listener` when `signal` aborts, unless `offAbort` removes it. Thousands of calls may share
 * a signal of the application. Together they add one listener to it, so that Node does not warn
 * about many listeners and the limit of the signal can stay as it is.
 */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): void {
  if (signal === undefined) return;
  const { listeners, callAll } = sharedBySignal.get(signal) ?? share(signal);
  if (listeners.size === 0) signal.addEventListener('abort', callAll);
  listeners.add(listener);
}

export function offAbort(signal: AbortSignal | undefined, listener: () => void): void {
  if (signal === undefined) return;
  const shared = sharedBySignal.get(signal);
  if (shared?.listeners.delete(listener) === true && shared.listeners.size === 0) {
    signal.removeEventListener('abort', shared.callAll);
  }
}

function share(signal: AbortSignal): Shared {
  const listeners = new Set<() => void>();
  const callAll = (): void => {
    for (const listener of [...listeners]) {
      // An earlier listener may have removed it.
      if (!listeners.has(listener)) continue;
      offAbort(signal, listener);
      listener();
    }
  };
  const shared = { listeners, callAll };
  sharedBySignal.set(signal, shared);
  return shared;
}
