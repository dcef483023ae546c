import type { Catalog, SealedFile } from '../files/catalog.js';
import type { DiskReserve } from '../files/disk-reserve.js';
import type { CompactionScope } from '../files/log-floor.js';
import type { ManifestWriter } from '../files/manifest-writer.js';
import { keyFileBytes } from '../key-files/key-file-format.js';
import type { KeyFiles } from '../key-files/key-files.js';
import { SORTED_HEADER_BYTES } from '../key-files/sorted-segment.js';
import type { KeyApplier } from '../keyspace/key-applier.js';
import type { Log } from '../log/log.js';
import type { FileStats } from './choose-inputs.js';
import type { Relocation } from './relocation.js';

/** Size of a record without key and value: the header and the average padding. */
const RECORD_OVERHEAD_BYTES = 40;

export interface FileStatisticsComponents {
  readonly log: Log;
  readonly catalog: Catalog;
  readonly keyFiles: KeyFiles;
  readonly relocation: Relocation;
  readonly manifestWriter: ManifestWriter;
  readonly keys: KeyApplier;
  readonly reserve: DiskReserve;
  readonly retention: CompactionScope;
}

export interface SealedFileStats extends FileStats {
  readonly file: SealedFile;
  readonly slot: number;
  /** Offset after the last record. */
  readonly recordBytes: number;
}

/** Computes how much of each sealed file is live, and how much a rewrite would have to keep. */
export class FileStatistics {
  readonly #components: FileStatisticsComponents;
  /** Damaged files, which are not rewritten. */
  readonly #damaged = new Set<number>();

  constructor(components: FileStatisticsComponents) {
    this.#components = components;
  }

  /** Marks the file at `path` as damaged. */
  noteDamage(path: string): void {
    for (const { id } of this.#components.catalog.files) {
      if (path.includes(id.toString(16).padStart(16, '0'))) this.#damaged.add(id);
    }
  }

  /**
   * Clears the mark after the key file was rebuilt, because that may have been the damaged file.
   */
  trust(id: number): void {
    this.#damaged.delete(id);
  }

  isDamaged(id: number): boolean {
    return this.#damaged.has(id);
  }

  /**
   * Whether there are files with unknown keys that may hold older records of a deleted key. These
   * are files with a missing or damaged key file. Log segments that were sealed after all the
   * others hold only newer records.
   */
  hasUnknownKeys(): boolean {
    const { catalog, keyFiles } = this.#components;
    if (this.#damaged.size > 0) return true;
    const known = catalog.files.filter(({ kind }) => kind === 'log').at(-1)?.id ?? 0;
    const gone = this.#components.manifestWriter.lastGone;
    const newest = Math.max(known, gone);
    return keyFiles.missing.some(({ id, sorted }) => sorted === true || id < newest);
  }

  /** Returns the statistics of all files that may be rewritten. */
  collect(): SealedFileStats[] {
    const { catalog, retention, keys } = this.#components;
    // Skip the files that have records from after a pending clear. Their outputs would mix these
    // with cleared records that are still in the key index.
    const before = keys.clears.pending[0]?.index ?? Number.POSITIVE_INFINITY;
    const files = catalog.files.filter(
      (file) =>
        !this.#damaged.has(file.id) && retention.covers(file) && file.header.lastIndex < before,
    );
    const [first, second] = lowestTwo(catalog.files.map(({ header }) => header.firstIndex));
    const keepsDeletes = this.hasUnknownKeys();
    return files.map((file) => {
      // The lowest log index in all other files.
      const other = file.header.firstIndex === first ? second : first;
      const isOldest = other > file.header.lastIndex;
      return this.#statsOf(file, keepsDeletes ? 'all' : isOldest ? 'none' : 'some');
    });
  }

  /**
   * `needed` says which deletes of the file still hide an older record. For `some`, this is
   * estimated: each record that compaction has dropped since may have been the one that a delete
   * hides.
   */
  #statsOf(file: SealedFile, needed: 'all' | 'some' | 'none'): SealedFileStats {
    const { relocation, manifestWriter, keys } = this.#components;
    const { header, id, kind, run } = file;
    const slot = relocation.slotOf(id);
    const live = relocation.live.liveOf(slot);
    const isCleared = header.lastIndex < keys.clears.lowestIndex;
    const deletes = isCleared ? 0 : relocation.live.tombstonesOf(slot);
    const perDelete = deletes / Math.max(1, header.tombstones);
    const gone =
      needed === 'some' ? Math.min(deletes, manifestWriter.droppedSince(id) * perDelete) : 0;
    const keepAtMost = live + (needed === 'none' ? 0 : deletes);
    return {
      id,
      kind,
      run,
      file,
      slot,
      isSpent: live === 0 && deletes === 0,
      bytes: header.segmentBytes,
      recordBytes: header.end - (header.sorted ? SORTED_HEADER_BYTES : 0),
      keep: keepAtMost - gone,
      keepAtMost,
    };
  }

  /** Returns how many times larger than the live data the files may become. */
  spaceRatio(): number {
    const { catalog, keys, log, relocation, reserve } = this.#components;
    const { total: live } = relocation.live;
    const sealed = catalog.files.reduce((sum, { header }) => sum + header.segmentBytes, 0);
    const all = catalog.files.reduce((sum, { header }) => sum + keyFileBytes(header), 0);
    // Count only the live share of the key files, because compaction removes the entries of dead
    // records.
    const keyFiles = sealed === 0 ? 0 : all * Math.min(1, live / sealed);
    const fixed = log.counters.bytes - sealed + (reserve.isHeld ? reserve.bytes : 0);
    return spaceRatio({ live, user: live - keys.size * RECORD_OVERHEAD_BYTES, keyFiles, fixed });
  }
}

/** Returns the two lowest numbers; `Infinity` if there are fewer. */
function lowestTwo(numbers: readonly number[]): [number, number] {
  let [first, second] = [Infinity, Infinity];
  for (const number of numbers) {
    if (number < first) [first, second] = [number, first];
    else if (number < second) second = number;
  }
  return [first, second];
}

/** Sizes in a store, in bytes. */
interface SpaceFigures {
  /** The size of the newest records of all keys, with their headers. */
  readonly live: number;
  /** The size of only the keys and values in these records. */
  readonly user: number;
  /** The size of the entries of these records in key files. */
  readonly keyFiles: number;
  /** Files that compaction cannot shrink: the active segment and the reserve. */
  readonly fixed: number;
}

/** Target for the size of all files, relative to the keys and values in them. */
const WANTED_RATIO = 1.5;

/**
 * The target for write amplification: the total bytes written for each byte of keys and values. If
 * records are overwritten at random, less disk space means more rewriting.
 */
const WRITE_BUDGET = 3.35;

/** With a lower ratio, compaction would rewrite files for almost no gain. */
const LEAST_RATIO = 1.15;

/** Above this ratio, compaction frees space at any cost. */
const MAX_RATIO = 1.6;

/**
 * Returns how many times larger than their live data the sealed files may become before compaction
 * starts. It is the lowest ratio that the write budget allows.
 *
 * If records are overwritten at random and compaction always rewrites the segments with the lowest
 * live share `s`, all files together have the live share `(s - 1) / ln s`, and each byte of the log
 * causes `s / (1 - s)` additional bytes (Rosenblum and Ousterhout, 1992; Menon, 1995). For keys of
 * 16 and values of 100 bytes, a record takes 152 bytes and its key file entry about 10. Then 3.35
 * bytes written for each user byte result in 1.3 bytes of files for each live byte.
 */
function spaceRatio({ live, user, keyFiles, fixed }: SpaceFigures): number {
  if (live === 0 || user <= 0) return LEAST_RATIO;
  const written = (live + keyFiles) / user;
  const rewritten = Math.max(WRITE_BUDGET / written - 1, 0.1);
  const share = rewritten / (1 + rewritten);
  const affordable = Math.log(share) / (share - 1);
  const wanted = (WANTED_RATIO * user - fixed) / (live + keyFiles);
  return Math.min(Math.max(affordable, wanted, LEAST_RATIO), MAX_RATIO);
}
