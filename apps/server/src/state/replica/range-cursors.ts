import { type Clock, DleError } from '@dle/common';
import { memoryScale } from '@dle/common/internal';
import { rawLength } from '@dle/net/internal';
import type { LogStore } from '@dle/storage';
import { resultOf, run, type ScanTask } from '@dle/storage/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import { type RangeQuery, RangeReader, type ReadEntries } from '../reads/range-reader.js';
import {
  type Cursor,
  type CursorComponents,
  type CursorLimits,
  type CursorOwner,
  CursorTable,
} from './cursor-table.js';

const LIMITS: CursorLimits = {
  maxCursors: 64,
  refusal: 'ranges and dumps are already being read from this node; try again later',
  idleMs: 60_000,
  disconnectedMs: 5_000,
};
/** Maximum number of pages that are read at the same time, which limits their memory. */
const MAX_READING = memoryScale.ofBuffers(16);
/** After a page of this size, the event loop turns before a waiting read begins. */
const LARGE_PAGE_BYTES = 1024 * 1024;
/** A new range may end one that has been idle for at least this time, in milliseconds. */
const MIN_EVICTABLE_AFTER_MS = 5_000;
/** A range of a slow client may be idle for this many times its longest pause so far. */
const IDLE_FACTOR = 3;

export interface ReadPage {
  readonly read: ReadEntries;
  /** Cursor for the next page. Undefined on the last page. */
  readonly cursor: string | undefined;
}

export interface UndoablePage extends ReadPage {
  /**
   * To be called if the page could not be sent. The same request then returns it again. After the
   * first page, the client starts the range again.
   */
  readonly undo: () => void;
}

interface RangeCursor extends Cursor {
  readonly reader: RangeReader;
  readonly authorize: (() => void) | undefined;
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
  readonly #cursors: CursorTable<RangeCursor>;
  #reading = 0;
  /** Reads that wait because `MAX_READING` pages are being read. */
  readonly #waiting: (() => void)[] = [];
  #closed = false;

  constructor(components: CursorComponents) {
    this.#store = components.store;
    this.#clock = components.clock;
    this.#cursors = new CursorTable(components, LIMITS);
  }

  /**
   * Returns the first page of a range of the current state, at once unless it has to wait.
   * `authorize` is called before each further page, and throws if the client may no longer read.
   *
   * @throws DleError `DLE_OVERLOADED` if the range has more pages and too many ranges are open
   */
  first(
    query: RangeQuery,
    maxBytes: number,
    owner: CursorOwner,
    authorize?: () => void,
  ): UndoablePage | Promise<UndoablePage> {
    return run(this.#first(query, maxBytes, owner, authorize));
  }

  *#first(
    query: RangeQuery,
    maxBytes: number,
    owner: CursorOwner,
    authorize: (() => void) | undefined,
  ): ScanTask<UndoablePage> {
    if (!this.#beginRead()) yield* resultOf(this.#awaitRead());
    let reader: RangeReader | undefined;
    let bytes = 0;
    try {
      if (this.#closed) throw storeClosed();
      if (owner.closedReason !== undefined) throw owner.closedReason;
      reader = new RangeReader(this.#store, query);
      const read = yield* resultOf(reader.next(maxBytes));
      bytes = rawLength(read.entries);
      if (!read.hasMore) return { read, cursor: undefined, undo: nothing };
      if (this.#closed) throw storeClosed();
      const id = this.#cursors.newId();
      const now = this.#clock.now();
      const times = {
        usedAt: now,
        evictableAfterMs: MIN_EVICTABLE_AFTER_MS,
      };
      this.#cursors.set(id, { reader, authorize, owner, ...times, unsent: undefined, page: 1 });
      const undo = (): void => this.#cursors.close(id);
      return { read, cursor: `${id}.1`, undo };
    } catch (thrown) {
      reader?.close();
      throw this.#closed ? storeClosed() : thrown;
    } finally {
      this.#endRead(bytes);
    }
  }

  /**
   * Returns the page that `cursor` asks for.
   *
   * @throws DleError `DLE_CURSOR_LOST`
   */
  async next(cursor: string, maxBytes: number, owner: CursorOwner): Promise<UndoablePage> {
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
    this.#use(found, owner);
    const read = await this.#readPage(id, found, maxBytes);
    const undo = (): void => {
      if (this.#closed) return;
      found.page--;
      found.unsent = read;
      // The range was removed if this is the last page.
      this.#cursors.set(id, found);
    };
    return { ...read, undo };
  }

  /** Lets the idle time of a cursor begin anew. */
  keep(cursor: string, owner: CursorOwner): void {
    const found = this.#cursors.get(cursor.split('.')[0] ?? '');
    if (found !== undefined) this.#use(found, owner);
  }

  #use(cursor: RangeCursor, owner: CursorOwner): void {
    const now = this.#clock.now();
    cursor.evictableAfterMs = Math.max(
      cursor.evictableAfterMs,
      (now - cursor.usedAt) * IDLE_FACTOR,
    );
    cursor.usedAt = Math.max(cursor.usedAt, now);
    cursor.owner = owner;
  }

  /** Whether a client is between two pages of a range. */
  get isInUse(): boolean {
    return this.#cursors.isInUse;
  }

  /** Refuses further ranges of several pages. */
  refuseNew(): void {
    this.#cursors.refuseNew();
  }

  release(cursor: string): void {
    this.#cursors.close(cursor.split('.')[0] ?? '');
  }

  /** Ends all ranges, and refuses new ones. */
  closeAll(): void {
    this.#closed = true;
    this.#cursors.closeAll();
  }

  async #readPage(id: string, cursor: RangeCursor, maxBytes: number): Promise<ReadPage> {
    // The page number rises before the first `await`, so that a second request for this page is
    // refused.
    cursor.page++;
    const { unsent, reader } = cursor;
    if (unsent !== undefined) {
      cursor.unsent = undefined;
      cursor.usedAt = this.#clock.now();
      if (unsent.cursor === undefined) this.#cursors.close(id);
      return unsent;
    }
    // A range is not idle while a page is being read.
    cursor.usedAt = Number.POSITIVE_INFINITY;
    if (!this.#beginRead()) await this.#awaitRead();
    if (this.#unsentBytes() >= thresholds.unansweredBytes) {
      cursor.page--;
      cursor.usedAt = this.#clock.now();
      this.#endRead(0);
      const message = 'pages of other ranges still wait to be sent; try again';
      throw new DleError('DLE_OVERLOADED', message, { retryable: true, effect: 'none' });
    }
    let bytes = 0;
    try {
      const read = await reader.next(maxBytes);
      bytes = rawLength(read.entries);
      if (!read.hasMore) this.#cursors.close(id);
      return { read, cursor: read.hasMore ? `${id}.${cursor.page}` : undefined };
    } catch (thrown) {
      // A range cannot continue after a damaged record.
      this.#cursors.close(id);
      throw this.#closed ? storeClosed() : thrown;
    } finally {
      cursor.usedAt = this.#clock.now();
      this.#endRead(bytes);
    }
  }

  #unsentBytes(): number {
    let bytes = 0;
    for (const { unsent } of this.#cursors.all) bytes += rawLength(unsent?.read.entries);
    return bytes;
  }

  /** Returns false if too many pages are being read. */
  #beginRead(): boolean {
    if (this.#reading === MAX_READING) return false;
    this.#reading++;
    return true;
  }

  #awaitRead(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Starts the next waiting read. */
  #endRead(pageBytes: number): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#reading--;
    else if (pageBytes < LARGE_PAGE_BYTES) next();
    else this.#clock.defer(next);
  }
}

function nothing(): void {}

function storeClosed(): DleError {
  return new DleError('DLE_CLOSED', 'the store is closed', { retryable: true });
}
