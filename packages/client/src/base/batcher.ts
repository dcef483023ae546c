import type { Clock } from '@dle/common';
import { TurnTask } from '@dle/common/internal';

/** Calls that share one request. */
export interface Batch {
  /** Sends the request. `isEndOfTurn` says that no other batch follows in this event-loop turn. */
  send(isEndOfTurn: boolean): void;
}

/**
 * Holds the batch that calls can still join, and sends it at the end of the turn of the event loop.
 * A call that does not fit begins the next batch. Only one batch is open at a time, so the calls
 * are sent in order.
 */
export class Batcher {
  readonly #turnEnd: TurnTask;
  open: Batch | undefined;

  constructor(clock: Clock) {
    this.#turnEnd = new TurnTask(clock, this.flush);
  }

  /** Sends the open batch, and opens `batch`. */
  begin<Next extends Batch>(batch: Next): Next {
    // Sending a batch can begin another one, such as the opening of a session.
    while (this.open !== undefined) this.flush();
    this.open = batch;
    this.#turnEnd.schedule();
    return batch;
  }

  /** Sends the open batch at once. */
  readonly flush = (): void => {
    const batch = this.open;
    this.open = undefined;
    batch?.send(!this.#turnEnd.isScheduled);
  };
}
