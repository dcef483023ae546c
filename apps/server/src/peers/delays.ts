import { type Histogram, noCounts, quantile } from '../metrics/instruments.js';

/** What can keep a node from answering in time, in milliseconds. */
export interface Timing {
  readonly electionTimeoutMs?: number | undefined;
  /** The node's longest recent flush of the log, if that was long. */
  readonly flushMs?: number | undefined;
  /** The longest recent block of the node's event loop, if that was long. */
  readonly pauseMs?: number | undefined;
}

/** Remembers the recent long delays of one kind. */
export class Delays {
  readonly #recent: { readonly at: number; readonly ms: number }[] = [];
  readonly #longMs: number;
  readonly #keptMs: number;

  /** A delay is remembered if it is at least `longMs`, and is forgotten after `keptMs`. */
  constructor(longMs: number, keptMs: number) {
    this.#longMs = longMs;
    this.#keptMs = keptMs;
  }

  /** To be called regularly. */
  note(now: number, ms: number): void {
    const recent = this.#recent;
    while (recent.length > 0 && now - recent[0]!.at >= this.#keptMs) recent.shift();
    if (ms >= this.#longMs) recent.push({ at: now, ms });
  }

  get longestMs(): number | undefined {
    if (this.#recent.length === 0) return undefined;
    return Math.round(Math.max(...this.#recent.map(({ ms }) => ms)));
  }
}

/** Returns a function that gives the approximate longest duration since its last call, or 0. */
export function longestSince(
  histogram: Pick<Histogram, 'addTo' | 'sum'> | undefined,
): () => number {
  const [before, added] = [noCounts(), noCounts()];
  histogram?.addTo(before);
  let sum = histogram?.sum;
  return () => {
    if (histogram?.sum === sum) return 0;
    sum = histogram?.sum;
    histogram?.addTo(added.fill(0));
    for (let bucket = 0; bucket < added.length; bucket++) {
      added[bucket]! -= before[bucket]!;
      before[bucket]! += added[bucket]!;
    }
    return quantile(added, 1) ?? 0;
  };
}
