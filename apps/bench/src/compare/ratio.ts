/** A ratio with its confidence interval of 95 %. */
export interface Ratio {
  readonly value: number;
  readonly low: number;
  readonly high: number;
}

/** The two-sided 95 % points of Student's t, for 1 to 10 degrees of freedom. */
const T = [12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228];

/** For each this many ratios, the lowest and the highest one are trimmed. */
const RATIOS_PER_TRIM = 8;

/**
 * Returns the trimmed geometric mean of independent ratios, with the interval of Tukey and
 * McLaughlin. A stall of the machine counts as CPU time, and can make one ratio an outlier.
 * Undefined if there are fewer than two ratios, or if one is zero or not finite.
 */
export function meanRatio(ratios: readonly number[]): Ratio | undefined {
  const logs = ratios.map(Math.log).sort((one, other) => one - other);
  const { length } = logs;
  if (length < 2 || !logs.every(Number.isFinite)) return undefined;
  const trimmed = Math.floor(length / RATIOS_PER_TRIM);
  const kept = logs.slice(trimmed, length - trimmed);
  const mean = meanOf(kept);
  const winsorized = logs.map((one) => Math.min(Math.max(one, kept[0]!), kept.at(-1)!));
  const center = meanOf(winsorized);
  const degrees = kept.length - 1;
  const variance = winsorized.reduce((sum, one) => sum + (one - center) ** 2, 0) / degrees;
  // Beyond the table, the first terms of the series of t are exact to 0.01.
  const t = T[degrees - 1] ?? 1.96 + 2.372 / degrees + 2.823 / degrees ** 2;
  const margin = t * Math.sqrt(variance / kept.length);
  return { value: Math.exp(mean), low: Math.exp(mean - margin), high: Math.exp(mean + margin) };
}

function meanOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, one) => sum + one, 0) / numbers.length;
}

/** The highest ratio of CPU times that does not count as slower. */
const ALLOWED = 1.03;

/**
 * A single process counts as slower only if its interval begins above this ratio, because each
 * process is one more chance of a false alarm.
 */
const SLOWER_PART = 1.01;

/**
 * Returns the verdict for a confidence interval of CPU times. The noise of two processes can hide a
 * slowdown of a third, so `parts` has the ratio of each, by name. `total` includes background work
 * (upkeep).
 */
export function verdictOf(
  { low, high }: Ratio,
  parts: Readonly<Record<string, Ratio | undefined>> = {},
  total?: Ratio,
): string {
  if (low <= ALLOWED && (total?.low ?? 0) > ALLOWED) return 'SLOWER with upkeep';
  if (high < 1) return 'faster';
  if (high <= ALLOWED) return 'within 3 %';
  if (low > ALLOWED) return 'SLOWER by over 3 %';
  if (low > 1) return 'SLOWER';
  const slower = Object.keys(parts).filter((name) => (parts[name]?.low ?? 0) > SLOWER_PART);
  return slower.length > 0 ? `SLOWER ${slower.join(', ')}` : 'unclear';
}
