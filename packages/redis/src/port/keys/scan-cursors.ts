import type { Random } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import { NodeNumbers, nodeOf } from '../node-numbers.js';

/** How many positions a port remembers, and how many bytes they may take. */
const MAX_POSITIONS = 65_536;
const MAX_BYTES = 16 * 1024 * 1024;
/**
 * Old positions are removed in batches of this size, because each removal shifts the whole array.
 */
const REMOVED_AT_ONCE = 1_024;

/**
 * Maps the cursors of `SCAN` to positions, and forgets the oldest ones. A busy node fills this
 * table, and two arrays take an eighth of the memory of a map of byte arrays. Lookups start at the
 * newest cursor.
 */
class Positions {
  readonly #cursors: number[] = [];
  /** The positions, as Latin-1 text. */
  readonly #positions: string[] = [];
  /** The number of forgotten entries at the front of both arrays. */
  #forgotten = 0;
  #bytes = 0;

  add(cursor: number, position: Uint8Array): void {
    const positions = this.#positions;
    this.#cursors.push(cursor);
    positions.push(latin1(position));
    this.#bytes += position.length;
    while (positions.length - this.#forgotten > MAX_POSITIONS || this.#bytes > MAX_BYTES) {
      this.#bytes -= positions[this.#forgotten]!.length;
      positions[this.#forgotten++] = '';
    }
    if (this.#forgotten < REMOVED_AT_ONCE) return;
    this.#cursors.splice(0, this.#forgotten);
    positions.splice(0, this.#forgotten);
    this.#forgotten = 0;
  }

  find(cursor: number): Uint8Array | undefined {
    const at = this.#cursors.lastIndexOf(cursor);
    if (at < this.#forgotten) return undefined;
    return new Uint8Array(Buffer.from(this.#positions[at]!, 'latin1'));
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

  /** Whether the number is the lower half of a cursor that this port has returned. */
  isCut(number: number): boolean {
    return nodeOf(number) === 0 && this.#own.find(this.#numbers.withNode(number)) !== undefined;
  }

  find(cursor: number): Uint8Array | undefined {
    return this.#own.find(cursor) ?? this.#copies.find(cursor);
  }
}
