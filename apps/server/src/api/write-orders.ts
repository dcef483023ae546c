import type { DleError } from '@dle/common';
import { type OrderMark, outOfOrder } from '@dle/protocol';
import type { Turn } from '../access/access.js';
import { thresholds } from '../shared/thresholds.js';

const ERAS_PER_TERM = 65_536;
/** The leader keeps so many of the newest writers, even if it may forget them. */
const NEW_WRITERS = 128;

/** The attempts that a client has sent one behind the other, without waiting for answers. */
interface Run {
  /** The last attempt that has begun. */
  sequence: number;
  /** An attempt was refused, and its client will send it again. Later ones must not pass it. */
  isBroken: boolean;
  /** All attempts of the writer up to `sequence` have begun, so none of them can come late. */
  readonly isComplete: boolean;
}

/**
 * Lets the writes of each client begin only in the order of their marks. This needs no record in
 * the log: a mark names an era of one leader, and the entries of later leaders follow its own.
 */
export class WriteOrders {
  readonly #term: () => number;
  readonly #maxWriters: number;
  readonly #runs = new Map<number, Run>();
  /** The newest writers, in the order of their arrival. */
  readonly #newWriters: number[] = [];
  #era = 0;

  constructor(term: () => number, maxWriters: number = thresholds.orderedWriters) {
    this.#term = term;
    this.#maxWriters = maxWriters;
  }

  /** At a follower, this is the first era of the leader. */
  get era(): number {
    const first = this.#term() * ERAS_PER_TERM;
    if (this.#era < first) this.#beginEra(first);
    return this.#era;
  }

  turnOf(mark: OrderMark): Turn {
    return new MarkedTurn(this, mark);
  }

  /** Returns the run that `mark` begins or continues. @throws DleError `DLE_UNAVAILABLE` */
  admit({ writer, era, sequence, isFirst }: OrderMark): Run {
    const isCurrent = era === this.era;
    const run = this.#runs.get(writer);
    if (!isCurrent || sequence <= (run?.sequence ?? 0)) throw this.refusal(run);
    if (!isFirst) {
      if (run?.isBroken !== false || sequence !== run.sequence + 1) throw this.refusal(run);
      run.sequence = sequence;
      return run;
    }
    if (run === undefined && this.#runs.size >= this.#maxWriters) {
      // To forget a single writer with a gap would let its late writes in.
      this.#beginEra(this.#era + ((this.#era + 1) % ERAS_PER_TERM === 0 ? 0 : 1));
      throw this.refusal(undefined);
    }
    const isComplete = (run?.isComplete ?? true) && sequence === (run?.sequence ?? 0) + 1;
    const begun = { sequence, isBroken: false, isComplete };
    this.#runs.set(writer, begun);
    if (run === undefined) this.#noteNew(writer);
    return begun;
  }

  refusal(run: Run | undefined): DleError {
    return outOfOrder({ era: this.#era, sequence: run?.sequence ?? 0 });
  }

  /**
   * Most clients that come and go have no late writes, and leave nothing behind. One that is
   * forgotten and writes again has a gap in its attempts, and so stays.
   */
  #noteNew(writer: number): void {
    if (this.#newWriters.push(writer) <= Math.min(NEW_WRITERS, this.#maxWriters - 1)) return;
    const oldest = this.#newWriters.shift()!;
    if (this.#runs.get(oldest)?.isComplete) this.#runs.delete(oldest);
  }

  #beginEra(era: number): void {
    this.#era = era;
    this.#runs.clear();
  }
}

class MarkedTurn implements Turn {
  readonly #orders: WriteOrders;
  readonly #mark: OrderMark;
  #run: Run | undefined;

  constructor(orders: WriteOrders, mark: OrderMark) {
    this.#orders = orders;
    this.#mark = mark;
  }

  get keepsOutcomes(): boolean {
    return this.#mark.keepsOutcomes;
  }

  get writer(): number {
    return this.#mark.writer;
  }

  begin(): void {
    this.#run ??= this.#orders.admit(this.#mark);
    if (this.#run.isBroken) throw this.#orders.refusal(this.#run);
  }

  failed({ code, retryable }: DleError): void {
    // On a full disk, the deletes behind a put must go on. The client then gives up the put.
    const isSentAgain = code === 'DLE_UNAVAILABLE' || (retryable && code !== 'DLE_DISK_FULL');
    if (isSentAgain && this.#run !== undefined) this.#run.isBroken = true;
  }
}
