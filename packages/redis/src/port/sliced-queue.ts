import { inTurns, type Sliced, type TurnComponents } from '@dle/common/internal';

/** Runs pieces of long, time-sliced work one after another. */
export class SlicedQueue {
  readonly #time: TurnComponents;
  /** Settles when all queued work is done. Undefined while the queue is empty. */
  #last: Promise<unknown> | undefined;

  constructor(time: TurnComponents) {
    this.#time = time;
  }

  run<T>(work: Sliced<T>): T | Promise<T> {
    const result = this.#last?.then(() => inTurns(this.#time, work)) ?? inTurns(this.#time, work);
    if (!(result instanceof Promise)) return result;
    const end = (): void => {
      if (this.#last === last) this.#last = undefined;
    };
    const last: Promise<void> = result.then(end, end);
    this.#last = last;
    return result;
  }
}
