import { inspect } from 'node:util';
import { DleError, isDleError } from '@dle/common';
import { PackedEntries } from '@dle/common/internal';
import { NOT_IN_MEMORY } from '../keyspace/cold-reads.js';
import type { BytesLike, StoredKey } from '../shared/types.js';
import { partFrom } from './cleared-parts.js';
import { Gap, type GapHost } from './gap.js';
import { type Bound, boundBytes, inner, isWithin, type KeyOf, type Range } from './range.js';
import { COLD, DONE, MORE, type Scan, type ScanOutput, type Shape } from './scan.js';
import { runSync, type ScanTask, type ScanWait } from './task.js';
import type { View } from './view.js';

/**
 * Number of results that `next` reads ahead. It grows from the first to the second limit, because
 * many applications need only a few results.
 */
const FIRST_AHEAD = 2;
const MAX_AHEAD = 512;
/** `next` looks at the clock for one in this many results, because that takes long. */
const GIVEN_PER_LOOK = 16;
/** Approximate size of the results of one call, and of the results that `next` reads ahead. */
const MAX_BYTES = 16 * 1024 * 1024;
const MAX_AHEAD_BYTES = 256 * 1024;

/** The parts of the store that an iterator uses. */
export interface IteratorHost extends GapHost {
  /**
   * Runs a task, synchronously if it does not have to wait. `close` of the store waits for the
   * task.
   */
  run<T>(work: ScanTask<T>): T | Promise<T>;
  /** Returns the wait for the records that have stopped `scan`. */
  loadFor(scan: Scan): ScanWait;
  /** Notes that a synchronous read needs the keys of `range`, which are cold. */
  expectKeys(range: Range): void;
  readonly isClosed: boolean;
  /** Throws `DLE_CLOSED` if the store is closed. */
  checkOpen(): void;
}

export interface IteratorParts {
  readonly view: View;
  readonly range: Range;
  readonly shape: Shape;
  readonly signal: AbortSignal | undefined;
  /** If set, the iterator cannot be used, and each call fails with this error. */
  readonly refusal?: DleError | undefined;
}

/**
 * Makes an unused iterator that of a space. It passes the targets of `seek` through `keyOf`, and
 * each result through `convert` when the caller takes it. An error of `convert` stops the iterator
 * at that result.
 */
export let inSpace: <From, To>(
  iterator: StoreIterator<From>,
  keyOf: KeyOf,
  convert: (result: From) => To,
) => StoreIterator<To>;

/**
 * Returns the keys of a range in order, as they were when the iterator was created. Later writes do
 * not change the result. Long calls run in slices of a few milliseconds.
 *
 * Results belong to the caller. Several results may share an `ArrayBuffer`, so a value that is kept
 * may keep some tens of kilobytes in memory.
 *
 * Close the iterator, unless you use `for await` or `all`. These close it also if they fail, and
 * `next` and `all` then find nothing, so several loops can share an iterator. An iterator that is
 * garbage-collected is closed automatically.
 *
 * Calls reject with `DLE_CLOSED`, `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`, or the reason of the
 * signal.
 */
export class StoreIterator<T> implements AsyncIterable<T>, AsyncDisposable {
  readonly #host: IteratorHost;
  readonly #parts: Omit<IteratorParts, 'view'>;
  /** Undefined once it is released. */
  #view: View | undefined;
  #keyOf: KeyOf | undefined;
  #convert: ((result: never) => unknown) | undefined;
  /** The size of all results that were read. */
  #bytes = 0;
  #scan: Scan | undefined;
  /** The bound at which the scan begins. `seek` changes it. */
  #start: Bound | undefined;
  readonly #gap: Gap;
  /**
   * Where the next scan must begin, because a clear or an empty span begins there. Undefined if the
   * current scan covers the rest of the range.
   */
  #next: Bound | undefined;
  /** Whether the iterator is at the end of its range. */
  #ended = false;
  /** Results that were read ahead. The first `#taken` of them were returned already. */
  readonly #ahead: T[] = [];
  #taken = 0;
  #aheadSize = FIRST_AHEAD;
  #given = 0;
  /**
   * An error after the results that were returned. The next call throws it, because an iterator
   * must not skip a damaged record.
   */
  #failure: unknown;
  /** The current call. The next call waits for it. */
  #pending: Promise<unknown> | undefined;
  #closed = false;
  /** Whether a loop or `all` has closed the iterator. */
  #isFinished = false;

  static {
    inSpace = (iterator, keyOf, convert) => {
      iterator.#keyOf = keyOf;
      iterator.#convert = convert;
      return iterator as StoreIterator<never>;
    };
  }

  /** @internal */
  constructor(host: IteratorHost, parts: IteratorParts) {
    this.#host = host;
    const { view, range, shape, signal, refusal } = parts;
    this.#parts = { range, shape, signal, refusal };
    this.#view = view;
    this.#start = range.reverse ? range.upper : range.lower;
    this.#gap = new Gap(host, view.sources, range, this.#check);
  }

  /** Returns the next result, or `{ done: true }` at the end. */
  next(): Promise<IteratorResult<T, undefined>> {
    const isReady = this.#pending === undefined && this.#taken < this.#ahead.length;
    const isQuick = isReady && this.#parts.signal === undefined && !this.#isStopped();
    if (isQuick && (this.#given % GIVEN_PER_LOOK !== 0 || !this.#host.slices.isUsedUp())) {
      try {
        return Promise.resolve({ done: false, value: this.#give() });
      } catch (thrown) {
        return this.#host.slices.refuse(thrown);
      }
    }
    return this.#inTurn(() => this.#nextOne(), ended);
  }

  /**
   * Returns the next `count` results. Returns fewer at the end and if the results are large, and an
   * empty array when nothing is left. This is the fastest way to read many results.
   */
  nextv(count: number): Promise<T[]> {
    if (!isCount(count)) return this.#host.slices.refuse(noCount('nextv', count));
    return this.#inTurn(() => this.#take(count, MAX_BYTES));
  }

  /**
   * As `nextv`, in the packed form that the network uses. Stops at about `maxBytes` bytes. It
   * returns a promise only if it has to wait, and throws otherwise.
   *
   * @internal
   */
  nextPacked(
    this: StoreIterator<StoredKey>,
    count: number,
    maxBytes: number,
  ): PackedEntries | Promise<PackedEntries> {
    if (Number.isNaN(count + maxBytes)) {
      const message = 'nextPacked needs the number of results and their size in bytes';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    const work = () => this.#takePacked(count, maxBytes);
    if (this.#pending !== undefined) return this.#inTurn(work);
    const result = this.#call(work, undefined);
    return result instanceof Promise ? this.#waitFor(result) : result;
  }

  /**
   * As `nextv`, but synchronous. It blocks the thread while it reads. Throws `DLE_INVALID_ARGUMENT`
   * during another call.
   */
  nextvSync(count: number): T[] {
    if (!isCount(count)) throw noCount('nextvSync', count);
    this.#check();
    this.#refuseOverlap('nextvSync');
    try {
      return runSync(this.#take(count, MAX_BYTES));
    } catch (thrown) {
      if (thrown !== NOT_IN_MEMORY) throw thrown;
      const { range } = this.#parts;
      // The caller's next attempt starts over. So ask for twice as many keys each time, or a long
      // read would need many attempts.
      this.#host.expectKeys({ ...range, limit: Math.min(range.limit, 2 * this.#given + count) });
      throw thrown;
    }
  }

  /** Returns all remaining results and closes the iterator. */
  all(): Promise<T[]> {
    const wasClosed = this.#closed;
    const all = this.#inTurn(
      () => this.#take(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY),
      () => [],
    );
    if (wasClosed) return all;
    if (this.#pending !== undefined) return all.finally(() => this.#finish());
    this.#isFinished = true;
    this.#closed = true;
    this.#release();
    return all;
  }

  /**
   * Continues at `target`, or at the next key in reading direction if `target` does not exist.
   * `target` may be before or after the current position. Outside the range, the iterator is at
   * its end. Earlier results still count towards the limit. Throws `DLE_INVALID_ARGUMENT` during
   * another call.
   */
  seek(target: BytesLike): void {
    this.#check();
    this.#refuseOverlap('seek');
    const { range } = this.#parts;
    const key = boundBytes(this.#keyOf?.(target as string) ?? target);
    this.#restartAt({ key, inclusive: true });
    this.#gap.close();
    this.#dropAhead();
    this.#aheadSize = FIRST_AHEAD;
    this.#ended = !isWithin(range, key);
    this.#failure = undefined;
  }

  /** Closes the iterator. Further calls of `close` do nothing. */
  async close(): Promise<void> {
    this.#closed = true;
    while (this.#pending !== undefined) await this.#pending.catch(() => undefined);
    this.#release();
    await this.#host.slices.deliver(undefined);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** As `close`, without a promise. @internal */
  end(): void {
    this.#closed = true;
    if (this.#pending === undefined) this.#release();
    else void this.close();
  }

  /** Supports `for await`. The end of the loop closes the iterator. */
  [Symbol.asyncIterator](): AsyncIterator<T, undefined> {
    const loop: AsyncIterableIterator<T, undefined> = {
      next: async () => {
        try {
          const result = await this.next();
          if (result.done === true) await this.#finish();
          return result;
        } catch (thrown) {
          // Another loop may have closed the iterator while this call was reading.
          if (this.#isFinished && isDleError(thrown, 'DLE_CLOSED')) return ended();
          // JavaScript does not call `return` after a failed `next`.
          await this.#finish();
          throw thrown;
        }
      },
      return: async () => {
        await this.#finish();
        return ended();
      },
      [Symbol.asyncIterator]: itself,
    };
    return loop;
  }

  #finish(): Promise<void> {
    // After `close`, calls fail: the program could take their results for the end of the range.
    if (!this.#closed) this.#isFinished = true;
    return this.close();
  }

  /** Runs a task after all previous calls. `atEnd` replaces it if the iterator has closed itself. */
  #inTurn<R>(work: () => ScanTask<R>, atEnd?: () => R): Promise<R> {
    const before = this.#pending;
    if (before !== undefined) {
      return this.#waitFor(before.catch(() => undefined).then(() => this.#call(work, atEnd)));
    }
    try {
      const result = this.#call(work, atEnd);
      if (result instanceof Promise) return this.#waitFor(result);
      return Promise.resolve(this.#host.slices.deliver(result));
    } catch (thrown) {
      return this.#host.slices.refuse(thrown);
    }
  }

  #call<R>(work: () => ScanTask<R>, atEnd: (() => R) | undefined): R | Promise<R> {
    const isAtEnd = this.#isFinished && this.#parts.signal?.aborted !== true;
    if (isAtEnd && atEnd !== undefined) return atEnd();
    this.#check();
    return this.#unlessAborted(this.#host.run(work()));
  }

  /** Rejects if the signal is aborted before the caller gets the result. */
  #unlessAborted<R>(result: R | Promise<R>): R | Promise<R> {
    if (this.#parts.signal === undefined) return result;
    const paced = result instanceof Promise ? result : this.#host.slices.deliver(result);
    return Promise.resolve(paced).then((done) => {
      this.#check();
      return done;
    });
  }

  #waitFor<R>(promise: Promise<R>): Promise<R> {
    const done = (): void => {
      if (this.#pending === promise) this.#pending = undefined;
    };
    this.#pending = promise;
    promise.then(done, done);
    return promise;
  }

  *#nextOne(): ScanTask<IteratorResult<T, undefined>> {
    if (this.#taken === this.#ahead.length) {
      yield* this.#readAhead(Math.min(this.#aheadSize, this.#left()));
      this.#aheadSize = Math.min(this.#aheadSize * 8, MAX_AHEAD);
    }
    if (this.#taken === this.#ahead.length) return ended();
    return { done: false, value: this.#give() };
  }

  /** With a limit of bytes, the results before an error are returned, and the next call fails. */
  *#take(wanted: number, maxBytes: number): ScanTask<T[]> {
    const count = Math.min(wanted, this.#left());
    const lastBytes = this.#bytes + maxBytes;
    const some: T[] = [];
    try {
      while (some.length < count) {
        if (this.#taken < this.#ahead.length) some.push(this.#give());
        else if (this.#ended || this.#bytes >= lastBytes) break;
        else yield* this.#readAhead(Math.min(count - some.length, MAX_AHEAD));
      }
    } catch (thrown) {
      if (some.length === 0 || !Number.isFinite(maxBytes) || this.#isStopped()) throw thrown;
    }
    return some;
  }

  #readAhead(count: number): ScanTask<void> {
    this.#dropAhead();
    return this.#fetch(this.#ahead, count, MAX_AHEAD_BYTES);
  }

  /** Empties the array: if V8 has put it among old objects, it would keep its results for long. */
  #dropAhead(): void {
    if (this.#ahead.length > 0) this.#ahead.length = 0;
    this.#taken = 0;
  }

  /** Takes the next result that was read ahead. */
  #give(): T {
    const read = this.#ahead[this.#taken]!;
    const result = this.#convert === undefined ? read : (this.#convert(read as never) as T);
    this.#taken++;
    this.#given++;
    return result;
  }

  *#takePacked(wanted: number, maxBytes: number): ScanTask<PackedEntries> {
    const packed = new PackedEntries();
    const count = Math.min(wanted, this.#left());
    while (packed.length < count && this.#taken < this.#ahead.length) {
      packed.push(this.#ahead[this.#taken++] as StoredKey);
    }
    yield* this.#fetch(packed, count, maxBytes);
    this.#given += packed.length;
    return packed;
  }

  /** The number of results until the limit. */
  #left(): number {
    return this.#parts.range.limit - this.#given;
  }

  /** Adds results to `into` until it holds `count` results, or about `maxBytes` more bytes. */
  *#fetch(into: ScanOutput, count: number, maxBytes: number): ScanTask<void> {
    const { slices } = this.#host;
    const lastBytes = this.#bytes + maxBytes;
    try {
      if (this.#failure !== undefined) throw this.#failure;
      while (into.length < count && this.#bytes < lastBytes && !this.#ended) {
        const scan = this.#scan ?? (yield* this.#begin());
        if (scan === undefined) return;
        const stop = this.#run(scan, into, count);
        if (stop >= 0) yield* scan.advance(stop, this.#check);
        if (stop === COLD) yield this.#host.loadFor(scan);
        else if (slices.isUsedUp()) yield slices.nextTurn;
        this.#check();
      }
    } catch (thrown) {
      if (this.#isStopped()) throw thrown;
      this.#failure = thrown;
      if (into.length === 0) throw thrown;
    }
  }

  /** Runs the scan once. Returns `COLD` or a source if it has to wait for that, or else `MORE`. */
  #run(scan: Scan, into: ScanOutput, count: number): number {
    const { length } = into;
    const { bytes } = scan;
    const stop = scan.run(into, count);
    this.#bytes += scan.bytes - bytes;
    if (into.length > length) this.#gap.close();
    if (stop === COLD) return COLD;
    if (stop === DONE && this.#next !== undefined) this.#restartAt(this.#next);
    else if (stop === DONE) this.#ended = true;
    else if (stop !== MORE) {
      const skipFrom = this.#gap.blockEnds(scan.blockOf(stop));
      if (skipFrom === undefined) return stop;
      this.#restartAt(skipFrom);
    } else if (this.#gap.foundNothing(scan.stride)) this.#restartAt(this.#gap.entered);
    return MORE;
  }

  /** Ends the scan. The next one begins at `start`. */
  #restartAt(start: Bound | undefined): void {
    this.#scan?.close();
    this.#scan = undefined;
    this.#start = start;
  }

  /** Creates the scan and moves all sources to its start. Returns nothing if no key is left. */
  *#begin(): ScanTask<Scan | undefined> {
    const { range, shape } = this.#parts;
    const { sources } = this.#view!;
    const { reverse } = range;
    const start = this.#gap.maySkip ? yield* this.#gap.skip(this.#start) : this.#start;
    if (start === DONE) {
      this.#ended = true;
      return undefined;
    }
    const { clearedAt, next: nextPart } = partFrom(sources.clears, start, reverse);
    const next = inner(nextPart, this.#gap.nextSpan(start), reverse ? 1 : -1);
    const list = (clearedAt === 0 && sources.all) || (yield* sources.since(clearedAt));
    this.#check();
    const last = reverse ? range.lower : range.upper;
    const edge = next && { ...next, inclusive: reverse };
    const end = edge === undefined ? last : inner(last, edge, reverse ? 1 : -1);
    this.#next = end === edge ? next : undefined;
    const options = { shape, reverse, list, start, end };
    const scan = this.#host.scan(options);
    this.#gap.scanBegins(options);
    yield* scan.start(this.#host.slices.pause, this.#check);
    this.#scan = scan;
    return scan;
  }

  #refuseOverlap(call: string): void {
    if (this.#pending === undefined) return;
    const message = `wait for the previous call of the iterator before you call ${call}`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }

  #isStopped(): boolean {
    return this.#closed || this.#host.isClosed || this.#parts.signal?.aborted === true;
  }

  /** Throws if the iterator is closed or aborted. */
  readonly #check = (): void => {
    const { refusal, signal } = this.#parts;
    if (signal?.aborted === true) {
      this.#release();
      throw signal.reason;
    }
    if (this.#closed) throw new DleError('DLE_CLOSED', 'the iterator is closed');
    this.#host.checkOpen();
    if (refusal !== undefined) throw refusal;
  };

  #release(): void {
    this.#scan?.close();
    this.#scan = undefined;
    this.#dropAhead();
    this.#view?.release();
    this.#view = undefined;
  }
}

function ended(): IteratorReturnResult<undefined> {
  return { done: true, value: undefined };
}

/** Refuses 0, because an empty array means that the range has ended. */
function isCount(count: number): boolean {
  return count === Number.POSITIVE_INFINITY || (Number.isInteger(count) && count > 0);
}

function noCount(call: string, count: unknown): DleError {
  const message = `${call} needs a positive integer, not ${inspect(count)}`;
  return new DleError('DLE_INVALID_ARGUMENT', message);
}

function itself<T>(this: T): T {
  return this;
}
