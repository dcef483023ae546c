import type { Random } from '@dle/common';

/** All numbers are below 2^53, because some clients read them as numbers of JavaScript. */
const NUMBERS = 2 ** 32;
const NODES = 2 ** 21;

/**
 * Generates rising ids for the clients or the cursors of one port. Each id contains the number of
 * its node, because other nodes see the ids too. The sequence starts at a random point, so that an
 * id from before a restart does not name something else.
 */
export class NodeNumbers {
  readonly #node: number;
  #last: number;

  /** Without `random`, the numbers begin at 1. */
  constructor(node: number, random: Random | undefined) {
    this.#node = nodeInNumbers(node);
    // The start is in the lower half, so at least 2^31 ids are left before they wrap around.
    this.#last = (random?.nextUint32() ?? 0) >>> 1;
  }

  /** Never returns 0, which means the end of a scan, or no client. */
  next(): number {
    this.#last = (this.#last % (NUMBERS - 1)) + 1;
    return this.withNode(this.#last);
  }

  /** Returns the number of this node that has these lower 32 bits. */
  withNode(low: number): number {
    return this.#node * NUMBERS + low;
  }

  /** Whether this node has generated `number`. */
  owns(number: number): boolean {
    return nodeOf(number) === this.#node;
  }
}

/** Returns the node that has given out a number. */
export function nodeOf(number: number): number {
  return Math.floor(number / NUMBERS);
}

/** Returns what `nodeOf` gives for the numbers of the node with this id. */
export function nodeInNumbers(id: number): number {
  return id % NODES;
}
