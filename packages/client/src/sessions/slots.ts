import { type Clock, DleError } from '@dle/common';
import type { CallLimits } from '../base/client-options.js';
import { describeDuration } from '../base/duration.js';
import { CallQueue, ONE_CALL } from '../transport/call-queue.js';

/** A range of the slots of a session. If no slot is free, calls wait in order. */
export class Slots {
  readonly #free: number[];
  readonly #queue: CallQueue;
  #ended: DleError | undefined;

  /** Covers the slots with `from <= slot < to`. */
  constructor(clock: Clock, from: number, to: number) {
    this.#free = Array.from({ length: to - from }, (_, at) => to - 1 - at);
    this.#queue = new CallQueue({ clock }, to - from);
  }

  /** @throws DleError `DLE_SESSION_ENDED`, `DLE_ABORTED`, `DLE_TIMEOUT` */
  acquire({ timeoutMs, signal }: CallLimits): number | Promise<number> {
    if (this.#ended !== undefined) throw this.#ended;
    if (this.#free.length > 0) {
      this.#queue.tryStart(ONE_CALL);
      return this.#free.pop()!;
    }
    return new Promise((resolve, reject) => {
      this.#queue.tryStart({
        operations: 1,
        bytes: 0,
        timeoutMs,
        signal,
        queuedAt: 0,
        run: () => resolve(this.#free.pop()!),
        expire: () => reject(this.#ended ?? noSlotError(timeoutMs, signal)),
      });
    });
  }

  /**
   * Frees a slot. `isAnswered`: the cluster has answered the call, which extends the timeouts of
   * the waiting calls.
   */
  release(slot: number, isAnswered: boolean): void {
    this.#free.push(slot);
    this.#queue.finish(ONE_CALL, isAnswered);
  }

  /** Ends the session: every waiting and later call fails with `reason`. */
  end(reason: DleError): void {
    this.#ended = reason;
    this.#queue.close();
  }
}

function noSlotError(timeoutMs: number, signal: AbortSignal | undefined): DleError {
  if (signal?.aborted === true) {
    return new DleError('DLE_ABORTED', 'the call was aborted', { cause: signal.reason });
  }
  const message =
    `the call was not sent within ${describeDuration(timeoutMs)}: ` +
    'the session has its maximum number of calls in progress, and none was answered';
  return new DleError('DLE_TIMEOUT', message, { retryable: true });
}
