/** The longest string of Redis: 2^32 bits. */
export const MAX_STRING_BYTES: number = 512 * 1024 * 1024;

/** A `Uint8Array`, or stored bytes of which `subarray` fetches only the range that is asked for. */
export interface Ranges {
  /** Fills `target` with the bytes from `start` on, where `subarray` would make a copy. */
  copyTo?(target: Uint8Array, start: number): void;
  readonly length: number;
  subarray(start: number, end: number): Uint8Array;
}

/** Some bytes of a string, from the offset `start` on. */
export interface Part {
  readonly start: number;
  readonly bytes: Uint8Array;
}

/**
 * The bytes of a string, in one piece or in pages. Bytes that it returns are valid until the string
 * changes.
 */
export interface Content {
  readonly length: number;
  /** The approximate size of the stored bytes. Ranges of zeros without a page do not count. */
  readonly storedBytes: number;
  /** Returns one byte, or 0 past the end. */
  byteAt(offset: number): number;
  /** Returns a range, which must lie within the string. */
  read(start: number, end: number): Uint8Array;
  /** Returns the stored parts of a range in order. The bytes between them are zeros. */
  parts(start: number, end: number): Iterable<Part>;
  /** Overwrites a range, which must lie within the string. */
  write(offset: number, bytes: Uint8Array): void;
}

/** A string in one piece. `write` changes `bytes` in place, so only their owner may call it. */
export class PlainString implements Content {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get length(): number {
    return this.bytes.length;
  }

  get storedBytes(): number {
    return this.bytes.length;
  }

  byteAt(offset: number): number {
    return offset < this.bytes.length ? this.bytes[offset]! : 0;
  }

  read(start: number, end: number): Uint8Array {
    return this.bytes.subarray(start, end);
  }

  parts(start: number, end: number): Part[] {
    return start < end ? [{ start, bytes: this.read(start, end) }] : [];
  }

  write(offset: number, bytes: Uint8Array): void {
    this.bytes.set(bytes, offset);
  }
}
