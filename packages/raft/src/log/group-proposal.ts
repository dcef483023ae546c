import { toBytes } from '@dle/common';
import { assert, EMPTY_BYTES } from '@dle/common/internal';
import { type EntryBatch, EntryBatchBuilder, Namespace, recordBytes } from '@dle/storage/internal';
import { MORE_KEY } from './log-batch.js';
import type { LogProposal } from './log-proposal.js';

const MORE = toBytes(MORE_KEY);
const MORE_BYTES = recordBytes(MORE.length, 0);

/**
 * An atomic entry group: a proposal of any size, whose entries (its pieces) are committed together
 * or not at all. Each piece is encoded when it is added, so the proposal must be submitted in the
 * same turn.
 */
export class GroupProposal implements LogProposal {
  readonly isGroup = true;
  readonly sizes: number[] = [];
  bytes = 0;
  givesBack = true;
  readonly firstIndex: number;
  readonly #term: number;
  readonly #pieces: EntryBatch[] = [];
  /**
   * The builder of the newest piece. It stays open until it is known whether another piece follows.
   */
  #open: EntryBatchBuilder | undefined;

  constructor(firstIndex: number, term: number) {
    this.firstIndex = firstIndex;
    this.#term = term;
  }

  /** Adds the records of one entry. */
  add(piece: Pick<LogProposal, 'bytes' | 'givesBack' | 'write'>): void {
    this.#open?.opaque(Namespace.consensus, MORE, EMPTY_BYTES);
    this.finish();
    const index = this.firstIndex + this.sizes.length;
    this.#open = new EntryBatchBuilder(index, this.#term, piece.bytes + MORE_BYTES);
    piece.write(this.#open);
    this.givesBack &&= piece.givesBack === true;
  }

  /** Completes the newest piece. Call it after the last `add`. */
  finish(): void {
    const builder = this.#open;
    if (builder === undefined) return;
    this.#open = undefined;
    builder.endEntry();
    this.#pieces.push(builder.finish());
    this.sizes.push(builder.length);
    this.bytes += builder.length;
  }

  /** Returns the next piece, and frees its memory. */
  take(): EntryBatch | undefined {
    return this.#pieces.shift();
  }

  write(): void {
    assert(false, 'the log takes the pieces of a group as they are');
  }
}
