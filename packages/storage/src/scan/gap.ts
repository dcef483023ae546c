import { type KeyBlock, keyAt } from '../hint-files/key-block.js';
import { partFrom } from './cleared-parts.js';
import {
  AFTER_ALL,
  BEFORE_ALL,
  boundOf,
  type Cut,
  cutOf,
  keyBehind,
  nearer,
  precedes,
} from './cuts.js';
import type { EmptySpans } from './empty-spans.js';
import { countFrom, findFirstPut, type ScanHost } from './first-put.js';
import type { Bound, Range } from './range.js';
import { DONE, type ScanOptions } from './scan.js';
import { type EmptySpan, entranceOf, exitOf } from './span-list.js';
import type { ScanTask } from './task.js';
import type { ViewSources } from './view.js';

/**
 * A gap of this many records is worth an empty span: passing them takes longer than starting
 * another scan.
 */
const LONG_GAP = 128;
const LONG_GAP_PER_SOURCE = 16;

/**
 * The number of reads that skip a span before one read passes its deleted keys again. It grows with
 * the weight of the span. That read finds out whether compaction has removed these keys, so that a
 * span which is not needed any more stops costing time.
 */
const TRUSTED_READS = 16;
const WEIGHT_PER_TRUSTED_READ = 128;

/** The parts of the store that a gap uses. */
export interface GapHost extends ScanHost {
  readonly emptySpans: EmptySpans;
  /** Whether the current state may have `key`. The answer is only a hint. */
  mayHave(key: Uint8Array): boolean;
}

/**
 * The deleted keys that an iterator has passed since its last result. A long gap becomes an empty
 * span, and later reads skip it:
 *
 *   older sources   ─ p p p p p p p p p p p p ─ p p P P P ─      p  put, deleted since
 *                   ─ d d d d d d d d d d d d ─────────────      d  delete
 *   empty span      ├───────────────────────┤                    P  put that is live
 *   newer sources   ─────── p ─── d ─────────── d d ───── P
 *                   ├─ only newer sources ──┼─ all sources ─►
 *
 * A key in the span exists only if it was put after the span was found. So the newer sources tell
 * how far the iterator can skip. Its results always come from a scan of all sources.
 *
 * A scan does not report deleted keys. When it needs the next block of a source, it has passed all
 * keys up to the end of the previous one. That reveals a long gap, and costs nothing per key. A gap
 * that lies within one block of each source is detected by calls of the scan that return no result.
 */
export class Gap {
  readonly #host: GapHost;
  readonly #view: ViewSources;
  readonly #range: Range;
  /** Throws if the iterator is closed or aborted. */
  readonly #check: () => void;
  /**
   * Whether deleted keys are being counted. After a result, counting starts again only when the
   * next block ends.
   */
  #isOpen = false;
  /** The gap begins here, in reading direction, or earlier if `#followsResult`. */
  #start: Bound | undefined;
  #followsResult = false;
  /** Where the current scan has entered the gap. */
  #entered: Bound | undefined;
  /** Number of records that were passed in the gap. */
  #passed = 0;
  #long = LONG_GAP;
  /** Whether `skip` has already searched for the end of this gap. */
  #wasWalked = false;

  constructor(host: GapHost, view: ViewSources, range: Range, check: () => void) {
    this.#host = host;
    this.#view = view;
    this.#range = range;
    this.#check = check;
  }

  /** Call it when the iterator has found a result, and when it seeks. */
  close(): void {
    this.#isOpen = false;
  }

  /**
   * Skips deleted keys at `start`, if they are a long gap or a span has them. Returns where the
   * next scan begins, or `DONE` if the rest of the range is empty.
   */
  *skip(start: Bound | undefined): ScanTask<Bound | undefined | typeof DONE> {
    const { lower, upper, reverse } = this.#range;
    if (!this.#isOpen) this.#openAt(start, false);
    const isLong = this.#passed >= this.#long;
    const here = cutOf(start, reverse);
    const span = this.#spanAt(here, reverse);
    if (!isLong && (span === undefined || !isTrusted(span))) return start;
    const end = cutOf(reverse ? lower : upper, !reverse);
    const reads = isLong ? 0 : span!.reads + 1;
    if (span !== undefined) span.reads = reads;
    const last = yield* this.#walk(nearer(here, end, reverse), end, reverse);
    let first = cutOf(this.#start, reverse);
    if (isLong && this.#followsResult) {
      first = yield* this.#walk(first, reverse ? AFTER_ALL : BEFORE_ALL, !reverse);
    }
    const [from, to] = reverse ? [last, first] : [first, last];
    // A span that lies inside a known one is added only after a long gap. Otherwise each new key
    // and each new bound would split the known span.
    const isPart = span !== undefined && isProperPart(from, to, span);
    if (from < to && (!isPart || this.#passed >= LONG_GAP)) {
      this.#host.emptySpans.add(this.#view, { from, to, weight: this.#passed, reads });
    }
    this.#passed = 0;
    this.#followsResult = false;
    this.#wasWalked = true;
    return last === end ? DONE : boundOf(last, reverse);
  }

  /** Whether `skip` could do anything. */
  get maySkip(): boolean {
    return !this.#host.emptySpans.isEmpty || (this.#isOpen && this.#passed >= this.#long);
  }

  /**
   * Returns where the next range that is known to hold only deleted keys (an `EmptySpan`) begins
   * after `start`. A scan should end there, so that it can skip the range.
   */
  nextSpan(start: Bound | undefined): Bound | undefined {
    const { emptySpans } = this.#host;
    if (emptySpans.isEmpty) return undefined;
    const { reverse } = this.#range;
    const here = cutOf(start, reverse);
    const span = emptySpans.ahead(this.#view, here, reverse);
    if (span === undefined || !isTrusted(span)) return undefined;
    const entrance = entranceOf(span, reverse);
    return precedes(here, entrance, reverse) ? boundOf(entrance, reverse) : undefined;
  }

  /** Call it when a scan of all sources begins. */
  scanBegins({ start, list }: ScanOptions): void {
    // Open the gap here. The first blocks of the scan may end before `start`, and a gap must not
    // begin there.
    if (!this.#isOpen) this.#openAt(start, false);
    this.#entered = start;
    this.#long = LONG_GAP + list.sources.length * LONG_GAP_PER_SOURCE;
  }

  /**
   * Call it when the scan needs the block after `block`. If the gap is long, returns the bound with
   * which to call `skip`.
   */
  blockEnds(block: KeyBlock): Bound | undefined {
    const { reverse } = this.#range;
    if (!this.#isOpen) {
      this.#openAt(boundBehind(block, reverse), true);
      return undefined;
    }
    const passed = countFrom(block, this.#entered, reverse);
    this.#passed += passed;
    return passed > 0 && this.#passed >= this.#long ? boundBehind(block, reverse) : undefined;
  }

  /**
   * Call it when the scan has passed `records` records without a result. Returns whether to call
   * `skip` with `entered`. That moves the scan backwards, so it happens only once in a gap.
   */
  foundNothing(records: number): boolean {
    if (!this.#isOpen || this.#wasWalked) return false;
    this.#passed += records;
    return this.#passed >= this.#long;
  }

  get entered(): Bound | undefined {
    return this.#entered;
  }

  /** Returns the cut before the first key from `start` on that may exist, or else `end`. */
  *#walk(start: Cut, end: Cut, reverse: boolean): ScanTask<Cut> {
    const sources = this.#view;
    const { slices } = this.#host;
    for (let cut = start; cut !== end;) {
      const from = boundOf(cut, reverse);
      const { clearedAt, next } = partFrom(sources.clears, from, reverse);
      let until = next === undefined ? end : nearer(cutOf(next, reverse), end, reverse);
      let since = clearedAt;
      const span = this.#host.emptySpans.ahead(this.#view, cut, reverse);
      if (span !== undefined) {
        const entrance = entranceOf(span, reverse);
        const isInside = !precedes(cut, entrance, reverse);
        until = nearer(isInside ? exitOf(span, reverse) : entrance, until, reverse);
        if (isInside) since = Math.max(since, span.index + 1);
      }
      const wanted = yield* sources.since(since);
      this.#check();
      const part = { start: from, end: boundOf(until, !reverse), reverse };
      const { key, passed } = yield* findFirstPut(this.#host, wanted, part, this.#check);
      this.#passed += passed;
      if (key !== undefined) return cutOf({ key, inclusive: true }, reverse);
      cut = until;
      // A span ends at a key that was live. If that key may still exist, stop here instead of
      // searching further.
      if (since > clearedAt && cut !== end && this.#host.mayHave(keyBehind(cut, reverse)))
        return cut;
      if (slices.isUsedUp()) {
        yield slices.nextTurn;
        this.#check();
      }
    }
    return end;
  }

  #openAt(start: Bound | undefined, followsResult: boolean): void {
    this.#isOpen = true;
    this.#start = start;
    this.#followsResult = followsResult;
    this.#entered = start;
    this.#passed = 0;
    this.#wasWalked = false;
  }

  /** Returns the span that a read enters when it continues at `cut`. */
  #spanAt(cut: Cut, reverse: boolean): EmptySpan | undefined {
    const span = this.#host.emptySpans.ahead(this.#view, cut, reverse);
    return span && !precedes(cut, entranceOf(span, reverse), reverse) ? span : undefined;
  }
}

function isTrusted({ reads, weight }: EmptySpan): boolean {
  return reads < TRUSTED_READS + weight / WEIGHT_PER_TRUSTED_READ;
}

function isProperPart(from: Cut, to: Cut, span: EmptySpan): boolean {
  return from >= span.from && to <= span.to && (from !== span.from || to !== span.to);
}

/** Returns the bound at which the keys after a block begin, in reading direction. */
function boundBehind(block: KeyBlock, reverse: boolean): Bound {
  return { key: keyAt(block, reverse ? 0 : block.count - 1), inclusive: false };
}
