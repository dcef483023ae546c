import type { Cut } from './cuts.js';

/** The keys between two cuts, of which none existed after the log entry `index`. */
export interface EmptySpan {
  readonly from: Cut;
  readonly to: Cut;
  readonly index: number;
  /** Estimated number of records that a read passes without this span. */
  weight: number;
  /** The number of reads that have skipped the span since a read last passed its deleted keys. */
  reads: number;
}

/** Returns the cut at which a read enters `span`. */
export function entranceOf(span: EmptySpan, reverse: boolean): Cut {
  return reverse ? span.to : span.from;
}

/** Returns the cut at which a read leaves `span`. */
export function exitOf(span: EmptySpan, reverse: boolean): Cut {
  return reverse ? span.from : span.to;
}

/** Memory of a span without the characters of its cuts. */
const SPAN_BYTES = 128;

/**
 * A list of empty spans that do not overlap, in key order. If memory is short, those with the
 * lowest weight are dropped.
 */
export class SpanList {
  readonly #maxBytes: number;
  #spans: EmptySpan[] = [];
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the first span that has keys after `cut`, in reading direction. */
  ahead(cut: Cut, reverse: boolean): EmptySpan | undefined {
    const place = this.#firstBeyond(cut);
    const span = this.#spans[place];
    if (!reverse || (span !== undefined && span.from < cut)) return span;
    return place === 0 ? undefined : this.#spans[place - 1];
  }

  /** Returns the spans that have keys in common with `span`. */
  overlapping({ from, to }: EmptySpan): EmptySpan[] {
    const spans = this.#spans;
    const first = this.#firstBeyond(from);
    let end = first;
    while (end < spans.length && spans[end]!.from < to) end++;
    return spans.slice(first, end);
  }

  /** Adds a span, and cuts it out of the spans that it overlaps. */
  add(span: EmptySpan): void {
    const replaced = this.overlapping(span);
    const [first, last] = [replaced[0], replaced.at(-1)];
    const added = [span];
    if (first !== undefined && first.from < span.from) added.unshift({ ...first, to: span.from });
    if (last !== undefined && last.to > span.to) added.push({ ...last, from: span.to });
    this.#spans.splice(this.#firstBeyond(span.from), replaced.length, ...added);
    this.#bytes += bytesOf(added) - bytesOf(replaced);
    while (this.#bytes > this.#maxBytes) this.#dropLightest();
  }

  /** Returns the place of the first span that ends above `cut`. */
  #firstBeyond(cut: Cut): number {
    const spans = this.#spans;
    let [low, high] = [0, spans.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (spans[middle]!.to <= cut) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Drops a quarter of the spans. The others lose weight, so that a span whose records compaction
   * has removed does not stay forever.
   */
  #dropLightest(): void {
    const weights = new Float64Array(this.#spans.map(({ weight }) => weight)).sort();
    const count = Math.ceil(weights.length / 4);
    const limit = weights[count - 1]!;
    let ties = count - weights.indexOf(limit);
    this.#spans = this.#spans.filter(
      ({ weight }) => weight > limit || (weight === limit && ties-- <= 0),
    );
    for (const span of this.#spans) span.weight *= 7 / 8;
    this.#bytes = bytesOf(this.#spans);
  }
}

function bytesOf(spans: readonly EmptySpan[]): number {
  let bytes = 0;
  for (const { from, to } of spans) bytes += SPAN_BYTES + from.length + to.length;
  return bytes;
}
