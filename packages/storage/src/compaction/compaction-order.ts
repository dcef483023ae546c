import type { HintFileHeader } from '../hint-files/hint-file-format.js';
import type { HashSeed } from '../key-index/half-sip-hash.js';

/** A sealed file to rewrite. Positions in the key index contain its slot. */
export interface CompactionInput {
  readonly id: number;
  readonly kind: 'log' | 'sorted';
  readonly run: number;
  readonly slot: number;
  /** The lowest index of its records. */
  readonly firstIndex: number;
}

/** A sealed file that a job does not rewrite. The run of a log segment is 0. */
export type OtherFile = Pick<CompactionInput, 'id' | 'run' | 'firstIndex'>;

/** The description of one job. It is plain data, because it is sent to another thread. */
export interface CompactionOrder {
  readonly directory: string;
  readonly storeId: string;
  /** Ordered by id. If several files hold the same record, the index points to the newest file. */
  readonly inputs: readonly CompactionInput[];
  /**
   * Other files that may hold older records of deleted keys. While one of them contains the key,
   * the delete must stay.
   */
  readonly others: readonly OtherFile[];
  /** Whether all deletes must stay, because the keys of some files are unknown. */
  readonly keepTombstones: boolean;
  /** Number of the sorted run that the outputs form. */
  readonly run: number;
  /** Size of an output, unless a single record is larger. */
  readonly segmentBytes: number;
  readonly compresses: boolean;
  /** Whether the only input is compressed, and its records are copied as they are. */
  readonly keepsEncoding?: boolean;
  /** Hash seed of the key index. */
  readonly seed: HashSeed;
  /** Limit for reads and writes together; 0 for no limit. */
  readonly bytesPerSecond: number;
}

/** A batch of records. The main thread knows which are the newest of their keys. */
export interface Candidates {
  readonly count: number;
  /** Hashes of the keys. */
  readonly hashes: Uint32Array;
  readonly positions: Float64Array;
}

/** Old and new positions of copied records. */
export interface Moves {
  count: number;
  readonly hashes: Uint32Array;
  readonly from: Float64Array;
  readonly to: Float64Array;
  /** Size of each record at its old position, and at its new one. */
  readonly oldBytes: Uint32Array;
  readonly newBytes: Uint32Array;
}

/**
 * A sorted table with its hint file. Both are durable, but the manifest does not name them yet.
 */
export interface CompactionOutput {
  readonly id: number;
  readonly header: HintFileHeader;
  /** Size of all deletes in the segment. */
  readonly tombstoneBytes: number;
}

/**
 * What a job needs from the main thread. Messages are small, and are copied between the threads:
 * the first transfer of a buffer makes V8 discard all optimized code that uses typed arrays.
 */
export interface CompactionHost {
  /** Returns 1 for each candidate that is live, and 0 for the others. */
  areLive(candidates: Candidates): Promise<Uint8Array>;
  /** Returns id and slot for the next output. */
  begin(): Promise<{ readonly id: number; readonly slot: number }>;
  /** Reports records of the output in `slot`. The arrays are valid only during the call. */
  copied(slot: number, moves: Moves): void;
  /** Adds a finished output to the store, and points the index to its records. */
  finished(output: CompactionOutput): Promise<void>;
  /** Reports how many bytes of records the job has examined so far. */
  progress(bytes: number): void;
  /** Whether the job should stop soon. Finished outputs stay. */
  readonly stopped: boolean;
}

export interface CompactionOutcome {
  /** Whether all live records of the inputs are in the outputs. */
  readonly complete: boolean;
  /** Number of records that were not copied. */
  readonly dropped: number;
  readonly bytesRead: number;
  readonly bytesWritten: number;
}

/** A running job. */
export interface RunningCompaction {
  /** Rejects if the job fails. */
  readonly done: Promise<CompactionOutcome>;
  /** Asks the job to stop soon. */
  stop(): void;
}

/** What compaction needs of the background thread. `Background` documents it. */
export interface BackgroundJobs {
  readonly pause: () => Promise<void>;
  compact(order: CompactionOrder, host: Omit<CompactionHost, 'stopped'>): RunningCompaction;
  hold<Result>(work: Promise<Result>): Promise<Result>;
}
