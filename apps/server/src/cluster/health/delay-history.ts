/** How many periods count as recent, and how many are remembered. */
const RECENT = 10;
const REMEMBERED = 120;

/**
 * The measures by which a node is judged. Each is compared with a more sensitive measure of the
 * other nodes, so a delay that all nodes share shows at the others before it counts against any one
 * node.
 *
 * - `steady`, the shortest delay of the last five periods, is compared with `recent`, the second
 *   longest of ten.
 * - `frequent`, the fourth longest of ten, is compared with `rare`, which also looks at the third
 *   longest of all. Network disks have latency spikes, and by chance one node can have four while
 *   the others have none.
 */
export type Measure = 'steady' | 'frequent' | 'recent' | 'rare';

/**
 * The measures while there are too few samples. They count neither against this node, nor against a
 * node that compares itself with this one.
 */
export const UNKNOWN: Readonly<Record<Measure, number>> = {
  steady: 0,
  frequent: 0,
  recent: 60_000,
  rare: 60_000,
};

/** The longest delay of one kind in each of the last periods, in milliseconds. */
export class DelayHistory {
  /** The latest period comes first. */
  readonly #measured: number[] = [];
  readonly #unexplained: number[] = [];
  #longestMs: number | undefined;
  readonly #measures: Record<Measure, number> = { ...UNKNOWN };

  get measures(): Readonly<Record<Measure, number>> {
    return this.#measures;
  }

  /** The longest delay of the present period. */
  get longestMs(): number {
    return this.#longestMs ?? 0;
  }

  /** The longest delay of all remembered periods. */
  get peakMs(): number {
    return Math.round(ranked(this.#measured, REMEMBERED, 1));
  }

  note(ms: number): void {
    this.#longestMs = Math.max(this.longestMs, ms);
  }

  /**
   * Ends a period that counts `weight` times. Another cause explains `explainedMs` of its delay.
   */
  endPeriod(explainedMs: number, weight: number): void {
    if (this.#longestMs === undefined) return;
    const measured = this.#measured;
    const unexplained = this.#unexplained;
    const measures = this.#measures;
    for (let time = 0; time < weight; time++) {
      if (measured.unshift(this.#longestMs) > REMEMBERED) measured.pop();
      if (unexplained.unshift(Math.max(0, this.#longestMs - explainedMs)) > RECENT) {
        unexplained.pop();
      }
    }
    this.#longestMs = undefined;
    if (measured.length < 2) return;
    measures.steady = ranked(unexplained, 5, 5);
    measures.frequent = ranked(unexplained, RECENT, 4);
    measures.recent = ranked(measured, RECENT, 2);
    measures.rare = Math.max(measures.recent, ranked(measured, REMEMBERED, 3));
  }
}

/** The highest values that `ranked` has seen, the highest one first. */
const highest = new Float64Array(5);

/** Returns the `rank`-th highest of the first `count` values, or 0 if there are fewer values. */
function ranked(values: readonly number[], count: number, rank: number): number {
  for (let place = 0; place < rank; place++) highest[place] = 0;
  for (let at = Math.min(count, values.length) - 1; at >= 0; at--) {
    const value = values[at]!;
    let place = rank - 1;
    if (value <= highest[place]!) continue;
    for (; place > 0 && highest[place - 1]! < value; place--) highest[place] = highest[place - 1]!;
    highest[place] = value;
  }
  return highest[rank - 1]!;
}
