import type { HintFiles } from '../hint-files/hint-files.js';
import type { SegmentInfo } from '../hint-files/read-log-segment.js';
import type { Log } from '../log/log.js';

export interface SealedQueueComponents {
  readonly log: Log;
  readonly hintFiles: HintFiles;
  readonly applied: { readonly appliedIndex: number };
}

/**
 * Sealed segments of a replicated store that cannot have a hint file yet. A segment gets one once
 * all its entries are final: they are applied, or replaced by a frame that is flushed. The hint
 * files are created in the order of the log.
 */
export class SealedQueue {
  readonly #components: SealedQueueComponents;
  readonly #waiting: SegmentInfo[] = [];

  constructor(components: SealedQueueComponents) {
    this.#components = components;
    const { log } = components;
    // Segments that were read at the start may already have a hint file.
    for (const segment of log.withoutCheckpoint)
      this.#waiting.push({ ...segment, mayHaveHintFile: true });
    log.onSealed((segment) => {
      this.#waiting.push(segment);
      this.check();
    });
    log.onFlushed(this.check);
    this.check();
  }

  /** Segments whose entries are not final yet. */
  get waiting(): readonly SegmentInfo[] {
    return this.#waiting;
  }

  /** Creates the hint files that have become possible. */
  readonly check = (): void => {
    const { log, hintFiles } = this.#components;
    if (this.#waiting.length === 0 || log.failure !== undefined) return;
    const { dead } = log.entries;
    while (this.#waiting.length > 0 && this.#isSettled(this.#waiting[0]!.id)) {
      const segment = this.#waiting.shift()!;
      hintFiles.build({ ...segment, dead: dead.of(segment.id) });
    }
  };

  #isSettled(segment: number): boolean {
    const { log, applied } = this.#components;
    const { entries } = log;
    if (entries.dead.replacedBy(segment) > log.flushed) return false;
    const next = applied.appliedIndex + 1;
    return next > entries.lastIndex || entries.segmentAt(next) > segment;
  }
}
