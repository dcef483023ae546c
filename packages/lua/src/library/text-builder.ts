import { allocate, work } from '../runtime/budget.js';
import { MAX_STRING } from '../runtime/operations.js';
import { fail } from '../runtime/stack.js';

/** Pays for a new string before it is made. */
export function allocateString(length: number): void {
  allocate(32 + length);
  if (length > MAX_STRING) fail('string length overflow');
}

/** Builds a string from pieces, and pays for each. */
export class TextBuilder {
  readonly #pieces: string[] = [];
  #length = 0;

  add(piece: string): void {
    if (piece === '') return;
    work(40);
    allocate(16 + piece.length);
    this.#length += piece.length;
    if (this.#length > MAX_STRING) fail('string length overflow');
    this.#pieces.push(piece);
  }

  finish(): string {
    return this.#pieces.join('');
  }
}
