import { StoredBytes } from '@dle/common';
import { assert } from '@dle/common/internal';
import type { NativeIndex } from '../files/segment-maps.js';

/** A value and the index of its entry. The bytes of a large value are copied only on demand. */
export interface LocatedValue {
  readonly value: Uint8Array | MappedValue;
  readonly index: number;
}

/**
 * The place of a verified value in a memory map. Unlike a view, it keeps neither the map nor its
 * file. It can be read until the current task ends, and later only while `isMapped` is true.
 */
export class MappedValue {
  readonly length: number;
  readonly #native: NativeIndex;
  readonly #slot: number;
  readonly #offset: number;
  readonly #removals: number;

  constructor(native: NativeIndex, slot: number, offset: number, length: number) {
    this.length = length;
    this.#native = native;
    this.#slot = slot;
    this.#offset = offset;
    this.#removals = native.maps.removals;
  }

  /** False if the store has removed a map meanwhile, whose slot another file may have taken. */
  get isMapped(): boolean {
    return this.#removals === this.#native.maps.removals;
  }

  /** Returns a copy of a range. As with a `Uint8Array`, the range ends with the value. */
  subarray(start: number = 0, end: number = this.length): StoredBytes {
    const length = Math.min(end, this.length) - start;
    if (length <= 0) return new StoredBytes(0);
    const copy = new StoredBytes(Buffer.allocUnsafeSlow(length).buffer, 0, length);
    this.copyTo(copy, start);
    return copy;
  }

  /** Fills `target` with the bytes from `start` on. */
  copyTo(target: Uint8Array, start: number): void {
    assert(this.isMapped, 'a value is read after its memory map was removed');
    assert(start + target.length <= this.length, 'the range ends behind the value');
    this.#native.lookup.copy(this.#slot, this.#offset + start, target);
  }
}
