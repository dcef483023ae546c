import type { Clock, DleError, Logger } from '@dle/common';
import { sleep } from '@dle/common/internal';
import { isDamage, isDiskFailure, isOutOfSpace } from '../data/damage.js';
import type { ReplacementComponents } from './install-snapshot.js';

/**
 * Shortest and longest time between two attempts to open the data again, in milliseconds. It
 * doubles if the disk fails again within this time. Opening reads the whole log, which must not
 * keep a failing disk busy, but a disk that works again must be used without help from an operator.
 */
const BACKOFF_MS: readonly [number, number] = [60_000, 3_600_000];
/** After a full disk, the free space is measured this often, in milliseconds. */
const MEASURE_MS = 1_000;
/** The backoff ends when the disk has this many more free bytes than at the failure. */
const FREED_BYTES = 1024 * 1024;

export interface ReplicaReopenerComponents extends Omit<ReplacementComponents, 'identity'> {
  readonly clock: Clock;
  readonly logger: Logger;
  /** @throws DleError `DLE_IO` */
  readonly freeBytes: () => number;
  /** Whether Raft has stopped because of a failure, and no repair has started it again. */
  readonly hasFailed: () => boolean;
}

/**
 * Opens the replica again after the disk has failed.
 *
 * After a failed write or flush, the content of the disk is unknown. None of that data was
 * acknowledged, so recovery can read what is there and flush it again. Data that could not be read
 * may be readable at the next attempt. Meanwhile `Repairs` requests a permit to replace it.
 */
export class ReplicaReopener {
  readonly #components: ReplicaReopenerComponents;
  readonly #closing = new AbortController();
  #lastAt = Number.NEGATIVE_INFINITY;
  #backoffMs = BACKOFF_MS[0];
  /** When the next attempt is due. */
  #dueAt: number | undefined;

  constructor(components: ReplicaReopenerComponents) {
    this.#components = components;
  }

  /** Says when the next attempt is due. Undefined if none is planned. */
  get retryTime(): string | undefined {
    if (this.#dueAt === undefined) return undefined;
    const seconds = Math.ceil((this.#dueAt - this.#components.clock.now()) / 1_000);
    return `it opens its data again in ${Math.max(0, seconds)} s`;
  }

  /**
   * Reports the error that has stopped Raft or closed the replica. Returns whether the replica will
   * be opened again, at once or after a backoff.
   */
  report(error: DleError): boolean {
    if (!isDamage(error) && !isDiskFailure(error)) return false;
    if (this.#dueAt !== undefined) return true;
    const now = this.#components.clock.now();
    const leftMs = this.#lastAt + this.#backoffMs - now;
    this.#backoffMs = leftMs > 0 ? Math.min(2 * this.#backoffMs, BACKOFF_MS[1]) : BACKOFF_MS[0];
    // Reopening does not remove damage, so the other members get time to repair it first.
    const afterMs = Math.max(leftMs, isDamage(error) ? BACKOFF_MS[0] : 0);
    if (afterMs <= 0) this.#reopen(error);
    else void this.#reopenLater(error, now, afterMs);
    return true;
  }

  /** Cancels a planned attempt. */
  close(): void {
    this.#closing.abort();
  }

  async #reopenLater(error: DleError, now: number, afterMs: number): Promise<void> {
    const { clock, logger } = this.#components;
    const { signal } = this.#closing;
    this.#dueAt = now + afterMs;
    logger.error({ code: error.code }, `this node has failed: ${error.message}; ${this.retryTime}`);
    if (isOutOfSpace(error)) await this.#untilFreed(now + afterMs);
    else await sleep(clock, afterMs, signal);
    this.#dueAt = undefined;
    if (!signal.aborted && this.#components.hasFailed()) this.#reopen(error);
  }

  /** Measuring costs nearly nothing, so a freed disk need not wait for the backoff. */
  async #untilFreed(dueAt: number): Promise<void> {
    const { clock } = this.#components;
    const { signal } = this.#closing;
    const wanted = this.#freeBytes() + FREED_BYTES;
    do await sleep(clock, MEASURE_MS, signal);
    while (!signal.aborted && clock.now() < dueAt && this.#freeBytes() < wanted);
  }

  #freeBytes(): number {
    try {
      return this.#components.freeBytes();
    } catch {
      // The next attempt to open the data reports what is wrong with the disk.
      return 0;
    }
  }

  #reopen(error: DleError): void {
    const { clock, logger, raftRunner, open } = this.#components;
    this.#lastAt = clock.now();
    const replaced = raftRunner.replace('reopening', async (old) => {
      logger.warn({ code: error.code }, `opening the data again after an error: ${error.message}`);
      try {
        // The clients of failed writes already have their errors.
        await old.abandon(logger);
        return await open();
      } finally {
        // Opening can take long, so the backoff starts after it.
        this.#lastAt = clock.now();
      }
    });
    // `RaftRunner` reports the error.
    replaced.catch(() => undefined);
  }
}
