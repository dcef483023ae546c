import { join } from 'node:path';
import { isDleError } from '@dle/common';
import { Listeners } from '@dle/common/internal';
import type { SegmentEnd } from '../log/log-options.js';
import { parseSegmentName, segmentName } from '../log/segment-header.js';
import { isDamage } from '../shared/errors.js';
import type { Damage } from '../shared/types.js';
import { DRAFT_SUFFIX } from '../vfs/replace-file.js';
import { unlessMissing } from '../vfs/system-error.js';
import { type Vfs, withFile } from '../vfs/vfs.js';
import { encodeHintFile, type Piece, readSegment } from './build-hint-file.js';
import { type HintFileHeader, hintFileName, parseHintFileName } from './hint-file-format.js';
import { type BlockSource, HintFileReader } from './hint-file-reader.js';
import type { Block } from './key-block.js';
import { readPackedBlock } from './packed-block.js';
import type { SegmentContent, SegmentInfo } from './read-log-segment.js';
import { parseSortedName } from './sorted-table.js';

/** Does the long work for `HintFiles`, in another thread if possible. */
export interface HintFileBuilder {
  build(segment: SegmentInfo): Promise<HintFileHeader>;
  pause(): Promise<void>;
  hold<Result>(work: Promise<Result>): Promise<Result>;
}

/** What has happened to hint files since the store was opened. */
export interface KeyFileCounters {
  /** Number of hint files created. */
  built: number;
  /** Hint files that were loaded at the start, so that their segments need not be read. */
  loaded: number;
  /**
   * Hint files that were damaged. The store read the segment instead and creates the hint file
   * again.
   */
  damaged: number;
  /**
   * Hint files that could not be created. The store retries with the next hint file, unless the
   * segment is damaged.
   */
  failed: number;
}

/**
 * The hint files of a store. The store loads them at the start and creates one in the background
 * for each sealed segment. They contain nothing that the segments do not contain, so losing them
 * loses no data.
 */
export class HintFiles {
  readonly counters: KeyFileCounters = { built: 0, loaded: 0, damaged: 0, failed: 0 };
  /** Damaged hint files that the store creates again. */
  readonly healed: Damage[] = [];
  /** Called for each new hint file. */
  readonly onBuilt: Listeners<HintFileHeader> = new Listeners();
  /** Called for each hint file that replaces a damaged one. */
  readonly onRebuilt: Listeners<number> = new Listeners();
  /** Called with the error if a hint file cannot be created. */
  readonly onFailed: Listeners<unknown> = new Listeners();
  readonly #vfs: Vfs;
  readonly #directory: string;
  readonly #builder: HintFileBuilder;
  /** Headers of the existing hint files, without the damaged ones. */
  readonly #headers = new Map<number, HintFileHeader>();
  /** Segments without a valid hint file, read at the start. */
  readonly #contents = new Map<number, SegmentContent>();
  #present: ReadonlySet<number> | undefined;
  readonly #queue: SegmentInfo[] = [];
  /** Queued segments whose old hint file is damaged. */
  readonly #rebuilding = new Set<number>();
  /** Segments to retry later. */
  #failed: SegmentInfo[] = [];
  /** Damaged segments. Their hint files cannot be created until the segment is queued again. */
  readonly #unbuildable = new Map<number, SegmentInfo>();
  #building: Promise<void> | undefined;
  #current: SegmentInfo | undefined;
  /** Calls of `idle`, each with the last segment that it waits for. */
  #waiting: { readonly last: SegmentInfo; resolve(): void }[] = [];
  #closed = false;

  /** Whether there is enough free disk space for hint files. */
  hasDiskSpace: () => boolean = () => true;

  constructor(
    { vfs, builder }: { readonly vfs: Vfs; readonly builder: HintFileBuilder },
    directory: string,
  ) {
    this.#vfs = vfs;
    this.#builder = builder;
    this.#directory = directory;
  }

  /** Headers of the hint files that the start has found. */
  get headers(): Iterable<HintFileHeader> {
    return this.#headers.values();
  }

  /** Number of hint files that still have to be created. Excludes damaged segments. */
  get missingCount(): number {
    return (this.#current === undefined ? 0 : 1) + this.#queue.length + this.#failed.length;
  }

  /** All segments without a hint file. */
  get missing(): readonly SegmentInfo[] {
    const current = this.#current === undefined ? [] : [this.#current];
    return [...current, ...this.#queue, ...this.#failed, ...this.#unbuildable.values()];
  }

  /**
   * Reads the header of the hint file of `segment`. Returns `undefined` if there is no hint file or
   * if its header is damaged. Throws `DLE_FORMAT` for an unknown version, `DLE_IO`.
   */
  async checkpointOf(segment: number): Promise<HintFileHeader | undefined> {
    try {
      const header = await this.#readHeader(segment);
      if (header !== undefined) this.use(header);
      return header;
    } catch (thrown) {
      this.noteDamage(segment, thrown);
      return undefined;
    }
  }

  /** As `checkpointOf`, but neither uses the hint file nor notes its damage. */
  headerOf(segment: number): Promise<HintFileHeader | undefined> {
    return this.#readHeader(segment).catch((thrown: unknown) => {
      if (!isDamage(thrown)) throw thrown;
      return undefined;
    });
  }

  /**
   * Remembers the header of a hint file, so that recovery reads the keys of the segment from that
   * file.
   */
  use(header: HintFileHeader): void {
    this.#headers.set(header.segment, header);
  }

  /**
   * Reads a segment that has no hint file and keeps its keys for the start. Returns `undefined` if
   * the segment is damaged.
   */
  async readSealed(
    segment: SegmentInfo,
  ): Promise<{ readonly end: SegmentEnd; readonly flushed: number } | undefined> {
    this.#headers.delete(segment.id);
    try {
      const content = await readSegment(this.#vfs, this.#directory, segment, this.#builder.pause);
      this.#contents.set(segment.id, content);
      return { end: content.checkpoint, flushed: content.flushed };
    } catch (thrown) {
      if (isDleError(thrown, 'DLE_CORRUPT')) return undefined;
      throw thrown;
    }
  }

  /**
   * Opens the keys of a sealed segment: from its hint file or, if that is damaged, from the segment
   * itself. `together` is the number of hint files that are read side by side. Throws
   * `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`.
   */
  async open(segment: SegmentInfo, together: number): Promise<BlockSource> {
    const { id } = segment;
    const read = this.#contents.get(id);
    if (read !== undefined) return new SegmentBlocks(read);
    if (this.#headers.has(id)) {
      try {
        return (
          await HintFileReader.open(this.#vfs, this.#directory, id, together)
        ).reusingBlocks();
      } catch (thrown) {
        this.noteDamage(id, thrown);
      }
    }
    const { pause } = this.#builder;
    const content = await readSegment(this.#vfs, this.#directory, segment, pause);
    this.#contents.set(id, content);
    if (!this.#queue.some((queued) => queued.id === id)) this.#queue.push(segment);
    return new SegmentBlocks(content);
  }

  /** Returns the highest log index of a sealed segment. Throws as `open` does. */
  async lastIndexOf(segment: SegmentInfo): Promise<number> {
    const header = this.#headers.get(segment.id);
    if (header !== undefined) return header.lastIndex;
    await (await this.open(segment, 1)).close();
    return this.#contents.get(segment.id)!.checkpoint.lastIndex;
  }

  /**
   * Ignores the hint file of `id`, which does not match its segment. The store creates it again.
   */
  discard(id: number): void {
    this.#headers.delete(id);
  }

  /**
   * Notes a damaged hint file. `thrown` is the error of reading it, and is thrown again if it is
   * not about damage.
   */
  noteDamage(segment: number, thrown: unknown): void {
    if (!isDamage(thrown)) throw thrown;
    this.counters.damaged++;
    this.#headers.delete(segment);
    const file = join(this.#directory, hintFileName(segment));
    const offset = Number(thrown.details?.offset ?? 0);
    this.healed.push({ file, offset, message: `${thrown.message}; the store rebuilds it` });
  }

  /** Call it when the key index is complete. Frees what was read for it. */
  restored(): void {
    this.counters.loaded += this.#headers.size;
    this.#contents.clear();
  }

  /** Retries the failed hint files, the segments with the lowest weight first. */
  buildMissing(weightOf: (id: number) => number): void {
    this.#failed.sort((a, b) => weightOf(a.id) - weightOf(b.id));
    this.build();
  }

  /** Creates the hint files of `segments` in the background, and retries the failed ones. */
  build(...segments: readonly SegmentInfo[]): void {
    if (this.#closed) return;
    for (const { id } of segments) this.#unbuildable.delete(id);
    this.#queue.push(...this.#failed, ...segments);
    this.#failed = [];
    if (this.#queue.length > 0) this.#building ??= this.#build();
  }

  /** Replaces the damaged hint file of a segment that is in use. */
  rebuild(segment: SegmentInfo): void {
    if (this.#closed || this.#rebuilding.has(segment.id)) return;
    this.#rebuilding.add(segment.id);
    this.build(segment);
  }

  /** Call it when the segment is deleted. */
  forget(id: number): void {
    this.#failed = this.#failed.filter((segment) => segment.id !== id);
    this.#unbuildable.delete(id);
    this.#rebuilding.delete(id);
  }

  /** Deletes drafts, and hint files without a segment. `names` lists the directory. */
  async removeStale(names: readonly string[]): Promise<void> {
    const owners = new Set(names.map((name) => parseSegmentName(name) ?? parseSortedName(name)));
    const stale = names.filter((name) => {
      const owner = parseHintFileName(name.replace(DRAFT_SUFFIX, ''));
      if (owner === undefined) return false;
      return name.endsWith(DRAFT_SUFFIX) || !owners.has(owner);
    });
    for (const name of stale) {
      await this.#vfs.unlink(join(this.#directory, name)).catch(unlessMissing);
    }
    if (stale.length > 0) await this.#vfs.syncDirectory(this.#directory);
  }

  /**
   * Resolves when all segments that are queued now are done, with or without success. Segments that
   * are queued later do not delay it.
   */
  async idle(): Promise<void> {
    const last = this.#queue.at(-1) ?? this.#current;
    if (this.#building === undefined || last === undefined) return;
    const waiting = new Promise<void>((resolve) => this.#waiting.push({ last, resolve }));
    await this.#builder.hold(waiting);
  }

  /** Waits for all queued hint files. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.idle();
  }

  /**
   * Cancels all queued hint files. Their segments still count as missing, because compaction must
   * keep deletes that may hide records in them.
   */
  abandon(): void {
    for (const segment of this.#queue.splice(0)) this.#unbuildable.set(segment.id, segment);
    this.#rebuilding.clear();
  }

  async #readHeader(segment: number): Promise<HintFileHeader | undefined> {
    this.#present ??= await this.#list();
    if (!this.#present.has(segment)) return undefined;
    const file = await HintFileReader.open(this.#vfs, this.#directory, segment);
    await file.close();
    return file.header;
  }

  async #list(): Promise<ReadonlySet<number>> {
    const ids = (await this.#vfs.list(this.#directory)).map(parseHintFileName);
    return new Set(ids.filter((id) => id !== undefined));
  }

  async #build(): Promise<void> {
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      if (!this.hasDiskSpace()) {
        // Retry later. The pause ensures that callers see the queue before it is empty.
        this.#failed.push(next);
        await this.#builder.pause();
        this.#resolveWaiting((last) => last === next);
        continue;
      }
      this.#current = next;
      let header: HintFileHeader | undefined;
      try {
        header = await this.#find(next);
        if (header !== undefined) this.counters.loaded++;
        else {
          header = await this.#builder.build(next);
          this.counters.built++;
        }
      } catch (thrown) {
        // Only count the failure. The segment has the same keys, and a start can read it instead.
        this.counters.failed++;
        if (isDamage(thrown)) this.#unbuildable.set(next.id, next);
        else this.#failed.push(next);
        this.onFailed.notify(thrown);
      }
      this.#current = undefined;
      if (header !== undefined && this.#rebuilding.delete(next.id)) this.onRebuilt.notify(next.id);
      else if (header !== undefined) this.onBuilt.notify(header);
      this.#resolveWaiting((last) => last === next);
    }
    this.#building = undefined;
    this.#resolveWaiting(() => true);
  }

  /** Finds a hint file that was created before the store was opened, and verifies all of it. */
  async #find(segment: SegmentInfo): Promise<HintFileHeader | undefined> {
    const { id, lastSequence, mayHaveHintFile = false } = segment;
    if (!mayHaveHintFile) return undefined;
    const header = await this.checkpointOf(id);
    if (header?.lastSequence !== lastSequence || header.sorted) return undefined;
    // The sizes can differ, because a crash can cut allocated space off the end of a segment.
    const path = join(this.#directory, segmentName(id));
    const bytes = await withFile(this.#vfs, path, (file) => file.size());
    if (header.segmentBytes !== bytes) return undefined;
    try {
      const file = await HintFileReader.open(this.#vfs, this.#directory, id);
      try {
        while ((await file.next()) !== undefined) await this.#builder.pause();
        await file.verifyFences();
      } finally {
        await file.close();
      }
      return header;
    } catch (thrown) {
      this.noteDamage(id, thrown);
      return undefined;
    }
  }

  #resolveWaiting(isDone: (last: SegmentInfo) => boolean): void {
    const waiting = this.#waiting;
    this.#waiting = waiting.filter(({ last }) => !isDone(last));
    for (const { last, resolve } of waiting) if (isDone(last)) resolve();
  }
}

/** The blocks of a hint file that is missing or damaged, made from the segment. */
class SegmentBlocks implements BlockSource {
  readonly segment: number;
  readonly firstIndex: number;
  readonly #pieces: Iterator<Piece>;
  /** Number of keys that `next` has not returned yet. */
  #keys: number;
  #number = 0;

  constructor(content: SegmentContent) {
    this.segment = content.checkpoint.segment;
    this.firstIndex = content.firstIndex;
    this.#pieces = encodeHintFile(content);
    this.#keys = content.keys.size;
  }

  async next(): Promise<Block | undefined> {
    // The fences and the header follow. They are not needed.
    if (this.#keys === 0) return undefined;
    const { bytes } = this.#pieces.next().value as Piece;
    const origin = { name: `keys of segment ${this.segment}`, offset: 0 };
    const block = readPackedBlock(bytes, this.segment, this.#number++, origin);
    this.#keys -= block.count;
    return block;
  }

  async close(): Promise<void> {}
}
