import type { Random } from '@dle/common';
import { OrderedMap } from './ordered-map.js';

/** Cursors are whole numbers below 2^53, because some clients read them as numbers of JavaScript. */
const NUMBERS = 2 ** 32;
const NODES = 2 ** 21;
/** How many positions a port remembers, and how many bytes they may take. */
const MAX_POSITIONS = 65_536;
const MAX_BYTES = 16 * 1024 * 1024;

/** Positions by cursor. The oldest ones are forgotten. */
class Positions {
  readonly #positions = new OrderedMap<number, Uint8Array>();
  #bytes = 0;

  add(cursor: number, position: Uint8Array): void {
    this.#bytes += position.length - (this.#positions.get(cursor)?.length ?? 0);
    // A view would keep the whole page of keys in memory.
    this.#positions.set(cursor, new Uint8Array(position));
    while (this.#positions.size > MAX_POSITIONS || this.#bytes > MAX_BYTES) {
      const oldest = this.#positions.oldestKey();
      this.#bytes -= this.#positions.get(oldest)!.length;
      this.#positions.delete(oldest);
    }
  }

  find(cursor: number): Uint8Array | undefined {
    return this.#positions.get(cursor);
  }
}

/**
 * The positions behind the cursors that `SCAN` has returned at this port, and copies from the
 * other ports. A cursor is the number of the node and a number of its own.
 */
export class ScanCursors {
  readonly #node: number;
  readonly #own = new Positions();
  readonly #copies = new Positions();
  #last: number;

  constructor(node: number, random: Random) {
    this.#node = node % NODES;
    // After a restart, a cursor from before must not lead to the position of another one.
    this.#last = random.nextUint32();
  }

  add(position: Uint8Array): number {
    this.#last = (this.#last + 1) % NUMBERS;
    const cursor = this.#node * NUMBERS + this.#last;
    // No cursor is 0: this means the beginning and the end.
    if (cursor === 0) return this.add(position);
    this.#own.add(cursor, position);
    return cursor;
  }

  /**
   * Keeps a cursor of another port, so that its `SCAN` can continue here when that node is lost.
   */
  addCopy(cursor: number, position: Uint8Array): void {
    this.#copies.add(cursor, position);
  }

  /** Whether this port has returned the cursor. */
  owns(cursor: number): boolean {
    return nodeOf(cursor) === this.#node;
  }

  find(cursor: number): Uint8Array | undefined {
    return this.#own.find(cursor) ?? this.#copies.find(cursor);
  }
}

/** The number of the node that has returned the cursor. */
export function nodeOf(cursor: number): number {
  return Math.floor(cursor / NUMBERS);
}

/** Returns the lowest of the numbers that belong to a node. */
export function firstNumberOf(node: number): number {
  return (node % NODES) * NUMBERS;
}
