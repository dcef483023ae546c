import type { DleError } from '@dle/common';
import type { OrderMark } from '@dle/protocol';
import { outOfOrder } from '@dle/protocol/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import type { OrderGuard } from '../access/access.js';

const ERAS_PER_TERM = 65_536;
/** The leader always remembers this many of the newest writers, even if it could forget them. */
const NEW_WRITERS = 128;

/** A series of attempts that a client has pipelined, without waiting for answers in between. */
interface AttemptSeries {
  /** The sequence number of the last attempt that has begun. */
  sequence: number;
  /** Whether an attempt was refused and will be retried. Later attempts must not overtake it. */
  isBroken: boolean;
  /** Whether all attempts of the writer up to `sequence` have begun, so none can arrive late. */
  readonly isComplete: boolean;
}

/**
 * Lets the writes of each client begin only in the order of their order marks. The order needs no
 * record in the log: a mark is valid only in one era of one leader, and the entries of later
 * leaders follow that leader's entries.
 */
export class WriteOrders {
  readonly #term: () => number;
  readonly #maxWriters: number;
  readonly #seriesByWriter = new Map<number, AttemptSeries>();
  /** The newest writers, in the order of their arrival. */
  readonly #newWriters: number[] = [];
  #era = 0;

  constructor(term: () => number, maxWriters: number = thresholds.orderedWriters) {
    this.#term = term;
    this.#maxWriters = maxWriters;
  }

  /** The current era, which order marks must name. A follower returns the leader's first era. */
  get era(): number {
    const first = this.#term() * ERAS_PER_TERM;
    if (this.#era < first) this.#beginEra(first);
    return this.#era;
  }

  guardOf(mark: OrderMark): OrderGuard {
    return new OrderMarkGuard(this, mark);
  }

  /** Returns the series that `mark` begins or continues. @throws DleError `DLE_UNAVAILABLE` */
  admit({ writer, era, sequence, isFirst }: OrderMark): AttemptSeries {
    const isCurrent = era === this.era;
    const series = this.#seriesByWriter.get(writer);
    if (!isCurrent || sequence <= (series?.sequence ?? 0)) throw this.refusal(series);
    if (!isFirst) {
      if (series?.isBroken !== false || sequence !== series.sequence + 1) {
        throw this.refusal(series);
      }
      series.sequence = sequence;
      return series;
    }
    if (series === undefined && this.#seriesByWriter.size >= this.#maxWriters) {
      // The table of writers is full. Forgetting a single writer with a gap in its attempts would
      // admit its late writes, so a new era begins, which invalidates the marks of all writers.
      this.#beginEra(this.#era + ((this.#era + 1) % ERAS_PER_TERM === 0 ? 0 : 1));
      throw this.refusal(undefined);
    }
    const isComplete = (series?.isComplete ?? true) && sequence === (series?.sequence ?? 0) + 1;
    const begun = { sequence, isBroken: false, isComplete };
    this.#seriesByWriter.set(writer, begun);
    if (series === undefined) this.#noteNew(writer);
    return begun;
  }

  refusal(series: AttemptSeries | undefined): DleError {
    return outOfOrder({ era: this.#era, sequence: series?.sequence ?? 0 });
  }

  /**
   * Records a new writer, and forgets an older one if none of its writes can arrive late. So
   * short-lived clients leave nothing behind. If a forgotten writer writes again, its attempts
   * appear to have a gap, and it is remembered from then on.
   */
  #noteNew(writer: number): void {
    if (this.#newWriters.push(writer) <= Math.min(NEW_WRITERS, this.#maxWriters - 1)) return;
    const oldest = this.#newWriters.shift()!;
    if (this.#seriesByWriter.get(oldest)?.isComplete) this.#seriesByWriter.delete(oldest);
  }

  #beginEra(era: number): void {
    this.#era = era;
    this.#seriesByWriter.clear();
  }
}

class OrderMarkGuard implements OrderGuard {
  readonly writer: number;
  readonly #orders: WriteOrders;
  readonly #mark: OrderMark;
  #series: AttemptSeries | undefined;

  constructor(orders: WriteOrders, mark: OrderMark) {
    this.#orders = orders;
    this.#mark = mark;
    this.writer = mark.writer;
  }

  get keepsOutcomes(): boolean {
    return this.#mark.keepsOutcomes;
  }

  begin(): void {
    this.#series ??= this.#orders.admit(this.#mark);
    if (this.#series.isBroken) throw this.#orders.refusal(this.#series);
  }

  failed({ code, retryable }: DleError): void {
    // A write that the client retries blocks the later ones. `DLE_DISK_FULL` is an exception: the
    // deletes behind a refused put must proceed, and the client then gives up the put.
    const isSentAgain = code === 'DLE_UNAVAILABLE' || (retryable && code !== 'DLE_DISK_FULL');
    if (isSentAgain && this.#series !== undefined) this.#series.isBroken = true;
  }
}
