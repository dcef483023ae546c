import { type Clock, DleError, type Random, randomId } from '@dle/common';
import type { Rpc } from '@dle/net';
import type { LogStore } from '@dle/storage';
import { type RangeQuery, RangeReader, type ReadEntries } from './range-reader.js';

/** Maximum number of open ranges. Each one keeps files on the disk that compaction has replaced. */
const MAX_CURSORS = 64;
/** Maximum number of pages that are read at the same time, which limits their memory. */
const MAX_READING = 16;
/** A range ends if its client asks for no further page within this time, in milliseconds. */
const IDLE_MS = 60_000;
/** The same limit after a disconnection. The client may continue on another connection. */
const DISCONNECTED_MS = 5_000;
/** Interval at which abandoned ranges are looked for, in milliseconds. */
const SWEEP_MS = 1_000;
/** A new range may end one that has been idle for at least this time, in milliseconds. */
const MIN_EVICTABLE_AFTER_MS = 5_000;
/** A range of a slow client may be idle for this many times its longest pause so far. */
const IDLE_FACTOR = 3;

/** The connection that asks for pages. */
export type CursorOwner = Pick<Rpc, 'closedReason'>;

export interface CursorComponents {
  readonly store: LogStore;
  readonly clock: Clock;
  readonly random: Random;
}

/** A range that a client reads page by page. */
export interface PagedRange extends RangeQuery {
  /** Maximum time for all pages together, in milliseconds. */
  readonly maxMs: number;
  /** Called before each further page. Throws if the client may no longer read the range. */
  readonly authorize?: () => void;
}

export interface ReadPage {
  /** Cursor for the next page. Absent on the last page. */
  readonly cursor?: string;
  /** Log index of the state that all pages of the range show. */
  readonly index: number;
  readonly entries: ReadEntries['entries'];
  readonly deadlines?: ReadEntries['deadlines'];
  /** How many Redis collections were left out so far. */
  readonly collections: number;
}

export interface UndoablePage extends ReadPage {
  /**
   * To be called if the page could not be sent. The same request then returns it again. After the
   * first page, the client starts the range again.
   */
  readonly undo: () => void;
}

interface Cursor {
  readonly reader: RangeReader;
  readonly authorize: (() => void) | undefined;
  readonly endsAt: number;
  caller: CursorOwner;
  /** When the last page was requested or read. `Infinity` while a page is being read. */
  usedAt: number;
  /** A new range may evict this range once it has been idle for this time. */
  evictableAfterMs: number;
  /** A page that was read and could not be sent. */
  unsent: ReadPage | undefined;
  /** Number of the next page. A request that repeats or skips a page is refused. */
  page: number;
}

/**
 * Holds the ranges and dumps that clients are reading from this node. All pages of a range show the
 * state at one index. A range with a single page needs no cursor.
 */
export class RangeCursors {
  readonly #store: LogStore;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #cursors = new Map<string, Cursor>();
  #reading = 0;
  /** Reads that wait because `MAX_READING` pages are being read. */
  readonly #waiting: (() => void)[] = [];
  #cancelSweep: (() => void) | undefined;
  #closed = false;

  constructor(components: CursorComponents) {
    this.#store = components.store;
    this.#clock = components.clock;
    this.#random = components.random;
  }

  /**
   * Returns the first page of a range of the current state.
   *
   * @throws DleError `DLE_OVERLOADED` if the range has more pages and too many ranges are open
   */
  async first(range: PagedRange, maxBytes: number, caller: CursorOwner): Promise<UndoablePage> {
    await this.#beginRead();
    let reader: RangeReader | undefined;
    try {
      if (this.#closed) throw storeClosed();
      if (caller.closedReason !== undefined) throw caller.closedReason;
      reader = new RangeReader(this.#store, range);
      const { hasMore, ...page } = await reader.next(maxBytes);
      const read = { index: reader.index, ...page, collections: reader.collections };
      if (!hasMore) {
        reader.close();
        return { ...read, undo: () => {} };
      }
      if (this.#closed) throw storeClosed();
      this.#evictIfFull();
      const id = randomId(this.#random);
      const now = this.#clock.now();
      const times = {
        endsAt: now + range.maxMs,
        usedAt: now,
        evictableAfterMs: MIN_EVICTABLE_AFTER_MS,
      };
      const { authorize } = range;
      this.#cursors.set(id, { reader, authorize, caller, ...times, unsent: undefined, page: 1 });
      this.#scheduleSweep();
      return { ...read, cursor: `${id}.1`, undo: () => this.#close(id) };
    } catch (thrown) {
      reader?.close();
      throw this.#closed ? storeClosed() : thrown;
    } finally {
      this.#endRead();
    }
  }

  /**
   * Returns the page that `cursor` asks for.
   *
   * @throws DleError `DLE_CURSOR_LOST`
   */
  async next(cursor: string, maxBytes: number, caller: CursorOwner): Promise<UndoablePage> {
    const [id = '', page] = cursor.split('.');
    const found = this.#cursors.get(id);
    if (found === undefined || Number(page) !== found.page) {
      throw new DleError(
        'DLE_CURSOR_LOST',
        'this node has closed the cursor, because the next page was not ' +
          'requested in time or the node has reopened its data; start again',
      );
    }
    found.authorize?.();
    const idleMs = this.#clock.now() - found.usedAt;
    found.evictableAfterMs = Math.max(found.evictableAfterMs, idleMs * IDLE_FACTOR);
    found.caller = caller;
    const read = await this.#readPage(id, found, maxBytes);
    const undo = (): void => {
      if (this.#closed) return;
      found.page--;
      found.unsent = read;
      // The range was removed if this is the last page.
      this.#cursors.set(id, found);
      this.#scheduleSweep();
    };
    return { ...read, undo };
  }

  release(cursor: string): void {
    this.#close(cursor.split('.')[0] ?? '');
  }

  /** Ends all ranges, and refuses new ones. */
  closeAll(): void {
    this.#closed = true;
    for (const id of [...this.#cursors.keys()]) this.#close(id);
    this.#cancelSweep?.();
  }

  async #readPage(id: string, cursor: Cursor, maxBytes: number): Promise<ReadPage> {
    // The page number rises before the first `await`, so that a second request for this page is
    // refused.
    cursor.page++;
    const { unsent, reader } = cursor;
    if (unsent !== undefined) {
      cursor.unsent = undefined;
      cursor.usedAt = this.#clock.now();
      if (unsent.cursor === undefined) this.#close(id);
      return unsent;
    }
    // A range is not idle while a page is being read.
    cursor.usedAt = Number.POSITIVE_INFINITY;
    await this.#beginRead();
    try {
      const { hasMore, ...page } = await reader.next(maxBytes);
      if (!hasMore) this.#close(id);
      const following = hasMore ? { cursor: `${id}.${cursor.page}` } : {};
      return { index: reader.index, ...page, collections: reader.collections, ...following };
    } catch (thrown) {
      // A range cannot continue after a damaged record.
      this.#close(id);
      throw this.#closed ? storeClosed() : thrown;
    } finally {
      cursor.usedAt = this.#clock.now();
      this.#endRead();
    }
  }

  async #beginRead(): Promise<void> {
    if (this.#reading < MAX_READING) this.#reading++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  /** Starts the next waiting read. */
  #endRead(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#reading--;
    else next();
  }

  /** If too many ranges are open, ends the one that has exceeded its idle time by the most. */
  #evictIfFull(): void {
    if (this.#cursors.size < MAX_CURSORS) return;
    const now = this.#clock.now();
    let least = Number.POSITIVE_INFINITY;
    let leastRecent = '';
    for (const [id, { caller, usedAt, evictableAfterMs }] of this.#cursors) {
      const isConnected = caller.closedReason === undefined;
      const leftMs = isConnected ? usedAt + evictableAfterMs - now : Number.NEGATIVE_INFINITY;
      if (leftMs >= least) continue;
      least = leftMs;
      leastRecent = id;
    }
    if (least > 0) {
      const message = `${MAX_CURSORS} ranges and dumps are already being read from this node; try again later`;
      throw new DleError('DLE_OVERLOADED', message, { retryable: true });
    }
    this.#close(leastRecent);
  }

  #scheduleSweep(): void {
    this.#cancelSweep ??= this.#clock.setTimer(() => this.#sweep(), SWEEP_MS);
  }

  /** Ends ranges that are idle for too long or take too long in total. */
  #sweep(): void {
    const now = this.#clock.now();
    for (const [id, { caller, usedAt, endsAt }] of this.#cursors) {
      const limitMs = caller.closedReason === undefined ? IDLE_MS : DISCONNECTED_MS;
      const isReading = usedAt === Number.POSITIVE_INFINITY;
      if (!isReading && (now - usedAt >= limitMs || now >= endsAt)) this.#close(id);
    }
    this.#cancelSweep = undefined;
    if (this.#cursors.size > 0) this.#scheduleSweep();
  }

  #close(id: string): void {
    const cursor = this.#cursors.get(id);
    if (cursor === undefined) return;
    this.#cursors.delete(id);
    cursor.reader.close();
  }
}

function storeClosed(): DleError {
  return new DleError('DLE_CLOSED', 'the store is closed', { retryable: true });
}
