import { compareBytes } from '@dle/common';
import { type KeyBlock, keyAt } from '../key-files/key-block.js';
import type { Bound } from './range.js';

/**
 * The lowest and the highest key of a source, as far as scans have seen them. If keys are written
 * in order, as in a queue, most sources lie outside a short range.
 */
export class KeyExtent {
  #lowest: Uint8Array | undefined;
  #highest: Uint8Array | undefined;

  /** Updates the extent from the block `number` of a source with `count` blocks. */
  note(block: KeyBlock, number: number, count: number): void {
    if (number === 0) this.#lowest ??= new Uint8Array(keyAt(block, 0));
    if (number === count - 1) this.#highest ??= new Uint8Array(keyAt(block, block.count - 1));
  }

  /** Whether the source certainly has no key between the bounds. */
  isOutside(lower: Bound | undefined, upper: Bound | undefined): boolean {
    const [lowest, highest] = [this.#lowest, this.#highest];
    if (lower && highest && compareBytes(highest, lower.key) < 0) return true;
    return upper !== undefined && lowest !== undefined && compareBytes(lowest, upper.key) > 0;
  }
}
