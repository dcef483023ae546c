import { crc32, DleError } from '@dle/common';
import { assert, crc32Between, EMPTY_BYTES, failedAssertion } from '@dle/common/internal';
import { nativeBinding } from '../native/native.js';
import { allocate, copyRange } from '../shared/bytes.js';
import { type EntryLimits, NODE_LIMITS } from '../shared/limits.js';
import { EntryBatch } from './entry-batch.js';
import type { KeySpan } from './key-span.js';
import {
  FLAG_LAST_OF_ENTRY,
  Namespace,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordBytes,
  sealRecord,
  setFlags,
  writeRecord,
} from './record.js';

const INITIAL_BYTES = 1_024;

/**
 * Encodes entries of one term into a growing buffer, and copies each byte once. An entry consists
 * of one or more records and a call of `endEntry`. A call that throws either changes nothing or
 * drops the whole unfinished entry.
 */
export class EntryBatchBuilder {
  /** Number of finished entries. */
  count = 0;
  readonly #firstIndex: number;
  readonly #term: number;
  readonly #limits: EntryLimits;
  readonly #starts: number[] = [0];
  readonly #opaque: number[] = [];
  #bytes: Uint8Array;
  #view: DataView;
  #length = 0;
  #lastRecord = 0;
  #recordsInEntry = 0;
  /** If the addon is present, `finish` computes all header checksums in one call. */
  readonly #native = nativeBinding();

  /**
   * The first entry gets the index `firstIndex`. `memory` is the initial memory, or its size in
   * bytes. The batch uses this memory if it is large enough.
   */
  constructor(
    firstIndex: number,
    term: number,
    memory: Uint8Array | number = INITIAL_BYTES,
    limits: EntryLimits = NODE_LIMITS,
  ) {
    const buffer = typeof memory === 'number' ? allocate(memory) : memory;
    if (!(Number.isSafeInteger(firstIndex) && firstIndex >= 1))
      throw failedAssertion(`not an index: ${firstIndex}`);
    this.#firstIndex = firstIndex;
    this.#term = term;
    this.#limits = limits;
    this.#bytes = buffer;
    this.#view = new DataView(buffer.buffer, buffer.byteOffset, buffer.byteLength);
  }

  /** The memory that holds the records. Adding a record can move them to a larger buffer. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  /** Size of all records in bytes. */
  get length(): number {
    return this.#length;
  }

  /**
   * Adds a put. `payloadChecksum`, if given, is the CRC-32 of key and value that the client
   * computed; it is verified. Throws `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE`, `DLE_CORRUPT`
   * (wrong checksum).
   */
  put(key: Uint8Array, value: Uint8Array, payloadChecksum?: number): void {
    this.#add(RecordKind.put, Namespace.user, key, value, payloadChecksum);
  }

  /**
   * Adds a put whose key and value are adjacent in `source` from `start` on. The caller has
   * verified `payloadChecksum` there. The copied bytes are verified against it again: a mismatch
   * fails an assertion, here or in `finish`. Throws as `put` does.
   */
  putChecked(
    source: Uint8Array,
    start: number,
    keyLength: number,
    valueLength: number,
    payloadChecksum: number,
  ): void {
    checkLengths(keyLength, valueLength, this.#limits);
    const payload = this.#begin(
      RecordKind.put,
      Namespace.user,
      keyLength,
      valueLength,
      payloadChecksum,
    );
    copyRange(source, start, start + keyLength + valueLength, this.#bytes, payload);
    if (this.#native !== undefined) return;
    const checksum = crc32Between(this.#bytes, payload, payload + keyLength + valueLength);
    assert(checksum === payloadChecksum, 'a put has changed since it was checked');
  }

  /** Adds a delete. `payloadChecksum` is the CRC-32 of the key. Throws as `put` does. */
  delete(key: Uint8Array, payloadChecksum?: number): void {
    this.#add(RecordKind.delete, Namespace.user, key, EMPTY_BYTES, payloadChecksum);
  }

  /** Adds a record that deletes all keys of a range. It must be the only record of its entry. */
  clear({ from, to = EMPTY_BYTES }: KeySpan): void {
    this.#add(RecordKind.clear, Namespace.user, from, to, undefined);
  }

  /** Adds a record that changes no key. */
  opaque(namespace: Namespace, key: Uint8Array, value: Uint8Array): void {
    this.#add(RecordKind.opaque, namespace, key, value, undefined);
    const index = this.#firstIndex + this.count;
    if (this.#opaque.at(-1) !== index) this.#opaque.push(index);
  }

  /** Finishes the entry that consists of the records since the last call. */
  endEntry(): void {
    if (!(this.#recordsInEntry > 0)) throw failedAssertion('an entry has at least one record');
    const at = this.#lastRecord;
    if (this.#native === undefined) sealRecord(this.#bytes, this.#view, at, FLAG_LAST_OF_ENTRY);
    else setFlags(this.#view, at, FLAG_LAST_OF_ENTRY);
    this.count = this.#starts.push(this.#length) - 1;
    this.#recordsInEntry = 0;
  }

  /** Returns the batch. The builder must not be used again. */
  finish(): EntryBatch {
    if (!(this.#recordsInEntry === 0 && this.count > 0))
      throw failedAssertion('finish after endEntry');
    if (this.#native !== undefined) {
      const sealed = this.#native.seal(this.#bytes, this.#length);
      if (sealed !== this.#length) throw failedAssertion('records are not as they were placed');
    }
    return new EntryBatch(
      this.#bytes.subarray(0, this.#length),
      this.#firstIndex,
      new Uint32Array(this.#starts),
      this.#opaque,
    );
  }

  #add(
    kind: RecordKind,
    namespace: Namespace,
    key: Uint8Array,
    value: Uint8Array,
    claimedChecksum: number | undefined,
  ): void {
    checkLengths(key.length, value.length, this.#limits);
    const isSealedHere = this.#native === undefined || claimedChecksum !== undefined;
    const payloadChecksum = isSealedHere ? crc32(value, crc32(key)) : 0;
    if (claimedChecksum !== undefined && claimedChecksum !== payloadChecksum) {
      throw new DleError('DLE_CORRUPT', 'key and value do not match their checksum');
    }
    const payload = this.#begin(kind, namespace, key.length, value.length, payloadChecksum);
    try {
      this.#bytes.set(key, payload);
      this.#bytes.set(value, payload + key.length);
    } catch (cause) {
      this.#dropEntry();
      const message = 'the bytes of a key or a value were transferred to another thread';
      throw new DleError('DLE_INVALID_ARGUMENT', message, { cause });
    }
  }

  /** Removes the records since the last `endEntry`, because a partial entry must not be written. */
  #dropEntry(): void {
    this.#length = this.#starts.at(-1)!;
    this.#recordsInEntry = 0;
  }

  /** Writes the header and the padding of a record. Returns the offset of its payload. */
  #begin(
    kind: RecordKind,
    namespace: Namespace,
    keyLength: number,
    valueLength: number,
    payloadChecksum: number,
  ): number {
    const offset = this.#length;
    const end = offset + recordBytes(keyLength, valueLength);
    const { records, batchBytes } = this.#limits;
    if (this.#recordsInEntry === records) {
      throw new DleError('DLE_INVALID_ARGUMENT', `more than ${records} records in one entry`);
    }
    if (end > batchBytes) {
      throw new DleError('DLE_INVALID_ARGUMENT', `more than ${batchBytes} bytes in one batch`);
    }
    if (end > this.#bytes.length) this.#grow(end);
    if (this.#recordsInEntry > 0 && this.#native === undefined) {
      sealRecord(this.#bytes, this.#view, this.#lastRecord, 0);
    }
    writeRecord(this.#view, offset, {
      kind,
      namespace,
      keyLength,
      valueLength,
      payloadChecksum,
      index: this.#firstIndex + this.count,
      term: this.#term,
    });
    const payload = offset + RECORD_HEADER_BYTES;
    for (let at = payload + keyLength + valueLength; at < end; at++) this.#bytes[at] = 0;
    this.#lastRecord = offset;
    this.#recordsInEntry++;
    this.#length = end;
    return payload;
  }

  #grow(needed: number): void {
    const larger = allocate(Math.max(needed, this.#bytes.length * 2));
    larger.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = larger;
    this.#view = new DataView(larger.buffer);
  }
}

/** Throws `DLE_KEY_TOO_LARGE` or `DLE_VALUE_TOO_LARGE`. */
export function checkLengths(
  keyLength: number,
  valueLength: number,
  { keyBytes, valueBytes }: EntryLimits = NODE_LIMITS,
): void {
  if (keyLength > keyBytes) {
    const message = `a key of ${keyLength} bytes; at most ${keyBytes} are allowed`;
    throw new DleError('DLE_KEY_TOO_LARGE', message);
  }
  if (valueLength > valueBytes) {
    const message = `a value of ${valueLength} bytes; at most ${valueBytes} are allowed`;
    throw new DleError('DLE_VALUE_TOO_LARGE', message);
  }
}
