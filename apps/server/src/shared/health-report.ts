/** What can make a node slow. `cpu` is any time in which its process does not get to run. */
export const DELAY_CAUSES = ['cpu', 'disk', 'network'] as const;
export type DelayCause = (typeof DELAY_CAUSES)[number];

/** A delay in milliseconds for each cause. */
export type Delays = Readonly<Record<DelayCause, number>>;

/** What a member tells the others about its health, with each answer to their probes. */
export interface HealthReport extends Delays {
  readonly priority: number;
  readonly applied: number;
  readonly isDegraded: boolean;
}

/** Returns undefined for a member that stops, or whose release sends no such report. */
export function parseHealthReport(value: unknown): HealthReport | undefined {
  const fields = Object(value) as Record<string, unknown>;
  const numbers = [...DELAY_CAUSES, 'priority', 'applied'];
  const isValid = numbers.every((name) => Number.isFinite(fields[name]));
  return isValid && typeof fields.isDegraded === 'boolean' ? (value as HealthReport) : undefined;
}
