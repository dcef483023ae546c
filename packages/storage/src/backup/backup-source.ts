import { join } from 'node:path';
import type { Catalog, Hold } from '../files/catalog.js';
import {
  encodeManifest,
  isGone,
  MANIFEST_NAME,
  type Manifest,
  sortedEntryOf,
} from '../files/manifest.js';
import type { ManifestWriter } from '../files/manifest-writer.js';
import { hintFileBytes, hintFileName } from '../hint-files/hint-file-format.js';
import { sortedName } from '../hint-files/sorted-table.js';
import { ChunkReader } from '../log/chunk-reader.js';
import { encodeFlushMark, FLUSH_MARK_NAME } from '../log/flush-mark.js';
import { encodeFrameHeader, frameChecksum } from '../log/frame.js';
import type { Log } from '../log/log.js';
import {
  parseSegmentName,
  readSegmentHeader,
  SEGMENT_HEADER_BYTES,
  segmentName,
} from '../log/segment-header.js';
import { scanSegment } from '../log/segment-scan.js';
import { corrupt } from '../shared/errors.js';
import { type Vfs, withFile } from '../vfs/vfs.js';
import type { FileToCopy } from './file-copier.js';

export interface BackupSourceComponents {
  readonly vfs: Vfs;
  readonly log: Log;
  readonly catalog: Catalog;
  readonly manifestWriter: ManifestWriter;
  readonly applied: { readonly appliedIndex: number };
}

export interface BackupContent {
  /** Index of the last write in the backup. */
  readonly index: number;
  readonly files: readonly FileToCopy[];
}

/** Thrown to end the scan of a segment at the first frame that is not in the backup. */
const END_OF_BACKUP = Symbol('end of backup');

/**
 * Pins the files of a store as they are when it is constructed, until `release`, and lists what a
 * backup must copy.
 */
export class BackupSource {
  readonly #components: BackupSourceComponents;
  readonly #directory: string;
  readonly #hold: Hold;
  readonly #manifest: Manifest | undefined;
  readonly #submitted: number;
  readonly #appliedIndex: number;
  readonly #lastSegment: number;
  readonly #nextId: number;

  constructor(components: BackupSourceComponents, directory: string) {
    const { catalog, manifestWriter, log, applied } = components;
    this.#components = components;
    this.#directory = directory;
    this.#hold = catalog.hold();
    this.#manifest = manifestWriter.manifest;
    this.#submitted = log.submitted;
    this.#appliedIndex = applied.appliedIndex;
    this.#lastSegment = log.lastSegment;
    this.#nextId = log.space.lastId + 1;
  }

  release(): void {
    this.#hold.release();
  }

  /**
   * Lists the files of the backup. Rejects with `DLE_STORAGE_POISONED`, `DLE_CORRUPT`, `DLE_IO`.
   */
  async content(): Promise<BackupContent> {
    // Writes with durability "none" may not be flushed yet.
    await this.#components.log.whenFlushed(this.#submitted);
    const manifest = this.#createManifest();
    const files: FileToCopy[] = [];
    for (const { id, kind, header } of this.#hold.files) {
      const name = kind === 'log' ? segmentName(id) : sortedName(id);
      files.push(sealedFile(name, header.segmentBytes));
      files.push(sealedFile(hintFileName(id), hintFileBytes(header)));
    }
    const listed = new Set(this.#hold.files.map(({ id }) => id));
    for (const { id, bytes } of manifest?.sorted ?? []) {
      if (!listed.has(id)) files.push(sealedFile(sortedName(id), bytes));
    }
    const { index, segments } = await this.#logTail(listed, manifest);
    files.push(...segments);
    if (manifest !== undefined) files.push(newFile(MANIFEST_NAME, encodeManifest(manifest)));
    return { index, files };
  }

  /**
   * Returns the manifest of the backup. It also names the output of an unfinished compaction, which
   * may have the only copy of a newer value. The input is in the backup as well. The store ignores
   * duplicate records.
   */
  #createManifest(): Manifest | undefined {
    if (this.#manifest === undefined) return undefined;
    const { dropped, sorted, gaps, clears, storeId } = this.#manifest;
    const named = new Set(sorted.map(({ id }) => id));
    const outputs = this.#hold.files
      .filter(({ id, kind }) => kind === 'sorted' && !named.has(id))
      .map((file) => sortedEntryOf(file, dropped));
    const all = [...sorted, ...outputs].sort((a, b) => a.id - b.id);
    return { storeId, nextId: this.#nextId, dropped, sorted: all, gaps, clears };
  }

  /** Returns the log segments without a hint file. The last of them ends the backup. */
  async #logTail(
    listed: ReadonlySet<number>,
    manifest: Manifest | undefined,
  ): Promise<{ index: number; segments: FileToCopy[] }> {
    const gaps = manifest?.gaps ?? [];
    const names = await this.#components.vfs.list(this.#directory);
    const ids = names
      .map(parseSegmentName)
      .filter((id) => id !== undefined)
      .filter((id) => id <= this.#lastSegment && !listed.has(id) && !isGone(gaps, id))
      .sort((a, b) => a - b);
    // The ends of the log segments that are not read here, because they have a hint file or were
    // compacted. They may lie between those that are read.
    const ends = [
      ...gaps.map(({ end }) => end),
      ...this.#hold.files.filter(({ kind }) => kind === 'log').map(({ header }) => header),
    ];
    let index = ends.reduce((highest, { lastIndex }) => Math.max(highest, lastIndex), 0);
    const segments: FileToCopy[] = [];
    let last: SegmentPart | undefined;
    for (const id of ids) {
      const part = await this.#read(id);
      if (part === undefined) break;
      const before = ends.filter(({ segment }) => segment < id);
      const sequences = before.map(({ lastSequence }) => lastSequence);
      if (last !== undefined) {
        if (part.previousSequence !== Math.max(last.sequence, ...sequences)) break;
        segments.push(sealedFile(segmentName(last.id), last.size));
      }
      last = part;
      index = Math.max(index, part.lastIndex);
      if (part.sequence === this.#submitted || part.isCut) break;
    }
    if (last === undefined || (last.sequence < this.#submitted && !last.isCut)) {
      const name = join(this.#directory, segmentName(last?.id ?? this.#lastSegment));
      throw corrupt({ name, offset: last?.end ?? 0 }, 0, 'a frame is damaged or missing');
    }
    const { storeId } = this.#components.log;
    const isMarked = names.includes(FLUSH_MARK_NAME);
    segments.push(...closedLog(last, isMarked ? { storeId, lastIndex: index } : undefined));
    return { index, segments };
  }

  /** Finds the frames of a segment that are in the backup. Returns undefined if there are none. */
  #read(id: number): Promise<SegmentPart | undefined> {
    const path = join(this.#directory, segmentName(id));
    return withFile(this.#components.vfs, path, async (file) => {
      const reader = new ChunkReader(file);
      const origin = { name: path, offset: 0 };
      const header = readSegmentHeader(await reader.read(0, SEGMENT_HEADER_BYTES), id, origin);
      if (header === undefined)
        throw corrupt(origin, 0, 'the segment header is missing or damaged');
      if (header.firstSequence > this.#submitted) return undefined;
      const previousSequence = header.firstSequence - 1;
      const chain = { sequence: previousSequence, checksum: header.previousChecksum };
      const part = {
        id,
        size: reader.size,
        previousSequence,
        ...chain,
        end: SEGMENT_HEADER_BYTES,
        lastIndex: 0,
        commit: 0,
        isCut: false,
      };
      try {
        await scanSegment(reader, { id, path }, chain, this.#submitted, (frame) => {
          const { entries, header } = frame;
          if (entries !== undefined && entries.firstIndex > this.#appliedIndex) throw END_OF_BACKUP;
          part.sequence = header.sequence;
          part.checksum = header.checksum;
          part.end = frame.origin.offset + header.length;
          part.lastIndex = entries?.lastIndex ?? part.lastIndex;
          part.commit = Math.max(part.commit, header.commit);
        });
      } catch (thrown) {
        if (thrown !== END_OF_BACKUP) throw thrown;
        part.isCut = true;
      }
      return part;
    });
  }
}

/** The frames of a segment that are in the backup. */
interface SegmentPart {
  readonly id: number;
  /** Size of the whole file. */
  readonly size: number;
  /** The sequence number of the last frame before the segment. */
  readonly previousSequence: number;
  /**
   * The sequence number of the last frame in the backup. `checksum` and `end` describe that frame
   * too.
   */
  readonly sequence: number;
  readonly checksum: number;
  readonly end: number;
  readonly lastIndex: number;
  readonly commit: number;
  /** Whether frames follow that are not in the backup. */
  readonly isCut: boolean;
}

/**
 * The store never changes the content of a sealed file. Recovery may write the same bytes again.
 */
function sealedFile(name: string, bytes: number): FileToCopy {
  return { name, bytes };
}

/** A file that has other content in the backup than in the store. */
function newFile(name: string, content: Uint8Array): FileToCopy {
  return { name, bytes: 0, tail: content };
}

/**
 * Returns the last segment and the flush mark of the backup. The copy of the segment ends with the
 * frame that marks a clean close, so that a restore can detect a missing end.
 */
function closedLog(
  { id, end, sequence, checksum, commit }: SegmentPart,
  marked: { readonly storeId: string; readonly lastIndex: number } | undefined,
): FileToCopy[] {
  const tail = encodeFrameHeader({
    clean: true,
    segment: id,
    offset: end,
    length: 0,
    sequence: sequence + 1,
    flushed: sequence,
    commit,
    replacesFrom: 0,
    previousChecksum: checksum,
  });
  const segment = { name: segmentName(id), bytes: end, tail };
  if (marked === undefined) return [segment];
  const mark = encodeFlushMark({
    ...marked,
    lastSequence: sequence + 1,
    lastChecksum: frameChecksum(tail),
    lastSegment: id,
  });
  return [segment, newFile(FLUSH_MARK_NAME, mark)];
}
