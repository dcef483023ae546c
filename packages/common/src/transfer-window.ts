const MIN_SIZE = 2;
/** The most parts of a snapshot or a backup that are in flight. */
export const MAX_TRANSFER_WINDOW = 8;
/** A part that takes this much longer than the fastest one has waited in a queue. */
const QUEUED_MS = 250;

/**
 * Decides how many parts of a transfer may be unanswered. The window grows so that a long round
 * trip does not limit the rate. It stays small on a slow link, where parts would time out.
 */
export class TransferWindow {
  size: number = MIN_SIZE;
  #fastestMs = Number.POSITIVE_INFINITY;

  /** Notes the time from a request to its answer. */
  answered(tookMs: number): void {
    const isQueued = tookMs > Math.min(this.#fastestMs, 2 * QUEUED_MS) + QUEUED_MS;
    this.#fastestMs = Math.min(this.#fastestMs, tookMs);
    this.size = Math.max(MIN_SIZE, Math.min(MAX_TRANSFER_WINDOW, this.size + (isQueued ? -1 : 1)));
  }
}
