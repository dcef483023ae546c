/** What the clock of the cluster shows at a member, in milliseconds. See `ClusterClock`. */
export interface ClockReading {
  /** Index of the entry with the newest stamp that the member knows. */
  readonly stamp: number;
  readonly slow: number;
  readonly real: number;
}

/** Returns undefined if another member has sent no reading. */
export function parseClockReading(sent: unknown): ClockReading | undefined {
  const { stamp, slow, real } = Object(sent) as Readonly<Record<string, unknown>>;
  const isValid = Number.isFinite(stamp) && Number.isFinite(slow) && Number.isFinite(real);
  return isValid ? ({ stamp, slow, real } as ClockReading) : undefined;
}
