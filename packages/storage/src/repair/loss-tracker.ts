import { FRAME_HEADER_BYTES } from '../log/frame.js';
import { RECORD_HEADER_BYTES } from '../log/record.js';
import type { Loss } from './report.js';

interface DamagedRange {
  readonly file: string;
  readonly from: number;
  readonly to: number;
  /** Whether the range may have held one record of an entry whose other records are valid. */
  readonly mayHoldRecord: boolean;
}

/**
 * Finds out which entries of a log are lost. Entries have consecutive indexes, so a damaged range
 * held the entries that are missing between the valid records around it.
 */
export class LossTracker {
  readonly #report: (loss: Loss) => void;
  #lastIndex = 0;
  /** Whether the last record of the entry `#lastIndex` was found. */
  #isComplete = true;
  /** Damaged ranges since the last valid record. */
  #damaged: DamagedRange[] = [];
  /** Offset of the last valid record in the current file, or -1. */
  #offset = -1;

  constructor(report: (loss: Loss) => void) {
    this.#report = report;
  }

  /** The next record may be in another file than the last one. */
  beginFile(): void {
    this.#offset = -1;
  }

  /**
   * Whether a record of the entry `index` can be at `offset`. Indexes do not go back, and each
   * record takes up some bytes.
   */
  isPossible(index: number, offset: number, highest: number): boolean {
    if (index < this.#nextIndex || index > highest) return false;
    if (this.#offset < 0) return true;
    return index <= this.#lastIndex + (offset - this.#offset) / RECORD_HEADER_BYTES;
  }

  addDamage(file: string, from: number, to: number, mayHoldRecord: boolean): void {
    const last = this.#damaged.at(-1);
    if (last?.file !== file || last.to !== from) {
      this.#damaged.push({ file, from, to, mayHoldRecord });
      return;
    }
    const joined = { ...last, to, mayHoldRecord: mayHoldRecord || last.mayHoldRecord };
    this.#damaged[this.#damaged.length - 1] = joined;
  }

  addRecord(
    file: string,
    { index, lastOfEntry }: { readonly index: number; readonly lastOfEntry: boolean },
    offset: number,
  ): void {
    this.#reportUpTo(file, index);
    this.#lastIndex = index;
    this.#isComplete = lastOfEntry;
    this.#offset = offset;
  }

  /** Whether the entry `index`, or a part of it, is still to come. */
  lacks(index: number): boolean {
    return index >= this.#nextIndex;
  }

  /** The next record replaces the entries from `index` on. */
  rewind(index: number): void {
    this.#lastIndex = index - 1;
    this.#isComplete = true;
  }

  /** A hint file lists the entries from `first` to `last`. Both are 0 if it lists none. */
  addHintFile(file: string, first: number, last: number): void {
    if (first === 0) return;
    if (first > this.#lastIndex) this.#reportUpTo(file, first);
    this.#damaged = [];
    this.#skipTo(last);
  }

  /** Compaction has moved the entries up to `last` to other files; 0 if there are none. */
  addGap(last: number): void {
    this.#reportRest(last === 0 ? undefined : last);
    this.#skipTo(last);
  }

  /** Frames before `file` are missing. They held entries only if the indexes have a gap there. */
  addMissingFrames(file: string): void {
    if (this.#damaged.length === 0) this.addDamage(file, 0, 0, false);
  }

  /** A file before `file`, or all `bytes` of it, is missing and may have held entries. */
  addMissingFile(file: string, bytes = 0): void {
    if (this.#damaged.length === 0) this.addDamage(file, 0, bytes, true);
  }

  /**
   * Call this after the last record. `last` is the last index of the log, if it is known, and
   * `file` the segment of that entry.
   */
  end(last?: number, file?: string): void {
    const isWhole = last === undefined || !this.lacks(last);
    if (!isWhole) this.addMissingFile(file!);
    this.#reportRest(isWhole ? undefined : last);
  }

  /** The index that the next record must have if nothing is lost. */
  get #nextIndex(): number {
    return this.#isComplete ? this.#lastIndex + 1 : this.#lastIndex;
  }

  #skipTo(index: number): void {
    this.#lastIndex = Math.max(this.#lastIndex, index);
    this.#isComplete = true;
  }

  /** Reports what is lost before a valid record of the entry `index`. */
  #reportUpTo(file: string, index: number): void {
    const expected = this.#nextIndex;
    const damaged = this.#damaged;
    this.#damaged = [];
    if (index < expected) return;
    const isGap = index > expected;
    if (isGap && damaged.length === 0) damaged.push({ file, from: 0, to: 0, mayHoldRecord: true });
    for (const range of damaged) {
      // The lost records may belong to the same entry as the valid one.
      if (range.mayHoldRecord) this.#reportLoss(range, index);
      else if (isGap) this.#reportLoss(range, index - 1);
    }
  }

  /** Reports all damaged ranges. `last` is the last index that they may have held, if known. */
  #reportRest(last: number | undefined): void {
    for (const range of this.#damaged) {
      const isEmptyFrame = !range.mayHoldRecord && range.to - range.from === FRAME_HEADER_BYTES;
      if (!isEmptyFrame || last !== undefined) this.#reportLoss(range, last);
    }
    this.#damaged = [];
  }

  #reportLoss({ file, from, to }: DamagedRange, lastIndex: number | undefined): void {
    const firstIndex = this.#nextIndex;
    const loss = { file, offset: from, length: to - from, firstIndex, mayBeStale: true };
    this.#report(lastIndex === undefined ? loss : { ...loss, lastIndex });
  }
}
