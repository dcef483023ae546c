import { StoredRecord } from '../compression/stored-record.js';
import { type Position, positionBehind } from '../key-index/position.js';
import { RecordKind } from '../log/record.js';
import type { CandidateBatch } from './candidate-batch.js';
import type { Moves } from './compaction-order.js';

/**
 * The number of moves in one piece. The key index applies that many in well below a millisecond.
 */
const PIECE = 2_048;

/**
 * Reports the old and new positions of the records of a job, in pieces. The writer holds some
 * records back, so their new positions come later.
 */
export class MoveList {
  /** Size of the deletes in the current output, which need no entry in the index. */
  #tombstoneBytes = 0;
  /** The pieces that are not reported yet, the oldest first. */
  readonly #pieces: Moves[] = [];
  #spare: Moves | undefined;
  /** The number of moves in the oldest piece that have their new positions. */
  #placed = 0;
  readonly #report: (moves: Moves) => void;

  constructor(report: (moves: Moves) => void) {
    this.#report = report;
  }

  /** Notes the records at `places` of the batch, before the writer gets them. */
  add(batch: CandidateBatch, places: Uint32Array): void {
    let piece = this.#pieces.at(-1);
    for (let place = 0; place < places.length; place++) {
      const at = places[place]!;
      if (batch.isDelete(at)) continue;
      if (piece === undefined || piece.count === PIECE) {
        piece = this.#spare ?? emptyPiece();
        this.#spare = undefined;
        this.#pieces.push(piece);
      }
      const move = piece.count++;
      piece.hashes[move] = batch.hashAt(at);
      piece.from[move] = batch.positionAt(at);
      piece.oldBytes[move] = batch.storedBytesAt(at);
    }
  }

  /** Takes the next records as they were written, from `position` on. */
  place(records: Uint8Array, position: Position): void {
    const record = new StoredRecord(records);
    for (let at = 0; at < records.length; at = record.end) {
      record.moveTo(at);
      if (record.kind === RecordKind.delete) {
        this.#tombstoneBytes += record.end - at;
        continue;
      }
      if (this.#placed === this.#pieces[0]!.count) this.#reportOldest();
      const { to, newBytes } = this.#pieces[0]!;
      to[this.#placed] = positionBehind(position, at);
      newBytes[this.#placed++] = record.end - at;
    }
  }

  /** Reports the rest of the current output. Returns the size of its deletes. */
  endOutput(): number {
    if (this.#placed > 0) this.#reportOldest();
    const bytes = this.#tombstoneBytes;
    this.#tombstoneBytes = 0;
    return bytes;
  }

  /** Reports the moves of the oldest piece that have their new positions. The others stay. */
  #reportOldest(): void {
    const piece = this.#pieces[0]!;
    const [placed, count] = [this.#placed, piece.count];
    piece.count = placed;
    this.#report(piece);
    for (const column of [piece.hashes, piece.from, piece.oldBytes]) {
      column.copyWithin(0, placed, count);
    }
    piece.count = count - placed;
    this.#placed = 0;
    if (piece.count === 0) this.#spare = this.#pieces.shift();
  }
}

/**
 * Keeps the moves of a job's unfinished outputs in the main thread. Of two copies of a record, a
 * later merge takes the newer one. So all moves of a finished output must reach the key index, even
 * if the background thread ends.
 */
export class KeptMoves {
  readonly #bySlot = new Map<number, Moves[]>();
  readonly #spare: Moves[];

  /** `spare` has the pieces that are not in use, and gets those of drained outputs. */
  constructor(spare: Moves[]) {
    this.#spare = spare;
  }

  add(slot: number, { count, hashes, from, to, oldBytes, newBytes }: Moves): void {
    const piece = this.#spare.pop() ?? emptyPiece();
    piece.count = count;
    piece.hashes.set(hashes);
    piece.from.set(from);
    piece.to.set(to);
    piece.oldBytes.set(oldBytes);
    piece.newBytes.set(newBytes);
    const pieces = this.#bySlot.get(slot);
    if (pieces === undefined) this.#bySlot.set(slot, [piece]);
    else pieces.push(piece);
  }

  /** Gives `apply` the pieces of an output one after the other, and forgets them. */
  async drain(slot: number, apply: (moves: Moves) => Promise<void>): Promise<void> {
    const pieces = this.#bySlot.get(slot) ?? [];
    this.#bySlot.delete(slot);
    for (const piece of pieces) {
      await apply(piece);
      this.#spare.push(piece);
    }
  }
}

function emptyPiece(): Moves {
  return {
    count: 0,
    hashes: new Uint32Array(PIECE),
    from: new Float64Array(PIECE),
    to: new Float64Array(PIECE),
    oldBytes: new Uint32Array(PIECE),
    newBytes: new Uint32Array(PIECE),
  };
}
