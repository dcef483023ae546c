/** Formats numbers for display. A dash stands for a number that is not known. */

export const UNKNOWN = '\u2013';

const SIZES = ['KB', 'MB', 'GB', 'TB', 'PB'];
const UNITS = [
  ['d', 86_400],
  ['h', 3_600],
  ['min', 60],
  ['s', 1],
] as const;

export function countText(count: number | undefined): string {
  return count === undefined ? UNKNOWN : count.toLocaleString('en');
}

/** Returns `1 job` or `2 jobs`. */
export function amountText(count: number, one: string, many: string = `${one}s`): string {
  return `${countText(count)} ${count === 1 ? one : many}`;
}

/** Returns a size such as `8.4 MB`. */
export function sizeText(bytes: number | undefined): string {
  if (bytes === undefined) return UNKNOWN;
  if (bytes < 1_000) return `${bytes} B`;
  let [amount, unit] = [bytes / 1_000, 0];
  for (; amount >= 999.5 && unit < SIZES.length - 1; unit++) amount /= 1_000;
  return `${amount.toFixed(amount < 9.95 ? 1 : 0)} ${SIZES[unit]}`;
}

/** Returns a duration with two significant digits. */
export function milliseconds(ms: number | undefined): string {
  return ms === undefined ? UNKNOWN : `${Number(ms.toPrecision(2))} ms`;
}

/** Returns the time of day, with the date unless that is today. */
export function timeText(at: Date | number): string {
  const time = new Date(at);
  const isToday = time.toDateString() === new Date().toDateString();
  return isToday ? time.toLocaleTimeString() : time.toLocaleString();
}

/** Returns the two largest units, such as `9 min 58 s`. */
export function durationText(ms: number | undefined): string {
  if (ms === undefined) return UNKNOWN;
  const seconds = Math.max(0, Math.round(ms / 1_000));
  const at = UNITS.findIndex(([, size]) => seconds >= size);
  const [large, small] = at < 0 ? UNITS.slice(-1) : UNITS.slice(at);
  const first = `${Math.floor(seconds / large![1])} ${large![0]}`;
  return small ? `${first} ${Math.floor((seconds % large![1]) / small[1])} ${small[0]}` : first;
}

/** A trend is shown only for a history of at least this many milliseconds. */
const TREND_MS = 15 * 60_000;
const HOUR_MS = 3_600_000;
const MONTH_MS = 30 * 86_400_000;

/** Says whether a disk is filling up. `history` is its free space over `ms` milliseconds. */
export function trendText(history: readonly number[], ms: number): string {
  if (ms < TREND_MS) return 'too early for a trend';
  // Compaction takes space for a while and frees it again, so the trend uses only the lowest value
  // so far.
  let lowest = Infinity;
  const lows = history.map((free) => (lowest = Math.min(lowest, free)));
  const stepMs = ms / (lows.length - 1);
  const recent = lows.slice(-1 - Math.round(TREND_MS / stepMs));
  const perMs = Math.max(steadyFall(lows), steadyFall(recent)) / stepMs;
  const leftMs = history.at(-1)! / perMs;
  if (!(leftMs <= MONTH_MS)) return `not filling up in the last ${Math.round(ms / 60_000)} min`;
  const hourly = sizeText(Math.round(perMs * HOUR_MS));
  return `${hourly} less an hour: full in ${durationText(leftMs)} at this rate`;
}

/**
 * Returns the average decrease per step in the third of `values` that decreases least. So a single
 * drop, as when a node allocates its files at the start, is not taken for a trend.
 */
function steadyFall(values: readonly number[]): number {
  const steps = Math.floor((values.length - 1) / 3);
  if (steps === 0) return 0;
  const at = (thirds: number) => values.at(-1 - thirds * steps)!;
  return Math.min(at(3) - at(2), at(2) - at(1), at(1) - at(0)) / steps;
}
