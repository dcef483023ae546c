import type { DleError } from '@dle/common';
import type { Segment } from './segment.js';
import type { Pieces, SpaceBehind } from './segment-space.js';

/** Data for one call of `accept`. */
export interface Content {
  readonly pieces: Pieces;
  /** Returns the bytes of the pieces from `from` to `to`, `to` excluded. */
  bytesOf(from: number, to: number): Uint8Array;
  readonly replacesFrom: number;
  readonly clean: boolean;
  /** Whether the data begins with a clear, which gets a new segment. */
  readonly isClearing: boolean;
  /** See `FrameHeader`. */
  readonly isLarge: boolean;
  /** Whether the data may share a frame with other writes of the same turn. */
  readonly sharesFrame: boolean;
  readonly durable: boolean;
  readonly behind: SpaceBehind;
}

/** Content for a separate frame that holds one record of local state, or nothing. */
export function ownFrame(records: Uint8Array, behind: SpaceBehind): Content {
  return {
    pieces: { count: 1, bytesOf: () => records.length },
    bytesOf: () => records,
    replacesFrom: 0,
    clean: false,
    isClearing: false,
    isLarge: false,
    sharesFrame: false,
    durable: true,
    behind,
  };
}

/** A frame that the log has accepted but not written yet. */
export interface PendingFrame {
  readonly sequence: number;
  readonly segment: Segment;
  readonly opensSegment: boolean;
  readonly isClearing: boolean;
  readonly isLarge: boolean;
  /** Offset of the frame header in the segment. */
  readonly offset: number;
  readonly replacesFrom: number;
  readonly clean: boolean;
  readonly records: Uint8Array[];
  /**
   * The commit index when the frame was last extended. The committed entries are in this frame or
   * before it, and are never replaced.
   */
  commit: number;
  length: number;
}

/** Pending calls of `whenFlushed`. All calls for the same frame share one promise. */
export class FlushWaiters {
  readonly #groups = new Map<number, PromiseWithResolvers<void>>();

  wait(sequence: number): Promise<void> {
    let group = this.#groups.get(sequence);
    if (group === undefined) {
      group = Promise.withResolvers();
      this.#groups.set(sequence, group);
    }
    return group.promise;
  }

  flushed(upTo: number): void {
    for (const [sequence, group] of this.#groups) {
      if (sequence > upTo) continue;
      this.#groups.delete(sequence);
      group.resolve();
    }
  }

  fail(error: DleError): void {
    for (const group of this.#groups.values()) group.reject(error);
    this.#groups.clear();
  }
}
