import { EMPTY_BYTES, readUint64, writeUint64 } from './bytes.js';
import { DleError } from './errors.js';

/*
 * The format of consecutive entries, as a scan of a store returns them and as clients receive them:
 * index u64, key length u16, value length u32, key, value. `packages/storage/native/merged-scan.c`
 * writes the same format.
 */
const HEADER_BYTES = 14;
const KEY_LENGTH = 8;
const VALUE_LENGTH = 10;
/** The value length of an entry without a value, for scans of keys only. */
const NO_VALUE = 0xffff_ffff;

/**
 * The size of the buffer for entries that are packed one by one. Larger entries have their own
 * buffer.
 */
const PAGE_BYTES: number = 32 * 1024;

export interface PackableEntry {
  readonly key: Uint8Array;
  readonly value?: Uint8Array | undefined;
  /** The index of the log entry that wrote the value. */
  readonly index: number;
}

export interface PackedPage {
  readonly bytes: Uint8Array;
  /** The number of entries. */
  readonly count: number;
}

export class PackedEntries {
  /** The number of entries. */
  length = 0;
  readonly #pages: PackedPage[] = [];
  /** The buffer for entries that are packed one by one. */
  #page: Uint8Array = EMPTY_BYTES;
  #at = 0;
  #count = 0;

  get pages(): readonly PackedPage[] {
    this.#endPage();
    return this.#pages;
  }

  /** Adds entries that are already packed. */
  add(page: PackedPage): void {
    this.#endPage();
    this.#pages.push(page);
    this.length += page.count;
  }

  /** Packs and adds one entry. */
  push({ key, value, index }: PackableEntry): void {
    const keyEnd = HEADER_BYTES + key.length;
    const bytes = keyEnd + (value?.length ?? 0);
    if (this.#at + bytes > this.#page.length) {
      this.#endPage();
      this.#page = new Uint8Array(Math.max(bytes, PAGE_BYTES));
    }
    const at = this.#at;
    const view = new DataView(this.#page.buffer);
    writeUint64(view, at, index);
    view.setUint16(at + KEY_LENGTH, key.length, true);
    view.setUint32(at + VALUE_LENGTH, value?.length ?? NO_VALUE, true);
    this.#page.set(key, at + HEADER_BYTES);
    if (value !== undefined) this.#page.set(value, at + keyEnd);
    this.#at = at + bytes;
    this.#count++;
    this.length++;
  }

  #endPage(): void {
    if (this.#count > 0) {
      this.#pages.push({ bytes: this.#page.subarray(0, this.#at), count: this.#count });
    }
    this.#page = EMPTY_BYTES;
    this.#at = 0;
    this.#count = 0;
  }
}

/** Reads packed entries one after the other. */
export class PackedReader {
  readonly #view: DataView;
  /**
   * The offsets of the current entry, its key and its value. The value is the last part of the
   * entry.
   */
  start = 0;
  keyStart = 0;
  valueStart = 0;
  end = 0;
  hasValue = false;

  constructor({ buffer, byteOffset, length }: Uint8Array) {
    this.#view = new DataView(buffer, byteOffset, length);
  }

  /**
   * Goes to the next entry. Returns `false` if there is none.
   *
   * @throws DleError `DLE_FORMAT`: the entry is truncated
   */
  next(): boolean {
    const view = this.#view;
    const start = this.end;
    if (start === view.byteLength) return false;
    const keyStart = start + HEADER_BYTES;
    if (keyStart > view.byteLength) throw cutOff();
    const valueLength = view.getUint32(start + VALUE_LENGTH, true);
    this.start = start;
    this.keyStart = keyStart;
    this.valueStart = keyStart + view.getUint16(start + KEY_LENGTH, true);
    this.hasValue = valueLength !== NO_VALUE;
    this.end = this.hasValue ? this.valueStart + valueLength : this.valueStart;
    if (this.end > view.byteLength) throw cutOff();
    return true;
  }

  /** `NaN` if the index is above 2^53 - 1. */
  get index(): number {
    return readUint64(this.#view, this.start);
  }
}

function cutOff(): DleError {
  return new DleError('DLE_FORMAT', 'an entry is truncated');
}
