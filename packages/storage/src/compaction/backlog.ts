import type { Clock } from '@dle/common';

/** Compaction aims at 1.4 at most. At this multiple of the live data, it has fallen behind. */
const MAX_SPACE = 2.5;
/**
 * Files that deletes have left too large may still grow by this factor while they are compacted.
 */
const MAX_GROWTH = 1.25;
/** The room for segments that are being filled, indexed or removed. */
const SPARE_SEGMENTS = 4;
const MIN_SPARE_BYTES: number = 16 * 1024 * 1024;
/**
 * A job of a large store takes long, so writes go on when it has examined this many times their
 * bytes. At `MAX_SPACE`, more than half of those are garbage, and the files still shrink.
 */
const EXAMINED_PER_WRITTEN = 3;

interface BacklogSizes {
  /** All segments, without the outputs of a running job. */
  readonly files: number;
  readonly live: number;
  /** What compaction must not remove, because readers or other members need it. */
  readonly retained: number;
  /** The size of a new segment. */
  readonly segment: number;
}

export interface CompactionBacklogComponents {
  readonly clock: Clock;
  sizes(): BacklogSizes;
  /**
   * Waits for the next piece of upkeep. Resolves with false if there is none, and never rejects.
   */
  advance(): Promise<boolean>;
}

/**
 * Makes writes wait while they outrun hint files and compaction. Upkeep needs many turns of the
 * event loop for a segment that a busy program fills in one.
 *
 * The limit for the files rises with the live data, but falls only as the files shrink. So a large
 * delete or the end of a snapshot stops no write. A start sets it anew, or else short processes
 * would raise it without end.
 */
export class CompactionBacklog {
  /** Set while writes have to wait. It never rejects. */
  cleared: Promise<void> | undefined;
  /** Gets the duration of each wait, in milliseconds. */
  onWaited: ((ms: number) => void) | undefined;
  readonly #components: CompactionBacklogComponents;
  #maxBytes = 0;
  /** The size of the files at the last check, or at the end of the last wait. */
  #checkedBytes: number;
  #isCatchingUp = false;
  #wait: { readonly since: number; readonly end: () => void; owedBytes: number } | undefined;

  constructor(components: CompactionBacklogComponents) {
    this.#components = components;
    this.#checkedBytes = components.sizes().files;
    this.#isBehind();
  }

  /** Call it when the log has begun a segment. */
  check(): void {
    const { files, segment } = this.#components.sizes();
    const writtenBytes = Math.max(segment, files - this.#checkedBytes);
    this.#checkedBytes = files;
    if (this.#wait === undefined) {
      if (!this.#isBehind()) return;
      const { promise, resolve } = Promise.withResolvers<void>();
      this.cleared = promise;
      this.#wait = { since: this.#components.clock.now(), end: resolve, owedBytes: 0 };
    }
    this.#wait.owedBytes += writtenBytes * EXAMINED_PER_WRITTEN;
    if (!this.#isCatchingUp) void this.#catchUp();
  }

  /** Call it when a job has examined more records. */
  examined(bytes: number): void {
    if (this.#wait === undefined) return;
    this.#wait.owedBytes -= bytes;
    if (this.#wait.owedBytes <= 0) this.#endWait();
  }

  #endWait(): void {
    if (this.#wait === undefined) return;
    const { since, end } = this.#wait;
    this.#wait = undefined;
    this.cleared = undefined;
    this.#checkedBytes = this.#components.sizes().files;
    end();
    this.onWaited?.(this.#components.clock.now() - since);
  }

  async #catchUp(): Promise<void> {
    this.#isCatchingUp = true;
    do {
      const hasAdvanced = await this.#components.advance();
      // Waiting cannot help, for example because a file is damaged.
      if (!hasAdvanced && this.#isBehind()) this.#maxBytes = Number.POSITIVE_INFINITY;
    } while (this.#isBehind());
    this.#isCatchingUp = false;
    this.#endWait();
  }

  /** Updates the limit, and compares the files with it. */
  #isBehind(): boolean {
    const { files, live, retained, segment } = this.#components.sizes();
    const spare = Math.max(MIN_SPARE_BYTES, SPARE_SEGMENTS * segment);
    const earlier = Math.min(this.#maxBytes, files * MAX_GROWTH + spare);
    this.#maxBytes = Math.max(live * MAX_SPACE + retained + spare, earlier);
    return files > this.#maxBytes;
  }
}
