import { type Cut, precedes } from './cuts.js';
import { type EmptySpan, entranceOf, SpanList } from './span-list.js';

/** Memory for the spans of a store, which is enough for 100,000 with short keys. */
const SHARED_BYTES: number = 16 * 1024 * 1024;
/** Memory for the spans of one view that is older than the shared spans. */
const OWN_BYTES: number = 256 * 1024;
/**
 * The maximum number of open views that inherit a replaced span. It limits the cost of unclosed
 * iterators.
 */
const MAX_HEIRS = 128;
/**
 * If a new span replaces several, older views inherit only this many, those with the highest
 * weight. The limit is needed because one span may replace all others.
 */
const MAX_HANDED_DOWN = 32;

/** A view of the store. */
interface Indexed {
  /** Index of the last log entry in the view. */
  readonly index: number;
}

/**
 * Remembers the key ranges in which range scans have found nothing but deleted keys. Such a range
 * is an "empty span", and later reads skip it.
 *
 * A span describes the state after one log entry, and not a file. That state never changes, so
 * writes, clears and compaction cannot make a span wrong, and none of them has to update it. A view
 * can use each span that is not newer than itself.
 */
export class EmptySpans {
  readonly #views: Iterable<Indexed>;
  /** The spans that all views share. For each key, it has the newest span that covers it. */
  readonly #shared = new SpanList(SHARED_BYTES);
  readonly #own = new WeakMap<Indexed, SpanList>();

  /** `views` is a live collection of the store's open views. */
  constructor(views: Iterable<Indexed>) {
    this.#views = views;
  }

  get isEmpty(): boolean {
    return this.#shared.bytes === 0;
  }

  /**
   * Returns the nearest span that `view` can use and that extends past `cut`, in reading direction.
   */
  ahead(view: Indexed, cut: Cut, reverse: boolean): EmptySpan | undefined {
    const shared = this.#shared.ahead(cut, reverse);
    const own = this.#own.get(view)?.ahead(cut, reverse);
    if (shared === undefined || shared.index > view.index) return own;
    if (own === undefined) return shared;
    return precedes(entranceOf(own, reverse), entranceOf(shared, reverse), reverse) ? own : shared;
  }

  /** Notes that `view` has no key between `from` and `to`. */
  add(view: Indexed, { from, to, weight, reads }: Omit<EmptySpan, 'index'>): void {
    const span = { from, to, index: view.index, weight, reads };
    const replaced = this.#shared.overlapping(span);
    if (replaced.some(({ index }) => index > view.index)) {
      this.#ownOf(view).add(span);
      return;
    }
    replaced.sort((one, other) => other.weight - one.weight);
    for (const older of replaced.slice(0, MAX_HANDED_DOWN)) {
      span.weight = Math.max(span.weight, older.weight + weight);
      if (older.index < span.index) this.#handDown(older, span.index);
    }
    this.#shared.add(span);
  }

  /**
   * Gives `span` to the views that are too old for its replacement at `newIndex`, but new enough
   * for the span itself.
   */
  #handDown(span: EmptySpan, newIndex: number): void {
    let count = 0;
    for (const view of this.#views) {
      if (++count > MAX_HEIRS) return;
      if (view.index >= span.index && view.index < newIndex) this.#ownOf(view).add(span);
    }
  }

  #ownOf(view: Indexed): SpanList {
    let own = this.#own.get(view);
    if (own === undefined) {
      own = new SpanList(OWN_BYTES);
      this.#own.set(view, own);
    }
    return own;
  }
}
