import { MAX_CALL_BYTES } from '@dle/protocol/internal';
import { GroupProposal } from '@dle/raft';
import { MAX_ENTRY_RECORDS, NOT_IN_MEMORY, recordBytes } from '@dle/storage/internal';
import { type StepLimits, tooManyBytes } from '../../base/shared/step-limits.js';
import { type Batch, type DraftRecord, EntryDraft, writeRecords } from './batch.js';
import type { LatestState } from './latest-state.js';
import { isDeadlineKey, isLifetimeKey, isSystemKey } from './system-keys.js';

/** The size of one entry (a piece) of an atomic entry group. It fills one append request. */
const PIECE_BYTES = 1024 * 1024;
/**
 * An entry is split at this many records, which leaves room for a few records that must stay in the
 * same entry as the last one.
 */
const MAX_WHOLE_RECORDS = MAX_ENTRY_RECORDS - 8;
/**
 * Stored keys and values may exceed `maxStepBytes` by this factor, because pages and database
 * prefixes add bytes.
 */
const PAYLOAD_FACTOR = 1.125;
/** All records, with headers, lifetimes and deadlines, may exceed `maxStepBytes` by this factor. */
const RECORD_FACTOR = 2;
/**
 * A step whose records total at most this size is never refused here, whatever `maxStepBytes` is.
 */
const MIN_RECORD_BYTES = 16 * 1024 * 1024;

/**
 * The records of a Redis step, of any size. They are one entry if they fit. Otherwise they become
 * an atomic entry group, which is committed and applied as a whole.
 */
export class LargeDraft extends EntryDraft {
  readonly #batch: Batch;
  readonly #limits: StepLimits;
  readonly #progressed: () => void;
  #group: GroupProposal | undefined;
  /** The size of the records that are in no piece yet. */
  #openBytes = 0;
  /**
   * The bytes that watches get in addition to the open records. They count toward the size of the
   * entry, because the answer to a watch cannot end within an entry.
   */
  #watchedBytes = 0;
  #keepsNext = false;
  #payloadBytes = 0;
  /** Whether a piece replaces a cold record. */
  #isCold = false;

  /** The draft must be the next one of `batch`. `progressed` is called for each piece. */
  constructor(batch: Batch, limits: StepLimits, progressed: () => void) {
    super(false);
    this.#progressed = progressed;
    this.#batch = batch;
    this.#limits = limits;
  }

  override finishGroup(): GroupProposal | undefined {
    if (this.#group === undefined) return undefined;
    this.#addPieces();
    this.#group.finish();
    return this.#group;
  }

  override requireOldRecords(state: LatestState): void {
    super.requireOldRecords(state);
    if (this.#isCold) throw NOT_IN_MEMORY;
  }

  override endEntry(): void {
    this.#addPieces();
  }

  override noteWatched(bytes: number): void {
    if (this.#openBytes + this.#watchedBytes + bytes > MAX_CALL_BYTES) this.#addPieces();
    this.#watchedBytes += bytes;
    this.#keepsNext = true;
  }

  protected override admit({ key, value }: DraftRecord, bytes: number): void {
    const { maxStepBytes, pieceBytes } = this.#limits;
    const isLifetime = isSystemKey(key) && isLifetimeKey(key);
    if (!isLifetime && !(isSystemKey(key) && isDeadlineKey(key))) {
      this.#payloadBytes += key.length + (value?.length ?? 0);
    }
    const needed = Math.max(this.#payloadBytes / PAYLOAD_FACTOR, this.bytes / RECORD_FACTOR);
    if (needed > maxStepBytes && this.bytes > MIN_RECORD_BYTES && this.isCounting) {
      throw tooManyBytes(maxStepBytes, needed);
    }
    const most = pieceBytes ?? (this.#group === undefined ? MAX_CALL_BYTES : PIECE_BYTES);
    const isFull =
      this.#openBytes + bytes > Math.min(most, MAX_CALL_BYTES - this.#watchedBytes) ||
      this.open.length >= MAX_WHOLE_RECORDS;
    if (isFull && !isLifetime && !this.#keepsNext) this.#addPieces();
    this.#keepsNext = false;
    this.#openBytes += bytes;
  }

  /**
   * Encodes the open records as pieces of the atomic entry group. No piece begins with a lifetime
   * record, because a lifetime is valid only in the same entry as its key.
   */
  #addPieces(): void {
    const { pieceBytes = PIECE_BYTES } = this.#limits;
    const records = this.open.splice(0);
    const { state } = this.#batch;
    if (state.looksAhead && state.expectOldRecords(records)) this.#isCold = true;
    this.#openBytes = 0;
    this.#watchedBytes = 0;
    let [first, bytes] = [0, 0];
    for (const [at, { key, value }] of records.entries()) {
      if (value === undefined) state.noteDelete(key, this.#batch.index);
      bytes += recordBytes(key.length, value?.length ?? 0);
      const next = records[at + 1]?.key;
      const goesOn = next && (bytes < pieceBytes || (isSystemKey(next) && isLifetimeKey(next)));
      if (goesOn) continue;
      const piece = records.slice(first, at + 1);
      this.#group ??= new GroupProposal(this.#batch.index, this.#batch.term);
      const { givesBack } = this;
      this.#group.add({ bytes, givesBack, write: (builder) => writeRecords(builder, piece) });
      this.#progressed();
      [first, bytes] = [at + 1, 0];
    }
  }
}
