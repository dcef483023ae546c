const MIN_SIZE = 2;
/** The most parts of a snapshot or a backup that are in flight. */
export const MAX_TRANSFER_WINDOW = 8;
/**
 * The window shrinks if an answer takes longer than this. The time is far below the timeouts, and
 * above the delays of a busy node, which needs a large window most.
 */
const SLOW_MS = 1_000;

/**
 * Decides how many parts of a transfer may be unanswered. The window grows so that a long round
 * trip does not limit the rate. It stays small on a slow link, where parts would time out.
 */
export class TransferWindow {
  size: number = MIN_SIZE;

  /** Notes the time from a request to its answer. */
  answered(tookMs: number): void {
    const size = this.size + (tookMs > SLOW_MS ? -1 : 1);
    this.size = Math.max(MIN_SIZE, Math.min(MAX_TRANSFER_WINDOW, size));
  }
}
