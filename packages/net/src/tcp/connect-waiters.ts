import { type Clock, DleError, type OptionNames } from '@dle/common';
import { KeepAlive, offAbort, onAbort } from '@dle/common/internal';
import { aborted, checkTimeout } from '../rpc/pending-requests.js';
import type { Rpc } from '../rpc/rpc.js';

const DEFAULT_TIMEOUT_MS = 10_000;

export interface ConnectOptions {
  /** Timeout for the connection, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export const CONNECT_OPTIONS: OptionNames<ConnectOptions> = { timeoutMs: true, signal: true };

interface Waiter {
  readonly resolve: (rpc: Rpc) => void;
  readonly reject: (error: DleError) => void;
}

/**
 * The calls that wait for a connection. They keep the process running, because nothing else does
 * between two attempts.
 */
export class ConnectWaiters {
  readonly #clock: Clock;
  readonly #waiters = new Set<Waiter>();
  readonly #keepAlive = new KeepAlive();

  constructor(components: { readonly clock: Clock }) {
    this.#clock = components.clock;
  }

  /**
   * Returns the next connection. Rejects with DLE_ABORTED, or with DLE_TIMEOUT, whose cause is
   * `lastError()`.
   */
  wait(options: ConnectOptions, lastError: () => DleError | undefined): Promise<Rpc> {
    const { signal, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    return new Promise((resolve, reject) => {
      checkTimeout(timeoutMs);
      if (signal?.aborted) throw aborted(signal, 'none');
      const done = (): void => {
        cancel();
        offAbort(signal, abort);
        this.#waiters.delete(waiter);
        this.#keepAlive.end();
      };
      const waiter: Waiter = {
        resolve: (rpc) => {
          done();
          resolve(rpc);
        },
        reject: (error) => {
          done();
          reject(error);
        },
      };
      const abort = (): void => waiter.reject(aborted(signal!, 'none'));
      const cancel = this.#clock.setTimer(
        () => waiter.reject(timedOut(timeoutMs, lastError())),
        timeoutMs,
      );
      onAbort(signal, abort);
      this.#waiters.add(waiter);
      this.#keepAlive.begin();
    });
  }

  resolveAll(rpc: Rpc): void {
    for (const waiter of this.#waiters) waiter.resolve(rpc);
  }

  /** Rejects all waiters with `error`. None may be added afterwards. */
  close(error: DleError): void {
    for (const waiter of this.#waiters) waiter.reject(error);
    this.#keepAlive.close();
  }
}

function timedOut(timeoutMs: number, lastError: DleError | undefined): DleError {
  const why = lastError === undefined ? '' : `: ${lastError.message}`;
  return new DleError('DLE_TIMEOUT', `no connection within ${timeoutMs} ms${why}`, {
    cause: lastError,
    retryable: true,
  });
}
