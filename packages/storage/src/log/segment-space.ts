import { tooManySegments } from '../shared/errors.js';
import { MAX_SEGMENTS } from '../shared/limits.js';
import type { Vfs } from '../vfs/vfs.js';
import { FRAME_HEADER_BYTES } from './frame.js';
import { Segment } from './segment.js';
import { SEGMENT_HEADER_BYTES } from './segment-header.js';

/** Largest frame, unless one entry is larger. Recovery reads a frame in one piece. */
const MAX_FRAME_RECORD_BYTES = 1024 * 1024;

/**
 * Extra space that `reserve` allocates for a vote, the empty entry of a new leader, and an idle
 * frame.
 */
const SMALL_FRAMES_BYTES = 1_024;

/**
 * Bytes that stay free after a frame. An idle frame always fits after records, and the frame of a
 * clean close fits after that. Both have 64 bytes. So the log can record that it is flushed
 * without a new segment.
 */
export const SpaceBehind = {
  records: 128,
  idle: 64,
  cleanClose: 0,
} as const;
export type SpaceBehind = (typeof SpaceBehind)[keyof typeof SpaceBehind];

/** Data to place in the log. A piece is never split between frames. */
export interface Pieces {
  readonly count: number;
  bytesOf(piece: number): number;
}

/** The position of consecutive pieces. */
export interface Placement {
  readonly segment: Segment;
  /** Whether a new segment begins here, with its header and a frame of local state. */
  readonly opensSegment: boolean;
  /** Whether a new frame begins here. Otherwise the open frame continues. */
  readonly opensFrame: boolean;
  /** Offset of the records in the segment, after the frame header. */
  readonly offset: number;
  readonly fromPiece: number;
  /** The first piece after these. */
  toPiece: number;
  bytes: number;
}

/** Ids, number and total size of all segments in a directory, of the log and of compaction. */
export interface SegmentAccounts {
  /** The highest id in use. */
  readonly lastId: number;
  takeId(): number;
  noteSegment(id: number): void;
  adjust(segments: number, bytes: number): void;
  hasTaken(bytes: number): boolean;
  /** Allocated size of the active segment in bytes; 0 if there is none. */
  readonly activeBytes: number;
}

export interface SegmentSpaceOptions {
  readonly directory: string;
  /** Returns the size of the next segment in bytes. */
  readonly nextSegmentBytes: () => number;
  readonly nextSegment: number;
  /** Number and total size of the existing segments. */
  readonly segments: number;
  readonly segmentBytes: number;
}

/**
 * Assigns positions to accepted data and allocates their disk space at once. If the disk is full,
 * no position changes. Only some allocated space may remain, and perhaps an empty file that the
 * next segment will use.
 */
export class SegmentSpace implements SegmentAccounts {
  readonly #vfs: Vfs;
  readonly #options: SegmentSpaceOptions;
  /** The active segment. Undefined after a torn write until the first write. */
  segment: Segment | undefined;
  /** Offset after the last placed byte. */
  #tail = 0;
  /** Size of the records in the open frame; infinite if no frame is open. */
  #openBytes = Number.POSITIVE_INFINITY;
  #nextSegment: number;
  /** Empty segments that were created for placements that failed. */
  #spares: Segment[] = [];
  segments: number;
  /** Whether the next data begins a new segment in any case. */
  #endsHere = false;
  /** Total size of all segments except for the active one. */
  #fullBytes: number;

  constructor(vfs: Vfs, options: SegmentSpaceOptions) {
    this.#vfs = vfs;
    this.#options = options;
    this.#nextSegment = options.nextSegment;
    this.segments = options.segments;
    this.#fullBytes = options.segmentBytes;
  }

  /** Total size of all segments with their allocated space. */
  get bytes(): number {
    return this.#fullBytes + this.activeBytes;
  }

  get activeBytes(): number {
    return this.segment?.reserved ?? 0;
  }

  /**
   * Whether records of `bytes` bytes, with their frames, fit into space that is allocated already.
   */
  hasTaken(bytes: number): boolean {
    const end = this.#tail + framedBytes(bytes);
    return this.segment !== undefined && end <= this.segment.reserved;
  }

  /** Continues in the last segment of the recovered log. */
  resume(segment: Segment, tail: number): void {
    this.segment = segment;
    this.#tail = tail;
    this.#fullBytes -= segment.reserved;
  }

  /** Makes the next data begin a new frame. */
  closeFrame(): void {
    this.#openBytes = Number.POSITIVE_INFINITY;
  }

  /** The highest id that was given to a segment. */
  get lastId(): number {
    return this.#nextSegment - 1;
  }

  /** Returns a new id for a segment outside the log. Throws `DLE_TOO_MANY_SEGMENTS`. */
  takeId(): number {
    if (this.segments >= MAX_SEGMENTS) throw tooManySegments(this.#options.directory);
    return this.#nextSegment++;
  }

  /** Counts the segment `id`, which another process has begun. */
  noteSegment(id: number): void {
    this.segments++;
    this.#nextSegment = Math.max(this.#nextSegment, id + 1);
  }

  /** Updates the totals when compaction adds or removes segments. */
  adjust(segments: number, bytes: number): void {
    this.segments += segments;
    this.#fullBytes += bytes;
  }

  /** Makes the next data begin a new segment. */
  endSegment(): void {
    this.#endsHere = this.segment !== undefined;
  }

  /** Whether an idle frame and the frame of a clean close fit into the active segment. */
  hasSpaceForIdleFrame(): boolean {
    const end = this.#tail + FRAME_HEADER_BYTES + SpaceBehind.idle;
    return this.segment !== undefined && end <= this.segment.capacity;
  }

  /**
   * Assigns positions to all `pieces` and keeps `behind` bytes free after them. `headBytes` is the
   * size of the local state at the head of a new segment. Throws `DLE_DISK_FULL`; then no position
   * has changed.
   */
  place(pieces: Pieces, headBytes: number, behind: SpaceBehind): Placement[] {
    const placements: Placement[] = [];
    let segment = this.segment;
    let offset = this.#tail;
    let openBytes = this.#openBytes;
    let taken = 0;
    for (let piece = 0; piece < pieces.count; piece++) {
      const bytes = pieces.bytesOf(piece);
      let opensFrame = openBytes + bytes > MAX_FRAME_RECORD_BYTES;
      let needed = bytes + (opensFrame ? FRAME_HEADER_BYTES : 0);
      const isFull = segment === undefined || offset + needed + behind > segment.capacity;
      const opensSegment = isFull || (this.#endsHere && taken === 0);
      if (opensSegment) {
        if (placements.length > 0) segment!.reserve(Math.min(offset + behind, segment!.capacity));
        opensFrame = true;
        needed = bytes + FRAME_HEADER_BYTES;
        offset = SEGMENT_HEADER_BYTES + FRAME_HEADER_BYTES + headBytes;
        if (taken === 0) this.#dropLostSpares();
        segment = this.#take(taken++, offset + needed + behind);
      }
      const present = placements.at(-1);
      if (!opensFrame && present !== undefined) {
        present.toPiece++;
        present.bytes += bytes;
      } else {
        placements.push({
          segment: segment!,
          opensSegment,
          opensFrame,
          offset: offset + needed - bytes,
          fromPiece: piece,
          toPiece: piece + 1,
          bytes,
        });
      }
      openBytes = opensFrame ? bytes : openBytes + bytes;
      offset += needed;
    }
    segment?.reserve(Math.min(offset + behind, segment.capacity));
    for (; taken > 0; taken--) {
      this.#fullBytes = this.bytes;
      this.segments++;
      this.segment = this.#spares.shift();
    }
    this.#tail = offset;
    this.#openBytes = openBytes;
    this.#endsHere = false;
    return placements;
  }

  /**
   * Allocates space for records of `bytes` bytes with any framing, and for a few small frames,
   * without placing anything. Throws `DLE_DISK_FULL`.
   */
  reserve(bytes: number, headBytes: number): void {
    const needed = framedBytes(bytes);
    const segment = this.segment;
    const end = this.#tail + needed;
    segment?.reserve(Math.min(end, segment.capacity));
    if (segment !== undefined && end <= segment.capacity) return;
    // What does not fit into the active segment may go as a whole into the next one, so that one
    // must be large enough.
    const begin = SEGMENT_HEADER_BYTES + FRAME_HEADER_BYTES + headBytes;
    this.#take(0, begin + needed).reserve(begin + needed);
  }

  async close(): Promise<void> {
    await Promise.all(this.#spares.map((spare) => spare.close()));
    this.#spares = [];
  }

  /**
   * Drops spare segments whose file was deleted or replaced. Data in an unlinked file would be
   * lost.
   */
  #dropLostSpares(): void {
    this.#spares = this.#spares.filter((spare) => {
      if (spare.isInPlace(this.#vfs)) return true;
      spare.close().catch(() => undefined);
      return false;
    });
  }

  /**
   * Returns the empty segment at position `ahead` after the active one. It has the usual size, or
   * `bytes` if that is more.
   */
  #take(ahead: number, bytes: number): Segment {
    const capacity = Math.max(this.#options.nextSegmentBytes(), bytes);
    const spare = this.#spares[ahead];
    if (spare !== undefined) {
      // The spare may have been created for a larger entry. Its capacity is reset, because it
      // decides the size of allocation steps.
      spare.capacity = Math.max(spare.reserved, capacity);
      return spare;
    }
    if (this.segments + ahead >= MAX_SEGMENTS) throw tooManySegments(this.#options.directory);
    const made = Segment.create(this.#vfs, this.#options.directory, this.#nextSegment, capacity);
    this.#nextSegment++;
    this.#spares.push(made);
    return made;
  }
}

/** Returns the space for records of `bytes` bytes with any framing, and a few small frames. */
function framedBytes(bytes: number): number {
  // Any two consecutive frames hold more than `MAX_FRAME_RECORD_BYTES`, which bounds their number.
  const frames = 2 + 2 * Math.ceil(bytes / MAX_FRAME_RECORD_BYTES);
  return bytes + frames * FRAME_HEADER_BYTES + SMALL_FRAMES_BYTES;
}
