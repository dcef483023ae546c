import { type Clock, DleError, isDleError } from '@dle/common';
import { TaskQueue } from '@dle/common/internal';
import type { Vfs } from '../vfs/vfs.js';
import type { FlushedEnd, FlushMark } from './flush-mark.js';
import { moveMilestone } from './milestone.js';

/**
 * If files were added, the milestone is moved after at most this time, even if the log is never
 * idle.
 */
const MOVE_MS = 1_000;

export interface MarkKeeperOptions {
  readonly directory: string;
  /** Undefined if the disk had no space for one. */
  readonly mark: FlushMark | undefined;
  /** As in `LogOptions`. */
  readonly hasMilestone: boolean;
  /** As in `LogOptions`. */
  readonly hasReaders: boolean;
}

/**
 * Keeps the flush mark and the milestone of an open log up to date. Reports errors to `fail`, which
 * must stop all writing.
 */
export class MarkKeeper {
  /** Set while the file is being replaced. `record` has to wait for that. Never rejects. */
  replacing: Promise<void> | undefined;
  readonly #components: { readonly vfs: Vfs; readonly clock: Clock };
  readonly #options: MarkKeeperOptions;
  readonly #fail: (thrown: unknown) => void;
  readonly #queue = new TaskQueue();
  /** Whether files were added since the milestone was moved, perhaps by an earlier process. */
  #hasChanged = true;
  #movedAt = Number.NEGATIVE_INFINITY;

  constructor(
    components: { readonly vfs: Vfs; readonly clock: Clock },
    options: MarkKeeperOptions,
    fail: (thrown: unknown) => void,
  ) {
    this.#components = components;
    this.#options = options;
    this.#fail = fail;
    this.#tag();
  }

  get exists(): boolean {
    return this.#options.mark !== undefined;
  }

  /**
   * Records a flush of the log, before anything is acknowledged. A copy-on-write file system may
   * have no space for that. An older mark does recovery no harm, but readers would miss the writes.
   * So for them, `freeSpace` is called. Throws `DLE_IO`, `DLE_DISK_FULL`.
   */
  record(end: FlushedEnd, freeSpace: () => boolean): void {
    const { mark, hasReaders, directory } = this.#options;
    if (mark === undefined || mark.record(end) || !hasReaders) return;
    if (freeSpace() && mark.record(end)) return;
    throw new DleError('DLE_DISK_FULL', `the disk has no space for the flush mark of ${directory}`);
  }

  #tag(): void {
    if (this.#options.hasReaders) this.#options.mark?.tag(this.#components.vfs);
  }

  /** Notes that a file was added to the store, so that the next `sync` moves the milestone. */
  noteChange(): void {
    this.#hasChanged = this.#options.hasMilestone;
  }

  /**
   * Called after each flush. Moves the milestone if a log that is never idle has delayed that for
   * too long.
   */
  flushed(): void {
    if (!this.#hasChanged || !this.#options.hasMilestone) return;
    if (this.#components.clock.now() - this.#movedAt > MOVE_MS) void this.sync();
  }

  /** Flushes the flush mark, and moves the milestone if files were added. */
  sync(): Promise<void> {
    return this.#queue.run(() => this.#sync().catch(this.#fail));
  }

  async #sync(): Promise<void> {
    const { vfs, clock } = this.#components;
    const { mark, directory, hasMilestone } = this.#options;
    const moves = this.#hasChanged && hasMilestone;
    this.#hasChanged = false;
    const reached = await mark?.sync();
    if (!moves || reached === undefined) return;
    this.#movedAt = clock.now();
    await moveMilestone(vfs, directory, reached);
  }

  /** Replaces the flush mark if it is damaged or missing. */
  async check(): Promise<void> {
    const { mark, directory } = this.#options;
    try {
      this.replacing ??= mark
        ?.replaceIfDamaged(this.#components.vfs, directory)
        ?.then(() => this.#tag(), this.#failUnlessFull)
        .finally(() => (this.replacing = undefined));
    } catch (thrown) {
      this.#failUnlessFull(thrown);
    }
    await this.replacing;
  }

  /** On a full disk, the next check retries. */
  readonly #failUnlessFull = (thrown: unknown): void => {
    if (!isDleError(thrown, 'DLE_DISK_FULL')) this.#fail(thrown);
  };

  async close(): Promise<void> {
    await this.#queue.idle();
    await this.#options.mark?.close();
  }
}
