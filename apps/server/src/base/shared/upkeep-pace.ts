/** A round grows to at most this many times its usual size. */
const MAX_FACTOR = 16;

/**
 * Sizes the rounds in which the leader deletes records of one kind. A round takes several turns of
 * the event loop, in each of which clients can add thousands of them. So it deletes more records
 * than were added during the round before.
 */
export class UpkeepPace {
  /** The most records of the next round. */
  size = 0;
  readonly #count: () => number;
  #usualSize = 0;
  #counted = 0;

  /** @param count returns the number of stored records. */
  constructor(count: () => number) {
    this.#count = count;
  }

  /** To be called before the first of several rounds. */
  begin(usualSize: number): void {
    this.size = this.#usualSize = usualSize;
    this.#counted = this.#count();
  }

  /** To be called when the deletes of a round are applied. */
  deleted(records: number): void {
    const count = this.#count();
    const added = Math.max(0, count - this.#counted + records);
    this.size = Math.min(1 + Math.floor(added / this.#usualSize), MAX_FACTOR) * this.#usualSize;
    this.#counted = count;
  }
}
