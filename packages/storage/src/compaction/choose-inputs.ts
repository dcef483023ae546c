/** A sealed file, with the amount of live data in it. All sizes are in stored bytes. */
export interface FileStats {
  readonly id: number;
  readonly kind: 'log' | 'sorted';
  readonly run: number;
  /**
   * Size of the file. For a sorted table, that is without its header and dictionary: a rewrite
   * would seem to free them each time.
   */
  readonly bytes: number;
  /** Estimated size of the records that a rewrite has to keep. */
  readonly keep: number;
  /** What a rewrite writes at most: it includes deletes that may no longer hide a record. */
  readonly keepAtMost: number;
  /** `keep` without compression. The work of a rewrite is in proportion to it. */
  readonly work: number;
  /** Whether the file holds no live record. It can be removed without reading it. */
  readonly isSpent: boolean;
}

export interface ChoiceLimits {
  /** Size of an output file. */
  readonly segmentBytes: number;
  /** The most bytes that one job may have to write, for example so that they fit on the disk. */
  readonly maxKeptBytes: number;
  /** The same limit for a job with a single input. */
  readonly maxKeptOfOne: number;
  /**
   * The most bytes of log segments in a job that has more than two. Their records are read in
   * random order, so they have to fit into the page cache together.
   */
  readonly maxLogBytes: number;
  /** Whether the disk is full. Then dead records come first, and any gain is welcome. */
  readonly isUrgent: boolean;
  /** Whether even deletes fail, so that no more dead records will come. */
  readonly isStuck?: boolean;
}

/** The files may become this many times as large as their live records. */
const SPACE_RATIO = 1.4;
/** Up to this number of sorted runs, none are merged. A range scan searches each of them. */
export const FEW_RUNS = 4;
/**
 * A run is not merged with smaller ones if it is this many times as large as all of them together.
 * So a store of n segments has written each byte about log3(n) times, and has at most as many runs.
 */
const MUCH_LARGER = 2;
/** The most sources that a job merges. A source is a log segment or a whole sorted run. */
const MAX_SOURCES = 256;

/** A job for space takes this many segments or this part of the store, if there is that much. */
const MIN_JOB_SEGMENTS = 2;
const MIN_JOB_PART = 1 / 16;

/** A file with a larger live share is not worth a rewrite for its space. */
const MAX_KEPT_SHARE = 0.85;
/**
 * The least share of a file that a rewrite must free on a full disk. It is low, because only few
 * deletes are possible there, and every file may be almost full of live data. The gain must also
 * be worth a new manifest.
 */
const LEAST_FREED_PART = 1 / 80;
const LEAST_FREED_BYTES = 1024;
const ENOUGH_FREED_BYTES = 64 * 1024;

/**
 * The rule of compaction. It chooses the files to rewrite into one sorted run, or none:
 *
 * 1. files without live records, which cost nothing;
 * 2. log segments;
 * 3. the files with the lowest live share, if the rest takes too much space;
 * 4. the smallest runs of similar size, if there are more than a few runs.
 *
 * This is a pure function. Without new writes, repeated calls come to an end: each choice takes a
 * log segment, frees space, or leaves fewer runs.
 */
export function chooseInputs<File extends FileStats>(
  files: readonly File[],
  limits: ChoiceLimits,
): File[] {
  const chosen = chooseByRule(files, limits);
  if (chosen.length > 0 || !limits.isUrgent) return chosen;
  // No dead records are left to free. Merging still saves the last block and the hint file of each
  // small file, and log segments shrink unless the sorted ones show that the data does not.
  const sorted = files.filter(({ kind }) => kind === 'sorted');
  const logShrinks = sum(sorted, 'keep') <= sum(sorted, 'work') * MAX_KEPT_SHARE;
  return chooseByRule(logShrinks ? files : sorted, { ...limits, isUrgent: false });
}

function chooseByRule<File extends FileStats>(
  files: readonly File[],
  limits: ChoiceLimits,
): File[] {
  const job = new Job<File>(limits);
  const byShare = files.toSorted((a, b) => a.keep / a.bytes - b.keep / b.bytes || a.id - b.id);
  for (const file of files) if (file.keep === 0) job.take([file]);
  if (!limits.isUrgent) for (const file of byShare) if (file.kind === 'log') job.take([file]);
  const afterwards = files.map((file) => (job.has(file) ? { ...file, bytes: file.keep } : file));
  if (limits.isUrgent || takesTooMuchSpace(afterwards, limits)) addForSpace(byShare, limits, job);
  if (!limits.isUrgent) addSimilarRuns(files, job);
  return job.gainsNothing ? job.files.filter(({ isSpent }) => isSpent) : job.files;
}

/** Whether the files take too much space for their live data. */
export function takesTooMuchSpace(
  files: readonly FileStats[],
  { segmentBytes }: Pick<ChoiceLimits, 'segmentBytes'>,
): boolean {
  const [bytes, keep] = [sum(files, 'bytes'), sum(files, 'keep')];
  // A gain of less than half a segment is not worth a new file.
  return bytes > keep * SPACE_RATIO && bytes - keep >= segmentBytes / 2;
}

/** Whether compaction is so far behind that a process should not end without doing its share. */
export function isOverdue(
  files: readonly FileStats[],
  limits: Pick<ChoiceLimits, 'segmentBytes'>,
): boolean {
  return takesTooMuchSpace(files, limits) || sourcesOf(files).size > 2 * FEW_RUNS;
}

/** The files chosen so far. */
class Job<File extends FileStats> {
  readonly #chosen = new Set<File>();
  readonly #sources = new Set<number>();
  readonly #limits: ChoiceLimits;
  #kept = 0;
  #logBytes = 0;
  #logSegments = 0;

  constructor(limits: ChoiceLimits) {
    this.#limits = limits;
  }

  get files(): File[] {
    return [...this.#chosen];
  }

  /** Whether the job would copy a single source, and neither sort it nor free space. */
  get gainsNothing(): boolean {
    const limits = this.#limits;
    const gains = (file: File): boolean =>
      !file.isSpent && (freesSpace([file], limits) || (file.kind === 'log' && !limits.isUrgent));
    return this.#sources.size === 1 && !this.files.some(gains);
  }

  has(file: File): boolean {
    return this.#chosen.has(file);
  }

  /** Adds all these files of one source, or none. Returns whether they are part of the job. */
  take(wanted: readonly File[]): boolean {
    const files = wanted.filter((file) => !this.has(file));
    const [first] = files;
    if (first === undefined) return true;
    const { maxKeptBytes, maxKeptOfOne, maxLogBytes } = this.#limits;
    const kept = this.#kept + sum(files, 'keepAtMost');
    if (kept > (this.#kept === 0 && files.length === 1 ? maxKeptOfOne : maxKeptBytes)) return false;
    const isRead = files.some(({ isSpent }) => !isSpent);
    const isNew = isRead && !this.#sources.has(sourceOf(first));
    if (isNew && this.#sources.size === MAX_SOURCES) return false;
    if (first.kind === 'log' && first.keep > 0) {
      const fits = this.#logBytes + first.bytes <= maxLogBytes;
      if (!fits && this.#logSegments >= MIN_JOB_SEGMENTS) return false;
      this.#logBytes += first.bytes;
      this.#logSegments++;
    }
    if (isNew) this.#sources.add(sourceOf(first));
    for (const file of files) this.#chosen.add(file);
    this.#kept = kept;
    return true;
  }
}

/** Adds the files with the lowest live share, each with its whole run if that is worth it. */
function addForSpace<File extends FileStats>(
  byShare: readonly File[],
  limits: ChoiceLimits,
  job: Job<File>,
): void {
  const sources = sourcesOf(byShare);
  let wanted = Math.max(
    MIN_JOB_SEGMENTS * limits.segmentBytes,
    sum(byShare, 'bytes') * MIN_JOB_PART,
  );
  for (const file of byShare) {
    if (wanted <= 0) return;
    if (!freesSpace([file], limits)) continue;
    // Rewriting a part of a run adds a run, which later merges would rewrite several times.
    const run = sources.get(sourceOf(file))!;
    if (!limits.isUrgent && freesSpace(run, limits) && job.take(run)) wanted -= sum(run, 'bytes');
    else if (job.take([file])) wanted -= file.bytes;
  }
}

/** Adds the smallest runs that are of similar size. The output of the job counts as one of them. */
function addSimilarRuns<File extends FileStats>(files: readonly File[], job: Job<File>): void {
  const rest = files.filter((file) => file.kind === 'sorted' && !job.has(file));
  const runs = Array.from(sourcesOf(rest).values(), (run) => ({ run, work: sum(run, 'work') }));
  const own = sum(job.files, 'work');
  if (runs.length + Math.sign(own) <= FEW_RUNS) return;
  let group: File[][] = [];
  let together = own;
  for (const { run, work } of runs.sort((a, b) => a.work - b.work)) {
    if (work > together * MUCH_LARGER) {
      if (own > 0 || group.length > 1) break;
      [group, together] = [[], 0];
    }
    group.push(run);
    together += work;
  }
  if (own > 0 || group.length > 1) for (const run of group) if (!job.take(run)) return;
}

function freesSpace(files: readonly FileStats[], { isUrgent, isStuck }: ChoiceLimits): boolean {
  const [bytes, keep] = [sum(files, 'bytes'), sum(files, 'keep')];
  if (!isUrgent) return keep <= bytes * MAX_KEPT_SHARE;
  const part = isStuck ? 0 : Math.min(bytes * LEAST_FREED_PART, ENOUGH_FREED_BYTES);
  return bytes - keep >= Math.max(part, LEAST_FREED_BYTES);
}

/** Returns the number of a sorted run, or the negated id of a log segment. */
function sourceOf({ kind, run, id }: FileStats): number {
  return kind === 'sorted' ? run : -id;
}

/** Groups the files by their sources. */
export function sourcesOf<File extends FileStats>(files: readonly File[]): Map<number, File[]> {
  const sources = new Map<number, File[]>();
  for (const file of files) {
    if (!sources.get(sourceOf(file))?.push(file)) sources.set(sourceOf(file), [file]);
  }
  return sources;
}

export function sum(
  files: readonly FileStats[],
  field: 'bytes' | 'keep' | 'keepAtMost' | 'work',
): number {
  return files.reduce((total, file) => total + file[field], 0);
}
