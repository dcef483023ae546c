/** The conservative time and the time of day in a stamp. */
export interface Stamped {
  readonly slow: number;
  readonly day?: number | undefined;
}

/**
 * The readings of the conservative clock (`slow`) and the real-time clock (`real`) at a member, in
 * milliseconds. See `ClusterClock`.
 */
export interface ClockReading {
  /** Index of the entry with the newest stamp that the member knows. */
  readonly stamp: number;
  readonly stamped?: Stamped | undefined;
  readonly slow: number;
  readonly real: number;
  /** See `RealTimeClock.term`. */
  readonly term?: number | undefined;
}

/** The reading of another member, with the monotonic times of the request and of its answer. */
export interface HeardReading {
  readonly reading: ClockReading | undefined;
  readonly askedAt: number;
  readonly receivedAt: number;
}

/** Parses the reading that another member has sent. Returns undefined if it has sent none. */
export function parseClockReading(sent: unknown): ClockReading | undefined {
  const { stamp, stamped, slow, real, term } = Object(sent) as Readonly<Record<string, unknown>>;
  const isValid = Number.isFinite(stamp) && Number.isFinite(slow) && Number.isFinite(real);
  if (!isValid) return undefined;
  const times = Object(stamped) as Stamped;
  return {
    stamp,
    stamped: Number.isFinite(times.slow) && Number.isFinite(times.day) ? times : undefined,
    slow,
    real,
    term: Number.isFinite(term) ? term : undefined,
  } as ClockReading;
}
