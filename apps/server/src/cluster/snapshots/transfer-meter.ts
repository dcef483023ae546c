import type { Clock } from '@dle/common';
import type { TransferStatus } from '@dle/protocol';

/** The rate is the mean of the last one to two periods of this length, in milliseconds. */
const PERIOD_MS = 5_000;

/** Measures the progress of a snapshot. */
export class TransferMeter {
  doneBytes = 0;
  readonly #clock: Clock;
  readonly #totalBytes: number;
  /** The starts of the current period and of the one before it. */
  #current: { readonly at: number; readonly bytes: number };
  #previous: { readonly at: number; readonly bytes: number };

  constructor(clock: Clock, totalBytes: number) {
    this.#clock = clock;
    this.#totalBytes = totalBytes;
    this.#current = { at: clock.now(), bytes: 0 };
    this.#previous = this.#current;
  }

  add(bytes: number): void {
    this.doneBytes += bytes;
    const at = this.#clock.now();
    if (at - this.#current.at < PERIOD_MS) return;
    this.#previous = this.#current;
    this.#current = { at, bytes: this.doneBytes };
  }

  /** The part of the transfer that is still to come, from 0 to 1. */
  get remainingPart(): number {
    return Math.max(0, 1 - this.doneBytes / Math.max(1, this.#totalBytes));
  }

  get status(): Omit<TransferStatus, 'peer' | 'index'> {
    const [doneBytes, totalBytes] = [this.doneBytes, this.#totalBytes];
    const { at, bytes } = this.#previous;
    const perMs = (doneBytes - bytes) / Math.max(1, this.#clock.now() - at);
    if (perMs === 0) return { doneBytes, totalBytes };
    const remainingMs = Math.ceil(Math.max(0, totalBytes - doneBytes) / perMs);
    return { doneBytes, totalBytes, bytesPerSecond: Math.round(perMs * 1_000), remainingMs };
  }
}
