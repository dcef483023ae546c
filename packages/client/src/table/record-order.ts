import { type Clock, DleError, isDleError } from '@dle/common';
import { untilAborted } from '@dle/common/internal';
import type { CallLimits } from '../base/client-options.js';
import { describeDuration } from '../base/duration.js';
import { closedError } from '../sessions/shared-session.js';

/** The place of a write among those of its record. */
interface Place {
  /** Resolves when the earlier writes have ended, with whether the last one ran out of time. */
  readonly earlier: Promise<boolean> | undefined;
  readonly leave: (isLate: boolean) => void;
}

/**
 * Runs the writes of one client to a record one after the other, in the order of their calls. Each
 * may take several requests, so the order of the requests would not do.
 */
export class RecordOrder {
  readonly #clock: Clock;
  /** The end of the last write of each record. */
  readonly #last = new Map<string, Promise<boolean>>();
  /** Set while an asynchronous schema has yet to tell the key of a write. */
  #entering: Promise<unknown> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `write` may call its argument to let the later writes go before it has ended. */
  async run<Result>(
    key: string | Promise<string>,
    { timeoutMs, signal }: CallLimits,
    write: (leave: () => void) => Promise<Result>,
  ): Promise<Result> {
    const isKnown = typeof key === 'string' && this.#entering === undefined;
    const { earlier, leave } = isKnown ? this.#enter(key) : await this.#enterLater(key);
    let isLate = false;
    try {
      if (earlier !== undefined) {
        const deadline = this.#clock.now() + timeoutMs;
        const wasLate = await untilAborted(signal, earlier).catch(() => {
          throw closedError(false, signal);
        });
        // Otherwise each write would wait for the whole timeouts of all earlier ones.
        if (wasLate && this.#clock.now() >= deadline) throw behindLateWrites(timeoutMs);
      }
      return await write(() => leave(false));
    } catch (thrown) {
      isLate = isDleError(thrown, 'DLE_TIMEOUT', 'DLE_OUTCOME_UNKNOWN');
      throw thrown;
    } finally {
      leave(isLate);
    }
  }

  #enter(key: string): Place {
    const earlier = this.#last.get(key);
    const { promise: left, resolve: leave } = Promise.withResolvers<boolean>();
    // A write that is aborted leaves before the earlier ones.
    const ended = earlier === undefined ? left : earlier.then(() => left);
    this.#last.set(key, ended);
    void ended.then(() => this.#last.get(key) === ended && this.#last.delete(key));
    return { earlier, leave };
  }

  async #enterLater(key: string | Promise<string>): Promise<Place> {
    const entered = Promise.allSettled([this.#entering, key]).then(async () =>
      this.#enter(await key),
    );
    this.#entering = entered;
    try {
      return await entered;
    } finally {
      if (this.#entering === entered) this.#entering = undefined;
    }
  }
}

function behindLateWrites(timeoutMs: number): DleError {
  const message = `the write was not sent within ${describeDuration(timeoutMs)}, because earlier writes of its record have had no answer`;
  return new DleError('DLE_TIMEOUT', message, { retryable: true });
}
