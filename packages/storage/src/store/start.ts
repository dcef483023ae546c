import { DleError } from '@dle/common';
import type { Catalog } from '../files/catalog.js';
import { isGone, type Manifest } from '../files/manifest.js';
import { firstUnusedId, openFiles, reachedSegment } from '../files/open-files.js';
import type { HintFileHeader } from '../hint-files/hint-file-format.js';
import type { HintFiles } from '../hint-files/hint-files.js';
import type { SegmentInfo } from '../hint-files/read-log-segment.js';
import type { KeyApplier, KeyCounter, OnCounted } from '../keyspace/key-applier.js';
import { restoreKeys } from '../keyspace/restore-keys.js';
import type { Clear } from '../log/clears.js';
import { DeadExtents } from '../log/dead-extents.js';
import type { LogEntries } from '../log/log-entries.js';
import type { KnownLog, LogObservers, SegmentEnd } from '../log/log-options.js';
import type { SealedSegment } from '../log/log-writer.js';
import type { SegmentFiles } from '../log/segment-files.js';
import type { UnindexedSegment } from '../scan/unindexed-files.js';
import { installSnapshot } from '../snapshot/staging.js';
import type { Vfs } from '../vfs/vfs.js';
import type { EntryFiles } from './entry-files.js';
import type { IndexFile } from './index-file.js';
import type { Following } from './types.js';

interface StartComponents {
  readonly vfs: Vfs;
  readonly files: SegmentFiles;
  readonly hintFiles: HintFiles;
  readonly entryFiles: EntryFiles;
  readonly indexFile: IndexFile;
  readonly keys: KeyApplier;
  readonly counter: KeyCounter | undefined;
  readonly following: Following | undefined;
}

export interface StartOptions {
  readonly directory: string;
  readonly replicated: boolean;
  /** Whether to use only the hint files that the manifest vouches for, and no index file. */
  readonly isCautious: boolean;
}

/** Ends a start that must be repeated with `isCautious`. */
export const NEEDS_CAUTION: DleError = new DleError('DLE_INTERNAL', 'the start must be repeated');

/**
 * Restores the state of a store when it is opened. The keys come from the index file, or else from
 * the hint files of the sealed segments. A replicated store also needs the entries above the floor
 * for Raft. Their positions come from entry files, or else from the segments.
 */
export class Start {
  manifest: Manifest | undefined;
  readonly #components: StartComponents;
  readonly #options: StartOptions;
  readonly #dead = new DeadExtents();
  /** Hint files above the floor. They count only if recovery accepts them. */
  readonly #aboveFloor = new Map<number, HintFileHeader>();
  /** Those of them that are newer than the manifest. */
  readonly #afterManifest = new Set<number>();
  readonly #onCounted: OnCounted | undefined;
  #hasRestored = false;
  /** Whether recovery has reached a segment that must be read. */
  #isAboveFloor = false;
  /** The sealed files whose keys were restored. */
  #restored: readonly UnindexedSegment[] = [];

  constructor(components: StartComponents, options: StartOptions) {
    this.#components = components;
    this.#options = options;
    const { counter } = components;
    counter?.reset();
    this.#onCounted =
      counter &&
      (({ bytes, keyStart, keyLength }, by) =>
        counter.add(bytes, keyStart, keyStart + keyLength, by));
  }

  get observers(): LogObservers {
    return {
      locked: () => this.#readManifest(),
      readsEntries: this.#options.replicated,
      endOf: (segment) => this.#endOf(segment),
      readSealed: (segment) => this.#readSealed(segment),
      appliedEndOf: (segment) => this.#appliedEndOf(segment),
      replayListed: (end, entries) => this.#components.entryFiles.replay(end, entries),
      restore: (ends, clears) => this.#restore(ends, clears),
      recovered: (entries) => this.#applyRecovered(entries),
    };
  }

  /** The restored files without a valid hint file. */
  get unindexed(): readonly UnindexedSegment[] {
    const listed = new Set(Array.from(this.#components.hintFiles.headers, (each) => each.segment));
    return this.#restored.filter(({ id }) => !listed.has(id));
  }

  /** Adds all files with a hint file to the catalog. Returns a listener that adds later ones. */
  listed(catalog: Catalog): (header: HintFileHeader) => void {
    const { manifest } = this;
    const runs = new Map(manifest?.sorted.map(({ id, run }) => [id, run]));
    const fileOf = (header: HintFileHeader) => ({
      id: header.segment,
      kind: header.sorted ? ('sorted' as const) : ('log' as const),
      run: runs.get(header.segment) ?? 0,
      header,
    });
    catalog.change(Array.from(this.#components.hintFiles.headers, fileOf));
    return (header) => catalog.change([fileOf(header)]);
  }

  /**
   * Throws `NEEDS_CAUTION` if the keys are ahead of the recovered commit index. That happens after
   * a crash just behind a new hint file, whose segment may end within an atomic entry group. It
   * also happens if the index file reflects entries whose commit the log has not recorded.
   */
  confirm({ commit }: LogEntries): void {
    const { appliedIndex, loadedIndex } = this.#components.keys;
    if (loadedIndex > appliedIndex) throw NEEDS_CAUTION;
    if (this.#afterManifest.size > 0 && appliedIndex > commit) throw NEEDS_CAUTION;
  }

  async #readManifest(): Promise<KnownLog> {
    const { vfs, files, following } = this.#components;
    const { directory, replicated } = this.#options;
    if (replicated && following === undefined) await installSnapshot(vfs, directory);
    const manifest = await openFiles(vfs, directory, files);
    this.manifest = manifest;
    const reachesSegment = await reachedSegment(vfs, directory, manifest);
    if (manifest === undefined) return { gaps: [], nextId: 1, reachesSegment };
    const { gaps, floor } = manifest;
    const nextId = await firstUnusedId(vfs, directory, manifest);
    if ((floor !== undefined) !== replicated) throw wrongKind(directory, replicated);
    if (floor === undefined) return { gaps, nextId, reachesSegment };
    const dead = floor.dead.filter(({ segment }) => !isGone(gaps, segment));
    for (const extent of dead) this.#dead.add(extent, 0);
    return { gaps, nextId, reachesSegment, floor: { ...floor, dead } };
  }

  async #endOf(segment: number): Promise<SegmentEnd | undefined> {
    if (!this.#isBelowFloor(segment)) return undefined;
    const end = await this.#components.hintFiles.checkpointOf(segment);
    if (end === undefined || this.#reaches(end)) return end;
    this.#components.hintFiles.discard(segment);
    return undefined;
  }

  /**
   * Returns the checkpoint of a segment above the floor. Its hint file was made when all its
   * entries were final. If that file turns out to be damaged, the keys come from the segment,
   * without the replaced entries. The manifest lists all of those only if it knows a later applied
   * entry.
   */
  async #appliedEndOf(segment: number): Promise<SegmentEnd | undefined> {
    const { replicated, isCautious } = this.#options;
    if (!replicated) return undefined;
    const end = await this.#components.hintFiles.headerOf(segment);
    if (end === undefined || end.sorted) return undefined;
    if (end.lastIndex === 0 || end.lastIndex >= (this.manifest?.floor?.applied ?? 0)) {
      if (isCautious) return undefined;
      this.#afterManifest.add(segment);
    }
    this.#aboveFloor.set(segment, end);
    return end;
  }

  async #readSealed(
    segment: SealedSegment,
  ): Promise<{ readonly end: SegmentEnd; readonly flushed: number } | undefined> {
    if (!this.#isBelowFloor(segment.id)) return undefined;
    return this.#components.hintFiles.readSealed(this.#toRead(segment));
  }

  #toRead({ id, lastSequence }: SealedSegment): SegmentInfo {
    return { id, lastSequence, dead: this.#dead.of(id) };
  }

  /** Recovery reads the first segment above the floor and all after it. */
  #isBelowFloor(segment: number): boolean {
    if (!this.#options.replicated) return true;
    const { floor } = this.manifest ?? {};
    this.#isAboveFloor ||= floor === undefined || segment > floor.segment;
    return !this.#isAboveFloor;
  }

  /** Whether the checkpoint holds no entry above the floor. */
  #reaches({ lastIndex }: SegmentEnd): boolean {
    const { floor } = this.manifest ?? {};
    return floor === undefined || lastIndex <= floor.index;
  }

  async #restore(ends: readonly SegmentEnd[], found: readonly Clear[]): Promise<void> {
    const { hintFiles, indexFile, keys, counter, following } = this.#components;
    const { gaps = [], sorted = [], clears = [], storeId } = this.manifest ?? {};
    // A clear can be both in the manifest and in the log.
    for (const clear of [...clears, ...found].sort((a, b) => a.index - b.index)) {
      keys.clears.add(clear);
    }
    const { lowestIndex } = keys.clears;
    const runs = new Map<number, SegmentInfo[]>();
    const unindexed: UnindexedSegment[] = [];
    for (const { id, run, bytes } of sorted) {
      const header = await hintFiles.checkpointOf(id);
      const isRight = header?.sorted && header.storeId === storeId && header.segmentBytes === bytes;
      if (isRight !== true) hintFiles.discard(id);
      const info = { id, lastSequence: 0, sorted: true };
      const lastIndex = await hintFiles.lastIndexOf(info);
      if (lastIndex < lowestIndex) continue;
      runs.getOrInsert(run, []).push(info);
      unindexed.push({ id, sorted: true, end: bytes, lastIndex });
    }
    const gone = new Set(gaps.map(({ end }) => end.segment));
    const log = ends.filter(
      ({ segment, lastIndex }) => !gone.has(segment) && lastIndex >= lowestIndex,
    );
    for (const { segment } of log) {
      const header = this.#aboveFloor.get(segment);
      if (header !== undefined) hintFiles.use(header);
    }
    const segments = log.map(({ segment, lastSequence }) => [
      this.#toRead({ id: segment, lastSequence }),
    ]);
    if (this.#hasRestored) throw new DleError('DLE_INTERNAL', 'the keys were restored twice');
    this.#hasRestored = true;
    // An unfinished compaction leaves records in two files. The newest file is in use, as during
    // the job.
    const sources = [...[...runs.values()].reverse(), ...segments];
    const { isCautious } = this.#options;
    if (keys.hasIndex && (isCautious || !(await indexFile.load(this.manifest, ends)))) {
      await restoreKeys(keys, hintFiles, sources, counter, following?.signal).finally(() => {
        const intact = new Set(Array.from(hintFiles.headers, ({ segment }) => segment));
        if (log.some(({ segment }) => this.#afterManifest.has(segment) && !intact.has(segment))) {
          throw NEEDS_CAUTION;
        }
      });
    }
    hintFiles.restored();
    for (const { lastIndex } of ends) keys.restored(lastIndex);
    for (const { segment, end, lastIndex } of log) {
      unindexed.push({ id: segment, sorted: false, end, lastIndex });
    }
    this.#restored = unindexed;
  }

  /** Applies the entries that recovery has just read. */
  #applyRecovered(entries: LogEntries): void {
    const { keys } = this.#components;
    const { directory, replicated } = this.#options;
    const { lastIndex } = entries;
    if (lastIndex === 0) return;
    if (entries.termAt(lastIndex) > 0 !== replicated) throw wrongKind(directory, replicated);
    // In a standalone store, all entries are committed. In a replicated one, those up to the commit
    // index.
    keys.applyUpTo(entries, replicated ? entries.commit : lastIndex, undefined, this.#onCounted);
    if (!replicated) entries.releaseBelow(lastIndex + 1);
  }
}

function wrongKind(directory: string, replicated: boolean): DleError {
  const message = replicated
    ? `${directory} belongs to a standalone store, not to a node: choose another directory`
    : `${directory} belongs to a member of a cluster: only its node can open it`;
  return new DleError('DLE_FORMAT', message);
}
