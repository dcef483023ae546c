/** Compaction aims at 1.6 at most. At this multiple of the live data, it has fallen behind. */
const MAX_SPACE = 2.5;
/** Files that deletes have left too large may still grow by this factor while they are compacted. */
const MAX_GROWTH = 1.25;
/** The room for segments that are being filled, indexed or removed. */
const SPARE_SEGMENTS = 4;
const MIN_SPARE_BYTES: number = 16 * 1024 * 1024;

export interface BacklogSizes {
  /** All segments, without the outputs of a running job. */
  readonly files: number;
  readonly live: number;
  /** What compaction must not remove, because readers or other members need it. */
  readonly retained: number;
  /** The size of a new segment. */
  readonly segment: number;
}

export interface BacklogComponents {
  sizes(): BacklogSizes;
  /** Waits for the next piece of upkeep. Resolves with false if there is none, and never rejects. */
  advance(): Promise<boolean>;
}

/**
 * Makes writes wait while they outrun key files and compaction. Upkeep needs many turns of the
 * event loop for a segment that a busy program fills in one.
 *
 * The limit for the files rises with the live data, but falls only as the files shrink. So a large
 * delete or the end of a snapshot stops no write.
 */
export class Backlog {
  /** Set while writes have to wait. It never rejects. */
  cleared: Promise<void> | undefined;
  readonly #components: BacklogComponents;
  #maxBytes = Number.POSITIVE_INFINITY;

  constructor(components: BacklogComponents) {
    this.#components = components;
  }

  /** Call it at the start, and when the log has begun a segment. */
  check(): void {
    if (this.cleared === undefined && this.#isBehind()) this.cleared = this.#catchUp();
  }

  async #catchUp(): Promise<void> {
    do {
      const hasAdvanced = await this.#components.advance();
      // Waiting cannot help, for example because a file is damaged.
      if (!hasAdvanced && this.#isBehind()) this.#maxBytes = Number.POSITIVE_INFINITY;
    } while (this.#isBehind());
    this.cleared = undefined;
  }

  #isBehind(): boolean {
    const { files, live, retained, segment } = this.#components.sizes();
    const spare = Math.max(MIN_SPARE_BYTES, SPARE_SEGMENTS * segment);
    const earlier = Math.min(this.#maxBytes, files * MAX_GROWTH + spare);
    this.#maxBytes = Math.max(live * MAX_SPACE + retained + spare, earlier);
    return files > this.#maxBytes;
  }
}
