import { type Position, positionBehind } from '../key-index/position.js';
import type { CandidateBatch } from './candidate-batch.js';
import type { Moves } from './compaction-order.js';

/**
 * The number of moves in one piece. The key index applies that many in well below a millisecond.
 */
const PIECE = 2_048;

/** Reports the old and new positions of the records in one output, in pieces. */
export class MoveList {
  /** Size of the deletes, which need no entry in the index. */
  tombstoneBytes = 0;
  readonly #piece = emptyPiece();
  readonly #report: (moves: Moves) => void;

  constructor(report: (moves: Moves) => void) {
    this.#report = report;
  }

  /** Adds the records at `places` of the batch, which are adjacent from `position` on. */
  add(batch: CandidateBatch, places: Uint32Array, position: Position): void {
    const { hashes, from, to, lengths } = this.#piece;
    let target = position;
    for (let place = 0; place < places.length; place++) {
      const at = places[place]!;
      const bytes = batch.bytesAt(at);
      if (batch.isDelete(at)) {
        this.tombstoneBytes += bytes;
      } else {
        if (this.#piece.count === PIECE) this.flush();
        const move = this.#piece.count++;
        hashes[move] = batch.hashAt(at);
        from[move] = batch.positionAt(at);
        to[move] = target;
        lengths[move] = bytes;
      }
      target = positionBehind(target, bytes);
    }
  }

  flush(): void {
    if (this.#piece.count > 0) this.#report(this.#piece);
    this.#piece.count = 0;
  }
}

/**
 * Keeps the moves of a job's unfinished outputs in the main thread. Of two copies of a record, a
 * later merge takes the newer one. So all moves of a finished output must reach the key index, even
 * if the background thread ends.
 */
export class KeptMoves {
  readonly #bySlot = new Map<number, Moves[]>();
  readonly #spare: Moves[] = [];

  add(slot: number, { count, hashes, from, to, lengths }: Moves): void {
    const piece = this.#spare.pop() ?? emptyPiece();
    piece.count = count;
    piece.hashes.set(hashes);
    piece.from.set(from);
    piece.to.set(to);
    piece.lengths.set(lengths);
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
    lengths: new Uint32Array(PIECE),
  };
}
