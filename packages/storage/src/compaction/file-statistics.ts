import { type ErrorDetails, MAX_VALUE_BYTES } from '@dle/common';
import type { Catalog, SealedFile } from '../files/catalog.js';
import { hintFileFactor } from '../files/disk-reserve.js';
import type { CompactionScope } from '../files/log-floor.js';
import type { ManifestWriter } from '../files/manifest-writer.js';
import type { HintFiles } from '../hint-files/hint-files.js';
import { recordBytesOf } from '../hint-files/sorted-table.js';
import type { KeyApplier } from '../keyspace/key-applier.js';
import type { PlannedFile } from './plan-job.js';
import type { Relocation } from './relocation.js';

export interface FileStatisticsComponents {
  readonly catalog: Catalog;
  readonly hintFiles: HintFiles;
  readonly relocation: Relocation;
  readonly manifestWriter: ManifestWriter;
  readonly keys: KeyApplier;
  readonly retention: CompactionScope;
}

export interface SealedFileStats extends PlannedFile {
  readonly file: SealedFile;
  readonly slot: number;
  /** Size of its puts and deletes. */
  readonly recordBytes: number;
}

/** Computes how much of each sealed file is live, and how much a rewrite would have to keep. */
export class FileStatistics {
  readonly #components: FileStatisticsComponents;
  /** Damaged files, which are not rewritten, each with a check whether that is still so. */
  readonly #damaged = new Map<number, () => boolean>();

  constructor(components: FileStatisticsComponents) {
    this.#components = components;
  }

  /** Marks the file that a job's error names, until its damaged put is overwritten or deleted. */
  noteDamage({ file, keyHash, position }: ErrorDetails = {}): void {
    const { catalog, relocation } = this.#components;
    const matters = (): boolean =>
      keyHash === undefined || relocation.isLive(Number(keyHash), Number(position));
    for (const { id } of catalog.files) {
      if (String(file).includes(id.toString(16).padStart(16, '0'))) this.#damaged.set(id, matters);
    }
  }

  /**
   * Clears the mark after the hint file was rebuilt, because that may have been the damaged file.
   */
  trust(id: number): void {
    this.#damaged.delete(id);
  }

  isDamaged(id: number): boolean {
    return this.#damaged.has(id);
  }

  /**
   * Whether there are files with unknown keys that may hold older records of a deleted key. These
   * are files with a missing or damaged hint file. Log segments that were sealed after all the
   * others hold only newer records.
   */
  hasUnknownKeys(): boolean {
    const { catalog, hintFiles } = this.#components;
    if (this.#damaged.size > 0) return true;
    const known = catalog.files.filter(({ kind }) => kind === 'log').at(-1)?.id ?? 0;
    const gone = this.#components.manifestWriter.lastGone;
    const newest = Math.max(known, gone);
    return hintFiles.missing.some(({ id, sorted }) => sorted === true || id < newest);
  }

  /** Returns the statistics of all files that a job may rewrite, with or without compression. */
  collect(compresses: boolean): SealedFileStats[] {
    const { catalog, retention, keys } = this.#components;
    for (const [id, matters] of this.#damaged) if (!matters()) this.#damaged.delete(id);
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
      return this.#statsOf(file, keepsDeletes ? 'all' : isOldest ? 'none' : 'some', compresses);
    });
  }

  /**
   * `needed` says which deletes of the file still hide an older record. For `some`, this is
   * estimated: each record that compaction has dropped since may have been the one that a delete
   * hides.
   */
  #statsOf(
    file: SealedFile,
    needed: 'all' | 'some' | 'none',
    compresses: boolean,
  ): SealedFileStats {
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
    const recordBytes = recordBytesOf(header);
    const plainBytes = header.compressed?.plainBytes ?? recordBytes;
    const expansion = plainBytes / Math.max(1, recordBytes);
    return {
      id,
      kind,
      run,
      file,
      slot,
      isSpent: live === 0 && deletes === 0,
      bytes: kind === 'sorted' ? recordBytes : header.segmentBytes,
      recordBytes,
      keep: keepAtMost - gone,
      keepAtMost: keepAtMost * (compresses ? 1 : expansion) * hintFileFactor(header),
      isCompressed: header.compressed !== undefined,
      hasLargeValues: recordBytes > header.keys * MAX_VALUE_BYTES,
      hasDictionary: (header.compressed?.dictionaryBytes ?? 0) > 0,
      work: (keepAtMost - gone) * expansion,
    };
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
