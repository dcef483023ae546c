import { type Clock, DleError, isDleError, type StoredBytes } from '@dle/common';
import { KeepAlive, untilAborted, withSignals } from '@dle/common/internal';
import type { Reply } from '@dle/net';
import type { Envelope, ReadResult } from '@dle/protocol';
import type { ReadStarts } from './read-starts.js';

/** The result of a read that the files cannot answer. */
export const ASK_NODE: unique symbol = Symbol('ask the node');
export type AskNode = typeof ASK_NODE;

/** The pages of a range, which hold their files. Call `next` at once, and `close` once. */
export interface FilePages {
  next(): Reply | Promise<Reply>;
  close(): void;
}

/** Reads of a state that has every write that was acknowledged when it was asked for. */
export interface FileReads {
  get(key: Uint8Array): StoredBytes | undefined | AskNode;
  read(keys: readonly Uint8Array[]): ReadResult | AskNode;
  /** `isSettled`: the node has just answered the same request, and so has dealt with expiry. */
  pages(request: Envelope, isSettled: boolean): FilePages | AskNode;
}

/** The open files of a node. */
export interface OpenFiles {
  /** To be called for each read. Returns whether the node would answer it sooner. */
  prefersNode(lookups: number): boolean;
  /** Returns undefined if the node has to answer. */
  current(lookups: number): FileReads | undefined | Promise<FileReads | undefined>;
  /** Lets go of the files as soon as no range needs them. */
  release(): void;
  /** Also ends the ranges. */
  close(): Promise<void>;
}

interface FileEvents {
  isAlone(): boolean;
  /** The files take no more reads. `closed` resolves when their last range has ended. */
  ended(closed: Promise<void>): void;
}

/** The two ways of one read. */
interface DirectRead<Result> {
  readonly fromFiles: (reads: FileReads) => Result | AskNode;
  readonly fromNode: (signal: AbortSignal | undefined) => Promise<Result>;
  /** How many keys it may look up one by one. */
  readonly lookups: number;
  /** That of the caller. */
  readonly signal: AbortSignal | undefined;
  readonly starts: ReadStarts;
}

export interface DirectReadsComponents {
  readonly clock: Clock;
  /** Resolves with undefined if the files are of no use. */
  readonly open: (events: FileEvents) => Promise<OpenFiles | undefined>;
}

/**
 * The files are opened this long after the first read, in milliseconds. A short program has ended
 * by then, unless the node keeps it waiting. Once they are open, no read waits longer for the node
 * by choice.
 */
const PATIENCE_MS = 20;
/** The time before the next attempt with files that were of no use, or with a slow node. */
const RETRY_MS = 2_000;
/** How often a read-only client opens the files for one read, if they keep being replaced. */
const ATTEMPTS = 4;

/**
 * Decides for each read of a directory whether the files or the node answer it. While the files are
 * not open, reads go to the node. They are withdrawn from there as soon as the files can answer, so
 * that none waits for a node that is stopped. The clients of a thread share one instance.
 */
export class DirectReads {
  /** Whether the clients run no node, and so wait for the files. */
  readonly isReadOnly: boolean;
  readonly #components: DirectReadsComponents;
  #files: OpenFiles | undefined;
  /** Files that have ended, and that ranges may still hold. */
  readonly #ended = new Set<OpenFiles>();
  #opening: Promise<void> | undefined;
  #cancelOpening: (() => void) | undefined;
  #retryAt = Number.NEGATIVE_INFINITY;
  #avoidsNodeUntil = Number.NEGATIVE_INFINITY;
  #failure: DleError | undefined;
  #withdrawal = new AbortController();
  #isAlone = false;
  #isClosed = false;

  constructor(components: DirectReadsComponents, isReadOnly: boolean) {
    this.#components = components;
    this.isReadOnly = isReadOnly;
  }

  /** Returns what `fromFiles` or `fromNode` does. */
  read<Result>(read: DirectRead<Result>): Result | Promise<Result> {
    const { lookups } = read;
    if (this.#files?.prefersNode(lookups) && this.#components.clock.now() >= this.#avoidsNodeUntil)
      return this.#tryNode(read);
    const reads = this.isReadOnly ? this.whenOpen(lookups) : this.#files?.current(lookups);
    return reads instanceof Promise ? this.#readLater(reads, read) : this.#readFrom(reads, read);
  }

  /** Opens the files at once if necessary. Returns undefined if the node has to answer. */
  whenOpen(
    lookups: number,
    attempts: number = ATTEMPTS,
  ): FileReads | undefined | Promise<FileReads | undefined> {
    const files = this.#files;
    const again = (reads?: FileReads) =>
      reads ??
      (files !== this.#files && attempts > 1 ? this.whenOpen(lookups, attempts - 1) : undefined);
    const reads = files?.current(lookups);
    if (reads instanceof Promise) return reads.then(again);
    if (files !== undefined) return again(reads);
    return this.#mayOpen ? this.#open().then(() => again()) : undefined;
  }

  /** Opens the files of a read-only client. @throws DleError why that is impossible */
  async open(): Promise<void> {
    this.#retryAt = Number.NEGATIVE_INFINITY;
    await this.whenOpen(0);
    if (this.#files === undefined && this.#failure !== undefined) throw this.#failure;
  }

  /** Tells a read-only client whether it has found a node. */
  noteNode(runs: boolean): void {
    this.#isAlone = !runs;
    if (!runs) this.#withdraw();
  }

  /** To be called when the node has started in this thread. */
  release(): void {
    this.#cancelOpening?.();
    this.#cancelOpening = undefined;
    if (this.#opening === undefined) this.#files?.release();
    else void this.#opening.then(() => this.#files?.release());
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelOpening?.();
    await this.#opening;
    await Promise.all([this.#files, ...this.#ended].map((files) => files?.close()));
  }

  get #mayOpen(): boolean {
    return !this.#isClosed && this.#components.clock.now() >= this.#retryAt;
  }

  async #readLater<Result>(
    coming: Promise<FileReads | undefined>,
    read: DirectRead<Result>,
  ): Promise<Result> {
    // The array keeps later writes from waiting for more than the beginning of the read.
    const [result] = await read.starts.decide(() =>
      untilAborted(read.signal, coming).then(
        (reads) => [this.#readFrom(reads, read)],
        // For a signal that has aborted, the request to the node gives the usual error.
        () => [read.fromNode(read.signal)],
      ),
    );
    return result!;
  }

  #readFrom<Result>(
    reads: FileReads | undefined,
    read: DirectRead<Result>,
  ): Result | Promise<Result> {
    const { fromFiles, fromNode, signal } = read;
    const result = reads === undefined ? ASK_NODE : fromFiles(reads);
    if (result !== ASK_NODE) return result;
    if (this.#isAlone && this.#failure !== undefined) throw this.#failure;
    if (!this.isReadOnly) {
      if (this.#files !== undefined || this.#isClosed) return fromNode(signal);
      const { clock } = this.#components;
      const delayMs = Math.max(PATIENCE_MS, this.#retryAt - clock.now());
      this.#cancelOpening ??= clock.setTimer(() => void this.#open(), delayMs);
    }
    return this.#untilWithdrawn(read);
  }

  /** Asks the node, and turns to the files if it gives no answer for `PATIENCE_MS`. */
  async #tryNode<Result>(read: DirectRead<Result>): Promise<Result> {
    const { clock } = this.#components;
    let hasEnded = false;
    const giveUp = (): void => {
      if (hasEnded) return;
      this.#avoidsNodeUntil = clock.now() + RETRY_MS;
      this.#withdraw();
    };
    // If this process was busy, the answer may be waiting in the socket.
    const cancel = clock.setTimer(() => clock.defer(giveUp), PATIENCE_MS);
    try {
      return await this.#untilWithdrawn(read);
    } finally {
      hasEnded = true;
      cancel();
    }
  }

  #untilWithdrawn<Result>(read: DirectRead<Result>): Promise<Result> {
    const { signal, fromNode } = read;
    return withSignals([signal, this.#withdrawal.signal], fromNode).catch((thrown: unknown) => {
      if (!isDleError(thrown, 'DLE_ABORTED') || signal?.aborted) throw thrown;
      return this.read(read);
    });
  }

  #open(): Promise<void> {
    this.#opening ??= this.#openOnce().finally(() => {
      this.#opening = undefined;
      this.#cancelOpening?.();
      this.#cancelOpening = undefined;
    });
    return this.#opening;
  }

  async #openOnce(): Promise<void> {
    const { clock, open } = this.#components;
    const keepAlive = new KeepAlive();
    const events: FileEvents = {
      isAlone: () => this.#isAlone,
      ended: (closed) => this.#noteEnd(closed),
    };
    this.#failure = undefined;
    try {
      this.#files = await keepAlive.hold(open(events));
    } catch (thrown) {
      this.#failure = DleError.from(thrown);
    } finally {
      keepAlive.close();
    }
    if (this.#files !== undefined) this.#withdraw();
    else if (this.#failure?.retryable !== true || !this.isReadOnly)
      this.#retryAt = clock.now() + RETRY_MS;
  }

  #noteEnd(closed: Promise<void>): void {
    const files = this.#files!;
    this.#ended.add(files);
    void closed.then(() => this.#ended.delete(files));
    this.#files = undefined;
  }

  #withdraw(): void {
    const withdrawal = this.#withdrawal;
    this.#withdrawal = new AbortController();
    withdrawal.abort();
  }
}
