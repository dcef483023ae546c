import { type Clock, DleError, isDleError } from '@dle/common';
import { assert, failedAssertion } from '@dle/common/internal';
import { closeAll } from '../shared/close-all.js';
import { DEFAULT_IDLE_FLUSH_MS, DEFAULT_SEGMENT_BYTES } from '../shared/limits.js';
import type { VfsLock } from '../vfs/vfs.js';
import type { EntryBatch } from './entry-batch.js';
import { IdleFrames } from './idle-frames.js';
import { encodeLocalState, type LocalState } from './local-state.js';
import type { LogEntries } from './log-entries.js';
import {
  type AppendOptions,
  checkOptions,
  type LogComponents,
  type LogObservers,
  type LogOptions,
} from './log-options.js';
import { LogWriter, type SealedSegment } from './log-writer.js';
import { ownFrame } from './pending-writes.js';
import { type RecoveredLog, recoverLog, replayFrame } from './recover-log.js';
import type { Recovered } from './recovery.js';
import { Segment } from './segment.js';
import { SegmentFiles } from './segment-files.js';
import type { ChainEnd, ScannedFrame } from './segment-scan.js';
import { type SegmentAccounts, SpaceBehind } from './segment-space.js';

/** The size of a segment that many short runs of a node are likely to write. */
const SHORT_RUNS_BYTES = 128 * 1024;

/** The last frame of a log, and the position after it. */
export interface LogEnd extends ChainEnd {
  readonly segment: number;
  readonly offset: number;
}

interface LogParts extends RecoveredLog {
  readonly files: SegmentFiles;
  readonly lock: VfsLock;
  readonly lockedAt: number;
}

/**
 * The log of one directory: a single ordered stream of frames. A frame holds entries or local
 * state. The log knows nothing about keys or votes.
 *
 * The log accepts writes synchronously and in order, and allocates their disk space at once. Each
 * call returns the sequence number of the frame that will hold its data. The data is durable when
 * `flushed` reaches that number.
 */
export class Log {
  readonly entries: LogEntries;
  /** The random id of the store: 32 hexadecimal digits. */
  readonly storeId: string;
  /**
   * Called when a copy-on-write file system has no space for data that the log has accepted. Frees
   * the disk reserve, and returns whether there was any.
   */
  freeSpace: () => boolean = () => false;
  readonly #localState: LocalState;
  readonly #files: SegmentFiles;
  readonly #lock: VfsLock;
  readonly #writer: LogWriter;
  readonly #idle: IdleFrames;
  readonly #keepsEntries: boolean;
  readonly #clock: Clock;
  /** When the directory was locked. Undefined once `takeTimeSinceLock` was called. */
  #lockedAt: number | undefined;
  readonly #withoutCheckpoint: SealedSegment[];
  /** Stops adding to `#withoutCheckpoint`, once `onSealed` has a listener. */
  readonly #stopCollecting: () => void;
  #followedEnd: LogEnd;
  #closed: Promise<void> | undefined;

  /**
   * Locks and recovers the log in `directory`, or creates it. Throws `DLE_LOCKED`, `DLE_CORRUPT`
   * and `DLE_FORMAT` (naming file and offset), `DLE_DISK_FULL` (only for a new log), `DLE_IO`.
   */
  static async open(
    components: LogComponents,
    options: LogOptions,
    observers: LogObservers = {},
  ): Promise<Log> {
    checkOptions(options);
    const { vfs, random } = components;
    const { directory, readOnly = false } = options;
    if (!readOnly) await vfs.makeDirectory(directory);
    const lock = await vfs.lock(directory);
    const lockedAt = components.clock.now();
    const files = new SegmentFiles(vfs, directory);
    try {
      const state = await recoverLog({ vfs, random, files }, options, observers);
      const log = new Log(components, options, observers, { ...state, files, lock, lockedAt });
      if (readOnly) log.#writer.refuse(readOnlyError(directory));
      else await log.#begin(state.recovered);
      return log;
    } catch (thrown) {
      // Report the original error, not an error of the cleanup.
      await closeAll(
        () => files.close(),
        () => lock.release(),
      ).catch(() => undefined);
      throw thrown;
    }
  }

  private constructor(
    components: LogComponents,
    options: LogOptions,
    observers: LogObservers,
    { recovered, storeId, entries, localState, mark, ...parts }: LogParts,
  ) {
    const { vfs, clock } = components;
    const { directory, segmentSize = DEFAULT_SEGMENT_BYTES } = options;
    const { nextSegmentBytes = () => segmentSize, idleFlushMs = DEFAULT_IDLE_FLUSH_MS } = options;
    // Each start reads the last segment. So one that is slow to read ends with its allocated space,
    // and the next one is small.
    const isSlow = entries.isOfManyRuns(recovered.lastSegment);
    const followsSlow = (): boolean => isSlow && this.lastSegment === recovered.lastSegment;
    this.entries = entries;
    this.storeId = storeId;
    this.#clock = clock;
    this.#lockedAt = parts.lockedAt;
    this.#localState = localState;
    this.#files = parts.files;
    this.#lock = parts.lock;
    this.#withoutCheckpoint = [...recovered.withoutCheckpoint];
    this.#keepsEntries = observers.readsEntries ?? true;
    this.#writer = new LogWriter(
      components,
      {
        ...recovered,
        storeId,
        directory,
        nextSegmentBytes: () =>
          followsSlow() ? Math.min(SHORT_RUNS_BYTES, nextSegmentBytes()) : nextSegmentBytes(),
        mark,
        checkInPlace: () => parts.lock.checkInPlace(),
        hasMilestone: options.hasMilestone === true,
        hasReaders: options.hasReaders === true,
      },
      {
        localState,
        entries,
        gather: observers.gather,
        freeSpace: () => this.freeSpace(),
      },
    );
    const { resume, sequence, checksum, lastSegment, tail } = recovered;
    this.#followedEnd = { sequence, checksum, segment: lastSegment, offset: tail };
    if (resume !== undefined) {
      const capacity = isSlow ? 0 : nextSegmentBytes();
      const segment = Segment.reopen(vfs, directory, resume.segment, capacity);
      this.#writer.resume(segment, resume.tail);
    }
    this.#writer.onSubmitted.add(() => entries.written());
    this.#stopCollecting = this.#writer.onSealed.add((segment) =>
      this.#withoutCheckpoint.push(segment),
    );
    this.#idle = new IdleFrames(
      { clock, writer: this.#writer, entries },
      { idleFlushMs, closedWith: recovered.isClean ? sequence : 0 },
    );
  }

  /** The lowest index whose entry can be read; `lastIndex + 1` if there is none. */
  get firstIndex(): number {
    return this.entries.firstIndex;
  }

  /** The index of the newest accepted entry; 0 if the log is empty. */
  get lastIndex(): number {
    return this.entries.lastIndex;
  }

  /**
   * Returns the term of the entry at `index`, and 0 for index 0. Requires `firstIndex - 1 <=
   * index`.
   */
  termAt(index: number): number {
    return this.entries.termAt(index);
  }

  /** Returns the size of the entry at `index` in bytes, with headers. */
  bytesAt(index: number): number {
    return this.entries.bytesAt(index);
  }

  /** Returns the size of all entries from `index` on in bytes, with headers. */
  bytesFrom(index: number): number {
    return this.entries.bytesFrom(index);
  }

  /**
   * The commit index that was last set. After recovery, the highest one in any frame. `commit <=
   * lastIndex`.
   */
  get commit(): number {
    return this.entries.commit;
  }

  /** Returns a copy of the value last set for `key`. */
  localState(key: string): Uint8Array | undefined {
    return this.#localState.get(key);
  }

  /** Returns copies of all values of the local state. */
  localStates(): Map<string, Uint8Array> {
    return this.#localState.all();
  }

  /** Sequence number of the first frame of the newest segment; 0 if none has begun since `open`. */
  get rolledAt(): number {
    return this.#writer.rolledAt;
  }

  /** Sequence number of the last accepted frame. `flushed <= submitted <= accepted`. */
  get accepted(): number {
    return this.#writer.accepted;
  }

  /** Sequence number of the last frame that was written to the page cache. */
  get submitted(): number {
    return this.#writer.submitted;
  }

  /** Sequence number of the last frame that is on the disk. All frames before it are, too. */
  get flushed(): number {
    return this.#writer.flushed;
  }

  /** Why the log accepts no writes: `DLE_STORAGE_POISONED` or `DLE_READ_ONLY`. */
  get failure(): DleError | undefined {
    return this.#writer.failure;
  }

  /** Whether the log was opened with `readOnly`. */
  get isReadOnly(): boolean {
    return this.failure?.code === 'DLE_READ_ONLY';
  }

  /** Read-only log: its end after recovery, or after the last call of `follow`. */
  get followedEnd(): LogEnd {
    return this.#followedEnd;
  }

  /** Read-only log: adds the next frame, which another process has written. Throws `DLE_CORRUPT`. */
  follow(frame: ScannedFrame): void {
    replayFrame(frame, this.entries, this.#localState);
    const { sequence, checksum, segment, length } = frame.header;
    this.#followedEnd = { sequence, checksum, segment, offset: frame.origin.offset + length };
    this.#writer.follow(segment, sequence);
  }

  /** For a read-only log: call it before `follow` gets the first frame of `segment`. */
  followInto(segment: number): void {
    this.#withoutCheckpoint.push({ id: this.lastSegment, lastSequence: this.accepted });
    this.#writer.space.noteSegment(segment);
  }

  /** For a read-only log: `segment` has got a hint file, or compaction has replaced it. @internal */
  followPast(segment: number): void {
    const place = this.#withoutCheckpoint.findIndex(({ id }) => id === segment);
    if (place >= 0) this.#withoutCheckpoint.splice(place, 1);
  }

  get counters(): { segments: number; bytes: number; flushes: number; frames: number } {
    const { space, rounds, accepted } = this.#writer;
    return { segments: space.segments, bytes: space.bytes, flushes: rounds, frames: accepted };
  }

  /**
   * Appends entries. The log keeps the batch, so its bytes must never change again. Returns the
   * sequence number of the frame that will hold the last entry. Throws `DLE_DISK_FULL` (retryable),
   * `DLE_STORAGE_POISONED`, `DLE_CLOSED`; then the log has accepted nothing.
   */
  append(batch: EntryBatch, options: AppendOptions = {}): number {
    this.checkWritable();
    const { entries } = this;
    const first = batch.firstIndex;
    const { lastIndex } = entries;
    const truncates = first <= lastIndex;
    if (!(!truncates || options.replaces === true))
      throw failedAssertion(`entry ${first} after ${lastIndex}`);
    if (!(first > entries.commit && first <= lastIndex + 1))
      throw failedAssertion(`cannot write entry ${first}: the log ends at ${lastIndex}`);
    if (!(batch.termAt(first) >= entries.termAt(first - 1)))
      throw failedAssertion(`the term decreases at entry ${first}`);
    const placements = this.#writer.accept({
      pieces: { count: batch.count, bytesOf: (piece) => batch.bytesAt(first + piece) },
      bytesOf: (from, to) => batch.slice(first + from, first + to - 1).bytes,
      replacesFrom: truncates ? first : 0,
      clean: false,
      isClearing: options.isClearing === true,
      isLarge: options.isLarge === true,
      sharesFrame: true,
      durable: options.durable !== false,
      behind: SpaceBehind.records,
    });
    if (truncates) entries.truncate(first, this.#writer.accepted);
    for (const { fromPiece, toPiece, segment, offset } of placements) {
      entries.place(batch, first + fromPiece, first + toPiece - 1, segment.id, offset);
    }
    if (this.#keepsEntries) entries.keep(batch);
    this.#idle.touch();
    return this.#writer.accepted;
  }

  /**
   * Allocates the disk space for appends of up to `bytes` bytes and a little local state, so that
   * they cannot fail later. Throws `DLE_DISK_FULL` (retryable; nothing has changed),
   * `DLE_STORAGE_POISONED`, `DLE_CLOSED`.
   */
  reserve(bytes: number): void {
    this.checkWritable();
    this.#writer.space.reserve(bytes, this.#localState.bytes);
  }

  /**
   * Sets a value of this node that is not replicated, such as the vote. It is part of the same
   * ordered stream. Throws as `append` does.
   */
  setLocalState(key: string, value: Uint8Array): number {
    this.checkWritable();
    const record = encodeLocalState(key, value);
    this.#localState.checkSize(key, record);
    this.#writer.accept(ownFrame(record, SpaceBehind.records));
    this.#localState.set(key, record);
    this.#idle.touch();
    return this.#writer.accepted;
  }

  /** Raises the commit index. The next frame header stores it. */
  setCommit(index: number): void {
    if (!(index <= this.entries.lastIndex))
      throw failedAssertion(`cannot commit entry ${index}: the log ends at ${this.lastIndex}`);
    if (index <= this.entries.commit) return;
    this.entries.commit = index;
    this.#idle.touch();
  }

  /**
   * Throws `DLE_CLOSED`, `DLE_READ_ONLY` or `DLE_STORAGE_POISONED` if the log accepts no writes.
   */
  checkWritable(): void {
    if (this.#closed !== undefined) throw new DleError('DLE_CLOSED', 'the store is closed');
    const { failure } = this.#writer;
    if (failure === undefined) return;
    if (this.isReadOnly) throw failure;
    throw new DleError('DLE_STORAGE_POISONED', failure.message, { cause: failure.cause });
  }

  /** Stops all writing, because the state that depends on the log could not apply an entry. */
  fail(thrown: unknown): void {
    this.#writer.fail(thrown);
  }

  /**
   * Whether the log can hold a clear. That needs a flush mark, because the header of a clear's
   * segment always says that one exists.
   */
  get canClear(): boolean {
    return this.#writer.marks.exists;
  }

  /** Calls `gather` and writes at the end of this event-loop turn. */
  schedule(): void {
    this.#writer.schedule();
  }

  /** Duration of the last flush in milliseconds. */
  get flushMs(): number {
    return this.#writer.flushMs;
  }

  /** Calls `listener` each time `flushed` rises. Returns a function that removes the listener. */
  onFlushed(listener: (sequence: number) => void): () => void {
    return this.#writer.onFlushed.add(listener);
  }

  /** Calls `listener` each time `submitted` rises. Returns a function that removes the listener. */
  onSubmitted(listener: (sequence: number) => void): () => void {
    return this.#writer.onSubmitted.add(listener);
  }

  /**
   * Calls `listener` for each sealed segment: it is flushed, and the next segment has begun on the
   * disk. Returns a function that removes the listener.
   */
  onSealed(listener: (segment: SealedSegment) => void): () => void {
    this.#stopCollecting();
    return this.#writer.onSealed.add(listener);
  }

  /** Id of the segment that the log is writing. Undefined until the next write begins one. */
  get activeSegment(): number | undefined {
    return this.#writer.space.segment?.id;
  }

  /** Ids and sizes of all segments in the directory, also of those that compaction writes. */
  get space(): SegmentAccounts {
    return this.#writer.space;
  }

  /**
   * Seals the active segment and begins the next one. Rejects with `DLE_DISK_FULL` (retryable;
   * nothing has changed), `DLE_STORAGE_POISONED`, `DLE_CLOSED`.
   */
  async rollOver(): Promise<void> {
    this.checkWritable();
    this.#writer.space.endSegment();
    this.#idle.append(false);
    await this.#writer.whenFlushed(this.#writer.accepted);
  }

  /**
   * Checks the flush mark and replaces it if it is damaged or missing. If that fails, the log stops
   * all writing.
   */
  checkFlushMark(): Promise<void> {
    return this.#writer.checkFlushMark();
  }

  /** Notes that a file was added outside of the log, so that the milestone is moved. */
  noteChange(): void {
    this.#writer.marks.noteChange();
  }

  /** Id of the newest segment that holds a frame; 0 if there is none. */
  get lastSegment(): number {
    return this.#writer.lastSegment;
  }

  /**
   * Sealed segments without a valid checkpoint: those found when the log was opened, and those
   * sealed since then until `onSealed` has a listener.
   */
  get withoutCheckpoint(): readonly SealedSegment[] {
    return this.#withoutCheckpoint;
  }

  /**
   * Calls `listener` when a write or a flush fails, which stops all writing. Returns a function
   * that removes the listener.
   */
  onFailed(listener: (error: DleError) => void): () => void {
    return this.#writer.onFailed.add(listener);
  }

  /**
   * Requests a flush and resolves when frame `sequence` is on the disk. Rejects with
   * `DLE_STORAGE_POISONED`.
   */
  whenFlushed(sequence: number): Promise<void> {
    assert(sequence <= this.accepted, `frame ${sequence} has not been accepted`);
    return this.#writer.whenFlushed(sequence);
  }

  /**
   * Returns the entries from `fromIndex` to `toIndex`, both included, flushed or not. Returns them
   * synchronously if the tail cache holds them. Otherwise reads and verifies the files, and rejects
   * with `DLE_CORRUPT` or `DLE_IO`. Throws `DLE_INVALID_ARGUMENT` for indexes outside the log, or
   * for more than 64 MiB.
   */
  read(fromIndex: number, toIndex: number): EntryBatch | Promise<EntryBatch> {
    return this.entries.read(fromIndex, toIndex);
  }

  /** Forgets the positions of the entries below `index`. They can no longer be read by index. */
  releaseEntriesBelow(index: number): void {
    this.entries.releaseBelow(index);
  }

  /**
   * Writes and flushes everything accepted, marks the log as closed cleanly, and unlocks the
   * directory. A log that is poisoned, or on a full disk, is closed without that mark. Idempotent.
   * `beforeUnlock` runs when the log has ended all its writing.
   */
  close(beforeUnlock?: () => Promise<void>): Promise<void> {
    this.#closed ??= this.#close(beforeUnlock);
    return this.#closed;
  }

  async #begin(recovered: Recovered): Promise<void> {
    if (recovered.storeId !== undefined) {
      // After an unclean stop, the first idle frame records that the recovered frames are flushed.
      if (!this.#idle.areUpToDate) this.#idle.touch();
      return;
    }
    try {
      this.#idle.append(false);
      await this.#writer.whenFlushed(this.#writer.accepted);
    } catch (thrown) {
      await this.#writer.close();
      throw thrown;
    }
  }

  /**
   * The last segment, and those before it that `onSealed` has not reported yet, up to their last
   * flushed frame. `lastSequence` is 0 for a segment without a flushed frame.
   */
  get unsealed(): SealedSegment[] {
    return this.#writer.unsealed;
  }

  /**
   * Returns the milliseconds since the directory was locked. Earlier processes had ended by then,
   * so the node has sent no message for at least this long. Later calls return 0, because the first
   * caller may have sent messages.
   */
  takeTimeSinceLock(): number {
    const since = this.#lockedAt;
    this.#lockedAt = undefined;
    return since === undefined ? 0 : this.#clock.now() - since;
  }

  /**
   * Closes the file of `segment`, which is about to be deleted. An open file would keep its disk
   * space.
   */
  forgetFile(segment: number): Promise<void> {
    return this.#files.forget(segment);
  }

  #close(beforeUnlock: (() => Promise<void>) | undefined): Promise<void> {
    this.#idle.stop();
    return closeAll(
      () => this.#markClosed(),
      () => this.#writer.close(),
      () => this.#files.close(),
      () => beforeUnlock?.(),
      () => this.#lock.release(),
    );
  }

  async #markClosed(): Promise<void> {
    if (this.isReadOnly) return;
    try {
      await this.#writer.whenFlushed(this.#writer.accepted);
      if (!this.#idle.isClosed) this.#idle.append(true);
      await this.#writer.whenFlushed(this.#writer.accepted);
      await this.#writer.checkFlushMark();
      await this.#writer.syncFlushMark();
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_DISK_FULL', 'DLE_STORAGE_POISONED')) throw thrown;
    }
  }
}

function readOnlyError(directory: string): DleError {
  const message = `${directory} is open read-only: open it without readOnly to write to it`;
  return new DleError('DLE_READ_ONLY', message);
}
