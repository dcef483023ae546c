/** How many periods count as the latest, as recent, and how many are remembered. */
const LATEST = 3;
const RECENT = 10;
const REMEMBERED = 120;

/**
 * The measures by which a node is judged. Each is compared with a measure of the other nodes, which
 * rises earlier: a delay that all nodes share has reached the others before it counts against any.
 *
 * - `steady`, the least delay of the last five periods, is compared with `recent`, the second
 *   longest of ten.
 * - `frequent`, the fourth longest of ten, is compared with `rare`, which also looks at the third
 *   longest of all. Network disks have latency spikes, and by chance one node has four while the
 *   others have none.
 * - `latest`, the longest of three, shows that a fault has ended.
 */
export type Measure = 'steady' | 'frequent' | 'recent' | 'rare' | 'latest';

/** The longest delay of one kind in each of the last periods, in milliseconds. */
export class DelayHistory {
  #measured: readonly number[] = [];
  #unexplained: readonly number[] = [];
  #longestMs = 0;
  #measures: Readonly<Record<Measure, number>> = {
    steady: 0,
    frequent: 0,
    recent: 0,
    rare: 0,
    latest: 0,
  };

  get measures(): Readonly<Record<Measure, number>> {
    return this.#measures;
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
    const times = (ms: number): number[] => Array.from({ length: weight }, () => ms);
    const unexplainedMs = Math.max(0, this.#longestMs - explainedMs);
    this.#measured = [...this.#measured, ...times(this.#longestMs)].slice(-REMEMBERED);
    this.#unexplained = [...this.#unexplained, ...times(unexplainedMs)].slice(-RECENT);
    this.#longestMs = 0;
    const recent = ranked(this.#measured.slice(-RECENT), 2);
    this.#measures = {
      steady: ranked(this.#unexplained.slice(-5), 5),
      frequent: ranked(this.#unexplained, 4),
      recent,
      rare: Math.max(recent, ranked(this.#measured, 3)),
      latest: ranked(this.#measured.slice(-LATEST), 1),
    };
  }

  /** Keeps only the latest periods. The measures follow at the end of the next one. */
  forget(): void {
    this.#measured = this.#measured.slice(-LATEST);
    this.#unexplained = this.#unexplained.slice(-LATEST);
  }
}

/** Returns the value at `rank`, where the highest one has rank 1, or 0 if there are too few. */
function ranked(values: readonly number[], rank: number): number {
  return Float64Array.from(values).sort().at(-rank) ?? 0;
}
