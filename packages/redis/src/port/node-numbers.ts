import type { Random } from '@dle/common';

/** All numbers are below 2^53, because some clients read them as numbers of JavaScript. */
const NUMBERS = 2 ** 32;
const NODES = 2 ** 21;

/**
 * Rising numbers for the clients or the cursors of one port. Other nodes hear of them, so each
 * contains the number of its node. They begin at a random point: after a restart, a number from
 * before must not name something else.
 */
export class NodeNumbers {
  readonly #node: number;
  #last: number;

  /** Without `random`, the numbers begin at 1. */
  constructor(node: number, random: Random | undefined) {
    this.#node = nodeInNumbers(node);
    // At least half of the numbers are left before they begin again.
    this.#last = (random?.nextUint32() ?? 0) >>> 1;
  }

  /** Never returns 0, which means the end of a scan, or no client. */
  next(): number {
    this.#last = (this.#last % (NUMBERS - 1)) + 1;
    return this.#node * NUMBERS + this.#last;
  }

  /** Whether `number` is one of this node. */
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
