import type { Clock } from '@dle/common';
import { offAbort, onAbort } from '@dle/common/internal';

/** Wakes all waiting callers at once. */
export class Notifier {
  readonly #clock: Clock;
  readonly #waiters = new Set<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  notify(): void {
    for (const wake of [...this.#waiters]) wake();
  }

  /** Resolves at the next notification, after `timeoutMs`, or when `signal` aborts. */
  wait(timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    if (signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = () => {
        this.#waiters.delete(wake);
        offAbort(signal, wake);
        cancel();
        resolve();
      };
      const cancel = this.#clock.setTimer(wake, timeoutMs);
      this.#waiters.add(wake);
      onAbort(signal, wake);
    });
  }
}
