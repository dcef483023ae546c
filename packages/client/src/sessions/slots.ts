import { type Clock, DleError } from '@dle/common';
import type { CallLimits } from '../base/client-options.js';
import type { LateError } from '../transport/call-errors.js';
import { CallQueue, ONE_CALL } from '../transport/call-queue.js';

/** A range of the slots of a session. If no slot is free, calls wait in order. */
export class Slots {
  /** The slots that were used and are free again. They come first, because each has a record. */
  readonly #free: number[] = [];
  #unused: number;
  readonly #to: number;
  readonly #queue: CallQueue;
  readonly #lateError: LateError;
  #ended: DleError | undefined;

  /** Covers the slots with `from <= slot < to`. */
  constructor(
    { clock, lateError }: { clock: Clock; lateError: LateError },
    from: number,
    to: number,
  ) {
    this.#lateError = lateError;
    this.#unused = from;
    this.#to = to;
    this.#queue = new CallQueue({ clock }, to - from);
  }

  /** @throws DleError `DLE_SESSION_ENDED`, `DLE_ABORTED`, `DLE_TIMEOUT` */
  acquire({ timeoutMs, signal }: CallLimits): number | Promise<number> {
    if (this.#ended !== undefined) throw this.#ended;
    if (this.#free.length > 0 || this.#unused < this.#to) {
      this.#queue.tryStart(ONE_CALL);
      return this.#free.pop() ?? this.#unused++;
    }
    return new Promise((resolve, reject) => {
      this.#queue.tryStart({
        operations: 1,
        bytes: 0,
        timeoutMs,
        signal,
        queuedAt: 0,
        run: () => resolve(this.#free.pop()!),
        expire: () => reject(this.#ended ?? noSlotError(this.#lateError, { timeoutMs, signal })),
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

function noSlotError(lateError: LateError, { timeoutMs, signal }: CallLimits): DleError {
  if (signal?.aborted === true) {
    return new DleError('DLE_ABORTED', 'the call was aborted', { cause: signal.reason });
  }
  return lateError(
    'the call was not sent, because none of the many calls of its session was answered',
    timeoutMs,
  );
}
