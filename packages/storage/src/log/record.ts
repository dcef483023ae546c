import { equalBytes } from '@dle/common';
import { crc32Between, readUint64, writeUint64 } from '@dle/common/internal';
import { corrupt, type Origin, unknownFormat } from '../shared/errors.js';
import { type EntryLimits, MAX_STORE_KEY_BYTES, MAX_STORE_VALUE_BYTES } from '../shared/limits.js';
import { headerChecksum, isIntact } from './header.js';

/** The kinds of records. FORMAT.md describes them in "Record". */
export const RecordKind = { put: 1, delete: 2, opaque: 3, localState: 4, clear: 5 } as const;
export type RecordKind = (typeof RecordKind)[keyof typeof RecordKind];

/** The owner of the key in an opaque record. Other records have 0. */
export const Namespace = { user: 0, consensus: 1, system: 2 } as const;
export type Namespace = (typeof Namespace)[keyof typeof Namespace];

/*
 *  0        1         2              3      4       5           6            8
 *  ├─ magic ┼ version ┼ headerLength ┼ kind ┼ flags ┼ namespace ┼ keyLength  ┤
 *  8              12                16
 *  ├─ valueLength ┼ payloadChecksum ┤
 *  16 index   24 term   32 headerChecksum   36
 *  36 ├─ key ─┼─ value ─┼─ zeros to a multiple of 8 ─┤
 */
export const RECORD_HEADER_BYTES = 36;
export const RECORD_MAGIC = 0xd1;
const VERSION = 2;
const FIRST_BYTES = RECORD_MAGIC | (VERSION << 8) | (RECORD_HEADER_BYTES << 16);
const CHECKSUM_OFFSET = 32;
export const FLAG_LAST_OF_ENTRY = 1;

/** Up to this length, a loop compares a key faster than a subarray and a native call. */
const SHORT_KEY_BYTES = 96;

/** Whether the record at `offset` is the last of its entry. Its header must be verified. */
export function endsEntry(bytes: Uint8Array, offset: number): boolean {
  return bytes[offset + 4] === FLAG_LAST_OF_ENTRY;
}

/** The origin of bytes that are not from a file. */
export const RECEIVED: Origin = { name: 'entries', offset: 0 };

/** Returns the size of a record with header and padding. */
export function recordBytes(keyLength: number, valueLength: number): number {
  return (RECORD_HEADER_BYTES + keyLength + valueLength + 7) & ~7;
}

export interface RecordFields {
  readonly kind: RecordKind;
  readonly namespace: Namespace;
  readonly keyLength: number;
  readonly valueLength: number;
  readonly payloadChecksum: number;
  readonly index: number;
  readonly term: number;
}

/** Writes the record header at `offset` without flags and checksum, which `sealRecord` adds. */
export function writeRecord(view: DataView, offset: number, fields: RecordFields): void {
  view.setInt32(offset, FIRST_BYTES | (fields.kind << 24), true);
  view.setInt32(offset + 4, (fields.namespace << 8) | (fields.keyLength << 16), true);
  view.setUint32(offset + 8, fields.valueLength, true);
  view.setUint32(offset + 12, fields.payloadChecksum, true);
  writeUint64(view, offset + 16, fields.index);
  writeUint64(view, offset + 24, fields.term);
}

/** Sets the flags of the header at `offset`. The checksum must be computed afterwards. */
export function setFlags(view: DataView, offset: number, flags: number): void {
  view.setUint8(offset + 4, flags);
}

/** Sets the flags and the checksum of the header at `offset`. */
export function sealRecord(bytes: Uint8Array, view: DataView, offset: number, flags: number): void {
  setFlags(view, offset, flags);
  const checksum = headerChecksum(bytes, offset, RECORD_HEADER_BYTES);
  view.setUint32(offset + CHECKSUM_OFFSET, checksum, true);
}

/** Returns a copy of `record` with another value. */
export function withValue(record: RecordView, value: Uint8Array): Uint8Array {
  const { kind, namespace, keyLength, index, term } = record;
  const valueLength = value.length;
  const bytes = new Uint8Array(recordBytes(keyLength, valueLength));
  const valueStart = RECORD_HEADER_BYTES + keyLength;
  bytes.set(record.key, RECORD_HEADER_BYTES);
  bytes.set(value, valueStart);
  const payloadChecksum = crc32Between(bytes, RECORD_HEADER_BYTES, valueStart + valueLength);
  const view = new DataView(bytes.buffer);
  writeRecord(view, 0, { kind, namespace, keyLength, valueLength, payloadChecksum, index, term });
  sealRecord(bytes, view, 0, record.lastOfEntry ? FLAG_LAST_OF_ENTRY : 0);
  return bytes;
}

/**
 * Reads one record after the other from the same bytes. Each `read` changes the fields. `key` and
 * `value` share the memory of `bytes`.
 */
export class RecordView {
  readonly bytes: Uint8Array;
  readonly #view: DataView;
  /** Source of the bytes, for error messages. */
  origin: Origin;
  offset = 0;
  /** Offset of the next record. */
  end = 0;
  kind: RecordKind = RecordKind.put;
  namespace: Namespace = Namespace.user;
  lastOfEntry = false;
  keyLength = 0;
  valueLength = 0;
  payloadChecksum = 0;
  index = 0;
  term = 0;

  constructor(bytes: Uint8Array, origin: Origin = RECEIVED) {
    this.bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.origin = origin;
  }

  get keyStart(): number {
    return this.offset + RECORD_HEADER_BYTES;
  }

  get key(): Uint8Array {
    const start = this.keyStart;
    return this.bytes.subarray(start, start + this.keyLength);
  }

  /** Whether the record has this key. False if `bytes` end within its key. */
  hasKey(key: Uint8Array): boolean {
    const { bytes, keyStart, keyLength } = this;
    if (keyLength !== key.length || keyStart + keyLength > bytes.length) return false;
    if (keyLength > SHORT_KEY_BYTES) return equalBytes(this.key, key);
    for (let at = 0; at < keyLength; at++) if (bytes[keyStart + at] !== key[at]) return false;
    return true;
  }

  get value(): Uint8Array {
    const start = this.keyStart + this.keyLength;
    return this.bytes.subarray(start, start + this.valueLength);
  }

  /**
   * Reads the record at `offset` and verifies its header and payload. Throws `DLE_CORRUPT`,
   * `DLE_FORMAT`.
   */
  read(offset: number): void {
    this.readHeader(offset);
    this.verifyPayload();
  }

  /**
   * Reads the record behind this one, which must keep to `limits`. The first `verifiedBytes` are
   * known to be intact. Throws as `read` does.
   */
  readNext(verifiedBytes: number, { keyBytes, valueBytes }: EntryLimits): void {
    const isVerified = this.end < verifiedBytes;
    if (isVerified) this.moveTo(this.end);
    else this.readHeader(this.end);
    this.#checkLengths(keyBytes, valueBytes);
    if (!isVerified) this.verifyPayload();
  }

  #checkLengths(keyBytes: number, valueBytes: number): void {
    if (this.keyLength <= keyBytes && this.valueLength <= valueBytes) return;
    throw this.#unknown(`a key of ${this.keyLength} and a value of ${this.valueLength} bytes`);
  }

  /** Verifies the payload of the header that was just read. */
  verifyPayload(): void {
    const { keyStart } = this;
    if (this.end > this.bytes.length) throw this.#corrupt('the record is truncated');
    const payloadEnd = keyStart + this.keyLength + this.valueLength;
    const checksum = crc32Between(this.bytes, keyStart, payloadEnd);
    if (checksum !== this.payloadChecksum) throw this.#corrupt('wrong payload checksum');
    for (let padding = payloadEnd; padding < this.end; padding++) {
      if (this.bytes[padding] !== 0) throw this.#corrupt('padding is not zero');
    }
  }

  /** Reads and verifies only the header. The payload may be outside of `bytes`. */
  readHeader(offset: number): void {
    this.offset = offset;
    const view = this.#view;
    if (offset + RECORD_HEADER_BYTES > view.byteLength)
      throw this.#corrupt('unexpected end of file');
    if (view.getUint8(offset) !== RECORD_MAGIC) throw this.#corrupt('no record begins here');
    if (!isIntact(this.bytes, view, offset, view.getUint8(offset + 2))) {
      throw this.#corrupt('wrong header checksum');
    }
    this.#readFields(offset);
    this.#checkFields();
  }

  /**
   * Moves to the record at `offset` without verification. The bytes must be verified already, or
   * encoded by this process.
   */
  moveTo(offset: number): void {
    this.offset = offset;
    this.#readFields(offset);
  }

  #readFields(start: number): void {
    const view = this.#view;
    this.kind = view.getUint8(start + 3) as RecordKind;
    this.lastOfEntry = view.getUint8(start + 4) === FLAG_LAST_OF_ENTRY;
    this.namespace = view.getUint8(start + 5) as Namespace;
    this.keyLength = view.getUint16(start + 6, true);
    this.valueLength = view.getUint32(start + 8, true);
    this.payloadChecksum = view.getUint32(start + 12, true);
    this.index = readUint64(view, start + 16);
    this.term = readUint64(view, start + 24);
    this.end = start + recordBytes(this.keyLength, this.valueLength);
  }

  /** Checks the values of a header with a valid checksum. */
  #checkFields(): void {
    const view = this.#view;
    const start = this.offset;
    const version = view.getUint8(start + 1);
    if (version !== VERSION || view.getUint8(start + 2) !== RECORD_HEADER_BYTES) {
      throw this.#unknown(`record version ${version}`);
    }
    const flags = view.getUint8(start + 4);
    if (flags > FLAG_LAST_OF_ENTRY) throw this.#unknown(`record flags ${flags}`);
    this.#checkKind();
    this.#checkLengths(MAX_STORE_KEY_BYTES, MAX_STORE_VALUE_BYTES);
    if (Number.isNaN(this.index) || Number.isNaN(this.term)) {
      throw this.#corrupt('index or term is not a safe integer');
    }
  }

  #checkKind(): void {
    const { kind, namespace } = this;
    if (kind < RecordKind.put || kind > RecordKind.clear) {
      throw this.#unknown(`record kind ${kind}`);
    }
    const opaque = kind === RecordKind.opaque;
    if (opaque ? namespace > Namespace.system : namespace !== Namespace.user) {
      throw this.#unknown(`namespace ${namespace} in a record of kind ${kind}`);
    }
    if (kind === RecordKind.delete && this.valueLength !== 0) {
      throw this.#unknown('a tombstone with a value');
    }
    if (kind === RecordKind.clear && (this.valueLength > MAX_STORE_KEY_BYTES || this.term > 0)) {
      throw this.#unknown('a clear with a long value or a term');
    }
    const local = kind === RecordKind.localState;
    if (local ? this.index !== 0 || this.term !== 0 || !this.lastOfEntry : this.index === 0) {
      throw this.#unknown(`index ${this.index} in a record of kind ${kind}`);
    }
  }

  #corrupt(what: string): Error {
    return corrupt(this.origin, this.offset, what);
  }

  #unknown(what: string): Error {
    return unknownFormat(this.origin, this.offset, what);
  }
}

/** Whether a record is a put or a delete. */
export function changesKey({ kind }: RecordView): boolean {
  return kind === RecordKind.put || kind === RecordKind.delete;
}

/** Whether a record is a put, a delete or a clear. */
export function changesKeys(record: RecordView): boolean {
  return changesKey(record) || record.kind === RecordKind.clear;
}
