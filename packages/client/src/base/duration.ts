/** No timeout: the longest delay of a timer, in milliseconds. */
export const NO_TIMEOUT_MS: number = 2 ** 31 - 1;

/** Formats a duration, such as `10 s` or `250 ms`. */
export function describeDuration(ms: number): string {
  return ms % 1_000 === 0 ? `${ms / 1_000} s` : `${Math.round(ms)} ms`;
}
