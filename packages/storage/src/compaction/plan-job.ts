import { FILE_OVERHEAD_BYTES } from '../files/disk-reserve.js';
import { JOB_CACHE_BYTES } from '../shared/limits.js';
import {
  type ChoiceLimits,
  chooseInputs,
  type FileStats,
  isOverdue,
  takesTooMuchSpace,
} from './choose-inputs.js';

/**
 * Default limits for the reads and writes of a job that is not needed for space. At its limit, an
 * automatic job takes about a quarter of a core, and so hardly slows down a busy program.
 */
const BYTES_PER_SECOND = { timer: 32 * 1024 * 1024, request: 128 * 1024 * 1024 };
/**
 * The live data that a process rewrites at most for each segment that it has filled: while its
 * writes wait, and when it closes the store. In segments.
 */
const SHARE = { ofWrites: 2, ofClose: 8 };
/** The same at `close` for each byte of garbage. Overdue files free a byte for 2.5 at most. */
const SHARE_OF_GARBAGE = 4;
/**
 * The share of the free space that the live records of a job may take, with several input files and
 * with a single one. A single file may take more, because every file must fit into the reserve;
 * otherwise its space could never be freed. The rest is for hint files.
 */
const KEPT_PART_OF_MANY = 0.6;
const KEPT_PART_OF_ONE = 0.7;

/** Why the store asks for a job. */
export type Reason =
  /** The store has changed, writes wait for compaction, or a program calls `compact`. */
  | { readonly is: 'timer' | 'writes' | 'request' }
  | { readonly is: 'fullDisk'; readonly refusesDeletes: boolean }
  | ({ readonly is: 'close' } & Debt);

/** What a process has caused since it opened the store, and what its `close` has rewritten. */
interface Debt {
  readonly sealedSegments: number;
  readonly garbageBytes: number;
  readonly paidBytes: number;
  /** Whether `close` has sealed the active segment for its deletes: see `hasManyDeletes`. */
  readonly hasSealedDeletes?: boolean;
}

/**
 * Whether `close` should seal and rewrite an active segment with this many bytes of deletes. The
 * first range scan of each later process would sort them, and they may never fill their segment.
 */
export function hasManyDeletes(bytes: number, liveBytes: number, segmentBytes: number): boolean {
  return bytes > liveBytes && bytes >= segmentBytes / 8;
}

export interface PlannedFile extends FileStats {
  readonly isCompressed: boolean;
  readonly hasDictionary: boolean;
  /** Whether its values are too long to be compressed. */
  readonly hasLargeValues?: boolean;
}

/** The state of a store, and its options. */
export interface Situation<File extends PlannedFile = PlannedFile> {
  /** The files that a job may rewrite. */
  readonly files: readonly File[];
  readonly segmentBytes: number;
  /** The space that a job may use. On a full disk, that is a part of the reserve. */
  readonly freeBytes: number;
  /** The most that a job with several inputs may keep, since a larger one has run out of space. */
  readonly maxMergedBytes: number;
  readonly compresses: boolean;
  /** The rate limit of jobs, if the user has set one. */
  readonly bytesPerSecond: number | undefined;
}

export interface Plan<File extends PlannedFile = PlannedFile> {
  /** Empty if no job is due. */
  readonly inputs: readonly File[];
  /** 0 for no limit. */
  readonly bytesPerSecond: number;
  readonly compresses: boolean;
  /** See `CompactionOrder`. */
  readonly keepsEncoding: boolean;
  /** Whether the files take too much space. Otherwise the job gives way to one that frees some. */
  readonly needsSpace: boolean;
  /** Whether the job counts only if its outputs are no larger than its inputs. */
  readonly mustShrink: boolean;
  /** Whether writes or `close` wait for the end of the job. */
  readonly isAwaited: boolean;
}

/** Says whether a job is due for this reason, how large it is, and how fast. It is pure. */
export function planJob<File extends PlannedFile>(
  reason: Reason,
  situation: Situation<File>,
): Plan<File> {
  const isUrgent = reason.is === 'fullDisk';
  const needsSpace = isUrgent || takesTooMuchSpace(situation.files, situation);
  const inputs = inputsFor(reason, situation, needsSpace);
  const read = inputs.filter(({ isSpent }) => !isSpent);
  // Without compression, or with a new dictionary, such records could take more space than before.
  const mayGrow = isUrgent && read.some(({ isCompressed }) => isCompressed);
  const usual = needsSpace ? 0 : BYTES_PER_SECOND[reason.is === 'request' ? 'request' : 'timer'];
  return {
    inputs,
    bytesPerSecond: reason.is === 'close' ? 0 : (situation.bytesPerSecond ?? usual),
    compresses: situation.compresses || mayGrow,
    keepsEncoding: mayGrow && read.length === 1,
    needsSpace,
    mustShrink: isUrgent,
    isAwaited: reason.is === 'writes' || reason.is === 'close',
  };
}

function inputsFor<File extends PlannedFile>(
  reason: Reason,
  situation: Situation<File>,
  needsSpace: boolean,
): readonly File[] {
  const { files, segmentBytes } = situation;
  const within = (bytes: number): File[] => chooseInputs(files, limitsOf(situation, bytes));
  switch (reason.is) {
    case 'timer':
      return within(Number.POSITIVE_INFINITY);
    case 'writes':
      return needsSpace ? within(SHARE.ofWrites * segmentBytes) : [];
    case 'request':
      return isTidy(situation) ? [] : files;
    case 'fullDisk': {
      const urgent = { isUrgent: true, isStuck: reason.refusesDeletes };
      return chooseInputs(files, { ...limitsOf(situation), ...urgent });
    }
    case 'close': {
      const { sealedSegments, garbageBytes, paidBytes, hasSealedDeletes } = reason;
      const owed = sealedSegments * SHARE.ofClose * segmentBytes + garbageBytes * SHARE_OF_GARBAGE;
      const isDue =
        paidBytes < owed && (paidBytes > 0 || hasSealedDeletes || isOverdue(files, situation));
      return isDue ? within(owed - paidBytes) : files.filter(({ isSpent }) => isSpent);
    }
  }
}

/** Returns the limits of a job that keeps at most `bytes`, or has a single input. */
export function limitsOf(
  { segmentBytes, freeBytes, maxMergedBytes }: Omit<Situation, 'files'>,
  bytes: number = Number.POSITIVE_INFINITY,
): ChoiceLimits {
  const forRecords = (freeBytes * segmentBytes) / (segmentBytes + FILE_OVERHEAD_BYTES);
  return {
    segmentBytes,
    maxKeptBytes: Math.min(forRecords * KEPT_PART_OF_MANY, maxMergedBytes, bytes),
    maxKeptOfOne: forRecords * KEPT_PART_OF_ONE,
    maxLogBytes: JOB_CACHE_BYTES,
    isUrgent: false,
  };
}

/** Whether the files are a single sorted run without dead records, in the wanted format. */
function isTidy({ files, compresses }: Situation): boolean {
  // A file that has kept its encoding is a run of its own. Its dictionary may have deleted values.
  if (files.length === 1 && files[0]!.hasDictionary) return false;
  return files.every(({ kind, run, keep, bytes, isCompressed, hasLargeValues }) => {
    const isWanted = isCompressed === (compresses && !hasLargeValues);
    return kind === 'sorted' && run === files[0]!.run && keep === bytes && isWanted;
  });
}
