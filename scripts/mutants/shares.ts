/** Divides mutants into shares of bounded time, so that each run of CI can take another one. */
import type { Mutant } from './mutant.ts';

/** seconds of one core */
export interface Costs {
  /** the most that a share may take */
  share: number;
  /** compiling a mutant, and starting the simulation with and without it */
  start: number;
  /** one seed of a mutant */
  seedOf: (mutant: Mutant) => number;
}

/** The bound of a mutant is at least so many times the number of seeds that it needs on average. */
const BOUND_FACTOR = 3;

/**
 * Returns shares that together have each mutant once.
 *
 * @throws Error if a mutant alone takes longer than a share may
 */
export function sharesOf(mutants: readonly Mutant[], costs: Costs) {
  const shares: { mutants: Mutant[]; seconds: number }[] = [];
  for (const mutant of mutants) {
    const seconds = costs.start + (mutant.seeds / BOUND_FACTOR) * costs.seedOf(mutant);
    if (seconds > costs.share) {
      throw new Error(
        `${mutant.name} needs too many seeds for a share: help the simulation find it`,
      );
    }
    let share = shares.find((one) => one.seconds + seconds <= costs.share);
    if (share === undefined) {
      share = { mutants: [], seconds: 0 };
      shares.push(share);
    }
    share.mutants.push(mutant);
    share.seconds += seconds;
  }
  return shares.map((share) => share.mutants);
}
