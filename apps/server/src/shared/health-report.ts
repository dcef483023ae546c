/** What can make a node slow. `cpu` is any time in which its process does not get to run. */
export const DELAY_CAUSES = ['cpu', 'disk', 'network'] as const;
export type DelayCause = (typeof DELAY_CAUSES)[number];

/** A delay in milliseconds for each cause. */
export type Delays = Readonly<Record<DelayCause, number>>;

/** What a member tells the others about its health, with each answer to their probes. */
export interface HealthReport {
  /** Its delays of the last seconds, and of the last minutes. See `Measure`. */
  readonly recent: Delays;
  readonly rare: Delays;
  readonly priority: number;
  readonly applied: number;
  readonly isDegraded: boolean;
  /** Whether its fault has ended, so that it is degraded only for fear of a relapse. */
  readonly isRecovering: boolean;
  /** False if it would soon give the leadership up again. */
  readonly canLead: boolean;
  /** How many other members answer it. Earlier releases do not say that. */
  readonly reaches?: number | undefined;
}

/** Returns undefined for a member that stops, or whose release sends no such report. */
export function parseHealthReport(value: unknown): HealthReport | undefined {
  const { recent, rare, priority, applied, isDegraded, isRecovering, canLead } = Object(
    value,
  ) as HealthReport;
  const hasNumbers = Number.isFinite(priority) && Number.isFinite(applied);
  const hasFlags = isFlag(isDegraded) && isFlag(isRecovering) && isFlag(canLead);
  const isValid = hasNumbers && hasFlags && areDelays(recent) && areDelays(rare);
  return isValid ? (value as HealthReport) : undefined;
}

function isFlag(value: unknown): boolean {
  return typeof value === 'boolean';
}

function areDelays(delays: Delays | undefined): boolean {
  const { isFinite: isNumber } = Number;
  return isNumber(delays?.cpu) && isNumber(delays?.disk) && isNumber(delays?.network);
}
