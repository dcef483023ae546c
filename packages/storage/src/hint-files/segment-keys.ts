import type { RecordView } from '../log/record.js';
import type { HintFileCounts } from './hint-file-format.js';

/** Lets other work of the thread run. Returns nothing in a thread without other work. */
export type Pause = () => Promise<void> | undefined;

/** The entries of one frame. */
export interface FrameEntries {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly records: number;
}

/** The newest record of each key of a segment, from which its hint file is made. */
export interface SegmentKeys {
  /** Number of keys, known after `sort`. */
  readonly size: number;
  /**
   * Verifies the records of a frame, which begin at `offset` of the segment, and adds them. Returns
   * `undefined` and adds nothing if the caller has to decode the frame and add the records itself.
   */
  addFrame(records: Uint8Array, offset: number): FrameEntries | undefined;
  /** Adds a record. It replaces an earlier record of the same key. */
  add(record: RecordView, offset: number): void;
  /** Sorts the keys and keeps the newest record of each. */
  sort(pause: Pause): Promise<void>;
  /**
   * Returns the blocks of the hint file of `segment`, with the fences last. Each block is valid
   * until the next one is returned. No log index is lower than `firstIndex`. The same keys always
   * give the same bytes.
   */
  blocks(segment: number, firstIndex: number): Generator<Uint8Array, HintFileCounts>;
  /** Frees the memory of the keys. */
  release(): void;
}
