import { dictionariesIn, SECOND_COPY_END } from '../compression/dictionary.js';
import { SORTED_HEADER_BYTES } from '../hint-files/sorted-table.js';
import type { SegmentSlots } from '../key-index/position.js';
import type { Extent } from '../log/dead-extents.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { SEGMENT_HEADER_BYTES } from '../log/segment-header.js';
import { allocate } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import type { KeyGatherer } from './gather-keys.js';
import type { MemoryRun } from './memory-run.js';
import type { ReadFrom, ScanTask, ScanWait } from './task.js';

/** Number of runs that are merged if they are together about as large as the run before them. */
const MERGED_RUNS = 8;

/** The size of a piece of a sorted table, whose values may have to be decoded. */
const SORTED_PIECE_BYTES = 128 * 1024;

/** The cost of opening a file, expressed in gathered bytes. */
const OPENING_BYTES = 16 * 1024;

export interface UnindexedFileComponents {
  readonly files: SegmentFiles;
  readonly slots: SegmentSlots;
  readonly gatherer: KeyGatherer;
  readonly readFrom: ReadFrom;
  /** Returns the positions of replaced entries in a segment. */
  readonly dead: (file: number) => readonly Extent[];
  /** Lets other work of the thread run. */
  readonly pause: ScanWait;
  /** Called when runs were merged, so that a new view would have fewer sources. */
  readonly onMerged?: () => void;
  /** Bytes that all files together have gathered since the last pause. */
  readonly unpaused: { bytes: number };
}

/** The keys in the first `end` bytes of a segment. Views share it. */
export interface FilePrefix {
  readonly end: number;
  /** No record has a higher log index. */
  readonly lastIndex: number;
  /** Undefined until the keys have been read. */
  runs: readonly MemoryRun[] | undefined;
  users: number;
}

/**
 * A segment without a valid hint file: the active segment, a segment that was sealed recently, or
 * one with a damaged hint file. Its keys are read from the records when a view needs them, and
 * sorted into small runs. Many small runs are merged. The runs of a view never change, because new
 * records go into new runs.
 */
export class UnindexedFile {
  readonly id: number;
  readonly kind: 'log' | 'sorted';
  readonly #components: UnindexedFileComponents;
  /** The next offset to read, and the offset of the next frame. */
  #offset: number;
  #frameEnd: number;
  #runs: readonly MemoryRun[] = [];
  /** Prefixes whose keys were not read yet, in ascending order. */
  readonly #waiting: FilePrefix[] = [];
  #latest: FilePrefix | undefined;
  #merging = false;
  #dictionaries: readonly Uint8Array[] | undefined;
  /** The cost of opening the file, which the first piece adds to `unpaused`. */
  #openingBytes = OPENING_BYTES;

  /** `sorted` is true for a sorted table, which has no frames. */
  constructor(components: UnindexedFileComponents, id: number, sorted: boolean) {
    this.#components = components;
    this.id = id;
    this.kind = sorted ? 'sorted' : 'log';
    this.#offset = sorted ? SORTED_HEADER_BYTES : SEGMENT_HEADER_BYTES;
    this.#frameEnd = sorted ? Number.POSITIVE_INFINITY : this.#offset;
  }

  /** Memory of the runs. */
  get bytes(): number {
    return this.#runs.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /**
   * Returns the prefix with `end` bytes. `end` must not be lower than in earlier calls. The caller
   * must release the prefix.
   */
  prefix(end: number, lastIndex: number = Number.POSITIVE_INFINITY): FilePrefix {
    const latest = this.#latest;
    if (latest?.end === end) {
      latest.users++;
      return latest;
    }
    const prefix: FilePrefix = { end, lastIndex, runs: undefined, users: 1 };
    this.#latest = prefix;
    this.#waiting.push(prefix);
    return prefix;
  }

  /** Ends one use of a prefix. */
  release(prefix: FilePrefix): void {
    if (--prefix.users > 0 || prefix.runs !== undefined) return;
    const place = this.#waiting.indexOf(prefix);
    if (place >= 0) this.#waiting.splice(place, 1);
    if (this.#latest === prefix) this.#latest = undefined;
  }

  /** Returns the runs with exactly the keys of a prefix. Throws `DLE_CORRUPT`, `DLE_IO`. */
  *runsOf(prefix: FilePrefix): ScanTask<readonly MemoryRun[]> {
    while (prefix.runs === undefined) {
      const next = this.#waiting[0]!;
      if (this.#offset < next.end) {
        yield* this.#readOn(next);
        while (yield* this.#mergeSome());
      } else {
        next.runs = this.#runs;
        this.#waiting.shift();
      }
    }
    return prefix.runs;
  }

  /** Returns the keys of the first `end` bytes in a single run. Undefined if there are none. */
  *allKeys(end: number): ScanTask<MemoryRun | undefined> {
    const { gatherer, slots, pause } = this.#components;
    const runs = yield* this.runsOf(this.prefix(end));
    if (runs.length < 2) return runs[0];
    return yield* gatherer.merge(runs, slots.slotOf(this.id), pause);
  }

  /** Reads the next piece. Does nothing if another task has read it in the meantime. */
  *#readOn({ end: prefixEnd, lastIndex }: FilePrefix): ScanTask<void> {
    const { files, slots, gatherer, readFrom, dead, pause, unpaused } = this.#components;
    const { id } = this;
    const [offset, frameEnd] = [this.#offset, this.#frameEnd];
    const replaced = dead(id).find(({ to }) => to > offset);
    if (replaced !== undefined && replaced.from <= offset) {
      this.#offset = replaced.to;
      this.#frameEnd = replaced.to;
      return;
    }
    const end = Math.min(prefixEnd, replaced?.from ?? prefixEnd);
    const path = files.pathOf(id);
    const slot = slots.slotOf(id);
    if (this.kind === 'sorted' && this.#dictionaries === undefined) {
      const start = allocate(SECOND_COPY_END);
      const count = yield* readFrom(() => files.get(id), start, 0);
      this.#dictionaries = dictionariesIn(start.subarray(0, count));
    }
    const copies = this.#dictionaries;
    const dictionaries = copies && (() => copies);
    let wanted = copies ? SORTED_PIECE_BYTES : gatherer.pieceBytes;
    for (;;) {
      const length = Math.min(wanted, end - offset);
      let bytes = gatherer.readCached(files.get(id), length, offset);
      let count = length;
      if (bytes === undefined) {
        bytes = allocate(length);
        count = yield* readFrom(() => files.get(id), bytes, offset);
      }
      if (this.#offset !== offset) return;
      if (count < length) throw corrupt({ name: path, offset }, count, 'unexpected end of file');
      const isLast = copies !== undefined && offset + length === end;
      const piece = { bytes, offset, path, file: id, slot, frameEnd, dictionaries, isLast };
      const found = gatherer.gather(piece);
      if (found.end > offset) {
        this.#offset = found.end;
        this.#frameEnd = found.frameEnd;
        if (found.run !== undefined) {
          found.run.lastIndex = lastIndex;
          this.#runs = [...this.#runs, found.run];
        }
        unpaused.bytes += found.end - offset + this.#openingBytes;
        this.#openingBytes = 0;
        if (unpaused.bytes < gatherer.pieceBytes && copies === undefined) return;
        unpaused.bytes = 0;
        yield pause;
        return;
      }
      // The record is larger than the piece.
      if (wanted >= end - offset)
        throw corrupt({ name: path, offset }, 0, 'the record is truncated');
      wanted = found.needed;
    }
  }

  /**
   * Merges the newest runs if there are many and they are not small compared with the run before
   * them. This way, each key is merged only a few times, and there are never more than some dozen
   * runs. Returns whether it has merged any.
   */
  *#mergeSome(): ScanTask<boolean> {
    const runs = this.#runs;
    let from = runs.length;
    let keys = 0;
    while (from > 0 && (from > runs.length - 2 || runs[from - 1]!.keys <= keys)) {
      keys += runs[--from]!.keys;
    }
    if (runs.length - from < MERGED_RUNS || this.#merging) return false;
    this.#merging = true;
    try {
      const { gatherer, slots, pause } = this.#components;
      const merged = yield* gatherer.merge(runs.slice(from), slots.slotOf(this.id), pause);
      merged.lastIndex = Math.max(...runs.slice(from).map(({ lastIndex }) => lastIndex));
      // Other tasks may have added runs during the merge.
      this.#runs = [...runs.slice(0, from), merged, ...this.#runs.slice(runs.length)];
      this.#latest = undefined;
      this.#components.onMerged?.();
      return true;
    } finally {
      this.#merging = false;
    }
  }
}
