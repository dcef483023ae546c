/**
 * The readings of the conservative clock (`slow`) and the real-time clock (`real`) at a member, in
 * milliseconds. See `ClusterClock`.
 */
export interface ClockReading {
  /** Index of the entry with the newest stamp that the member knows. */
  readonly stamp: number;
  readonly slow: number;
  readonly real: number;
}

/** Parses the reading that another member has sent. Returns undefined if it has sent none. */
export function parseClockReading(sent: unknown): ClockReading | undefined {
  const { stamp, slow, real } = Object(sent) as Readonly<Record<string, unknown>>;
  const isValid = Number.isFinite(stamp) && Number.isFinite(slow) && Number.isFinite(real);
  return isValid ? ({ stamp, slow, real } as ClockReading) : undefined;
}
