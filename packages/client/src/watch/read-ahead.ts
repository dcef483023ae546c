import type { Clock } from '@dle/common';
import type { KeepAlive } from '@dle/common/internal';

/** Reading ahead begins when the application's loop takes longer than this, in milliseconds. */
const BUSY_MS = 20;
/** Limits of what is read ahead, in bytes: for one watch, and for all watches of a client. */
const MAX_WATCH_BYTES: number = 16 * 1024 * 1024;
const MAX_CLIENT_BYTES: number = 256 * 1024 * 1024;

export interface ReadAheadComponents<Page> {
  readonly clock: Clock;
  /** Keeps the process running while the loop waits. Reading ahead must not. */
  readonly keepAlive: KeepAlive;
  readonly pages: AsyncGenerator<Page, void, undefined>;
  readonly bytesOf: (page: Page) => number;
  /** What all watches of the client have read ahead. */
  readonly total: { bytes: number };
}

interface Read<Page> {
  readonly result: Promise<IteratorResult<Page, void>>;
  bytes: number;
}

/**
 * Keeps polling while the application's loop over a watch is busy. Nodes keep only a limited log,
 * so a watch that paused could lose its history, even through writes to other keys.
 */
export class ReadAhead<Page> {
  readonly #components: ReadAheadComponents<Page>;
  /** The pages that were read ahead, oldest first. Only the last read can be in progress. */
  readonly #reads: Read<Page>[] = [];
  #bytes = 0;
  #isReading = false;
  #isBusy = false;
  #isOver = false;
  #cancelTimer: (() => void) | undefined;

  constructor(components: ReadAheadComponents<Page>) {
    this.#components = components;
  }

  /** Whether `next` returns a page that was read ahead. */
  get isAhead(): boolean {
    return this.#reads.length > 0;
  }

  /** Resolves with the next page, or with undefined after the last one. */
  async next(): Promise<Page | undefined> {
    const { clock, keepAlive, pages } = this.#components;
    this.#cancelTimer?.();
    this.#isBusy = false;
    const read = this.#reads[0];
    const { done, value } = await keepAlive.hold(read?.result ?? pages.next());
    if (read !== undefined) this.#count(-this.#reads.shift()!.bytes);
    if (done === true) return undefined;
    this.#cancelTimer = clock.setTimer(this.#becomeBusy, BUSY_MS);
    return value;
  }

  /** Drops what was read. The caller must abort a read in progress. */
  async close(): Promise<void> {
    this.#isOver = true;
    this.#cancelTimer?.();
    this.#reads.length = 0;
    this.#count(-this.#bytes);
    await this.#components.keepAlive.hold(this.#components.pages.return());
  }

  readonly #becomeBusy = (): void => {
    this.#isBusy = true;
    this.#readOn();
  };

  #readOn(): void {
    const { pages, total, bytesOf } = this.#components;
    if (!this.#isBusy || this.#isReading || this.#isOver) return;
    // A watch with no buffered page reads even above the limits, so that a quiet watch stays
    // current.
    const isFull = this.#bytes >= MAX_WATCH_BYTES || total.bytes >= MAX_CLIENT_BYTES;
    if (isFull && this.isAhead) return;
    const read = { result: pages.next(), bytes: 0 };
    this.#reads.push(read);
    this.#isReading = true;
    read.result.then(
      ({ done, value }) => {
        this.#isReading = false;
        if (done === true || this.#isOver) return;
        read.bytes = bytesOf(value);
        this.#count(read.bytes);
        this.#readOn();
      },
      // The application's loop gets this error from `next`, after the earlier pages.
      () => {},
    );
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#components.total.bytes += bytes;
  }
}
