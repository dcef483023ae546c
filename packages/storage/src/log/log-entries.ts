import { keepLarge } from '@dle/common/internal';
import { DeadExtents } from './dead-extents.js';
import { EntryBatch } from './entry-batch.js';
import { EntryTable } from './entry-table.js';
import { LogReader, type RecordPlace } from './log-reader.js';
import { RecordView, recordBytes } from './record.js';
import type { SegmentFiles } from './segment-files.js';
import { TailCache, withoutWaste } from './tail-cache.js';

const NOOP_BYTES = recordBytes('noop'.length, 0);
const MANY_RUNS = 32;

/** A part of a segment. */
export interface Span {
  readonly segment: number;
  readonly offset: number;
  bytes: number;
}

/** The entries of a log: their positions and terms, and the newest entries in memory. */
export class LogEntries extends EntryTable {
  /** Positions of replaced entries. */
  readonly dead: DeadExtents = new DeadExtents();
  /** The cache prefers the entries after this one. Infinite if nothing applies the entries. */
  appliedIndex: number = Number.POSITIVE_INFINITY;
  /** The highest known commit index. `commit <= lastIndex`. */
  commit = 0;
  readonly #reader: LogReader;
  readonly #cache: TailCache;

  constructor(files: SegmentFiles, tailCacheBytes: number) {
    super();
    this.#reader = new LogReader(files, this);
    this.#cache = new TailCache(tailCacheBytes);
  }

  /**
   * Whether the opaque entry at `index` is the empty one with which a leader begins its term. Each
   * start of a single node adds one, so no start reads them.
   *
   * @internal
   */
  onlyBeginsTerm(index: number): boolean {
    return this.bytesAt(index) === NOOP_BYTES && this.termAt(index) > this.termAt(index - 1);
  }

  /**
   * Whether many short runs of a node have written `segment`. Each leaves a few small frames, which
   * take far longer to read than their size suggests.
   *
   * @internal
   */
  isOfManyRuns(segment: number): boolean {
    const { opaqueIndexes, firstIndex } = this;
    const isRun = (index: number): boolean =>
      index >= firstIndex && this.segmentAt(index) === segment && this.onlyBeginsTerm(index);
    return opaqueIndexes.length >= MANY_RUNS && opaqueIndexes.filter(isRun).length >= MANY_RUNS;
  }

  /**
   * Makes the log the owner of appended memory from `takeLarge`, which it releases when the entries
   * are written and leave the cache. The caller must not use that memory again. A synchronous
   * result of `read` then needs `holdLarge` or `keepLarge` to outlast the current call.
   */
  reuseMemory(): void {
    this.#cache.reusesMemory = true;
  }

  /** Whether the entries from `index` on can be read without their files. */
  isInMemory(index: number): boolean {
    return index >= this.#cache.firstIndex;
  }

  /** Returns for each segment the part that holds entries from `from` to `to`. */
  spansOf(from: number, to: number): Span[] {
    this.#checkRange(from, to);
    const spans: Span[] = [];
    for (let index = from; index <= to; index++) {
      const segment = this.segmentAt(index);
      const offset = this.offsetAt(index);
      if (spans.at(-1)?.segment !== segment) spans.push({ segment, offset, bytes: 0 });
      const span = spans.at(-1)!;
      span.bytes = offset + this.bytesAt(index) - span.offset;
    }
    return spans;
  }

  /** Stores the position of the next entry, which recovery has not read. */
  placeUnread(
    segment: number,
    offset: number,
    bytes: number,
    term: number,
    isOpaque: boolean,
  ): void {
    // The entries in the cache must be consecutive up to the last one.
    this.#cache.truncate(0);
    this.push(segment, offset, bytes, term, isOpaque);
  }

  /** Keeps entries in memory. Copies them if they would keep a much larger buffer alive. */
  keep(batch: EntryBatch): void {
    this.#cache.add(withoutWaste(batch));
  }

  /**
   * Keeps entries in memory without a copy, because the batches around them share the same buffer.
   */
  keepAsItIs(batch: EntryBatch): void {
    this.#cache.add(batch);
  }

  /** Removes the entries from `index` on, which the frame `sequence` replaces. */
  truncate(index: number, sequence: number): void {
    for (const extent of this.extentsFrom(index)) this.dead.add(extent, sequence);
    this.#cache.truncate(index);
    this.removeFrom(index);
  }

  setCommit(index: number): void {
    this.commit = Math.max(this.commit, index);
  }

  /**
   * Called when all entries are written to the files, so that the cache may drop the oldest ones.
   */
  written(): void {
    this.#cache.trim(this.appliedIndex);
    this.#cache.dropOld(Math.min(this.commit, this.appliedIndex));
  }

  /** Forgets the positions of the entries below `index`. */
  override releaseBelow(index: number): void {
    super.releaseBelow(index);
    this.#cache.releaseBelow(index);
  }

  /**
   * Passes the entries from `from` to `to` to `visitor` in batches, which may also hold other
   * entries. Reads synchronously from memory or from the files. Throws `DLE_CORRUPT`, `DLE_IO`.
   */
  visit(
    from: number,
    to: number,
    visitor: (batch: EntryBatch, from: number, to: number) => void,
  ): void {
    this.lend(from, to, (batch, first, last) => {
      keepLarge(batch.bytes);
      visitor(batch, first, last);
    });
  }

  /** Does the same as `visit` for a visitor that keeps no view of the bytes after its return. */
  lend(
    from: number,
    to: number,
    visitor: (batch: EntryBatch, from: number, to: number) => void,
  ): void {
    this.#checkRange(from, to);
    for (let index = from; index <= to;) {
      const batch = this.#cache.batchOf(index) ?? this.#reader.readSync(index, to);
      const last = Math.min(to, batch.lastIndex);
      visitor(batch, index, last);
      index = last + 1;
    }
  }

  /** Reads one record of an entry, as `visit` reads all of them. */
  recordAt(place: RecordPlace): RecordView {
    const { index } = place;
    this.#checkRange(index, index);
    const batch = this.#cache.batchOf(index);
    if (batch === undefined) return this.#reader.readRecord(place);
    keepLarge(batch.bytes);
    const record = new RecordView(batch.entryBytes(index));
    record.moveTo(place.offset);
    return record;
  }

  read(from: number, to: number): EntryBatch | Promise<EntryBatch> {
    this.#checkRange(from, to);
    const cached = this.#cache.firstIndex;
    if (from >= cached) return this.#cache.read(from, to);
    if (to < cached) return this.#readFiles(from, to);
    const tail = this.#cache.read(cached, to);
    keepLarge(tail.bytes);
    return this.#readFiles(from, cached - 1).then((head) => EntryBatch.join([head, tail]));
  }

  async #readFiles(from: number, to: number): Promise<EntryBatch> {
    try {
      return await this.#reader.read(from, to);
    } catch (thrown) {
      // The entries may have been released during the read, and their files deleted.
      if (from < this.firstIndex) this.#checkRange(from, to);
      throw thrown;
    }
  }

  #checkRange(from: number, to: number): void {
    if (!(from >= this.firstIndex && from <= to && to <= this.lastIndex))
      throw this.notInLog(from, to);
  }
}
