import { EMPTY_BYTES, pooledBytes } from '@dle/common/internal';

/*
 * The record of a page begins with three numbers (u16): the offset of the content in the page, the
 * offset of the bytes that the last change has replaced, and their count. The replaced bytes and
 * the content follow. The rest of the page is zeros.
 */
const HEADER_BYTES = 6;
/** As the count of replaced bytes, this value means that the page did not exist before. */
const NEW = 0xffff;

/** A page of a string, or of its directory. */
export class Page {
  /** Where `bytes` begin in the page. */
  start: number;
  bytes: Uint8Array;
  /** The stored content. Undefined for a new page. */
  readonly #stored: Uint8Array | undefined;
  readonly #storedStart: number;
  /** `#low` and `#high` bound the range of bytes that has changed. */
  #low = 0;
  #high = 0;

  private constructor(start: number, stored: Uint8Array | undefined) {
    this.start = start;
    this.bytes = stored ?? EMPTY_BYTES;
    this.#stored = stored;
    this.#storedStart = start;
  }

  static create(): Page {
    return new Page(0, undefined);
  }

  /** Decodes a record. The page shares its memory with the record. */
  static read(record: Uint8Array): Page {
    const replaced = numberAt(record, 4);
    const content = record.subarray(HEADER_BYTES + (replaced === NEW ? 0 : replaced));
    return new Page(numberAt(record, 0), content);
  }

  /** Returns the page as it was before the record was written, if it existed. */
  static before(record: Uint8Array, size: number): Page | undefined {
    const replaced = numberAt(record, 4);
    if (replaced === NEW) return undefined;
    const page = Page.read(record);
    page.write(size, numberAt(record, 2), record.subarray(HEADER_BYTES, HEADER_BYTES + replaced));
    return page;
  }

  get isChanged(): boolean {
    return this.#high > 0;
  }

  /** The size of the stored content. */
  get storedBytes(): number {
    return this.#stored?.length ?? 0;
  }

  byteAt(offset: number): number {
    const at = offset - this.start;
    return at >= 0 && at < this.bytes.length ? this.bytes[at]! : 0;
  }

  /** Overwrites bytes at `offset`. `size` is the size of a whole page. */
  write(size: number, offset: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    if (!this.isChanged) {
      const whole = pooledBytes(size);
      whole.set(this.bytes, this.start);
      this.start = 0;
      this.bytes = whole;
      this.#low = offset;
    }
    if (bytes.length === 1) this.bytes[offset] = bytes[0]!;
    else this.bytes.set(bytes, offset);
    this.#low = Math.min(this.#low, offset);
    this.#high = Math.max(this.#high, offset + bytes.length);
  }

  /**
   * Encodes a changed page. With `keepsReplaced`, the record includes the replaced bytes, which
   * `before` needs.
   */
  record(keepsReplaced: boolean): Uint8Array {
    const { bytes } = this;
    const stored = this.#stored;
    const storedStart = this.#storedStart;
    const hasContent = this.storedBytes > 0;
    let start = hasContent ? Math.min(this.#low, storedStart) : this.#low;
    let end = Math.max(this.#high, storedStart + this.storedBytes);
    while (start < end && bytes[start] === 0) start++;
    while (start < end && bytes[end - 1] === 0) end--;
    const replaced = keepsReplaced && stored !== undefined ? this.#high - this.#low : 0;
    const record = pooledBytes(HEADER_BYTES + replaced + end - start);
    putNumber(record, 0, start < end ? start : 0);
    putNumber(record, 2, this.#low);
    putNumber(record, 4, stored === undefined ? NEW : replaced);
    const last = Math.min(this.#low + replaced, storedStart + this.storedBytes);
    for (let at = Math.max(this.#low, storedStart); at < last; at++) {
      record[HEADER_BYTES + at - this.#low] = stored![at - storedStart]!;
    }
    record.set(bytes.subarray(start, end), HEADER_BYTES + replaced);
    return record;
  }

  /** Returns a record without the bytes that its change has replaced. Undefined if it has none. */
  static withoutReplaced(record: Uint8Array): Uint8Array | undefined {
    const { start, bytes } = Page.read(record);
    if (HEADER_BYTES + bytes.length === record.length) return undefined;
    const bare = pooledBytes(HEADER_BYTES + bytes.length);
    putNumber(bare, 0, start);
    putNumber(bare, 4, NEW);
    bare.set(bytes, HEADER_BYTES);
    return bare;
  }

  /** Returns the size of the content in a record. */
  static contentBytes(record: Uint8Array): number {
    const replaced = numberAt(record, 4);
    return record.length - HEADER_BYTES - (replaced === NEW ? 0 : replaced);
  }
}

function numberAt(record: Uint8Array, at: number): number {
  return record[at]! | (record[at + 1]! << 8);
}

function putNumber(record: Uint8Array, at: number, number: number): void {
  record[at] = number;
  record[at + 1] = number >> 8;
}
