import { type Clock, isDleError } from '@dle/common';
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
}

/**
 * Keeps the flush mark and the milestone of an open log up to date. Reports errors to `fail`, which
 * must stop all writing.
 */
export class MarkKeeper {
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
  }

  get exists(): boolean {
    return this.#options.mark !== undefined;
  }

  /** Records a flush of the log, before anything is acknowledged. Throws `DLE_IO`. */
  record(end: FlushedEnd): void {
    this.#options.mark?.record(end);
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
    await mark?.replaceIfDamaged(this.#components.vfs, directory).catch((thrown) => {
      // On a full disk, the next check retries.
      if (!isDleError(thrown, 'DLE_DISK_FULL')) this.#fail(thrown);
    });
  }

  async close(): Promise<void> {
    await this.#queue.idle();
    await this.#options.mark?.close();
  }
}
