import type { Clock } from '@dle/common';
import type { Backend, Receipt, Step } from '../../backend.js';
import { isError, isNull } from '../../protocol/replies.js';
import { countKey, countPop } from './covered-pops.js';

/** A client that sends no further step has its reply after this time, in milliseconds. */
const ARRIVAL_MS = 100;
/** A connection that is accepted this soon after a stall may have been waiting during it. */
const BACKLOG_MS = 100;
/** For this long after a hang, clients may still be giving up their connections. */
const DOUBT_MS = 5_000;

type Receipts = NonNullable<Backend['receipts']>;

/**
 * Follows the pops of one connection that have receipts, from their replies to the client.
 *
 * A reply counts as delivered when the operating system has accepted it, and the client has then
 * sent its next step or had a moment for that. The first alone is too early: Celery stores a task
 * under another key when it has got it, and drops the task if that write fails.
 *
 * The operating system also accepts a reply for a client that has left, if the node has not read
 * the end of the connection yet. So after a stall of the node, the next reply needs a probe. After
 * a hang, a client that is still connected may have stopped reading, as Celery does when one of its
 * other connections has failed. If it then leaves without another step, the reply is not delivered.
 */
export class Deliveries {
  readonly #receipts: Receipts;
  readonly #clock: Clock;
  /** The receipts of the replies that the operating system has not accepted. */
  readonly #unsent = new Map<Uint8Array, Receipt>();
  readonly #sent: Receipt[] = [];
  #cancelTimer: (() => void) | undefined;
  /** The time of the last evidence that the client was there. */
  #seenAt: number;
  #isInDoubt = false;

  constructor(receipts: Receipts, clock: Clock, openedAt: number) {
    this.#seenAt = openedAt - BACKLOG_MS;
    this.#receipts = receipts;
    this.#clock = clock;
  }

  /** To be called for each key from which a script or transaction with a receipt has popped. */
  noted(step: Step, key: Uint8Array): void {
    step.receipt!.isWritten = true;
    const { covered } = this.#receipts;
    if (covered !== undefined) countKey(covered, key);
  }

  /** To be called when a call has ended, with the very replies that will be written. */
  answered(steps: readonly Step[], replies: readonly Uint8Array[]): void {
    const { covered } = this.#receipts;
    for (const [at, { receipt }] of steps.entries()) {
      if (receipt === undefined) continue;
      const reply = replies[at];
      // Only replies without elements are shared, so a second receipt for one is not needed.
      const isEmpty = !reply || isNull(reply) || isError(reply) || this.#unsent.has(reply);
      if (isEmpty || (receipt.isConditional && !receipt.isWritten))
        this.#receipts.close(receipt, false);
      else this.#unsent.set(reply, receipt);
      // A receipt has no prefixes while the cluster version does not allow it.
      if (covered && !isEmpty && !receipt.isConditional && receipt.prefixes.length > 0)
        countPop(covered, steps[at]!, reply);
    }
  }

  /** To be called when `reply` will be written as a part of `whole`. */
  replace(reply: Uint8Array, whole: Uint8Array): void {
    const receipt = this.#take(reply);
    if (receipt !== undefined) this.#unsent.set(whole, receipt);
  }

  get isAwaiting(): boolean {
    return this.#unsent.size > 0;
  }

  /**
   * To be called just before replies are written. Returns whether the caller has to probe that the
   * client is still there, and to write no further reply otherwise.
   */
  sending(replies: readonly Uint8Array[]): boolean {
    const stalledAt = this.#receipts.stalledAt?.() ?? Number.NEGATIVE_INFINITY;
    const now = this.#clock.now();
    let hasPops = false;
    for (const reply of replies) {
      const receipt = this.#unsent.get(reply);
      if (receipt === undefined) continue;
      receipt.sentAt = now;
      hasPops = true;
    }
    if (!hasPops || stalledAt <= this.#seenAt) return false;
    const hungAt = this.#receipts.hungAt?.() ?? Number.NEGATIVE_INFINITY;
    this.#isInDoubt = hungAt > this.#seenAt && now - hungAt < DOUBT_MS;
    this.#seenAt = now;
    return true;
  }

  /** To be called when the operating system has accepted these replies. */
  sent(replies: readonly Uint8Array[]): void {
    for (const reply of replies) {
      const receipt = this.#take(reply);
      if (receipt === undefined) continue;
      this.#sent.push(receipt);
      const waitMs = this.#isInDoubt ? DOUBT_MS : ARRIVAL_MS;
      this.#cancelTimer ??= this.#clock.setTimer(() => this.confirm(), waitMs);
    }
  }

  /** Counts all replies that are sent as delivered. */
  confirm(): void {
    this.#settle(true);
  }

  /** To be called when the connection has ended. */
  close(): void {
    this.abandon(this.#unsent.keys());
    if (this.#isInDoubt) this.#settle(false);
  }

  /** Gives up replies that will not be sent. */
  abandon(replies: Iterable<Uint8Array>): void {
    for (const reply of replies) {
      const receipt = this.#take(reply);
      if (receipt !== undefined) this.#receipts.close(receipt, false);
    }
  }

  #settle(isDelivered: boolean): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (this.#sent.length > 0) this.#isInDoubt = false;
    for (const receipt of this.#sent.splice(0)) this.#receipts.close(receipt, isDelivered);
  }

  #take(reply: Uint8Array): Receipt | undefined {
    const receipt = this.#unsent.get(reply);
    this.#unsent.delete(reply);
    return receipt;
  }
}
