import { concatBytes, DleError } from '@dle/common';
import { assert, failedAssertion } from '@dle/common/internal';
import { nativeBinding } from '../native/native.js';
import { copyOf } from '../shared/bytes.js';
import { corrupt, type Origin } from '../shared/errors.js';
import { type EntryLimits, NODE_LIMITS } from '../shared/limits.js';
import { type Namespace, RECEIVED, RecordKind, RecordView } from './record.js';

/** A record that changes no key, such as a Raft configuration. It shares the bytes of its batch. */
export interface OpaqueEntry {
  readonly index: number;
  readonly namespace: Namespace;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Consecutive entries in their encoded form, which is the same in memory, on the network and on
 * disk. Immutable: `bytes` must never change. Created by `decode`, by an `EntryBatchBuilder`, or by
 * `slice`.
 */
export class EntryBatch {
  readonly bytes: Uint8Array;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly count: number;
  /** Indexes of the entries with an opaque record, in order. */
  readonly opaqueIndexes: readonly number[];
  readonly #origin: Origin;
  /**
   * Start offsets of the entries, and the end of the last one. Slices share this array, so the
   * offsets refer to the bytes of the original batch.
   */
  readonly #starts: Uint32Array;

  /**
   * Takes only bytes that are already verified, or were just encoded. For other bytes, use
   * `decode`.
   */
  constructor(
    bytes: Uint8Array,
    firstIndex: number,
    starts: Uint32Array,
    opaqueIndexes: readonly number[],
    origin: Origin = RECEIVED,
  ) {
    this.bytes = bytes;
    this.firstIndex = firstIndex;
    this.count = starts.length - 1;
    this.lastIndex = firstIndex + this.count - 1;
    this.opaqueIndexes = opaqueIndexes;
    this.#starts = starts;
    this.#origin = origin;
  }

  /** Returns the term of the entry at `index`. `firstIndex <= index <= lastIndex`. */
  termAt(index: number): number {
    const offset = this.offsetAt(index) + 24;
    let term = 0;
    for (let at = offset + 7; at >= offset; at--) term = term * 256 + this.bytes[at]!;
    return term;
  }

  /** Returns the size of the entry at `index` in bytes, with headers and padding. */
  bytesAt(index: number): number {
    const place = index - this.firstIndex;
    if (!(place >= 0 && place < this.count))
      throw failedAssertion('the entry is not in this batch');
    return this.#starts[place + 1]! - this.#starts[place]!;
  }

  /**
   * Returns the offset of the entry at `index` in `bytes`. For `lastIndex + 1`, returns their end.
   */
  offsetAt(index: number): number {
    const place = index - this.firstIndex;
    if (!(place >= 0 && place <= this.count))
      throw failedAssertion('the entry is not in this batch');
    return this.#starts[place]! - this.#starts[0]!;
  }

  /** Returns the encoded entry at `index`, which shares the memory of the batch. */
  entryBytes(index: number): Uint8Array {
    return this.bytes.subarray(this.offsetAt(index), this.offsetAt(index + 1));
  }

  /**
   * Returns the entries from `from` to `to`, both included. They share the memory of this batch.
   */
  slice(from: number, to: number): EntryBatch {
    if (!(from <= to)) throw failedAssertion(`an empty slice: ${from} to ${to}`);
    if (from === this.firstIndex && to === this.lastIndex) return this;
    const start = this.offsetAt(from);
    const bytes = this.bytes.subarray(start, this.offsetAt(to + 1));
    const starts = this.#starts.subarray(from - this.firstIndex, to - this.firstIndex + 2);
    const opaque =
      this.opaqueIndexes.length === 0
        ? this.opaqueIndexes
        : this.opaqueIndexes.filter((index) => index >= from && index <= to);
    const origin = { name: this.#origin.name, offset: this.#origin.offset + start };
    return new EntryBatch(bytes, from, starts, opaque, origin);
  }

  /** Returns the same entries in separate memory. */
  copy(): EntryBatch {
    const starts = this.#starts.map((start) => start - this.#starts[0]!);
    return new EntryBatch(copyOf(this.bytes), this.firstIndex, starts, this.opaqueIndexes);
  }

  /** Joins consecutive batches. Copies their bytes, unless there is only one. */
  static join(batches: readonly EntryBatch[]): EntryBatch {
    const first = batches[0];
    assert(first !== undefined, 'there are no batches to join');
    if (batches.length === 1) return first;
    const starts: number[] = [];
    let length = 0;
    let next = first.firstIndex;
    const opaque: number[] = [];
    for (const batch of batches) {
      if (batch.firstIndex !== next)
        throw failedAssertion(`batch from ${batch.firstIndex}, not ${next}`);
      next = batch.lastIndex + 1;
      for (let place = 0; place < batch.count; place++) {
        starts.push(batch.#starts[place]! - batch.#starts[0]! + length);
      }
      for (const index of batch.opaqueIndexes) opaque.push(index);
      length += batch.bytes.length;
    }
    starts.push(length);
    const bytes = concatBytes(batches.map((batch) => batch.bytes));
    return new EntryBatch(bytes, first.firstIndex, new Uint32Array(starts), opaque);
  }

  /**
   * Calls `visit` for each record in order. `record` is a single object that changes between the
   * calls.
   */
  forEachRecord(visit: (record: RecordView) => void): void {
    const record = new RecordView(this.bytes, this.#origin);
    while (record.end < this.bytes.length) {
      record.moveTo(record.end);
      visit(record);
    }
  }

  /** Whether all records are deletes, which free disk space. Reads every record. */
  get deletesOnly(): boolean {
    let only = true;
    this.forEachRecord(({ kind }) => {
      only &&= kind === RecordKind.delete;
    });
    return only;
  }

  /** Returns the opaque records in order. */
  opaqueEntries(): OpaqueEntry[] {
    const found: OpaqueEntry[] = [];
    for (const index of this.opaqueIndexes) {
      this.slice(index, index).forEachRecord((record) => {
        if (record.kind !== RecordKind.opaque) return;
        found.push({ index, namespace: record.namespace, key: record.key, value: record.value });
      });
    }
    return found;
  }

  /**
   * Verifies encoded entries, for example from the network, and makes them a batch, which shares
   * `bytes`. `origin` is for error messages. Throws `DLE_CORRUPT`, `DLE_FORMAT`. Never allocates
   * memory for a length that is not verified.
   */
  static decode(
    bytes: Uint8Array,
    origin: Origin = RECEIVED,
    limits: EntryLimits = NODE_LIMITS,
  ): EntryBatch {
    if (bytes.length === 0) throw corrupt(origin, 0, 'no entry');
    if (bytes.length > limits.batchBytes) {
      throw new DleError('DLE_INVALID_ARGUMENT', `${bytes.length} bytes of entries at once`);
    }
    const record = new RecordView(bytes, origin);
    // The addon verifies records up to the first invalid one. TypeScript verifies the rest, and
    // reports the error.
    const verified = nativeBinding()?.verify(bytes) ?? 0;
    const starts: number[] = [];
    const opaque: number[] = [];
    let firstIndex = 0;
    let index = 0;
    let term = 0;
    let records = 0;
    while (record.end < bytes.length) {
      record.readNext(verified, limits);
      const begins = records === 0;
      if (record.kind === RecordKind.localState) {
        throw corrupt(origin, record.offset, 'a local state record is among the entries');
      }
      if (begins && starts.length === 0) firstIndex = record.index;
      else if (record.index !== (begins ? index + 1 : index)) {
        throw corrupt(origin, record.offset, `index ${record.index} after ${index}`);
      }
      if (begins ? record.term < term : record.term !== term) {
        throw corrupt(origin, record.offset, `term ${record.term} after ${term}`);
      }
      if (begins) starts.push(record.offset);
      index = record.index;
      term = record.term;
      records++;
      if (records > limits.records) {
        throw corrupt(origin, record.offset, `more than ${limits.records} records in one entry`);
      }
      if (record.kind === RecordKind.opaque && opaque.at(-1) !== index) opaque.push(index);
      if (record.lastOfEntry) records = 0;
    }
    if (records !== 0) throw corrupt(origin, record.offset, 'the last entry is incomplete');
    starts.push(bytes.length);
    return new EntryBatch(bytes, firstIndex, new Uint32Array(starts), opaque, origin);
  }
}
