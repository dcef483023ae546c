import { DleError, isDleError } from '@dle/common';
import { startMicrotask, transientBytesOf } from '@dle/common/internal';
import type { CompactionBacklog } from '../compaction/backlog.js';
import { checkSpace, type DiskSpace, withSpace } from '../files/disk-reserve.js';
import type { EntryBatch } from '../log/entry-batch.js';
import { checkLengths, EntryBatchBuilder } from '../log/entry-batch-builder.js';
import { includesKey, type KeySpan } from '../log/key-span.js';
import type { Log } from '../log/log.js';
import { RecordKind, RecordView, recordBytes } from '../log/record.js';
import { allocate } from '../shared/bytes.js';
import { MAX_BATCH_BYTES, MAX_ENTRY_RECORDS, STORE_LIMITS } from '../shared/limits.js';
import type { BytesLike } from '../shared/types.js';
import { NewestRecords } from './newest-records.js';
import type { BatchOperation } from './types.js';

/** Entries of a standalone store have no term. */
const NO_TERM = 0;

/**
 * The size limit of a group, unless a single write is larger. A turn with more writes appends
 * several groups.
 */
const GATHER_BYTES = 1024 * 1024;

/** The newest accepted change of a key that is not visible to reads yet. */
export interface Unapplied {
  /** Shares the memory of the batch. Undefined for a delete. */
  readonly value: Uint8Array | undefined;
  /** Index of the log entry. */
  readonly index: number;
  /** Resolves when the change is visible to reads, and rejects if the write fails. */
  readonly applied: Promise<void>;
}

export interface BatchTarget {
  /** Prefetches what a later `apply` of the batch needs. It changes nothing. */
  prepare(batch: EntryBatch): void;
  /** Makes a batch visible to reads. It is called in order. */
  apply(batch: EntryBatch): void;
}

/** All writes of one event-loop turn. They share one batch, one append and one promise. */
class WriteGroup {
  readonly outcome: PromiseWithResolvers<void> = Promise.withResolvers();
  readonly builder: EntryBatchBuilder;
  /** Set if the group is a clear, and holds nothing else. */
  readonly cleared: KeySpan | undefined;
  /** Whether the group may use the reserve on a full disk, because it frees space. */
  deletesOnly: boolean;
  /** Whether the promise waits for a flush, and not only for the write into the page cache. */
  durable = false;
  /** Whether its entry has more records than one of a node. Such an entry is alone in its group. */
  hasManyRecords = false;
  /** Set when the group is appended, with the frame that holds its last entry. */
  batch: EntryBatch | undefined;
  sequence = 0;
  #newest: NewestRecords | undefined;

  constructor(builder: EntryBatchBuilder, deletesOnly: boolean, cleared?: KeySpan) {
    this.builder = builder;
    this.deletesOnly = deletesOnly;
    this.cleared = cleared;
  }

  /** Returns the newest record that changes `key`, which shares the memory of the batch. */
  find(key: Uint8Array): RecordView | undefined {
    if (this.cleared !== undefined) {
      return includesKey(this.cleared, key) ? firstRecordOf(this.builder) : undefined;
    }
    this.#newest ??= new NewestRecords(this.builder);
    return this.#newest.find(key);
  }

  /** Returns up to `count` keys of `span` that this group puts. */
  putsIn(span: KeySpan, count: number): Uint8Array[] {
    if (this.deletesOnly) return [];
    this.#newest ??= new NewestRecords(this.builder);
    return this.#newest.putsIn(span, count);
  }
}

interface GroupWriterComponents {
  readonly log: Log;
  readonly diskSpace: DiskSpace;
  readonly backlog: CompactionBacklog;
}

/**
 * Group commit for a standalone store: collects its writes in groups, and resolves the promise of
 * each group when the group is durable.
 */
export class GroupWriter {
  readonly #log: Log;
  readonly #keys: BatchTarget;
  readonly #buffers = new BatchBuffers();
  #gathering: WriteGroup | undefined;
  /** Groups that are appended and not applied yet, in order. */
  #groups: WriteGroup[] = [];
  readonly #backlog: CompactionBacklog;
  readonly #diskSpace: DiskSpace;
  /**
   * Whether the last append has met a full disk. Then deletes get their own groups, because puts
   * would make them fail.
   */
  #isFull = false;
  /** The frame of the newest write that has resolved. It may not be flushed yet. */
  #resolvedTo = 0;
  /** Whether a write or a flush has told the program that the log has failed. */
  #hasReportedFailure = false;
  #hasSeveralUsers = false;

  constructor({ log, diskSpace, backlog }: GroupWriterComponents, keys: BatchTarget) {
    this.#log = log;
    this.#diskSpace = diskSpace;
    this.#backlog = backlog;
    this.#keys = keys;
    log.onSubmitted(() => {
      this.#settle();
      // The flush starts after the listeners, so the microtask runs while the disk is working.
      if (this.#groups.length > 0) startMicrotask(() => this.#prepare());
    });
    log.onFlushed(() => this.#settle());
    log.onFailed((error) => this.#fail(error));
  }

  /**
   * Adds an entry with one change. All writes of the turn share the returned promise. `isDependent`
   * says that the write was computed from earlier accepted writes, so it must fail if they fail.
   * Throws `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE`, `DLE_STORAGE_POISONED`, `DLE_CLOSED`.
   */
  writeOne(
    key: Uint8Array,
    value: Uint8Array | undefined,
    durable: boolean,
    isDependent = false,
  ): Promise<void> {
    checkLengths(key.length, value?.length ?? 0, STORE_LIMITS);
    const bytes = recordBytes(key.length, value?.length ?? 0);
    const { builder } = this.#group(bytes, value === undefined, isDependent);
    if (value === undefined) builder.delete(key);
    else builder.put(key, value);
    return this.#endEntry(durable);
  }

  /**
   * Adds an entry that deletes `keys`, as `writeMany` does. Without keys, a durable call waits for
   * the flush of earlier deletes, on which its caller relies.
   */
  deleteMany(keys: readonly Uint8Array[], durable: boolean): Promise<void> {
    const operations = keys.map((key) => ({ type: 'del' as const, key }));
    const written = this.writeMany(operations, durable);
    return written ?? (durable ? this.whenFlushed() : Promise.resolve());
  }

  /**
   * Adds an entry with several changes, which are atomic. Adds nothing and returns undefined if
   * there are no operations, or if `areMet` returns false. `areMet` is called after all checks.
   * Throws as `writeOne` does, and `DLE_INVALID_ARGUMENT` if the entry is too large.
   */
  writeMany(
    operations: readonly BatchOperation[],
    durable: boolean,
    areMet?: () => boolean,
  ): Promise<void> | undefined {
    const { length } = operations;
    if (length > STORE_LIMITS.records) throw tooLarge(`${length} operations`);
    // The encoded strings of so many operations would take several times the memory of the batch.
    const isMany = length > MAX_ENTRY_RECORDS;
    // Each property of an operation is read once, because it may be a getter.
    const keys: BytesLike[] = new Array(length);
    const values: (BytesLike | undefined)[] = new Array(length);
    let bytes = 0;
    let isDelete = true;
    for (let at = 0; at < length; at++) {
      const operation = operations[at]!;
      const type = operation?.type;
      if (type !== 'put' && type !== 'del') throw withoutType(at, type);
      for (const field in operation) {
        if (field !== 'type' && field !== 'key' && field !== 'value') throw unknownField(at, field);
      }
      const givenKey = operation.key;
      const givenValue = type === 'put' ? operation.value : undefined;
      const key = transientBytesOf(givenKey, 'key');
      const value = type === 'put' ? transientBytesOf(givenValue!, 'value') : undefined;
      const valueLength = value === undefined ? 0 : value.length;
      checkLengths(key.length, valueLength, STORE_LIMITS);
      bytes += recordBytes(key.length, valueLength);
      if (bytes > STORE_LIMITS.batchBytes) throw tooLarge(`at least ${bytes} bytes`);
      isDelete &&= value === undefined;
      keys[at] = isMany ? givenKey : key;
      values[at] = isMany ? givenValue : value;
    }
    if (areMet?.() === false || length === 0) return undefined;
    const group = this.#group(bytes, isDelete, areMet !== undefined);
    addAll(group.builder, keys, values);
    if (isMany) group.hasManyRecords = true;
    return this.#endEntry(durable);
  }

  /**
   * Appends an entry that deletes the keys of a range. Throws as `writeOne` does, and
   * `DLE_DISK_FULL`; then nothing is written.
   */
  clear(span: KeySpan, durable: boolean): Promise<void> {
    const bytes = recordBytes(span.from.length, span.to?.length ?? 0);
    this.checkWritable();
    checkSpace(this.#diskSpace, bytes, true);
    if (!this.#log.canClear) {
      throw new DleError('DLE_DISK_FULL', 'the disk had no space for the flush mark');
    }
    // The clear begins a segment, so it is a group of its own.
    this.append();
    const memory = this.#buffers.take(bytes);
    const builder = new EntryBatchBuilder(this.#log.lastIndex + 1, NO_TERM, memory, STORE_LIMITS);
    builder.clear(span);
    this.#gathering = new WriteGroup(builder, true, span);
    const outcome = this.#endEntry(durable);
    const refusal = this.append();
    if (refusal === undefined) return outcome;
    // The caller gets the error as an exception, so nothing else handles the rejection.
    outcome.catch(() => undefined);
    throw refusal;
  }

  /** Throws as `Log.checkWritable` does. */
  checkWritable(): void {
    if (this.#log.failure !== undefined) this.#hasReportedFailure = true;
    this.#log.checkWritable();
  }

  /** Resolves when all appended writes are on the disk. Rejects with `DLE_STORAGE_POISONED`. */
  async whenFlushed(): Promise<void> {
    try {
      await this.#log.whenFlushed(this.#log.accepted);
    } catch (thrown) {
      this.#hasReportedFailure = true;
      throw thrown;
    }
  }

  /**
   * Throws the failure of the log if writes have resolved that will never be flushed, unless the
   * program knows of it: closing and opening again is how a program recovers from that error.
   */
  checkNothingLost(): void {
    const { failure, flushed } = this.#log;
    if (failure === undefined || (this.#hasReportedFailure && !this.#hasSeveralUsers)) return;
    if (flushed < this.#resolvedTo) throw failure;
  }

  /**
   * Notes that the store is shared, so the user who closes it may not know of a reported failure.
   */
  noteSeveralUsers(): void {
    this.#hasSeveralUsers = true;
  }

  /** Number of clears that are not visible to reads yet. */
  get unappliedClears(): number {
    return this.#groups.reduce((sum, { cleared }) => sum + (cleared === undefined ? 0 : 1), 0);
  }

  /**
   * Returns the keys of `span` with a put that is not visible to reads yet, unordered and perhaps
   * twice. It takes at most `count` keys of each group.
   */
  unappliedPuts(span: KeySpan, count: number): Uint8Array[] {
    const groups =
      this.#gathering === undefined ? this.#groups : [...this.#groups, this.#gathering];
    return groups.flatMap((group) => group.putsIn(span, count));
  }

  /** Returns the newest change of `key` that is not visible to reads yet, if any. */
  unapplied(key: Uint8Array): Unapplied | undefined {
    for (let at = this.#groups.length; at >= 0; at--) {
      const group = this.#groups[at] ?? this.#gathering;
      const record = group?.find(key);
      if (record === undefined) continue;
      const value = record.kind === RecordKind.put ? record.value : undefined;
      return { value, index: record.index, applied: group!.outcome.promise };
    }
    return undefined;
  }

  /** Appends the current group to the log. Returns the error if that fails. */
  append(): DleError | undefined {
    const group = this.#gathering;
    if (group === undefined) return undefined;
    this.#gathering = undefined;
    // The group is empty if its only write has thrown.
    if (group.builder.count === 0) return undefined;
    try {
      group.batch = group.builder.finish();
      group.sequence = this.#place(group, group.batch);
      // `append` may have written earlier frames, and that may have failed.
      if (this.#log.failure !== undefined) throw this.#log.failure;
      this.#groups.push(group);
      return undefined;
    } catch (thrown) {
      if (this.#log.failure !== undefined) this.#hasReportedFailure = true;
      const refusal = DleError.from(thrown);
      group.outcome.reject(refusal);
      return refusal;
    }
  }

  #place({ durable, deletesOnly, cleared, hasManyRecords }: WriteGroup, batch: EntryBatch): number {
    try {
      const isClearing = cleared !== undefined;
      const isLarge = hasManyRecords || batch.bytes.length > MAX_BATCH_BYTES;
      const append = () => this.#log.append(batch, { durable, isClearing, isLarge });
      const sequence = withSpace(this.#diskSpace, deletesOnly, append);
      if (!deletesOnly) this.#isFull = false;
      return sequence;
    } catch (thrown) {
      if (isDleError(thrown, 'DLE_DISK_FULL')) this.#isFull = true;
      throw thrown;
    }
  }

  /** Returns a group with space for `bytes` more bytes. */
  #group(bytes: number, isDelete: boolean, isDependent: boolean): WriteGroup {
    this.checkWritable();
    const present = this.#gathering;
    checkSpace(this.#diskSpace, bytes + (present?.builder.length ?? 0), isDelete);
    if (present !== undefined) {
      const fits = present.builder.length + bytes <= GATHER_BYTES;
      if (fits && (!this.#isFull || present.deletesOnly === isDelete)) {
        if (!isDelete) present.deletesOnly = false;
        return present;
      }
      const refusal = this.append();
      if (isDependent && refusal !== undefined) throw refusal;
    }
    const buffer = this.#buffers.take(bytes);
    const builder = new EntryBatchBuilder(this.#log.lastIndex + 1, NO_TERM, buffer, STORE_LIMITS);
    this.#gathering = new WriteGroup(builder, isDelete);
    this.#log.schedule();
    return this.#gathering;
  }

  #endEntry(durable: boolean): Promise<void> {
    const group = this.#gathering!;
    group.builder.endEntry();
    if (durable) group.durable = true;
    return group.outcome.promise;
  }

  /** Prepares the oldest waiting group for `apply` while the flush runs. */
  #prepare(): void {
    const batch = this.#groups[0]?.batch;
    if (batch !== undefined) this.#keys.prepare(batch);
  }

  /** Applies the groups that are durable by now, in order, and resolves their promises. */
  #settle(): void {
    const { submitted, flushed } = this.#log;
    let done = 0;
    let failure: unknown;
    try {
      for (const group of this.#groups) {
        if (group.sequence > (group.durable ? flushed : submitted)) break;
        this.#keys.apply(group.batch!);
        // The batch is written and applied, so its memory can be reused.
        this.#buffers.give(group.batch!.bytes);
        this.#resolvedTo = group.sequence;
        done++;
      }
    } catch (thrown) {
      failure = thrown;
    }
    const { cleared } = this.#backlog;
    for (const { outcome } of this.#groups.splice(0, done)) {
      if (cleared === undefined) outcome.resolve();
      else void cleared.then(outcome.resolve);
    }
    // An older record could not be read, so the newest record of a key is unknown. Stop all
    // writing.
    if (failure !== undefined) this.#log.fail(failure);
  }

  #fail(error: DleError): void {
    if (this.#groups.length > 0) this.#hasReportedFailure = true;
    for (const group of this.#groups.splice(0)) group.outcome.reject(error);
    // The failed log refuses the group that is still being collected, which so fails with no
    // effect.
    this.append();
  }
}

/** Adds a put for each key, or a delete if it has no value. */
function addAll(
  builder: EntryBatchBuilder,
  keys: readonly BytesLike[],
  values: readonly (BytesLike | undefined)[],
): void {
  for (let at = 0; at < keys.length; at++) {
    const value = values[at];
    if (value === undefined) builder.delete(encoded(keys[at]!));
    else builder.put(encoded(keys[at]!), encoded(value));
  }
}

function encoded(checked: BytesLike): Uint8Array {
  return typeof checked === 'string' ? transientBytesOf(checked, 'text') : checked;
}

function firstRecordOf({ bytes }: EntryBatchBuilder): RecordView {
  const record = new RecordView(bytes);
  record.moveTo(0);
  return record;
}

/**
 * Returns the error for a batch that is too large. It is thrown before all operations are read,
 * because there may be millions.
 */
function tooLarge(what: string): DleError {
  const { records, batchBytes } = STORE_LIMITS;
  const limits = `at most ${records} operations and ${batchBytes} bytes are allowed`;
  return new DleError('DLE_INVALID_ARGUMENT', `a batch of ${what}; ${limits}`);
}

function withoutType(at: number, type: unknown): DleError {
  const what = type === undefined ? 'has no type' : `has the type ${JSON.stringify(type)}`;
  const message = `operation ${at} ${what}; expected 'put' or 'del'`;
  return new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Returns the error for an unknown field, which would otherwise be ignored silently. */
function unknownField(at: number, field: string): DleError {
  const advice =
    field === 'durability' || field === 'if'
      ? `${field} is an option of the whole batch: batch(operations, { ${field}: … })`
      : 'the fields are type, key, value and space';
  const message = `operation ${at} has the unknown field ${JSON.stringify(field)}; ${advice}`;
  return new DleError('DLE_INVALID_ARGUMENT', message);
}

const SMALLEST_BYTES = 16 * 1024;

/** Larger buffers are not reused. */
const LARGEST_BYTES = 1024 * 1024;

const MAX_KEPT = 8;

/**
 * Reuses memory for batches. New memory for each batch would come from the system, and would count
 * towards the next garbage collection.
 */
class BatchBuffers {
  readonly #free: Uint8Array[] = [];

  /** Returns at least `bytes` bytes, which are not set to zero. */
  take(bytes: number): Uint8Array {
    const place = this.#free.findIndex((buffer) => buffer.length >= bytes);
    if (place >= 0) return this.#free.splice(place, 1)[0]!;
    if (bytes > LARGEST_BYTES) return allocate(bytes);
    return allocate(Math.max(SMALLEST_BYTES, 2 ** Math.ceil(Math.log2(bytes))));
  }

  /** Takes back the memory of `bytes` for reuse. The caller must not use it afterwards. */
  give(bytes: Uint8Array): void {
    const { byteLength } = bytes.buffer;
    if (byteLength > LARGEST_BYTES || this.#free.length >= MAX_KEPT) return;
    this.#free.push(new Uint8Array(bytes.buffer));
  }
}
