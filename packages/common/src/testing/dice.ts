import { type Random, randomBelow, SeededRandom } from '../random.js';

/** Makes the random decisions of a simulation. The same seed always gives the same decisions. */
export class Dice {
  readonly random: Random;

  /**
   * Draws from `source`, or from a new generator with that seed. Each `stream` of a seed is an
   * independent sequence; 0 <= `stream` < 2^21.
   */
  constructor(source: number | Random, stream: number = 0) {
    this.random =
      typeof source === 'number' ? new SeededRandom(source + stream * 0x1_0000_0000) : source;
  }

  /** Returns `true` with this probability, 0 to 1. */
  chance(probability: number): boolean {
    return this.random.nextUint32() < probability * 0x1_0000_0000;
  }

  /** Returns an integer, 0 <= n < `bound`. */
  below(bound: number): number {
    return randomBelow(this.random, bound);
  }

  /** Returns an integer, `low` <= n <= `high`. */
  between(low: number, high: number): number {
    return low + this.below(high - low + 1);
  }

  /** Returns a multiple of 0.001, `low` <= n < `high`. */
  within(low: number, high: number): number {
    const share = this.random.nextUint32() / 0x1_0000_0000;
    return low + Math.floor((high - low) * share * 1_000) / 1_000;
  }

  /**
   * Returns an integer, 1 <= n <= `high`; each power of two is equally likely. This uses integers
   * only, because the result of `**` with fractions depends on the version of Node.
   */
  magnitude(high: number): number {
    const low = 2 ** this.between(0, 31 - Math.clz32(high));
    return this.between(low, Math.min(2 * low - 1, high));
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)]!;
  }

  /** Returns one of `choices`, with a probability in proportion to its weight, an integer. */
  weighted<T>(choices: readonly (readonly [weight: number, choice: T])[]): T {
    let left = this.below(choices.reduce((sum, [weight]) => sum + weight, 0));
    return choices.find(([weight]) => {
      left -= weight;
      return left < 0;
    })![1];
  }
}
