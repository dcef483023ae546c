/** Divides mutants into shares of bounded time, so that each run of CI can take another one. */

/**
 * @typedef {import('./mutant.ts').Mutant} Mutant
 * @typedef {object} Costs seconds of one core
 * @property {number} share the most that a share may take
 * @property {number} start compiling a mutant, and starting the simulation with and without it
 * @property {(mutant: Mutant) => number} seedOf one seed of a mutant
 */

/** The bound of a mutant is at least so many times the number of seeds that it needs on average. */
const BOUND_FACTOR = 3;

/**
 * Returns shares that together have each mutant once.
 *
 * @param {readonly Mutant[]} mutants
 * @param {Costs} costs
 * @throws Error if a mutant alone takes longer than a share may
 */
export function sharesOf(mutants, costs) {
  /** @type {{ mutants: Mutant[], seconds: number }[]} */
  const shares = [];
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
