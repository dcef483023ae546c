import { join } from 'node:path';
import { DleError } from '@dle/common';
import {
  HINT_FILE_HEADER_BYTES,
  type HintFileHeader,
  hintFileBytes,
  hintFileName,
  readHintFileHeader,
} from '../hint-files/hint-file-format.js';
import { parseSortedName } from '../hint-files/sorted-table.js';
import { ChunkReader } from '../log/chunk-reader.js';
import { type FoundMark, readFlushMarkSync } from '../log/flush-mark.js';
import { follows } from '../log/frame-chain.js';
import type { SealedSegment } from '../log/log-writer.js';
import {
  parseSegmentName,
  readSegmentHeader,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  segmentName,
} from '../log/segment-header.js';
import { type ScannedFrame, scanSegment } from '../log/segment-scan.js';
import { isDamage } from '../shared/errors.js';
import type { ReadOnlyVfs } from '../vfs/read-only-vfs.js';
import { isMissing } from '../vfs/system-error.js';
import { type VfsFile, withFile } from '../vfs/vfs.js';
import { settleClears } from './clear.js';
import type { StoreParts } from './store-parts.js';

/** Size of the first read at the end of the log. Most of what follows is allocated space. */
const FIRST_READ_BYTES = 4 * 1024;

/** A segment that the writer has begun after the last one of the reader. */
interface NewSegment {
  readonly header: SegmentHeader;
  readonly file: VfsFile;
}

/**
 * Applies what another process has appended to the log of a read-only store. Frames are verified
 * and applied as in recovery, so the store always shows a prefix of the log.
 */
export class LogTailer {
  readonly #parts: StoreParts;
  readonly #vfs: ReadOnlyVfs;
  readonly #directory: string;
  /** Size of the last segment as the log has counted it. */
  #countedBytes: number;
  /** Sealed segments whose hint files the writer has yet to create. */
  readonly #withoutHintFile: Set<SealedSegment>;
  /** Whether a frame was applied in part. */
  #isBroken = false;

  /** `vfs` is the one that `parts` were opened with. */
  constructor(parts: StoreParts, vfs: ReadOnlyVfs) {
    const { log, files, place } = parts;
    this.#parts = parts;
    this.#vfs = vfs;
    this.#directory = place.directory;
    this.#countedBytes = log.lastSegment === 0 ? 0 : files.get(log.lastSegment).size();
    this.#withoutHintFile = new Set(log.withoutCheckpoint);
  }

  /**
   * Applies all frames that were written before the call. Returns false if only a new `open` can
   * show them: files were removed or replaced, or are damaged. Rejects with `DLE_IO`, `DLE_FORMAT`.
   */
  async catchUp(): Promise<boolean> {
    if (this.#isBroken || this.#parts.log.lastSegment === 0) return false;
    const { source } = this.#vfs;
    try {
      // The flush mark is read before the log. So the log reaches at least as far.
      const mark = readFlushMarkSync(source, this.#directory);
      const names = new Set(await source.list(this.#directory));
      if (!(await this.#areFilesInPlace(names))) return false;
      if (!(await this.#readLog(names)) || !this.#reaches(mark)) return false;
      await this.#addHintFiles(names);
      return true;
    } catch (thrown) {
      if (isDamage(thrown) || isMissing(thrown)) return false;
      throw thrown;
    } finally {
      await settleClears(this.#parts);
    }
  }

  /** Whether the directory, which has `names`, still has the segments that the store uses. */
  async #areFilesInPlace(names: ReadonlySet<string>): Promise<boolean> {
    for (const name of await this.#vfs.list(this.#directory)) {
      if (names.has(name)) continue;
      if ((parseSegmentName(name) ?? parseSortedName(name)) !== undefined) return false;
    }
    // A restored store has other files with the same names.
    const { log, files } = this.#parts;
    const path = files.pathOf(log.lastSegment);
    const identity = await withFile(this.#vfs.source, path, (file) => file.identity());
    return identity === files.get(log.lastSegment).identity();
  }

  /** Returns false if a segment does not continue the log. */
  async #readLog(names: ReadonlySet<string>): Promise<boolean> {
    const { log } = this.#parts;
    const opened = new Set<VfsFile>();
    try {
      const segments = this.#openNewSegments(names, opened);
      const { segment, offset } = log.followedEnd;
      await withFile(this.#vfs, this.#pathOf(segmentName(segment)), (file) =>
        this.#readSegment(file, segment, offset, segments[0], () => {}),
      );
      for (const [place, { header, file }] of segments.entries()) {
        if (header.storeId !== log.storeId || !follows(header, log.followedEnd)) return false;
        // A segment without a valid frame is a torn write, which the next writer removes.
        const begin = (): void => {
          if (opened.delete(file)) this.#begin(header.segment, file);
        };
        await this.#readSegment(file, header.segment, undefined, segments[place + 1], begin);
      }
      return true;
    } finally {
      await Promise.all(Array.from(opened, (file) => file.close()));
    }
  }

  /**
   * Returns the later segments that have a header, in the order of the log, and adds all open files
   * to `opened`. The writer completes a segment before it writes the next header. So the headers
   * are read from the last to the first, and before any frame.
   */
  #openNewSegments(names: ReadonlySet<string>, opened: Set<VfsFile>): NewSegment[] {
    const { lastSegment } = this.#parts.log;
    const ids = Array.from(names, (name) => parseSegmentName(name) ?? 0);
    const segments: NewSegment[] = [];
    for (const id of ids.filter((each) => each > lastSegment).sort((a, b) => b - a)) {
      const file = this.#vfs.source.openSync(this.#pathOf(segmentName(id)), { readOnly: true });
      opened.add(file);
      const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
      const head = bytes.subarray(0, file.readSync(bytes, 0));
      const header = readSegmentHeader(head, id, { name: file.path, offset: 0 });
      if (header !== undefined) segments.push({ header, file });
    }
    return segments.reverse();
  }

  /** Applies the frames of a segment from the offset `from` on, up to the beginning of `next`. */
  async #readSegment(
    file: VfsFile,
    id: number,
    from: number | undefined,
    next: NewSegment | undefined,
    beforeFrame: () => void,
  ): Promise<void> {
    const { log } = this.#parts;
    const isNewAndComplete = from === undefined && next !== undefined;
    const reader = new ChunkReader(
      file,
      undefined,
      isNewAndComplete ? undefined : FIRST_READ_BYTES,
    );
    const segment = { id, path: file.path, from: from ?? SEGMENT_HEADER_BYTES };
    const lastSequence = (next?.header.firstSequence ?? Number.POSITIVE_INFINITY) - 1;
    await scanSegment(reader, segment, log.followedEnd, lastSequence, (frame) => {
      beforeFrame();
      this.#apply(frame);
    });
    if (id !== log.lastSegment) return;
    log.space.adjust(0, reader.size - this.#countedBytes);
    this.#countedBytes = reader.size;
  }

  /** Makes `file` the last segment of the log. */
  #begin(id: number, file: VfsFile): void {
    const { log } = this.#parts;
    this.#vfs.hold(segmentName(id), file);
    this.#withoutHintFile.add(log.followInto(id));
    this.#countedBytes = 0;
  }

  /** Applies a frame. If that fails, all reads fail, because the state would be incomplete. */
  #apply(frame: ScannedFrame): void {
    const { log, keys } = this.#parts;
    try {
      log.follow(frame);
      keys.space.applyUpTo(log.entries, log.lastIndex);
      log.releaseEntriesBelow(log.lastIndex + 1);
    } catch (thrown) {
      this.#isBroken = true;
      keys.reader.fail(DleError.from(thrown));
      throw thrown;
    }
  }

  /** Whether the store has all frames that the writer has flushed. */
  #reaches(mark: FoundMark | 'missing' | 'damaged'): boolean {
    if (typeof mark === 'string') return true;
    const { storeId, followedEnd: end } = this.#parts.log;
    if (mark.storeId !== storeId || mark.lastSequence > end.sequence) return false;
    return mark.lastSequence < end.sequence || mark.lastChecksum === end.checksum;
  }

  /** Without its hint file, range scans would keep all keys of a segment in memory. */
  async #addHintFiles(names: ReadonlySet<string>): Promise<void> {
    const { catalog, ordered } = this.#parts;
    for (const segment of this.#withoutHintFile) {
      const { id } = segment;
      const name = hintFileName(id);
      if (!names.has(name)) continue;
      const file = this.#vfs.source.openSync(this.#pathOf(name), { readOnly: true });
      this.#vfs.hold(name, file);
      const header = await this.#headerOf(file, segment);
      this.#withoutHintFile.delete(segment);
      if (header === undefined) continue;
      catalog.change([{ id, kind: 'log', run: 0, header }]);
      ordered.hintFileBuilt(id);
    }
  }

  /**
   * Returns undefined if the hint file is damaged or does not match. The segment has the same keys.
   */
  async #headerOf(
    file: VfsFile,
    { id, lastSequence }: SealedSegment,
  ): Promise<HintFileHeader | undefined> {
    const { log, files } = this.#parts;
    try {
      const bytes = new Uint8Array(HINT_FILE_HEADER_BYTES);
      const head = bytes.subarray(0, await file.read(bytes, 0));
      const header = readHintFileHeader(head, id, { name: file.path, offset: 0 });
      const isOwn = header.storeId === log.storeId && header.lastSequence === lastSequence;
      const isWhole = file.size() === hintFileBytes(header);
      return isOwn && isWhole && header.segmentBytes === files.get(id).size() ? header : undefined;
    } catch (thrown) {
      if (isDamage(thrown)) return undefined;
      throw thrown;
    }
  }

  #pathOf(name: string): string {
    return join(this.#directory, name);
  }
}
