import { type Clock, DleError } from '@dle/common';
import { failedAssertion, offAbort, onAbort } from '@dle/common/internal';
import type { Reply, Waiter } from '../wire/types.js';

/** The limit for pending requests on one connection. Each takes about 500 bytes. */
export const MAX_PENDING_REQUESTS = 65_536;

const MAX_ID = 0xffff_ffff;

/** The longest delay of a Node timer. Longer ones fire immediately. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/** The initial number of slots. A power of two. */
const FIRST_SLOTS = 16;

interface Pending {
  readonly id: number;
  readonly waiter: Waiter;
  /** The number of the frame in the outbox. */
  readonly frame: number;
  /** The position among the requests of the connection, from 1. */
  readonly position: number;
  /**
   * The request times out at `deadline`. While a long frame is being received, that is extended, up
   * to `lastDeadline`.
   */
  deadline: number;
  readonly lastDeadline: number;
  readonly askedAt: number;
  readonly signal: AbortSignal | undefined;
  readonly abort: (() => void) | undefined;
}

export interface PendingOptions {
  /** 0 for a request without a frame. */
  readonly frame: number;
  readonly timeoutMs: number;
  /** See `RequestOptions`. */
  readonly patienceMs: number;
  readonly signal: AbortSignal | undefined;
}

/** By how much a deadline is extended while a frame is being received, in milliseconds. */
const EXTENSION_MS = 250;

/**
 * The requests that wait for their responses, by id. One timer serves all of them.
 *
 * The low bits of an id select a slot of an array. Ids whose slot is occupied are skipped. A `Map`
 * with as many inserts as deletes is rebuilt frequently, and its old tables keep deleted entries
 * alive in the old generation of the garbage collector.
 */
export class PendingRequests {
  readonly #clock: Clock;
  /** Whether a frame is partly received, and some of it arrived recently. */
  readonly #isReceiving: () => boolean;
  /** The length is a power of two. At most half of the slots are occupied. */
  #slots: (Pending | undefined)[] = new Array(FIRST_SLOTS).fill(undefined);
  size = 0;
  /** Selects the slot of an id. */
  #mask = FIRST_SLOTS - 1;
  #lastId = 0;
  #lastPosition = 0;
  #cancelTimer: (() => void) | undefined;
  #timerAt = Number.POSITIVE_INFINITY;
  /** The sum of all extensions. The times in this class are those of the clock, minus this. */
  #extendedMs = 0;

  constructor(components: { readonly clock: Clock; readonly isReceiving: () => boolean }) {
    this.#clock = components.clock;
    this.#isReceiving = components.isReceiving;
  }

  /**
   * Returns the next free id, 1 to 2^32 - 1, then again from 1. Throws DLE_OVERLOADED if there are
   * too many pending requests.
   */
  nextId(): number {
    if (this.size >= MAX_PENDING_REQUESTS) {
      throw new DleError(
        'DLE_OVERLOADED',
        `${MAX_PENDING_REQUESTS} requests are waiting for responses on this connection`,
        { retryable: true },
      );
    }
    if (this.size * 2 >= this.#slots.length) this.#grow();
    do this.#lastId = this.#lastId === MAX_ID ? 1 : this.#lastId + 1;
    while (this.#slots[this.#lastId & this.#mask] !== undefined);
    return this.#lastId;
  }

  /**
   * Registers `waiter` for the response to request `id`, which must be the last result of `nextId`.
   * The waiter fails with DLE_TIMEOUT, DLE_ABORTED, or the error given to `fail` or `failAll`.
   */
  wait(id: number, waiter: Waiter, { frame, timeoutMs, patienceMs, signal }: PendingOptions): void {
    const askedAt = this.#now();
    const lastDeadline = askedAt + timeoutMs;
    const deadline = Math.min(askedAt + patienceMs, lastDeadline);
    const abort = signal && this.#failOnAbort(id, signal);
    const slot = id & this.#mask;
    if (this.#slots[slot] !== undefined) throw failedAssertion('the request has no slot');
    this.#slots[slot] = {
      id,
      waiter,
      frame,
      position: ++this.#lastPosition,
      deadline,
      lastDeadline,
      askedAt,
      signal,
      abort,
    };
    this.size++;
    this.#watch(deadline);
  }

  #failOnAbort(id: number, signal: AbortSignal): () => void {
    // The request is queued and will be sent, so it may take effect.
    const abort = (): void => this.fail(id, aborted(signal, 'unknown'));
    onAbort(signal, abort);
    return abort;
  }

  /** Moves the deadlines of all pending requests by `ms`. */
  extend(ms: number): void {
    this.#extendedMs += ms;
  }

  #now(): number {
    return this.#clock.now() - this.#extendedMs;
  }

  /** Whether request `id` still waits for its response. */
  has(id: number): boolean {
    return this.#slots[id & this.#mask]?.id === id;
  }

  /** Returns false if request `id` does not wait any more. */
  succeed(id: number, reply: Reply): boolean {
    const pending = this.#take(id);
    pending?.waiter.succeed(reply);
    return pending !== undefined;
  }

  fail(id: number, error: DleError): void {
    this.#take(id)?.waiter.fail(error);
  }

  /**
   * Fails all requests. The effect is `none` for frames after `handedOver`, which were not sent,
   * and for requests after the first `taken`, which the other side has left unread. It is `unknown`
   * for the others.
   */
  failAll(reason: DleError, handedOver: number, taken: number = Number.POSITIVE_INFINITY): void {
    this.#cancelTimer?.();
    this.#timerAt = Number.POSITIVE_INFINITY;
    const options = { cause: reason, retryable: true };
    const maybeSent = new DleError('DLE_CONNECTION_LOST', reason.message, {
      ...options,
      effect: 'unknown',
    });
    const notSent = new DleError('DLE_CONNECTION_LOST', reason.message, {
      ...options,
      effect: 'none',
    });
    for (const { id, frame, position } of this.#all()) {
      this.fail(id, frame > handedOver || position > taken ? notSent : maybeSent);
    }
  }

  #take(id: number): Pending | undefined {
    const slot = id & this.#mask;
    const pending = this.#slots[slot];
    if (pending?.id !== id) return undefined;
    this.#slots[slot] = undefined;
    this.size--;
    if (pending.abort !== undefined) offAbort(pending.signal, pending.abort);
    return pending;
  }

  /**
   * Doubles the number of slots. Ids in different slots stay in different slots, because one more
   * bit is used.
   */
  #grow(): void {
    const all = this.#all();
    this.#slots = new Array(this.#slots.length * 2).fill(undefined);
    this.#mask = this.#slots.length - 1;
    for (const pending of all) this.#slots[pending.id & this.#mask] = pending;
  }

  /** Returns all pending requests, the oldest first. */
  #all(): Pending[] {
    const oldest = (this.#lastId + 1) & this.#mask;
    const inOrder = [...this.#slots.slice(oldest), ...this.#slots.slice(0, oldest)];
    return inOrder.filter((pending) => pending !== undefined);
  }

  /** Sets the timer to the earliest deadline. An answered request does not change the timer. */
  #watch(deadline: number): void {
    if (deadline >= this.#timerAt) return;
    this.#cancelTimer?.();
    this.#timerAt = deadline;
    const delayMs = Math.max(1, Math.ceil(deadline - this.#now()));
    // After a delay of the event loop, the timer may fire before received responses are read.
    // Deferring reads them first.
    const readFirst = (): void => this.#clock.defer(() => this.#expire());
    this.#cancelTimer = this.#clock.setTimer(readFirst, delayMs);
  }

  #expire(): void {
    const now = this.#now();
    let next = Number.POSITIVE_INFINITY;
    const isReceiving = this.#isReceiving();
    for (const pending of this.#all()) {
      const { id, deadline, lastDeadline, askedAt } = pending;
      if (deadline <= now && isReceiving) {
        pending.deadline = Math.min(now + EXTENSION_MS, lastDeadline);
      }
      if (pending.deadline > now) next = Math.min(next, pending.deadline);
      else this.fail(id, timedOut(now - askedAt));
    }
    this.#timerAt = Number.POSITIVE_INFINITY;
    if (next !== Number.POSITIVE_INFINITY) this.#watch(next);
  }
}

/** Throws DLE_INVALID_ARGUMENT unless a timer supports this delay. */
export function checkTimeout(timeoutMs: number): void {
  if (timeoutMs > 0 && timeoutMs <= MAX_TIMEOUT_MS) return;
  throw new DleError(
    'DLE_INVALID_ARGUMENT',
    `timeoutMs must be over 0 and below 2^31: ${timeoutMs}`,
  );
}

export function aborted(signal: AbortSignal, effect: 'none' | 'unknown'): DleError {
  return new DleError('DLE_ABORTED', 'aborted by the caller', { cause: signal.reason, effect });
}

function timedOut(waitedMs: number): DleError {
  return new DleError('DLE_TIMEOUT', `no response within ${Math.round(waitedMs)} ms`, {
    effect: 'unknown',
    retryable: true,
  });
}
