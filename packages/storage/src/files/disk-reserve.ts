import { join } from 'node:path';
import { DleError, isDleError } from '@dle/common';
import type { HintFileHeader } from '../hint-files/hint-file-format.js';
import type { WriteNeed } from '../shared/types.js';
import type { Vfs } from '../vfs/vfs.js';

export const RESERVE_NAME = 'reserve';

/** The store reserves space for compaction once it has this many segments. */
export const RESERVED_SEGMENTS = 2;

/** Extra space that a file and its hint file take, since the file system allocates whole blocks. */
export const FILE_OVERHEAD_BYTES: number = 12 * 1024;

/** The usual limit for the size of a hint file, relative to its segment. */
export const HINT_FILE_PART: number = 1 / 3;

/** Returns how many times the usual space a rewrite needs, because the hint file is larger. */
export function hintFileFactor({ blocks, fences, blockBytes, end }: HintFileHeader): number {
  // The last block of each kind counts as the overhead of a file.
  const bytes = Math.max(0, blocks + fences - 2) * blockBytes;
  return Math.max(1, (1 + bytes / end) / (1 + HINT_FILE_PART));
}

/** Bytes allocated at a time. Other work can run between two steps. */
const STEP_BYTES = 4 * 1024 * 1024;

/** The reserve is resized when its size is wrong by more than this factor. */
const TOLERANCE = 1.25;

/**
 * Hint files must leave this share of the space for compaction free, so that a segment can still be
 * rewritten.
 */
const KEPT_OF_COMPACTION = 0.8;

/** Sizes of the parts of the reserve in bytes. */
export interface ReserveSizes {
  /** For outputs of compaction and their hint files. */
  readonly compaction: number;
  /** For the new manifest, which exists beside the old one for a moment. */
  readonly manifest: number;
  /** For deletes, and in a replicated store also for entries that other nodes count on. */
  readonly entries: number;
  /** Largest single allocation from `entries`. */
  readonly step: number;
}

/**
 * A file that reserves disk space. On a full disk it is deleted, so that deletes and compaction can
 * continue: compaction needs space before it can free any. Puts are refused until the reserve
 * exists again, because they would use up the space. Deletes leave the part for compaction free.
 */
export class DiskReserve {
  /** Returns the sizes that the reserve should have now. */
  readonly #wanted: () => ReserveSizes;
  /** The current sizes, or those before the reserve was released. */
  #sizes: ReserveSizes;
  readonly #vfs: Vfs;
  readonly #copiesOnWrite: boolean;
  readonly #isReplicated: boolean;
  readonly #pause: () => Promise<void>;
  readonly #directory: string;
  readonly #path: string;
  #state: 'none' | 'held' | 'released' = 'none';
  /**
   * Whether the reserve was missing when the store was opened, and the store still tries to create
   * it.
   */
  #isAwaited = false;
  #restoring: Promise<boolean> | undefined;

  constructor(
    { vfs, pause }: { readonly vfs: Vfs; readonly pause: () => Promise<void> },
    directory: string,
    wanted: () => ReserveSizes,
    isReplicated: boolean = false,
  ) {
    this.#vfs = vfs;
    this.#isReplicated = isReplicated;
    this.#copiesOnWrite = vfs.copiesOnWrite?.(directory) ?? false;
    this.#pause = pause;
    this.#directory = directory;
    this.#path = join(directory, RESERVE_NAME);
    this.#wanted = wanted;
    this.#sizes = wanted();
  }

  /**
   * Whether a store with this number of segments needs a reserve. On a copy-on-write file system,
   * even accepted writes may need it, so it is needed from the first segment on. So it is in a
   * replicated store, whose node has to write before it can serve a read.
   */
  isDue(segments: number): boolean {
    return segments >= (this.#copiesOnWrite || this.#isReplicated ? 1 : RESERVED_SEGMENTS);
  }

  /**
   * Whether a write needs no new disk space. `taken` says whether its space is allocated already.
   */
  needsNoSpace(taken: boolean): boolean {
    return taken && !this.#copiesOnWrite;
  }

  /** Size of the reserve file. */
  get bytes(): number {
    return sumOf(this.#sizes);
  }

  /** Free space on the disk, without the reserve. */
  get freeBytes(): number {
    try {
      return this.#vfs.freeBytes(this.#directory);
    } catch {
      return 0;
    }
  }

  /**
   * Space that compaction can use now, without the space for the manifest. Puts may take the rest.
   */
  get spaceForCompaction(): number {
    const { compaction, manifest } = this.#sizes;
    if (this.#state === 'held') return compaction;
    const free = Math.max(0, this.freeBytes - manifest);
    return this.#state === 'released' ? Math.min(compaction, free) : free;
  }

  get hasSpaceForManifest(): boolean {
    return this.isHeld || this.freeBytes >= this.#sizes.manifest;
  }

  /**
   * Whether the reserve has space for entries of `bytes` bytes and leaves enough for compaction.
   * For promised entries, it must also leave enough for deletes.
   */
  hasSpaceFor(bytes: number, isPromised: boolean): boolean {
    if (this.#state === 'none') return false;
    const { compaction, manifest, entries, step } = this.#sizes;
    const kept = compaction + manifest + (isPromised ? entries - step : 0);
    const there = this.isHeld ? this.bytes : this.freeBytes;
    return there - Math.max(bytes, step) >= kept;
  }

  /** Whether the reserve was missing when the store was opened, and still is. */
  get isMissing(): boolean {
    return this.#state === 'none' && this.#isAwaited;
  }

  /**
   * Stops waiting for a reserve that cannot be created. If the free space is enough for compaction,
   * it is what is left of a released reserve, and stays reserved. Otherwise the disk is too small
   * for one, and writes use the space.
   */
  stopAwaiting(): void {
    const { compaction, manifest } = this.#sizes;
    if (this.isMissing && this.freeBytes >= manifest + compaction * KEPT_OF_COMPACTION)
      this.#state = 'released';
    this.#isAwaited = false;
  }

  get isHeld(): boolean {
    return this.#state === 'held';
  }

  /** Whether the reserve exists and has about the right size for the store as it is now. */
  get hasRightSize(): boolean {
    return this.isHeld && !this.#isTooLarge && this.bytes * TOLERANCE >= sumOf(this.#wanted());
  }

  get #isTooLarge(): boolean {
    return this.bytes > sumOf(this.#wanted()) * TOLERANCE;
  }

  /**
   * Whether a hint file may be written. It must leave the whole reserve free, or if it is needed
   * for compaction, most of the part for compaction, after `takenBytes` more are in use.
   */
  hasSpaceForHintFile(isNeeded: boolean, takenBytes: number = 0): boolean {
    if (this.#state !== 'released') return true;
    const { compaction, manifest } = this.#sizes;
    if (!isNeeded) return this.hasSpaceFor(0, false);
    return this.freeBytes - takenBytes >= manifest + compaction * KEPT_OF_COMPACTION;
  }

  /** Whether less than `bytes` bytes are free beside the reserve. False if there never was one. */
  leavesLessThan(bytes: number): boolean {
    return this.#state !== 'none' && this.freeBytes < bytes;
  }

  /** Whether deletes of `bytes` bytes would use space that compaction needs. */
  lacksSpaceForDeletes(bytes: number): boolean {
    return this.#state === 'released' && !this.hasSpaceFor(bytes, false);
  }

  /** Whether a put of `bytes` bytes would use space that is needed to create the reserve again. */
  lacksSpaceFor(bytes: number): boolean {
    // A reserve that is being created has taken a part of the free space already.
    const isMissing = this.isMissing && this.#restoring === undefined;
    if (!isMissing && this.#state !== 'released') return false;
    return this.freeBytes < this.bytes + bytes + this.#sizes.step;
  }

  /**
   * Finds the reserve file, or what a crash has left of it. `isDue` says whether the store is large
   * enough to need one. If it is missing then, it was in use on a full disk. Puts are refused until
   * the store has tried to create it again, because they could take the last free bytes. Throws
   * `DLE_IO`.
   */
  async open(isDue: boolean): Promise<void> {
    this.#isAwaited = isDue;
    let size: number;
    try {
      const file = this.#vfs.openSync(this.#path, { readOnly: true });
      size = file.size();
      await file.close();
    } catch {
      return;
    }
    if (size === 0) return this.#vfs.unlink(this.#path);
    // A reserve that is too small is still useful, and a full disk would not allow a larger one.
    // Divide it so that compaction can rewrite a segment, at the expense of deletes.
    const wanted = this.#wanted();
    const manifest = Math.min(wanted.manifest, size);
    const rest = size - manifest;
    const leastEntries = Math.min(wanted.entries, Math.floor(rest / 3));
    const compaction = Math.min(wanted.compaction, rest - leastEntries);
    const entries = rest - compaction;
    const step = Math.min(wanted.step, Math.floor((wanted.step * entries) / wanted.entries));
    this.#sizes = { compaction, manifest, entries, step };
    this.#state = 'held';
  }

  /** Deletes the file to free its space. Returns false if there is none. */
  release(): boolean {
    if (this.#state !== 'held') return false;
    try {
      this.#vfs.unlinkSync(this.#path);
    } catch {
      return false;
    }
    this.#state = 'released';
    return true;
  }

  /** Creates or resizes the reserve if there is enough space. Returns whether it exists then. */
  restore(): Promise<boolean> {
    if (this.hasRightSize) return Promise.resolve(true);
    this.#restoring ??= this.#restore().finally(() => {
      this.#restoring = undefined;
    });
    return this.#restoring;
  }

  /** Resolves when no resize is in progress. */
  async idle(): Promise<void> {
    await this.#restoring;
  }

  async #restore(): Promise<boolean> {
    const sizes = this.#wanted();
    // A reserve that is too large is replaced, if there is space for that.
    if (this.isHeld && this.#isTooLarge && (this.freeBytes < this.bytes || !this.release())) {
      return true;
    }
    const isHeld = this.isHeld;
    const from = isHeld ? this.bytes : 0;
    const to = sumOf(sizes);
    // Allocate all or nothing: a partial reserve would only take space that other writes need.
    if (this.freeBytes < to - from) return isHeld;
    try {
      const file = isHeld ? this.#vfs.openSync(this.#path) : this.#vfs.createSync(this.#path);
      try {
        for (let at = from; at < to; at += STEP_BYTES) {
          file.allocateSync(at, Math.min(STEP_BYTES, to - at));
          await this.#pause();
        }
      } finally {
        await file.close();
      }
      // The reserve may have been released while it grew.
      if (isHeld && !this.isHeld) return false;
      this.#sizes = sizes;
      this.#state = 'held';
      return true;
    } catch {
      // The disk is still full, or fails. The next write reports the error.
      if (isHeld) return this.isHeld;
      await this.#vfs.unlink(this.#path).catch(() => undefined);
      return false;
    }
  }
}

function sumOf({ compaction, manifest, entries }: ReserveSizes): number {
  return compaction + manifest + entries;
}

/** Decides what may be written to a full disk, and starts to free space. */
export interface DiskSpace {
  /** Whether the free space is reserved for operations that free more space. */
  isReserved(bytes: number, isDelete: boolean): boolean;
  /** Deletes the saved key index to free its space. Returns whether there was one. */
  removeIndexFile(): boolean;
  /** Releases the reserve on a full disk. Returns whether there is space for deletes now. */
  releaseForDeletes(): boolean;
  /** Starts to free space, because a put has failed on a full disk. */
  startFreeing(): void;
  /** Whether the reserve has space for entries that must not fail. */
  hasSpaceFor(bytes: number, isPromised: boolean): boolean;
  /** Whether there should be a reserve and is none. */
  readonly lacksReserve: boolean;
}

/** Throws `DLE_DISK_FULL` if the free space is reserved and may not be used for `bytes` bytes. */
export function checkSpace(space: DiskSpace, bytes: number, deletesOnly: boolean): void {
  if (!space.isReserved(bytes, deletesOnly)) return;
  space.startFreeing();
  const message = 'the disk is full; compaction is freeing space: try again, or delete something';
  throw new DleError('DLE_DISK_FULL', message, { retryable: true });
}

/**
 * Calls `work`. If the disk is full, retries without the index file, and then without the reserve
 * if `work` only deletes.
 */
export function withSpace<T>(space: DiskSpace, deletesOnly: boolean, work: () => T): T {
  try {
    return work();
  } catch (thrown) {
    if (!isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
    if (space.removeIndexFile()) return withSpace(space, deletesOnly, work);
    if (deletesOnly && space.releaseForDeletes()) return work();
    space.startFreeing();
    throw thrown;
  }
}

/** Calls `work`. If the disk is full, releases the reserve and retries. */
export async function withReserve(space: DiskSpace, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (thrown) {
    if (!isDleError(thrown, 'DLE_DISK_FULL') || !space.releaseForDeletes()) throw thrown;
    await work();
  }
}

/** Calls `work`, which allocates `bytes` bytes. Uses the reserve if `need` allows it. */
export function takeSpace(
  space: DiskSpace,
  bytes: number,
  need: WriteNeed,
  work: () => void,
): void {
  const isNeeded = need !== 'ordinary';
  const usesReserve = isNeeded && space.hasSpaceFor(bytes, need === 'promised');
  // Without a reserve, important entries may use all free space.
  if (!isNeeded || !space.lacksReserve) checkSpace(space, bytes, usesReserve);
  withSpace(space, usesReserve, work);
}
