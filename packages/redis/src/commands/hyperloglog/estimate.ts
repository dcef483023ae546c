import { RANK_BITS, REGISTERS } from './hash.js';

/** 1 / (2 ln 2) */
const ALPHA = 0.721_347_520_444_481_7;

/**
 * Returns the number of different elements, by the improved estimator in Otmar Ertl's "New
 * cardinality estimation algorithms for HyperLogLog sketches" (2017), which Redis uses too.
 * `counts` has the number of registers with each value.
 */
export function estimate(counts: readonly number[]): bigint {
  let sum = REGISTERS * tau(1 - counts[RANK_BITS + 1]! / REGISTERS);
  for (let value = RANK_BITS; value >= 1; value--) sum = (sum + counts[value]!) / 2;
  sum += REGISTERS * sigma(counts[0]! / REGISTERS);
  const count = Math.round((ALPHA * REGISTERS * REGISTERS) / sum);
  // Only a handcrafted counter overflows 63 bits.
  return count < 2 ** 63 ? BigInt(count) : -(2n ** 63n);
}

/** Corrects for the share of the registers that are empty. */
function sigma(share: number): number {
  if (share === 1) return Number.POSITIVE_INFINITY;
  for (let sum = share, power = share, weight = 1; ; weight *= 2) {
    power *= power;
    const next = sum + power * weight;
    if (next === sum) return sum;
    sum = next;
  }
}

/** Corrects for the registers that have the maximum value. `share` is the share of the others. */
function tau(share: number): number {
  if (share === 0 || share === 1) return 0;
  for (let sum = 1 - share, root = share, weight = 0.5; ; weight /= 2) {
    root = Math.sqrt(root);
    const next = sum - (1 - root) ** 2 * weight;
    if (next === sum) return sum / 3;
    sum = next;
  }
}
