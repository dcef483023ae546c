import { DleError } from '@dle/common';
import type { Content, Part, Ranges } from './content.js';

/**
 * A large stored string without pages, whose bytes are still in the store. Many commands need only
 * its expiry, its length or a range, so the whole value is fetched on demand.
 */
export class UnreadString implements Content {
  readonly length: number;
  readonly storedBytes: number;
  readonly #ranges: Ranges;
  #value: Uint8Array | undefined;

  constructor(ranges: Ranges) {
    this.length = ranges.length;
    this.storedBytes = ranges.length;
    this.#ranges = ranges;
  }

  get value(): Uint8Array {
    this.#value ??= this.read(0, this.length);
    return this.#value;
  }

  /** Copies the string into `target`, which has its length. */
  copyTo(target: Uint8Array): void {
    if (this.#value === undefined && this.#ranges.copyTo) this.#ranges.copyTo(target, 0);
    else target.set(this.value);
  }

  byteAt(offset: number): number {
    return this.read(offset, offset + 1)[0] ?? 0;
  }

  read(start: number, end: number): Uint8Array {
    return (this.#value ?? this.#ranges).subarray(start, end);
  }

  parts(start: number, end: number): Part[] {
    return start < end ? [{ start, bytes: this.read(start, end) }] : [];
  }

  write(): never {
    throw new DleError('DLE_INTERNAL', 'a stored string cannot be changed in place');
  }
}
