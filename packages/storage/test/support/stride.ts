import { rounds } from '@dle/common/test-support';

/**
 * Returns the distance between the places that a test tries, such as operations to crash in or
 * bytes to change. It is `quick` in a quick run, and shrinks to 1 with more effort.
 */
export function stride(quick: number): number {
  return Math.max(1, Math.round(quick / rounds(1)));
}
