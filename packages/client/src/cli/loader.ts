import { setTimeout as sleep } from 'node:timers/promises';
import { type Input, type ReadOptions, readRecords } from '@dle/cli-kit';
import { DleError } from '@dle/common';
import { latin1, timeOfDay } from '@dle/common/internal';
import { MAX_TTL_MS } from '@dle/protocol/internal';
import type { CallOptions } from '../base/client-options.js';
import { BACKOFFS } from '../base/retry.js';
import type { DumpedPair } from '../kv/ranges.js';

/** The part of `Client` that the loader uses. */
export interface PutClient {
  put(
    key: Uint8Array,
    value: Uint8Array,
    options: CallOptions & { ttlMs?: number },
  ): Promise<unknown>;
}

export interface LoaderOptions {
  /** Maximum number of puts in progress. */
  readonly concurrency: number;
  /** The load ends if no record is stored for this time, in milliseconds. */
  readonly stallTimeoutMs: number;
  /** Aborts to start no further puts. */
  readonly stop: AbortSignal;
  /** Aborts to abandon the puts in progress. */
  readonly abort: AbortSignal;
}

/** Maximum size of the keys and values in progress, in bytes. A larger record is stored alone. */
const MAX_BYTES_IN_PROGRESS = 16 * 1024 * 1024;

/**
 * Timeout of one put, in milliseconds. Afterwards the loader checks whether the load still makes
 * progress.
 */
const PUT_TIMEOUT_MS = 10_000;

const ROUNDING_MS = 100;

/**
 * Stores records, many at once, but only one per key. So the last line with a key wins.
 *
 * The loader retries a put of unknown outcome. In general this is unsafe, because the second put
 * could overwrite a later write of another client. Here the user has declared that the keys belong
 * to the load: storing the same value twice has the same effect as once, and no other record with
 * that key starts in between. One risk remains: a delayed first put may arrive after a later line
 * with the same key.
 */
export class Loader {
  readonly #client: PutClient;
  readonly #options: LoaderOptions;
  /** Keys with a put in progress. */
  readonly #keysInProgress = new Set<string>();
  #bytesInProgress = 0;
  /** Wakes the caller that waits for a put to end. */
  #wake: () => void = () => {};
  #progressAt = performance.now();
  #failure: DleError | undefined;
  #failedLine = Number.POSITIVE_INFINITY;
  #begunLine = 0;

  /** Number of records that are stored. */
  stored = 0;
  /** Number of failed records that may have been stored by one of their puts. */
  unsure = 0;

  constructor(client: PutClient, options: LoaderOptions) {
    this.#client = client;
    this.#options = options;
    options.stop.addEventListener('abort', () => this.#wake());
  }

  /** The error of the first record that failed. */
  get failure(): DleError | undefined {
    return this.#failure;
  }

  /** Once no put is in progress, all records on earlier lines are stored. */
  get storedBeforeLine(): number {
    return Math.min(this.#failedLine, this.#begunLine + 1);
  }

  /**
   * Starts to store the record on `line` as soon as there is capacity. Rejects with the error of an
   * earlier record, or with `DLE_ABORTED`.
   */
  async add(pair: DumpedPair, line: number): Promise<void> {
    const id = latin1(pair.key);
    const bytes = pair.key.length + pair.value.length;
    while (this.#canContinue() && this.#isFull(id, bytes)) await this.#nextEnd();
    if (this.#failure !== undefined) throw this.#failure;
    this.#options.stop.throwIfAborted();
    if (this.#keysInProgress.size === 0) this.#progressAt = performance.now();
    this.#begunLine = line;
    this.#keysInProgress.add(id);
    this.#bytesInProgress += bytes;
    void this.#store(pair, line).finally(() => {
      this.#keysInProgress.delete(id);
      this.#bytesInProgress -= bytes;
      this.#wake();
    });
  }

  /** Waits until no put is in progress. Never rejects. */
  async drain(): Promise<void> {
    while (this.#keysInProgress.size > 0) await this.#nextEnd();
  }

  #canContinue(): boolean {
    return this.#failure === undefined && !this.#options.stop.aborted;
  }

  #isFull(id: string, bytes: number): boolean {
    if (this.#keysInProgress.size === 0) return false;
    return (
      this.#keysInProgress.has(id) ||
      this.#keysInProgress.size >= this.#options.concurrency ||
      this.#bytesInProgress + bytes > MAX_BYTES_IN_PROGRESS
    );
  }

  #nextEnd(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  /** Never rejects. */
  async #store({ key, value, expiresAt }: DumpedPair, line: number): Promise<void> {
    let unsure = false;
    for (;;) {
      try {
        // Rounded up: puts of one turn are sent together only if they have the same timeout.
        const remainingMs = Math.ceil(Math.max(1, this.#remainingMs()) / ROUNDING_MS) * ROUNDING_MS;
        const timeoutMs = Math.min(PUT_TIMEOUT_MS, remainingMs);
        // A key that has expired since the dump is stored for 1 ms, so that it still replaces an
        // existing value.
        const leftMs = Math.ceil((expiresAt ?? 0) - timeOfDay());
        const lifetime = expiresAt !== undefined && {
          ttlMs: Math.min(Math.max(1, leftMs), MAX_TTL_MS),
        };
        await this.#client.put(key, value, { timeoutMs, signal: this.#options.abort, ...lifetime });
        this.#progressAt = performance.now();
        this.stored++;
        return;
      } catch (thrown) {
        const error = DleError.from(thrown);
        unsure ||= error.effect === 'unknown';
        if (!this.#canRetry(error)) {
          this.#fail(error, line, unsure);
          return;
        }
      }
      await sleep(BACKOFFS.load.maxMs);
    }
  }

  #canRetry(error: DleError): boolean {
    if (this.#failure !== undefined || this.#options.abort.aborted) return false;
    if (!error.retryable && error.effect === 'none') return false;
    return this.#remainingMs() > 0;
  }

  /** How long the load may continue without storing a record, in milliseconds. */
  #remainingMs(): number {
    return this.#progressAt + this.#options.stallTimeoutMs - performance.now();
  }

  #fail(error: DleError, line: number, unsure: boolean): void {
    this.#failure ??= error;
    this.#failedLine = Math.min(this.#failedLine, line);
    if (unsure) this.unsure++;
  }
}

/**
 * Stores every record of `input`, and waits for the puts in progress, also after an error. The
 * numbers of the loader are then final.
 *
 * @throws DleError the error that stopped the load: an invalid line, or a failed put
 */
export async function loadFile(input: Input, options: ReadOptions, loader: Loader): Promise<void> {
  try {
    for await (const records of readRecords(input, options)) {
      for (const record of records) await loader.add(record, record.line);
    }
  } finally {
    await loader.drain();
  }
  if (loader.failure !== undefined) throw loader.failure;
}
