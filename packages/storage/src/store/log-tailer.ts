import { join } from 'node:path';
import { DleError } from '@dle/common';
import { ChunkReader, type ReadableFile } from '../log/chunk-reader.js';
import type { FoundMark } from '../log/flush-mark.js';
import { follows } from '../log/frame-chain.js';
import {
  parseSegmentName,
  readSegmentHeader,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  segmentName,
} from '../log/segment-header.js';
import { type ScanEnd, type ScannedFrame, scanSegment } from '../log/segment-scan.js';
import type { ReadOnlyVfs } from '../vfs/read-only-vfs.js';
import type { VfsFile } from '../vfs/vfs.js';
import type { StoreParts } from './store-parts.js';

/** Size of the first read at the end of the log. Most of what follows is allocated space. */
const FIRST_READ_BYTES = 4 * 1024;
/** Size of the largest read. The event loop may turn between two. */
const READ_BYTES = 256 * 1024;

/** A segment that the writer has begun after the last one of the reader. */
interface NewSegment {
  readonly header: SegmentHeader;
  readonly file: VfsFile;
}

/**
 * Adds to the log of a read-only store what another process has appended. Frames are verified as in
 * recovery, so the store always has a prefix of the log.
 */
export class LogTailer {
  readonly #parts: StoreParts;
  readonly #vfs: ReadOnlyVfs;
  readonly #apply: () => void;
  /** Size of the last segment as the log has counted it. */
  #countedBytes: number;
  /** Whether a frame was applied in part. */
  #isBroken = false;

  /** `vfs` is the one that `parts` were opened with. `apply` is called after each frame. */
  constructor(parts: StoreParts, vfs: ReadOnlyVfs, apply: () => void) {
    const { log, files } = parts;
    this.#parts = parts;
    this.#vfs = vfs;
    this.#apply = apply;
    this.#countedBytes = log.lastSegment === 0 ? 0 : files.get(log.lastSegment).size();
  }

  /**
   * Reads the frames up to `lastSequence`, or all. `names` are the files of the directory, and may
   * be left out if no frame is in a new segment. Returns false if the files do not continue the
   * log. Rejects with `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`.
   */
  async read(
    names: Iterable<string>,
    lastSequence: number = Number.POSITIVE_INFINITY,
  ): Promise<boolean> {
    const { log, files } = this.#parts;
    if (this.#isBroken || log.lastSegment === 0) return false;
    const opened = new Set<VfsFile>();
    try {
      const segments = this.#openNewSegments(names, opened);
      const endOf = (next: NewSegment | undefined): number =>
        Math.min(lastSequence, (next?.header.firstSequence ?? Number.POSITIVE_INFINITY) - 1);
      const { segment, offset } = log.followedEnd;
      await this.#readSegment(files.get(segment), segment, offset, endOf(segments[0]), () => {});
      for (const [place, { header, file }] of segments.entries()) {
        if (log.followedEnd.sequence >= lastSequence) break;
        if (header.storeId !== log.storeId || !follows(header, log.followedEnd)) return false;
        // A segment without a valid frame is a torn write, which the next writer removes.
        const begin = (): void => {
          if (opened.delete(file)) this.#begin(header.segment, file);
        };
        const last = endOf(segments[place + 1]);
        await this.#readSegment(file, header.segment, SEGMENT_HEADER_BYTES, last, begin);
      }
      return true;
    } finally {
      // The files were only read, so a failed close loses nothing.
      for (const file of opened) file.close().catch(() => undefined);
    }
  }

  /** Whether the store has all frames up to `mark`. */
  reaches(mark: FoundMark): boolean {
    const { storeId, followedEnd: end } = this.#parts.log;
    if (mark.storeId !== storeId || mark.lastSequence > end.sequence) return false;
    return mark.lastSequence < end.sequence || mark.lastChecksum === end.checksum;
  }

  /**
   * Returns the later segments that have a header, in the order of the log, and adds all open files
   * to `opened`. The writer completes a segment before it writes the next header. So the headers
   * are read from the last to the first, and before any frame.
   */
  #openNewSegments(names: Iterable<string>, opened: Set<VfsFile>): NewSegment[] {
    const { log, place } = this.#parts;
    const ids = Array.from(names, (name) => parseSegmentName(name) ?? 0);
    const segments: NewSegment[] = [];
    for (const id of ids.filter((each) => each > log.lastSegment).sort((a, b) => b - a)) {
      const path = join(place.directory, segmentName(id));
      const file = this.#vfs.source.openSync(path, { readOnly: true });
      opened.add(file);
      const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
      const head = bytes.subarray(0, file.readSync(bytes, 0));
      const header = readSegmentHeader(head, id, { name: file.path, offset: 0 });
      if (header !== undefined) segments.push({ header, file });
    }
    return segments.reverse();
  }

  async #readSegment(
    file: VfsFile,
    id: number,
    from: number,
    lastSequence: number,
    beforeFrame: () => void,
  ): Promise<void> {
    const { log } = this.#parts;
    const scan = (offset: number, size: number): Promise<ScanEnd> => {
      const reader = new ChunkReader(this.#inThisThread(file, size), READ_BYTES, FIRST_READ_BYTES);
      const segment = { id, path: file.path, from: offset };
      return scanSegment(reader, segment, log.followedEnd, lastSequence, (frame) => {
        beforeFrame();
        this.#add(frame);
      });
    };
    // The writer allocates space ahead, so the known size is mostly enough. Asking for the size
    // also reads the times of the file, which slows down the next flush of the writer.
    const knownSize = id === log.lastSegment ? this.#countedBytes : 0;
    const { offset } = await scan(from, knownSize);
    if (log.followedEnd.sequence >= lastSequence) return;
    const size = file.size();
    if (size > knownSize) await scan(offset, size);
    if (id !== log.lastSegment) return;
    log.space.adjust(0, size - this.#countedBytes);
    this.#countedBytes = size;
  }

  /** New frames are in the page cache, so the thread pool would take longer than their reading. */
  #inThisThread(file: VfsFile, size: number): ReadableFile {
    const { slices } = this.#parts.ordered;
    return {
      path: file.path,
      size: () => size,
      read: async (target, position) => slices.deliver(file.readSync(target, position)),
      close: () => file.close(),
    };
  }

  /** Makes `file` the last segment of the log. */
  #begin(id: number, file: VfsFile): void {
    this.#vfs.hold(segmentName(id), file);
    this.#parts.log.followInto(id);
    this.#countedBytes = 0;
  }

  /** If a frame cannot be applied, all reads fail, because the state would be incomplete. */
  #add(frame: ScannedFrame): void {
    const { log, keys } = this.#parts;
    try {
      log.follow(frame);
      this.#apply();
      log.releaseEntriesBelow(keys.space.appliedIndex + 1);
    } catch (thrown) {
      this.#isBroken = true;
      keys.reader.fail(DleError.from(thrown));
      throw thrown;
    }
  }
}
