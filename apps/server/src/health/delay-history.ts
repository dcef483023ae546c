/** So many periods are remembered. */
const PERIODS = 10;
/** A delay counts against this node when so many periods have had it. One hiccup spoils fewer. */
const OWN_RANK = 4;
/**
 * It counts as a measure for the other nodes when so many have had it. That is earlier, so a delay
 * that all nodes share has reached the others before it counts against any.
 */
const REFERENCE_RANK = 2;

/** The longest delay of one kind in each of the last periods, in milliseconds. */
export class DelayHistory {
  readonly #measured: number[] = [];
  readonly #unexplained: number[] = [];
  #longestMs = 0;

  /** The delay by which this node is judged. */
  get ownMs(): number {
    return ranked(this.#unexplained, OWN_RANK);
  }

  /** The delay with which other nodes compare theirs. */
  get referenceMs(): number {
    return ranked(this.#measured, REFERENCE_RANK);
  }

  /** The longest delay of the present period. */
  get longestMs(): number {
    return this.#longestMs;
  }

  note(ms: number): void {
    this.#longestMs = Math.max(this.#longestMs, ms);
  }

  /** Ends a period that counts `weight` times. Another cause explains `explainedMs` of its delay. */
  endPeriod(explainedMs: number, weight: number): void {
    for (let count = 0; count < weight; count++) {
      if (this.#measured.push(this.#longestMs) > PERIODS) this.#measured.shift();
      const unexplainedMs = Math.max(0, this.#longestMs - explainedMs);
      if (this.#unexplained.push(unexplainedMs) > PERIODS) this.#unexplained.shift();
    }
    this.#longestMs = 0;
  }
}

/** Returns the value at `rank`, where the highest one has rank 1, or 0 if there are too few. */
function ranked(values: readonly number[], rank: number): number {
  return values.toSorted((one, other) => other - one)[rank - 1] ?? 0;
}
