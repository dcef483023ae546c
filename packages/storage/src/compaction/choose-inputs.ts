/** A sealed file, with the amount of live data in it. */
export interface FileStats {
  readonly id: number;
  readonly kind: 'log' | 'sorted';
  readonly run: number;
  /** Size of the file. */
  readonly bytes: number;
  /** Estimated size of the records that a rewrite has to keep. */
  readonly keep: number;
  /** Upper limit for `keep`: it includes deletes that may no longer hide a record. */
  readonly keepAtMost: number;
  /** Whether the file holds no live record. It can be removed without reading it. */
  readonly isSpent: boolean;
}

export interface ChoiceLimits {
  /** Size of an output file. */
  readonly segmentBytes: number;
  /** The most bytes that one job may have to write, so that they fit on the disk. */
  readonly maxKeptBytes: number;
  /** The same limit for a job with a single input. */
  readonly maxKeptOfOne: number;
  /**
   * The most bytes of log segments in a job that has more than two. Their records are read in
   * random order, so they have to fit into the page cache together.
   */
  readonly maxLogBytes: number;
  /** How many times larger than the live data the files may become before compaction starts. */
  readonly spaceRatio: number;
  /** Whether the disk is full. Then only freeing space matters, and any gain is welcome. */
  readonly isUrgent: boolean;
}

/**
 * The maximum number of sorted runs. A scan compares one record of each run in every step, and each
 * sealed log segment is a further source. So if there are more than `MAX_LOG_SEGMENTS` of those,
 * some are merged even if all their records are live.
 */
export const MAX_RUNS = 16;
const MAX_LOG_SEGMENTS = 48;

/**
 * The maximum number of sources that a job merges. A source is a log segment or a whole sorted run,
 * whose files are read one after the other. A limit on the number of files would split large runs,
 * create more runs than before, and so rewrite the store forever.
 */
const MAX_SOURCES = 256;

/**
 * A job takes at least this many segments, or `MIN_JOB_PART` of the store, if there is that much to
 * compact. Jobs stay small, because their outputs take space beside their inputs until they end.
 */
const MIN_JOB_SEGMENTS = 2;
const MIN_JOB_PART = 1 / 16;

/** A segment with a larger live share is not worth a rewrite. */
const MAX_KEPT_SHARE = 0.85;
/**
 * The least share of a file that a rewrite must free on a full disk. It is low, because only few
 * deletes are possible there, and every file may be almost full of live data. The gain must also
 * exceed a file header, which a rewrite would otherwise seem to free each time.
 */
const LEAST_FREED_PART = 1 / 80;
const LEAST_FREED_BYTES = 1024;
const ENOUGH_FREED_BYTES = 64 * 1024;

/**
 * Chooses the files to rewrite now, or none:
 *
 * - files without live records, which cost nothing;
 * - files with the lowest live share, until enough space will be freed;
 * - sorted runs and log segments above their limits.
 *
 * This is a pure function. Without new writes, repeated calls come to an end: each choice except
 * for the last one frees space, or reduces the number of runs or log segments without increasing
 * the other.
 */
export function chooseInputs<File extends FileStats>(
  files: readonly File[],
  limits: ChoiceLimits,
): File[] {
  const job = new Job<File>(limits);
  for (const file of files) if (file.keep === 0) job.take(file);
  addForSpace(files, limits, job);
  if (!limits.isUrgent) addForFewerSources(files, job);
  return job.freesNothing ? job.files.filter(({ isSpent }) => isSpent) : job.files;
}

/** The files chosen so far. */
class Job<File extends FileStats> {
  readonly files: File[] = [];
  readonly #chosen = new Set<File>();
  readonly #sources = new Set<string>();
  readonly #limits: ChoiceLimits;
  #kept = 0;

  constructor(limits: ChoiceLimits) {
    this.#limits = limits;
  }

  /** Whether the job writes any records. */
  get writes(): boolean {
    return this.#kept > 0;
  }

  /** Number of sources that can still be added. */
  get freeSources(): number {
    return MAX_SOURCES - this.#sources.size;
  }

  /** Whether the job would copy a single source without freeing space. */
  get freesNothing(): boolean {
    return (
      this.#sources.size === 1 &&
      !this.files.some((file) => !file.isSpent && freesSpace(file, this.#limits))
    );
  }

  has(file: File): boolean {
    return this.#chosen.has(file);
  }

  /** Whether the live records of `files` would also fit on the disk. */
  hasSpaceFor(files: readonly File[]): boolean {
    const { maxKeptBytes, maxKeptOfOne } = this.#limits;
    const isOne = this.#kept === 0 && files.length === 1;
    const kept = this.#kept + sum(files, ({ keepAtMost }) => keepAtMost);
    return kept <= (isOne ? maxKeptOfOne : maxKeptBytes);
  }

  /** Adds a file if there is space. Returns whether it is part of the job. */
  take(file: File): boolean {
    if (this.#chosen.has(file)) return true;
    if (!this.hasSpaceFor([file])) return false;
    const source = sourceOf(file);
    if (!file.isSpent && this.freeSources === 0 && !this.#sources.has(source)) return false;
    if (!fitsIntoCache(file, this.files, this.#limits.maxLogBytes)) return false;
    if (!file.isSpent) this.#sources.add(source);
    this.#chosen.add(file);
    this.files.push(file);
    this.#kept += file.keepAtMost;
    return true;
  }
}

/** Whether a job with the inputs `others` can also take `file`: see `ChoiceLimits.maxLogBytes`. */
function fitsIntoCache(file: FileStats, others: readonly FileStats[], maxBytes: number): boolean {
  if (!isReadAtRandom(file)) return true;
  const segments = [file, ...others.filter(isReadAtRandom)];
  return segments.length <= MIN_JOB_SEGMENTS || sum(segments, ({ bytes }) => bytes) <= maxBytes;
}

function isReadAtRandom({ kind, keep }: FileStats): boolean {
  return kind === 'log' && keep > 0;
}

function sourceOf({ kind, run, id }: FileStats): string {
  return kind === 'sorted' ? `run ${run}` : `segment ${id}`;
}

function freesSpace({ bytes, keep }: FileStats, { isUrgent }: ChoiceLimits): boolean {
  if (!isUrgent) return keep <= bytes * MAX_KEPT_SHARE;
  const part = Math.min(bytes * LEAST_FREED_PART, ENOUGH_FREED_BYTES);
  return bytes - keep >= Math.max(part, LEAST_FREED_BYTES);
}

/** Whether the files take too much space for their live data. */
export function takesTooMuchSpace(
  files: readonly FileStats[],
  { segmentBytes, spaceRatio }: Pick<ChoiceLimits, 'segmentBytes' | 'spaceRatio'>,
): boolean {
  const bytes = sum(files, (file) => file.bytes);
  const keep = sum(files, (file) => file.keep);
  // A gain of less than half a segment is not worth a new file.
  return bytes > keep * spaceRatio && bytes - keep >= segmentBytes / 2;
}

/** Adds the files with the lowest live share until enough space will be freed. */
function addForSpace<File extends FileStats>(
  files: readonly File[],
  limits: ChoiceLimits,
  job: Job<File>,
): void {
  if (!limits.isUrgent && !takesTooMuchSpace(files, limits)) return;
  const bytes = sum(files, (file) => file.bytes);
  const wanted = Math.max(MIN_JOB_SEGMENTS * limits.segmentBytes, bytes * MIN_JOB_PART);
  let takenBytes = 0;
  for (const file of files.filter((file) => freesSpace(file, limits)).sort(byShare)) {
    if (takenBytes >= wanted) break;
    if (job.take(file)) takenBytes += file.bytes;
  }
}

function byShare(a: FileStats, b: FileStats): number {
  return a.keep / a.bytes - b.keep / b.bytes || a.id - b.id;
}

/** Adds log segments above their limit, and whole runs above theirs, the smallest first. */
function addForFewerSources<File extends FileStats>(files: readonly File[], job: Job<File>): void {
  const rest = files.filter((file) => !job.has(file));
  const runs = sourcesOf(rest.filter(({ kind }) => kind === 'sorted'));
  const segments = rest.filter(({ kind }) => kind === 'log');
  if (segments.length > MAX_LOG_SEGMENTS) {
    // Leave room for runs, because the outputs for these segments are one more run.
    const count = Math.min(segments.length - MAX_LOG_SEGMENTS / 2, job.freeSources - 2 * MAX_RUNS);
    for (const segment of segments.sort(byShare).slice(0, Math.max(0, count))) job.take(segment);
  }
  const excess = runs.length + (job.writes ? 1 : 0) - MAX_RUNS;
  if (excess <= 0) return;
  // Merge a few more than necessary, so that the next jobs need not do it again.
  for (const run of runs.slice(0, Math.min(excess + MAX_RUNS / 4, job.freeSources))) {
    // Take only whole runs. Rewriting a part of a run would add a run instead of removing one.
    if (job.hasSpaceFor(run.files)) for (const file of run.files) job.take(file);
  }
}

/** A log segment, or the files of a sorted run. A scan reads each source. */
export interface Source<File> {
  readonly files: File[];
  bytes: number;
}

/** Returns the sources, the smallest first. */
export function sourcesOf<File extends FileStats>(files: readonly File[]): Source<File>[] {
  const sources = new Map<string, Source<File>>();
  for (const file of files) {
    const name = sourceOf(file);
    const source = sources.get(name) ?? ({ files: [], bytes: 0 } as Source<File>);
    sources.set(name, source);
    source.files.push(file);
    source.bytes += file.bytes;
  }
  return [...sources.values()].sort((a, b) => a.bytes - b.bytes);
}

function sum(files: readonly FileStats[], of: (file: FileStats) => number): number {
  return files.reduce((total, file) => total + of(file), 0);
}

/**
 * Each ordered read from a source pays for rewriting this many bytes. Such a read takes tens of
 * microseconds if its keys are not in memory. With more sources, the values of neighbouring keys
 * are also further apart: with ten million keys written in random order, a full scan takes four to
 * eight times as long as after a merge.
 */
const REWRITTEN_PER_SCAN = 16 * 1024;

/** Up to this number of sources, a merge would not pay off. */
const FEW_SOURCES = 4;

/**
 * A source is not merged with smaller ones if it is this many times larger than all of them
 * together. Otherwise it would be rewritten for every few new segments. So each byte is written
 * about log3(n) times while a store grows to n segments, and about as many sources remain.
 */
const MUCH_LARGER = 2;

/**
 * The most bytes that one job writes. It is limited, because no space is freed until the job ends.
 */
const MAX_JOB_BYTES: number = 4 * 1024 * 1024 * 1024;

/** The fixed cost of a job, expressed in rewritten bytes: it creates, flushes and deletes files. */
const JOB_BYTES = 1024 * 1024;

/** How many times larger than the live data the files may be during a job. */
const MAX_SPACE = 1.6;

/** Counts the ordered reads from each file. Every such read accesses all files. */
export class ScanCounter {
  #reads = 0;
  /** The costs of all reads together. */
  #count = 0;
  /** For each file, the count when it was first seen. */
  readonly #before = new WeakMap<object, number>();

  /** Counts one read and returns their number. */
  count(cost: number = 1): number {
    this.#count += cost;
    return ++this.#reads;
  }

  countOf(file: object): number {
    const before = this.#before.get(file) ?? this.#count;
    this.#before.set(file, before);
    return this.#count - before;
  }
}

export interface MergeLimits extends Pick<ChoiceLimits, 'maxKeptBytes' | 'maxLogBytes'> {
  /** Size of replaced files that readers still hold. */
  readonly pinnedBytes: number;
}

/**
 * Chooses sources to merge into one, so that ordered reads become faster. It waits until enough
 * reads have paid for the rewrite, so a store without ordered reads stays as it is. It takes as
 * many small sources of similar size as there is space for, since a smaller merge would soon be
 * repeated. LevelDB also compacts files after a number of seeks.
 *
 * This is a pure function. Repeated calls come to an end: each merge leaves fewer sources, and the
 * new one has no reads yet.
 */
export function chooseForReads<File extends FileStats>(
  files: readonly File[],
  scansOf: (file: File) => number,
  { maxKeptBytes, maxLogBytes, pinnedBytes }: MergeLimits,
): File[] {
  const sources = sourcesOf(files).slice(0, MAX_SOURCES);
  if (sources.length <= FEW_SOURCES) return [];
  const most = Math.min(maxKeptBytes, spare(files) - pinnedBytes, MAX_JOB_BYTES);
  let group: File[] = [];
  let [bytes, kept, paid] = [0, 0, 0];
  const isPaid = (): boolean => paid >= bytes + JOB_BYTES;
  for (const source of sources) {
    if (source.bytes > bytes * MUCH_LARGER) {
      if (isPaid()) break;
      [group, bytes, kept, paid] = [[], 0, 0, 0];
    }
    if (!fitsIntoCache(source.files[0]!, group, maxLogBytes)) continue;
    for (const { keepAtMost } of source.files) kept += keepAtMost;
    if (kept > most) break;
    // After the merge, reads still access one source, so the reads of the first one do not count as
    // a saving.
    if (group.length > 0) paid += scansOf(source.files[0]!) * REWRITTEN_PER_SCAN;
    group.push(...source.files);
    bytes += source.bytes;
  }
  return isPaid() ? group : [];
}

/** Returns how many bytes a job may write before the store exceeds `MAX_SPACE`. */
function spare(files: readonly FileStats[]): number {
  return files.reduce((bytes, file) => bytes + file.keep * MAX_SPACE - file.bytes, 0);
}
