import {
  type DiskReserve,
  type DiskSpace,
  FILE_OVERHEAD_BYTES,
  HINT_FILE_PART,
} from '../files/disk-reserve.js';
import type { CompactionScope } from '../files/log-floor.js';
import type { HintFiles } from '../hint-files/hint-files.js';
import type { Log } from '../log/log.js';
import { stepBytes } from '../log/segment.js';
import type { Relocation } from './relocation.js';

/** Delay between two attempts to free space on a full disk. The first one starts almost at once. */
export const RETRY_FULL_MS = 1_000;
const FIRST_FULL_MS = 5;

export interface FullDiskComponents {
  readonly log: Log;
  readonly hintFiles: HintFiles;
  readonly relocation: Relocation;
  readonly reserve: DiskReserve;
  readonly removeIndexFile: () => boolean;
  readonly retention: CompactionScope;
}

/** The compaction jobs that free space on a full disk. */
export interface FullDiskJobs {
  /** Schedules a check within `withinMs` milliseconds. */
  schedule(withinMs: number): void;
  /** Ends the long reads that keep deleted files. Returns whether there were any. */
  endReads(): Promise<boolean>;
  /** Whether there are files that can be rewritten in the available space. */
  canFreeSpace(): boolean;
  /** Whether a file that keeps `keptBytes` can be rewritten after `takenBytes` more are in use. */
  canRewrite(keptBytes: number, takenBytes: number): boolean;
  /**
   * Rewrites these files. Returns whether that has freed any space. A full disk is not an error.
   */
  freeSpace(): Promise<boolean>;
}

/**
 * Manages a full disk. It decides what may be written, and lets compaction use the space of the
 * reserve until enough is free to create the reserve again.
 */
export class FullDisk implements DiskSpace {
  readonly #components: FullDiskComponents;
  readonly #jobs: FullDiskJobs;
  readonly #segmentBytes: () => number;
  #isFull = false;
  /** Number of missing hint files when their space was last checked. */
  #missing = 0;
  #lacksSpace = false;
  /** Whether the last job has freed nothing. */
  #freedNothing = false;
  #closed = false;

  /** `segmentBytes` returns the current size of new segments. */
  constructor(components: FullDiskComponents, segmentBytes: () => number, jobs: FullDiskJobs) {
    this.#components = components;
    this.#segmentBytes = segmentBytes;
    this.#jobs = jobs;
    components.hintFiles.hasDiskSpace = () => this.#hasSpaceForHintFile();
    // Create the reserve at once, because a small disk may be full before there is a hint file.
    components.log.onSealed(() => this.createReserve());
    this.createReserve();
  }

  /** Whether a write has failed for lack of space, and the reserve does not exist again yet. */
  get isFull(): boolean {
    return this.#isFull;
  }

  isReserved(bytes: number, isDelete: boolean): boolean {
    const { log, reserve } = this.#components;
    if (!isDelete) return this.#lacksSpaceForHintFiles() || reserve.lacksSpaceFor(bytes);
    // A write into space that the segment has already allocated needs no free space. So a store
    // that is full of live data accepts deletes, until compaction can free something.
    return reserve.lacksSpaceForDeletes(bytes) && !reserve.needsNoSpace(log.space.hasTaken(bytes));
  }

  /** Whether the reserve is missing although the store needs one. */
  get lacksReserve(): boolean {
    return this.#components.reserve.isMissing;
  }

  /**
   * Whether entries of `bytes` bytes may be written on a full disk. Entries with the need
   * `'promised'` may use less of the reserve than `'vital'` ones.
   */
  hasSpaceFor(bytes: number, isPromised: boolean): boolean {
    const { log, reserve } = this.#components;
    if (reserve.hasSpaceFor(bytes, isPromised)) return true;
    return !isPromised && reserve.needsNoSpace(log.space.hasTaken(bytes));
  }

  removeIndexFile(): boolean {
    return this.#components.removeIndexFile();
  }

  releaseForDeletes(): boolean {
    const released = this.#components.reserve.release();
    this.startFreeing();
    return released;
  }

  startFreeing(): void {
    if (this.#isFull) return;
    this.#isFull = true;
    this.removeIndexFile();
    this.#jobs.schedule(FIRST_FULL_MS);
  }

  /** Creates the reserve if the store is large enough to need one. */
  createReserve(): void {
    const { log, reserve } = this.#components;
    if (
      this.#closed ||
      this.#isFull ||
      log.failure !== undefined ||
      !reserve.isDue(log.counters.segments) ||
      reserve.hasRightSize
    )
      return;
    void reserve.restore().then((isHeld) => {
      if (!isHeld && reserve.isMissing) this.startFreeing();
    });
  }

  /**
   * Frees space step by step until puts are accepted again: the reserve exists, and the missing
   * hint files have their space. Returns whether there is more free space than before.
   */
  async recover(): Promise<boolean> {
    const { reserve } = this.#components;
    // Another process may have freed space.
    let hasFreed = !reserve.isHeld && (await reserve.restore());
    let isWhole = hasFreed && !this.#needsSpaceForHintFiles();
    while (!isWhole && !this.#closed && (await this.#freeSome())) {
      hasFreed = true;
      isWhole = (await reserve.restore()) && !this.#needsSpaceForHintFiles();
    }
    if (this.#closed) return hasFreed;
    reserve.stopAwaiting();
    this.#isFull = !isWhole && !(await reserve.restore());
    // Check again whether the missing hint files have enough space.
    this.#missing = 0;
    this.#lacksSpace = false;
    return hasFreed;
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#components.reserve.idle();
  }

  /**
   * Whether the remaining free space must be kept for hint files that are still missing. A segment
   * without a hint file cannot be compacted. If fast writers used up that space, the disk would
   * stay full.
   */
  #lacksSpaceForHintFiles(): boolean {
    const { missingCount } = this.#components.hintFiles;
    // Cache the result: each put calls this, and asking the system is slow.
    if (missingCount === this.#missing) return this.#lacksSpace;
    this.#missing = missingCount;
    this.#lacksSpace = this.#needsSpaceForHintFiles();
    return this.#lacksSpace;
  }

  #needsSpaceForHintFiles(): boolean {
    const { hintFiles, reserve } = this.#components;
    const each = this.#segmentBytes() * HINT_FILE_PART + FILE_OVERHEAD_BYTES;
    return hintFiles.missingCount > 0 && reserve.leavesLessThan(hintFiles.missingCount * each);
  }

  async #freeSome(): Promise<boolean> {
    const { hintFiles, relocation, reserve } = this.#components;
    if (await this.#jobs.endReads()) return true;
    if (this.#jobs.canFreeSpace()) {
      // Even the removal of dead files needs space for a new manifest.
      reserve.release();
      this.#freedNothing = !(await this.#jobs.freeSpace());
      if (!this.#freedNothing) return true;
    }
    // Segments without a hint file could not be chosen. Write these hint files now.
    const missing = hintFiles.missingCount;
    if (missing === 0) return this.#sealGarbage();
    reserve.release();
    // Start with the segments that have the fewest live bytes, since they free the most space.
    hintFiles.buildMissing((id) => relocation.live.liveOf(relocation.slotOf(id)));
    await hintFiles.idle();
    return hintFiles.missingCount < missing;
  }

  /**
   * Seals the active segment if deletes have used up their space, and its rewrite frees more than
   * the next segment takes. Returns whether it has.
   */
  async #sealGarbage(): Promise<boolean> {
    const { log, hintFiles, relocation, reserve, retention } = this.#components;
    const { activeBytes } = log.space;
    if (activeBytes === 0 || !reserve.lacksSpaceForDeletes(0) || !retention.coversAll())
      return false;
    const slot = relocation.slotOf(log.lastSegment);
    const kept = relocation.live.liveOf(slot) + relocation.live.tombstonesOf(slot);
    const cost = stepBytes(this.#segmentBytes()) + FILE_OVERHEAD_BYTES;
    // No other file has dead records left, so these deletes hide none, and a rewrite drops them.
    const freed = activeBytes - relocation.live.liveOf(slot);
    if (freed <= cost || !this.#jobs.canRewrite(kept, cost)) return false;
    if (!reserve.hasSpaceForHintFile(true, cost)) return false;
    await log.rollOver();
    await hintFiles.idle();
    return true;
  }

  /**
   * Whether there is space for a hint file. If nothing else can be compacted, the missing hint file
   * may be the reason, and it may use the space for compaction.
   */
  #hasSpaceForHintFile(): boolean {
    const { reserve } = this.#components;
    if (reserve.hasSpaceForHintFile(false)) return true;
    if (!this.#isFull || !reserve.hasSpaceForHintFile(true)) return false;
    return this.#freedNothing || !this.#jobs.canFreeSpace();
  }
}
