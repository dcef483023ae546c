import { UsageError } from '@dle/cli-kit';

const UNITS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

interface Durations {
  /** Describes the expected value in the error message. */
  readonly what: string;
  /** Default: any duration above 0. */
  readonly minMs?: number;
  readonly maxMs: number;
}

/**
 * Returns a parser for an option that takes a duration. The result is in milliseconds. A number
 * without a unit means seconds.
 */
export function durationOf(
  option: string,
  { what, minMs, maxMs }: Durations,
): (text: string) => number {
  return (text) => {
    const match = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)?$/.exec(text);
    const durationMs = Number(match?.[1]) * UNITS[match?.[2] ?? 's']!;
    const isEnough = minMs === undefined ? durationMs > 0 : durationMs >= minMs;
    if (isEnough && durationMs <= maxMs) return durationMs;
    throw new UsageError(`${option} takes ${what}, not "${text}"`);
  };
}
