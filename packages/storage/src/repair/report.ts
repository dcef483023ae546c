import type { Damage, StoredBytes } from '../shared/types.js';

/** A key with a lost value. */
export interface LostKey {
  readonly key: StoredBytes;
  /** Log index of the lost write. */
  readonly index: number;
}

/** A place where records were lost. */
export interface Loss {
  /** Path of the file before the repair. */
  readonly file: string;
  /** Offset and length in bytes. The length is 0 if the whole file is missing. */
  readonly offset: number;
  readonly length: number;
  /** All lost keys of this place. Only known if the hint file of the segment is undamaged. */
  readonly keys?: readonly LostKey[];
  /** Lowest and highest log index that a lost record may have, as far as they are known. */
  readonly firstIndex?: number;
  readonly lastIndex?: number;
  /** Whether the store may now return an older value of a key, or a deleted key. */
  readonly mayBeStale: boolean;
}

/** The result of one repair. */
export interface Repaired {
  /** All damage that was found. If there is none, the repair has changed nothing. */
  readonly damage: readonly Damage[];
  /**
   * Number of keys in the repaired store. Without a new store: number of records that were read.
   */
  readonly records: number;
  /** Empty if the damage has hit no live data. */
  readonly lost: readonly Loss[];
  /** Directory with the damaged files. Undefined if no store had to be replaced. */
  readonly keptAside: string | undefined;
  /** Sentences on what else the losses have cost a node. @internal */
  readonly notes?: readonly string[];
}

/** What `repair` has found, kept and lost. */
export interface RepairReport extends Repaired {
  /**
   * Reports of earlier repairs whose damaged files are still there. A repair that was killed in its
   * last step could not return its report.
   */
  readonly earlier: readonly Repaired[];
}
