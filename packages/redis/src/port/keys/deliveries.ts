import type { Clock } from '@dle/common';
import type { Backend, Receipt, Step } from '../../backend.js';
import { isError, isNull } from '../../protocol/replies.js';
import { countKey, countPop } from './covered-pops.js';
import { needsAnotherCommand } from './job-libraries.js';

/** A client that sends no further step has its reply after this time, in milliseconds. */
const ARRIVAL_MS = 100;
/** A connection that is accepted this soon after a stall may have been waiting during it. */
const BACKLOG_MS = 100;
/** For this long after a hang, clients may still be giving up their connections. */
const DOUBT_MS = 5_000;
/** The length of `*0\r\n`. A reply with an element is longer. */
const EMPTY_ARRAY_BYTES = 4;

type Receipts = NonNullable<Backend['receipts']>;

/**
 * Follows the pops of one connection that have receipts, from their replies to the client.
 *
 * A reply counts as delivered when the operating system has accepted it. That is too early for a
 * client that drops the job if its next command fails: the worker of some libraries, or a script
 * that takes delayed jobs from a sorted set. Their receipts have `awaitsClient`, as have those of
 * `Cover.redeliver`: the client must also have sent its next step, or had a moment for that.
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
    const { covered = [] } = this.#receipts;
    step.receipt!.isWritten = true;
    if (countKey(covered, key)) step.receipt!.awaitsClient = true;
  }

  /** To be called when a call has ended, with the very replies that will be written. */
  answered(steps: readonly Step[], replies: readonly Uint8Array[]): void {
    for (let at = 0; at < steps.length; at++) {
      const step = steps[at]!;
      const { receipt } = step;
      if (receipt === undefined) continue;
      const reply = replies[at];
      const mayHaveRecord = receipt.cover && (!receipt.isConditional || receipt.isWritten);
      if (!mayHaveRecord || !this.#hasElements(reply)) {
        this.#receipts.close(receipt, false);
        continue;
      }
      this.#unsent.set(reply, receipt);
      if (receipt.isConditional) continue;
      const { covered = [] } = this.#receipts;
      receipt.awaitsClient =
        countPop(covered, step, reply) || needsAnotherCommand(step.commands[0]!);
    }
  }

  #hasElements(reply: Uint8Array | undefined): reply is Uint8Array {
    if (reply === undefined || reply.length <= EMPTY_ARRAY_BYTES) return false;
    // Only replies without elements are shared, so a second receipt for one is not needed.
    return !isNull(reply) && !isError(reply) && !this.#unsent.has(reply);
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
      if (!receipt.awaitsClient && !this.#isInDoubt) {
        this.#receipts.close(receipt, true);
        continue;
      }
      this.#sent.push(receipt);
      const waitMs = this.#isInDoubt ? DOUBT_MS : ARRIVAL_MS;
      this.#cancelTimer ??= this.#clock.setTimer(() => this.confirm(), waitMs);
    }
    this.#receipts.announce?.();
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
    if (this.#sent.length === 0) return;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#isInDoubt = false;
    for (const receipt of this.#sent.splice(0)) this.#receipts.close(receipt, isDelivered);
    this.#receipts.announce?.();
  }

  #take(reply: Uint8Array): Receipt | undefined {
    const receipt = this.#unsent.get(reply);
    this.#unsent.delete(reply);
    return receipt;
  }
}
