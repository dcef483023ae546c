/** What can make a node slow. `cpu` is any time in which its process does not get to run. */
export const DELAY_CAUSES = ['cpu', 'disk', 'network'] as const;
export type DelayCause = (typeof DELAY_CAUSES)[number];

/** A delay in milliseconds for each cause. */
export type Delays = Readonly<Record<DelayCause, number>>;

/** What a member tells the others about its health, with each answer to their probes. */
export interface HealthReport {
  /** The member's delays in the last seconds (`recent`) and minutes (`rare`). See `Measure`. */
  readonly recent: Delays;
  readonly rare: Delays;
  readonly priority: number;
  readonly applied: number;
  readonly isDegraded: boolean;
  /** Why the member is degraded. */
  readonly cause?: string | undefined;
  /** See `LeaderChoice`. */
  readonly isUnsteady?: boolean | undefined;
  /** False if the member has a full disk or damaged data, or applies no entries. */
  readonly canLead: boolean;
  /** The number of other members that answer this member. */
  readonly reaches?: number | undefined;
}

/** Returns undefined for a member that stops. */
export function parseHealthReport(value: unknown): HealthReport | undefined {
  const { recent, rare, priority, applied, isDegraded, canLead } = Object(value) as HealthReport;
  const hasNumbers = Number.isFinite(priority) && Number.isFinite(applied);
  const hasFlags = isFlag(isDegraded) && isFlag(canLead);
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
