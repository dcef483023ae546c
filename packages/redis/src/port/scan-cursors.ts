import type { Random } from '@dle/common';
import { NodeNumbers } from './node-numbers.js';
import { OrderedMap } from './ordered-map.js';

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
 * other ports.
 */
export class ScanCursors {
  readonly #numbers: NodeNumbers;
  readonly #own = new Positions();
  readonly #copies = new Positions();

  constructor(node: number, random: Random) {
    this.#numbers = new NodeNumbers(node, random);
  }

  add(position: Uint8Array): number {
    const cursor = this.#numbers.next();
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
    return this.#numbers.owns(cursor);
  }

  find(cursor: number): Uint8Array | undefined {
    return this.#own.find(cursor) ?? this.#copies.find(cursor);
  }
}
