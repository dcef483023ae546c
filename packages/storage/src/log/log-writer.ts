import { type Clock, DleError } from '@dle/common';
import { Listeners, quickNow, TurnTask } from '@dle/common/internal';
import { closeAll } from '../shared/close-all.js';
import type { Vfs } from '../vfs/vfs.js';
import type { FlushedEnd } from './flush-mark.js';
import { encodeFrameHeader, FRAME_HEADER_BYTES, frameChecksum } from './frame.js';
import type { LocalState } from './local-state.js';
import { MarkKeeper, type MarkKeeperOptions } from './mark-keeper.js';
import { type Content, FlushWaiters, type PendingFrame } from './pending-writes.js';
import type { Segment } from './segment.js';
import { encodeSegmentHeader, SEGMENT_HEADER_BYTES } from './segment-header.js';
import { type Placement, SegmentSpace } from './segment-space.js';

/**
 * Limit for accepted bytes that are not written yet. Above it, the writer writes at once and does
 * not wait for the end of the turn or of a flush.
 */
const MAX_UNWRITTEN_BYTES = 16 * 1024 * 1024;

/** While writes request no flush, `#checkInPlace` runs at most once in this many milliseconds. */
const CHECK_MS = 10;

/** A segment that is complete: it is flushed, and so is the first frame of the next segment. */
export interface SealedSegment {
  readonly id: number;
  readonly lastSequence: number;
}

/** A full segment. It is sealed once the next segment has begun on the disk. */
interface FullSegment extends SealedSegment {
  readonly beginsAt: number;
}

export interface WriterSource {
  /** Appends the writes that were collected during the turn. */
  readonly gather: (() => void) | undefined;
  /** Repeated at the head of each new segment. */
  readonly localState: LocalState;
  readonly entries: { readonly commit: number; readonly lastIndex: number };
  /** Frees reserved disk space. Returns whether there was any. */
  freeSpace(): boolean;
}

export interface LogWriterOptions extends MarkKeeperOptions {
  /** As `VfsLock.checkInPlace`. */
  readonly checkInPlace: () => void;
  /** Returns the size of the next segment in bytes. */
  readonly nextSegmentBytes: () => number;
  readonly storeId: string;
  /** The last frame of the recovered log, which is flushed, and the id of the next segment. */
  readonly sequence: number;
  readonly checksum: number;
  readonly nextSegment: number;
  /** Id of the last segment; 0 if there is none. */
  readonly lastSegment: number;
  /** Number and total size of the existing segments. */
  readonly segments: number;
  readonly segmentBytes: number;
}

/**
 * Writes frames in three steps:
 *
 * 1. `accept` assigns a position to the data and allocates its disk space.
 * 2. At the end of the event-loop turn the frames are written into the page cache.
 * 3. A flush makes them durable. One flush runs at a time.
 *
 * A failed write or flush stops all writing, because the content of the disk is then unknown.
 */
export class LogWriter {
  readonly onFlushed: Listeners<number> = new Listeners();
  /** Duration of the last flush in milliseconds. */
  flushMs = 0;
  readonly onSubmitted: Listeners<number> = new Listeners();
  readonly onFailed: Listeners<DleError> = new Listeners();
  readonly onSealed: Listeners<SealedSegment> = new Listeners();
  readonly space: SegmentSpace;
  readonly marks: MarkKeeper;
  readonly #vfs: Vfs;
  readonly #clock: Clock;
  readonly #options: LogWriterOptions;
  readonly #source: WriterSource;
  readonly #turnEnd: TurnTask;
  readonly #waiters = new FlushWaiters();
  accepted: number;
  submitted: number;
  /** The end of the log after the frame `#submitted`, for the flush mark. */
  #submittedEnd: FlushedEnd | undefined;
  flushed: number;
  /** A flush is requested up to this frame. */
  #wanted = 0;
  /** Number of completed flushes. */
  rounds = 0;
  /**
   * Sequence number of the first frame of the newest segment; 0 if none has begun since the start.
   */
  rolledAt = 0;
  /** Sequence number of the first frame of the newest segment; 0 if it is older than the process. */
  #beginsAt = 0;
  #checksum: number;
  #pending: PendingFrame[] = [];
  #pendingBytes = 0;
  /** Segments written to since the last flush began, in order. */
  #unflushed: Segment[] = [];
  /** Full segments whose successor is not on the disk yet. */
  #sealing: FullSegment[] = [];
  lastSegment: number;
  /** Open segment files. */
  readonly #open = new Set<Segment>();
  /**
   * Whether a file was created since the last flush began. Its name needs a flush of the directory.
   */
  #newNames = false;
  /** When `#checkInPlace` last ran without a flush. */
  #checkedAt = Number.NEGATIVE_INFINITY;
  #scheduled = false;
  #flushing = false;
  failure: DleError | undefined;

  constructor(
    components: { readonly vfs: Vfs; readonly clock: Clock },
    options: LogWriterOptions,
    source: WriterSource,
  ) {
    this.#vfs = components.vfs;
    this.#clock = components.clock;
    this.#options = options;
    this.#source = source;
    this.#turnEnd = new TurnTask(components.clock, this.#endTurn);
    this.accepted = options.sequence;
    this.submitted = options.sequence;
    this.flushed = options.sequence;
    this.#checksum = options.checksum;
    this.lastSegment = options.lastSegment;
    this.space = new SegmentSpace(components.vfs, options);
    this.marks = new MarkKeeper(components, options, (thrown) => this.fail(thrown));
  }

  /**
   * The last segment, and those before it that `onSealed` has not reported yet, up to their last
   * flushed frame. `lastSequence` is 0 for a segment without a flushed frame.
   */
  get unsealed(): SealedSegment[] {
    const newest = { id: this.lastSegment, lastSequence: Infinity, beginsAt: this.#beginsAt };
    const segments = this.lastSegment === 0 ? [] : [...this.#sealing, newest];
    return segments.map(({ id, lastSequence, beginsAt }) => ({
      id,
      lastSequence: beginsAt <= this.flushed ? Math.min(lastSequence, this.flushed) : 0,
    }));
  }

  /** Continues in the last segment of the recovered log. */
  resume(segment: Segment, tail: number): void {
    this.space.resume(segment, tail);
  }

  /**
   * Accepts all of `content` and returns its positions. Throws `DLE_DISK_FULL`; then nothing is
   * accepted.
   */
  accept(content: Content): Placement[] {
    if (this.#pendingBytes > MAX_UNWRITTEN_BYTES) this.#write();
    if (!content.sharesFrame || content.replacesFrom > 0) this.space.closeFrame();
    if (content.isClearing) this.space.endSegment();
    if (this.space.segment !== undefined) this.#open.add(this.space.segment);
    const placements = this.space.place(
      content.pieces,
      this.#source.localState.bytes,
      content.behind,
    );
    for (const placement of placements) {
      this.#open.add(placement.segment);
      if (placement.opensSegment) this.#openSegment(placement.segment, content.isClearing);
      if (placement.opensFrame) this.#openFrame(placement, content);
      const frame = this.#pending.at(-1)!;
      frame.records.push(content.bytesOf(placement.fromPiece, placement.toPiece));
      frame.length += placement.bytes;
      frame.commit = this.#source.entries.commit;
      this.#pendingBytes += placement.bytes;
    }
    if (!content.sharesFrame) this.space.closeFrame();
    if (content.durable) this.#wanted = this.accepted;
    this.schedule();
    return placements;
  }

  /** Writes all pending frames at the end of this event-loop turn. */
  schedule(): void {
    if (this.#scheduled || this.failure !== undefined) return;
    this.#scheduled = true;
    // During a flush, the writes of several turns are collected. The end of the flush writes them.
    if (!this.#flushing) this.#turnEnd.schedule();
  }

  /** Requests a flush and resolves when the accepted frame `sequence` is on the disk. */
  whenFlushed(sequence: number): Promise<void> {
    if (sequence <= this.flushed) return Promise.resolve();
    if (this.failure !== undefined) return Promise.reject(this.failure);
    this.wantFlushed(sequence);
    return this.#waiters.wait(sequence);
  }

  /** Requests a flush of the accepted frame `sequence`. */
  wantFlushed(sequence: number): void {
    this.#wanted = Math.max(this.#wanted, sequence);
    if (this.#wanted > this.flushed) this.schedule();
  }

  /** Flushes the flush mark itself. If that fails, all writing stops. */
  async syncFlushMark(): Promise<void> {
    if (this.failure === undefined) await this.marks.sync();
  }

  /** As `Log.checkFlushMark`. */
  async checkFlushMark(): Promise<void> {
    if (this.failure === undefined) await this.marks.check();
  }

  /** Closes all files. The caller has awaited the last flush, or it has failed. */
  async close(): Promise<void> {
    this.#waiters.fail(new DleError('DLE_CLOSED', 'the store was closed'));
    if (this.space.segment !== undefined) this.#open.add(this.space.segment);
    const closers = [...this.#open].map((segment) => () => segment.close());
    await closeAll(
      () => this.marks.close(),
      ...closers,
      () => this.space.close(),
    );
  }

  #openSegment(segment: Segment, isClearing: boolean): void {
    this.marks.noteChange();
    // The full segment must be flushed before any frame of the new one counts as flushed.
    this.#wanted = this.accepted;
    if (this.lastSegment > 0) {
      this.#sealing.push({
        id: this.lastSegment,
        beginsAt: this.#beginsAt,
        lastSequence: this.accepted,
      });
    }
    this.lastSegment = segment.id;
    this.rolledAt = ++this.accepted;
    this.#beginsAt = this.rolledAt;
    this.#pending.push({
      sequence: this.accepted,
      segment,
      opensSegment: true,
      isClearing,
      isLarge: false,
      offset: SEGMENT_HEADER_BYTES,
      replacesFrom: 0,
      clean: false,
      records: this.#source.localState.records(),
      commit: this.#source.entries.commit,
      length: this.#source.localState.bytes,
    });
  }

  #openFrame(placement: Placement, content: Content): void {
    this.#pending.push({
      sequence: ++this.accepted,
      segment: placement.segment,
      opensSegment: false,
      isClearing: false,
      isLarge: content.isLarge,
      offset: placement.offset - FRAME_HEADER_BYTES,
      replacesFrom: placement.fromPiece === 0 ? content.replacesFrom : 0,
      clean: content.clean,
      records: [],
      commit: 0,
      length: 0,
    });
  }

  readonly #endTurn = (): void => {
    this.#source.gather?.();
    this.#scheduled = false;
    const flushes = this.#wanted > this.flushed;
    if (!flushes && quickNow(this.#clock) - this.#checkedAt > CHECK_MS) {
      this.#checkedAt = quickNow(this.#clock);
      this.#checkInPlace();
    }
    this.#write();
    if (!flushes || this.failure !== undefined) return;
    void this.#flush();
    // Checked after the flush has begun, so that the check does not delay the write.
    this.#checkInPlace();
  };

  /**
   * Fails the log if an open segment or its directory was deleted or replaced. Writes to such a
   * file would succeed without an error.
   */
  #checkInPlace(): void {
    if (this.failure !== undefined) return;
    try {
      for (const segment of this.#open) {
        const isAtPath = segment.isAtPath();
        if (isAtPath) continue;
        this.#options.checkInPlace();
        if (isAtPath === false && !segment.isInPlace(this.#vfs)) throw lostSegment(segment);
      }
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  /** Writes all pending frames, with one write for each segment. */
  #write(): void {
    if (this.#pending.length === 0 || this.failure !== undefined) return;
    const frames = this.#pending;
    this.#pending = [];
    this.#pendingBytes = 0;
    frames.at(-1)!.commit = this.#source.entries.commit;
    // A frame cannot grow once it is written.
    this.space.closeFrame();
    try {
      for (let first = 0; first < frames.length;) first = this.#writeSegment(frames, first);
    } catch (thrown) {
      this.fail(thrown);
      return;
    }
    const { sequence, segment } = frames.at(-1)!;
    this.submitted = sequence;
    this.#submittedEnd = {
      lastSequence: sequence,
      lastChecksum: this.#checksum,
      lastSegment: segment.id,
      lastIndex: this.#source.entries.lastIndex,
    };
    this.onSubmitted.notify(this.submitted);
  }

  /**
   * Writes the frames from `first` on that are in the same segment. Returns the index of the next
   * frame.
   */
  #writeSegment(frames: readonly PendingFrame[], first: number): number {
    const { segment, opensSegment, offset } = frames[first]!;
    const parts: Uint8Array[] = [];
    if (opensSegment) parts.push(this.#segmentHeader(frames[first]!));
    let next = first;
    for (; next < frames.length && frames[next]!.segment === segment; next++) {
      parts.push(this.#frameHeader(frames[next]!), ...frames[next]!.records);
    }
    if (this.#unflushed.at(-1) !== segment) this.#unflushed.push(segment);
    segment.write(parts, opensSegment ? 0 : offset, this.#source.freeSpace);
    return next;
  }

  #segmentHeader(frame: PendingFrame): Uint8Array {
    this.#newNames = true;
    return encodeSegmentHeader({
      segment: frame.segment.id,
      firstSequence: frame.sequence,
      previousChecksum: this.#checksum,
      storeId: this.#options.storeId,
      isMarked: this.marks.exists,
      isClearing: frame.isClearing,
    });
  }

  #frameHeader(frame: PendingFrame): Uint8Array {
    const header = encodeFrameHeader({
      clean: frame.clean,
      isLarge: frame.isLarge,
      segment: frame.segment.id,
      offset: frame.offset,
      length: frame.length,
      sequence: frame.sequence,
      flushed: this.flushed,
      commit: frame.commit,
      replacesFrom: frame.replacesFrom,
      previousChecksum: this.#checksum,
    });
    this.#checksum = frameChecksum(header);
    return header;
  }

  /** Flushes full segments first, then the active one, then the names of new files. */
  async #flush(): Promise<void> {
    this.#flushing = true;
    const sequence = this.submitted;
    const end = this.#submittedEnd;
    const segments = this.#unflushed;
    const newNames = this.#newNames;
    const startedAt = quickNow(this.#clock);
    this.#unflushed = [];
    this.#newNames = false;
    try {
      for (const segment of segments) await segment.datasync();
      if (newNames) await this.#vfs.syncDirectory(this.#options.directory);
      for (const segment of this.#open) {
        if (segment === this.space.segment || !this.#isWritten(segment)) continue;
        this.#open.delete(segment);
        await segment.close();
      }
      // The flush mark is written before any write is acknowledged, so that recovery can detect a
      // lost end.
      if (this.marks.replacing !== undefined) await this.marks.replacing;
      if (end !== undefined) this.marks.record(end, this.#source.freeSpace);
    } catch (thrown) {
      this.#flushing = false;
      this.fail(thrown);
      return;
    }
    this.#flushing = false;
    this.flushMs = quickNow(this.#clock) - startedAt;
    if (this.failure !== undefined) return;
    this.rounds++;
    this.flushed = sequence;
    if (this.#scheduled) this.#turnEnd.schedule();
    else if (this.#wanted > this.flushed) this.schedule();
    this.onFlushed.notify(sequence);
    this.#waiters.flushed(sequence);
    // A segment is sealed when it is flushed to its end, and its successor has begun on the disk.
    while (this.#sealing.length > 0 && this.#sealing[0]!.lastSequence < this.flushed) {
      this.onSealed.notify(this.#sealing.shift()!);
    }
    this.marks.flushed();
  }

  /** Whether all frames of the segment are written, and their flush has begun. */
  #isWritten(segment: Segment): boolean {
    if (this.#unflushed.includes(segment)) return false;
    return !this.#pending.some((frame) => frame.segment === segment);
  }

  /** Moves the end of a read-only log to a frame that another process has written. */
  follow(segment: number, sequence: number): void {
    this.lastSegment = segment;
    this.accepted = sequence;
    this.submitted = sequence;
    this.flushed = sequence;
  }

  /** Makes all writes fail with `reason`, as for a read-only log. */
  refuse(reason: DleError): void {
    this.failure = reason;
  }

  /** Stops all writing, because after the error `thrown` the content of the disk is unknown. */
  fail(thrown: unknown): void {
    if (this.failure !== undefined) return;
    const why = Error.isError(thrown) ? thrown.message : String(thrown);
    this.failure = new DleError(
      'DLE_STORAGE_POISONED',
      `the store accepts no more writes, because a write or fsync has failed and the content of the disk is unknown: ${why}`,
      { cause: thrown, effect: 'unknown' },
    );
    this.onFailed.notify(this.failure);
    this.#waiters.fail(this.failure);
  }
}

function lostSegment({ path }: Segment): DleError {
  const message =
    `${path} was renamed, deleted or replaced while the store was open: ` +
    'close the store, and put the file back or restore a backup';
  return new DleError('DLE_IO', message, { details: { operation: 'identify' } });
}
