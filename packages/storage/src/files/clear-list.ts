import type { SegmentInfo } from '../hint-files/read-log-segment.js';
import type { Clear } from '../log/clears.js';
import { includesAll, includesKey, isWhole } from '../log/key-span.js';
import type { RecordView } from '../log/record.js';
import type { SealedFile } from './catalog.js';

/**
 * The clears that still matter, because some files hold records that they have deleted. Compaction
 * removes these records, and then the clears are dropped.
 */
export class ClearList {
  /** By rising index. Each change creates a new array. */
  all: readonly Clear[] = [];
  /** Whether the key index still holds keys that are cleared. Reads have to look for them. */
  isPending = false;
  #pending: readonly Clear[] = [];
  /**
   * For each clear of a range that is not pending: ids of the files with records that it deletes.
   */
  readonly #files = new WeakMap<Clear, ReadonlySet<number>>();

  /** Clears whose keys are still in the key index. Each change creates a new array. */
  get pending(): readonly Clear[] {
    return this.#pending;
  }

  /** Records with a lower index do not count, because the whole store was cleared. */
  get lowestIndex(): number {
    const [first] = this.all;
    return first !== undefined && isWhole(first) ? first.index : 0;
  }

  /** Adds the newest clear. For a clear of the whole store, the key index must already be empty. */
  add(clear: Clear): void {
    // A start can find a clear both in the manifest and in the log.
    if (this.all.some((each) => each.index === clear.index && includesAll(each, clear))) return;
    const isOther = (earlier: Clear): boolean => !includesAll(clear, earlier);
    this.all = [...this.all.filter(isOther), clear];
    this.#setPending(this.#pending.filter(isOther));
    if (!isWhole(clear)) this.#setPending([...this.#pending, clear]);
  }

  /**
   * Records that the key index has no more keys of `clear`. `files` are those that hold records
   * which it has deleted.
   */
  settle(clear: Clear, files: ReadonlySet<number>): void {
    this.#files.set(clear, files);
    this.#setPending(this.#pending.filter((each) => each !== clear));
  }

  /**
   * Returns the clears that matter as long as there are `files`, and the segments in `unlisted`,
   * which have no hint file.
   */
  neededBy(files: readonly SealedFile[], unlisted: readonly SegmentInfo[]): readonly Clear[] {
    if (this.all.length === 0) return this.all;
    const ids = new Set([...files, ...unlisted].map(({ id }) => id));
    return this.all.filter((clear) => {
      const cleared = this.#files.get(clear);
      if (cleared !== undefined) return [...cleared].some((id) => ids.has(id));
      return (
        !isWhole(clear) ||
        files.some(({ header }) => header.lastIndex < clear.index) ||
        unlisted.some(({ id, sorted }) => sorted === true || id < clear.segment)
      );
    });
  }

  /** Drops clears that no longer matter. */
  drop(clears: readonly Clear[]): void {
    if (clears.length > 0) this.all = this.all.filter((clear) => !clears.includes(clear));
  }

  #setPending(pending: readonly Clear[]): void {
    this.#pending = pending;
    this.isPending = pending.length > 0;
  }
}

/** Returns the record, or undefined if one of `clears` has deleted it. */
export function unlessCleared(
  record: RecordView,
  clears: readonly Clear[],
): RecordView | undefined {
  for (const clear of clears) {
    if (record.index < clear.index && includesKey(clear, record.key)) return undefined;
  }
  return record;
}
