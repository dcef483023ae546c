import { allocate, settle, work } from './budget.js';
import { MAX_STRING } from './operations.js';
import { fail } from './stack.js';

/**
 * Pieces are joined in batches of this many, because each piece takes more memory than its bytes.
 */
const BATCH = 1_024;
const SHORT_PIECE = 64;

/** Counts the memory of a new string against the budget, before the string is created. */
export function allocateString(length: number): void {
  allocate(32 + length);
  if (length > MAX_STRING) fail('string length overflow');
}

/** Builds a string from pieces, and counts each piece against the budget. */
export class TextBuilder {
  readonly #pieces: string[] = [];
  #length = 0;
  /** The length before the batch that is being collected, and its first piece. */
  #batchOffset = 0;
  #batchStart = 0;

  get length(): number {
    return this.#length;
  }

  add(piece: string): void {
    work(20);
    if (piece === '') return;
    allocate(48);
    this.#length += piece.length;
    if (this.#length > MAX_STRING) allocateString(this.#length);
    if (this.#pieces.push(piece) - this.#batchStart === BATCH) this.#endBatch();
  }

  finish(): string {
    const pieces = this.#pieces;
    if (pieces.length === 1) return settle(pieces[0]!);
    allocateString(this.#length);
    return pieces.join('');
  }

  #endBatch(): void {
    const pieces = this.#pieces;
    const length = this.#length - this.#batchOffset;
    if (length < BATCH * SHORT_PIECE) {
      allocate(length);
      pieces.push(pieces.splice(this.#batchStart).join(''));
    }
    this.#batchOffset = this.#length;
    this.#batchStart = pieces.length;
  }
}
