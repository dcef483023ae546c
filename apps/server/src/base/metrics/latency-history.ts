import type { Clock } from '@dle/common';
import { timeOfDay } from '@dle/common/internal';
import type { LatencyMinuteView, LatencyView } from '@dle/console/internal';
import { type Histogram, noCounts, quantile } from './instruments.js';

const MINUTE_MS = 60_000;
const MINUTES = 60;

type Source = Pick<Histogram, 'addTo'> & { readonly failures?: number };

class Series {
  readonly #source: Source;
  readonly #minutes: LatencyMinuteView[] = [];
  /** The counts when the current minute began. */
  #before: Float64Array = noCounts();
  #failuresBefore = 0;

  constructor(source: Source) {
    this.#source = source;
  }

  endMinute(at: number): void {
    this.#minutes.push(this.#current(at));
    if (this.#minutes.length > MINUTES) this.#minutes.shift();
    this.#before = this.#now();
    this.#failuresBefore = this.#source.failures ?? 0;
  }

  /**
   * Returns the last hour. The last minute began at `at` and is not over yet. `toTimeOfDay`
   * converts times of the clock.
   */
  view(at: number, toTimeOfDay: (at: number) => number): LatencyMinuteView[] {
    const minutes = [...this.#minutes, this.#current(at)];
    return minutes.map((minute) => ({ ...minute, at: toTimeOfDay(minute.at) }));
  }

  #now(): Float64Array {
    const counts = noCounts();
    this.#source.addTo(counts);
    return counts;
  }

  #current(at: number): LatencyMinuteView {
    const counts = this.#now().map((count, bucket) => count - this.#before[bucket]!);
    const count = counts.reduce((sum, one) => sum + one, 0);
    const total = this.#source.failures;
    const failures = total && total - this.#failuresBefore;
    return { at, count, failures, p50: quantile(counts, 0.5), p99: quantile(counts, 0.99) };
  }
}

/** Remembers how long requests, commits and flushes took in each minute of the last hour. */
export class LatencyHistory {
  readonly #clock: Clock;
  readonly #requests: Series;
  readonly #commits: Series;
  readonly #flushes: Series;
  #beganAt: number;

  constructor(
    components: { readonly clock: Clock },
    sources: { readonly requests: Source; readonly commits: Source; readonly flushes: Source },
  ) {
    this.#clock = components.clock;
    this.#beganAt = components.clock.now();
    this.#requests = new Series(sources.requests);
    this.#commits = new Series(sources.commits);
    this.#flushes = new Series(sources.flushes);
  }

  /** When the current minute began, by the clock. */
  get beganAt(): number {
    return this.#beganAt;
  }

  /** To be called often. Ends a minute when it is over. */
  tick(): void {
    const now = this.#clock.now();
    if (now - this.#beganAt < MINUTE_MS) return;
    for (const series of [this.#requests, this.#commits, this.#flushes]) {
      series.endMinute(this.#beganAt);
    }
    this.#beganAt = now;
  }

  view(): LatencyView {
    const offset = timeOfDay() - this.#clock.now();
    const toTimeOfDay = (at: number): number => Math.round(at + offset);
    return {
      requests: this.#requests.view(this.#beganAt, toTimeOfDay),
      commits: this.#commits.view(this.#beganAt, toTimeOfDay),
      flushes: this.#flushes.view(this.#beganAt, toTimeOfDay),
    };
  }
}
