import { threadPool } from '@dle/common/internal';
import {
  offsetOf,
  type Position,
  positionBehind,
  positionOf,
  type SegmentSlots,
  slotOf,
} from '../key-index/position.js';
import type { Span } from '../log/log-entries.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { ASK } from '../native/lookup.js';
import { allocate } from '../shared/bytes.js';
import { lacksBytes } from '../vfs/vfs.js';
import type { Catalog } from './catalog.js';
import type { NativeIndex } from './segment-maps.js';
import type { SegmentReader } from './segment-reader.js';

/**
 * Batches of reads that run at once. Each takes one thread of Node's pool of four, and `readInTurn`
 * takes another. That leaves one thread free, so that a flush does not have to wait.
 */
const BATCHES_AT_ONCE = 2;
/**
 * Records in a batch, which the disk reads together. A larger batch would delay all other reads.
 */
const BATCH_RECORDS = 32;

/**
 * Size of a read if the store is larger than memory. Larger reads would push useful pages out of
 * the page cache.
 */
const SMALL_BLOCK_BYTES = 4 * 1024;
/**
 * Size of a read if the store fits into memory. It fills the page cache sooner, and takes a disk no
 * longer than a small read.
 */
const BLOCK_BYTES = 64 * 1024;
const SEQUENTIAL_BLOCK_BYTES = 512 * 1024;
/** Limit for the first read of a record, which is otherwise 1.25 times the mean record size. */
const MAX_FIRST_BYTES = 32 * 1024;

/** Records by their positions. `true` if the value is needed, and not only the key. */
export type Wanted = ReadonlyMap<Position, boolean>;

/** What to load at a position: a record (a boolean, as in `Wanted`), or a number of bytes. */
type Part = boolean | number;

export interface LoadOptions {
  /** Whether the load goes ahead of all others. */
  readonly isUrgent?: boolean;
  /** Whether the records around the wanted ones will be read next. */
  readonly isSequential?: boolean;
}

export interface RecordLoaderComponents {
  readonly files: SegmentFiles;
  readonly slots: SegmentSlots;
  readonly segments: SegmentReader;
  readonly native: NativeIndex | undefined;
  readonly meanRecordBytes: () => number;
}

interface Load extends LoadOptions {
  readonly wanted: ReadonlyMap<Position, Part>;
  /** The positions that no batch has taken yet, the next one last. */
  readonly positions: Position[];
  /** The number of records that are not loaded yet. */
  left: number;
  readonly end: () => void;
}

interface Taken {
  readonly load: Load;
  readonly position: Position;
}

/**
 * Loads records into the page cache without blocking the thread. Each batch of reads takes records
 * from the pending loads in turn, so a small load does not wait for the end of a large one.
 */
export class RecordLoader {
  /** Keeps the files of a load. Undefined during recovery, which loads nothing. */
  catalog: Pick<Catalog, 'hold'> | undefined;
  /** The number of records that all loads have read so far. */
  loadedRecords = 0;
  readonly #components: RecordLoaderComponents;
  #loads: Load[] = [];
  readonly #batches = new Set<Promise<void>>();
  #lastRead: Promise<unknown> = Promise.resolve();
  /** Whether a read of `readInTurn` runs, and what begins one that waits for a thread. */
  #isReading = false;
  #beginRead: (() => void) | undefined;
  #isClosed = false;

  constructor(components: RecordLoaderComponents) {
    this.#components = components;
  }

  /** False if a read of the record would wait for the disk. Without the addon, that is unknown. */
  isCached(position: Position, isWhole: boolean): boolean {
    const { files, slots, segments, native } = this.#components;
    const [slot, offset] = [slotOf(position), offsetOf(position)];
    native?.maps.cover(position);
    const answer = native?.lookup.isCached(slot, offset, isWhole ? 1 : 0) ?? ASK;
    if (answer !== ASK) return answer === 1;
    const isThere = files.get(slots.segmentAt(slot)).isCached?.(offset);
    return isThere === undefined || (isThere && !(isWhole && segments.lacksDictionary(position)));
  }

  /** Whether `isCached` can tell anything about a segment. */
  knowsPageCacheOf(segment: number): boolean {
    const { files, native } = this.#components;
    return native !== undefined || files.get(segment).isCached !== undefined;
  }

  /** Loads the spans that the page cache lacks, as `load` does. Undefined if it has them all. */
  loadSpans(spans: readonly Span[], options: LoadOptions): Promise<void> | undefined {
    if (this.#isClosed) return undefined;
    const wanted = new Map<Position, number>();
    for (const span of spans) {
      const position = positionOf(this.#components.slots.slotOf(span.segment), span.offset);
      if (!this.#hasSpan(position, span)) wanted.set(position, span.bytes);
    }
    return wanted.size === 0 ? undefined : this.load(wanted, options);
  }

  /**
   * Resolves when the records are loaded, or the store is closed. It never rejects: the read of a
   * record reports its errors. `isCached` must have looked at each position in this turn.
   */
  load(wanted: ReadonlyMap<Position, Part>, options: LoadOptions = {}): Promise<void> {
    if (wanted.size === 0 || this.#isClosed) return Promise.resolve();
    const { promise, resolve } = Promise.withResolvers<void>();
    const hold = this.catalog?.hold();
    const end = (): void => {
      hold?.release();
      resolve();
    };
    const positions = [...wanted.keys()].sort((a, b) => b - a);
    this.#loads.push({ ...options, wanted, positions, left: positions.length, end });
    this.#beginBatches();
    return promise;
  }

  /** Runs a read that will wait for the disk, after the earlier ones. */
  readInTurn<T>(read: () => Promise<T>): Promise<T> {
    const result = this.#lastRead.then(() => this.#takeThread()).then(read);
    const ended = (): void => {
      this.loadedRecords++;
      this.#isReading = false;
      this.#beginBatches();
    };
    this.#lastRead = result.then(ended, ended);
    return result;
  }

  /** Gives up the loads, and resolves when the disk has ended their reads. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const load of this.#loads.splice(0)) this.#finish(load, load.positions.length);
    await Promise.all(this.#batches);
  }

  #hasSpan(position: Position, { segment, offset, bytes }: Span): boolean {
    const { files, native } = this.#components;
    try {
      native?.maps.cover(positionBehind(position, bytes) - 1);
      const answer = native?.lookup.isCached(slotOf(position), offset, bytes) ?? ASK;
      return answer === ASK ? !lacksBytes(files.get(segment), offset, bytes) : answer === 1;
    } catch {
      // The read of the span reports that its file cannot be opened.
      return true;
    }
  }

  #takeThread(): Promise<void> {
    return new Promise((resolve) => {
      this.#beginRead = resolve;
      this.#beginBatches();
    });
  }

  /** Beside lookups of host names, all reads share one thread, so that one stays free. */
  #hasThread(): boolean {
    return threadPool.lookups === 0 || (this.#batches.size === 0 && !this.#isReading);
  }

  #beginBatches(): void {
    if (this.#beginRead !== undefined && this.#hasThread()) {
      this.#isReading = true;
      this.#beginRead();
      this.#beginRead = undefined;
    }
    while (this.#batches.size < BATCHES_AT_ONCE && this.#loads.length > 0 && this.#hasThread()) {
      const taken = this.#take();
      const batch = this.#read(taken).then(() => {
        this.#batches.delete(batch);
        this.loadedRecords += taken.length;
        for (const { load } of taken) this.#finish(load, 1);
        this.#beginBatches();
      });
      this.#batches.add(batch);
    }
  }

  #take(): Taken[] {
    const taken: Taken[] = [];
    const loads = this.#loads;
    const urgent = loads.findIndex(({ isUrgent }) => isUrgent);
    if (urgent >= 0) {
      const load = loads[urgent]!;
      for (const position of load.positions.splice(-BATCH_RECORDS)) taken.push({ load, position });
      if (load.positions.length === 0) loads.splice(urgent, 1);
      return taken;
    }
    while (taken.length < BATCH_RECORDS && loads.length > 0) {
      const load = loads.shift()!;
      taken.push({ load, position: load.positions.pop()! });
      if (load.positions.length > 0) loads.push(load);
    }
    return taken;
  }

  async #read(taken: readonly Taken[]): Promise<void> {
    const { native, segments, meanRecordBytes } = this.#components;
    const block = native?.maps.isRandom ? SMALL_BLOCK_BYTES : BLOCK_BYTES;
    const mapped: number[] = [];
    const reads: (Promise<unknown> | undefined)[] = [];
    for (const { load, position } of taken) {
      const slot = slotOf(position);
      const part = load.wanted.get(position)!;
      if (native?.maps.has(slot)) {
        const blockBytes = load.isSequential ? SEQUENTIAL_BLOCK_BYTES : block;
        mapped.push(slot, offsetOf(position), Number(part), blockBytes);
      } else if (typeof part === 'number') reads.push(this.#readSpan(position, part));
      else reads.push(segments.read(position));
    }
    if (mapped.length > 0) {
      const usualBytes = Math.min(Math.ceil(1.25 * meanRecordBytes()), MAX_FIRST_BYTES);
      reads.push(native!.lookup.load(Uint32Array.from(mapped), usualBytes));
    }
    await Promise.allSettled(reads);
  }

  async #readSpan(position: Position, bytes: number): Promise<void> {
    const { files, slots } = this.#components;
    await files.get(slots.segmentAt(slotOf(position))).read(allocate(bytes), offsetOf(position));
  }

  #finish(load: Load, records: number): void {
    load.left -= records;
    if (load.left === 0) load.end();
  }
}
