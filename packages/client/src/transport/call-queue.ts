import type { Clock } from '@dle/common';

/** Maximum number of operations in progress. This is enough to keep a cluster busy. */
const MAX_OPERATIONS = 4_096;

/** Maximum size of the requests in progress, in bytes: two of the largest values. */
const MAX_BYTES = 16 * 1024 * 1024;

/** Interval for checking the timeouts of queued calls, in milliseconds. */
const CHECK_MS = 100;

export interface CallSize {
  /** Number of operations in the request. A batch of puts counts each put. */
  readonly operations: number;
  readonly bytes: number;
}

/** A call that waits in the queue. */
export interface QueuedCall extends CallSize {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** The value of the queue's own clock (`#queueTimeMs`) when the call was queued. */
  queuedAt: number;
  /** Starts the call. */
  run(): void;
  /** Fails the call: no other call was answered within its timeout. */
  expire(): void;
}

/**
 * Limits the number and the size of the requests in progress. Further calls wait in a queue, in
 * order. Queued calls do not time out as long as other calls are answered.
 */
export class CallQueue {
  readonly #clock: Clock;
  readonly #maxOperations: number;
  /** Calls before this index have already started. */
  #queue: (QueuedCall | undefined)[] = [];
  #next = 0;
  #operations = 0;
  #bytes = 0;
  /**
   * The queue's own clock, which runs while calls wait, in milliseconds. A late check advances it
   * by at most two intervals, because a blocked process could not have read any answer.
   */
  #queueTimeMs = 0;
  #checkedAt = 0;
  /** The value of `#queueTimeMs` at the last answer. */
  #answeredAt = 0;
  #isStarting = false;
  #isCheckScheduled = false;

  constructor(components: { readonly clock: Clock }, maxOperations: number = MAX_OPERATIONS) {
    this.#clock = components.clock;
    this.#maxOperations = maxOperations;
  }

  /** Starts counting `call` and returns true if there is capacity. Otherwise queues the call. */
  tryStart(call: QueuedCall): boolean {
    if (this.#queue.length === 0 && this.#admit(call)) return true;
    call.queuedAt = this.#queueTimeMs;
    this.#queue.push(call);
    this.#scheduleCheck();
    return false;
  }

  /** Records the end of a call, and starts queued calls. */
  finish({ operations, bytes }: CallSize, isAnswered: boolean): void {
    this.#operations -= operations;
    this.#bytes -= bytes;
    // If a call ends as soon as it starts, the loop below starts the next one.
    if (this.#queue.length === 0 || this.#isStarting) return;
    if (isAnswered) this.#answeredAt = this.#queueTimeMs;
    this.#isStarting = true;
    while (this.#next < this.#queue.length) {
      const call = this.#queue[this.#next]!;
      if (!this.#admit(call)) break;
      this.#queue[this.#next++] = undefined;
      call.run();
    }
    this.#isStarting = false;
    if (this.#next === this.#queue.length) this.#replaceQueue([]);
  }

  /** Fails all queued calls. */
  close(): void {
    this.#expireIf(() => true);
  }

  /** Starts counting a call if there is capacity for it. Returns whether there is. */
  #admit({ operations, bytes }: CallSize): boolean {
    const fits =
      this.#operations + operations <= this.#maxOperations && this.#bytes + bytes <= MAX_BYTES;
    if (!fits && this.#operations > 0) return false;
    this.#operations += operations;
    this.#bytes += bytes;
    return true;
  }

  #replaceQueue(calls: QueuedCall[]): void {
    this.#queue = calls;
    this.#next = 0;
  }

  #scheduleCheck(): void {
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    this.#checkedAt = this.#clock.now();
    this.#clock.setTimer(() => this.#checkTimeouts(), CHECK_MS);
  }

  #checkTimeouts(): void {
    this.#isCheckScheduled = false;
    this.#queueTimeMs += Math.min(this.#clock.now() - this.#checkedAt, 2 * CHECK_MS);
    this.#expireIf(({ queuedAt, timeoutMs, signal }) => {
      const waitedMs = this.#queueTimeMs - Math.max(queuedAt, this.#answeredAt);
      return signal?.aborted === true || waitedMs >= timeoutMs;
    });
    if (this.#queue.length > 0) this.#scheduleCheck();
  }

  #expireIf(isOver: (call: QueuedCall) => boolean): void {
    const waiting = this.#queue.slice(this.#next) as QueuedCall[];
    const over = waiting.filter(isOver);
    if (over.length === 0) return;
    this.#replaceQueue(waiting.filter((call) => !isOver(call)));
    for (const call of over) call.expire();
  }
}

/** A placeholder call of size one, for a queue that only limits how many calls run at once. */
export const ONE_CALL: QueuedCall = {
  operations: 1,
  bytes: 0,
  timeoutMs: 0,
  signal: undefined,
  queuedAt: 0,
  run: () => {},
  expire: () => {},
};
