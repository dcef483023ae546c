import { equalBytes } from '@dle/common';

/** Records of a snapshot, in the order of their keys. @internal */
export interface SnapshotChunk {
  /** The chunk begins after this key. Undefined for the first chunk. */
  readonly after: Uint8Array | undefined;
  /** Complete put records with their indexes and checksums. Can be empty in the last chunk. */
  readonly records: Uint8Array;
  /** The last key, after which the next chunk begins. Undefined in the last chunk. */
  readonly next: Uint8Array | undefined;
}

/** A chunk as an export returns it. @internal */
export interface CountedChunk extends SnapshotChunk {
  /** Number of records. */
  readonly count: number;
}

/** Whether two values of `SnapshotChunk.after` are equal. */
export function isSameStart(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  return one === undefined || other === undefined ? one === other : equalBytes(one, other);
}
