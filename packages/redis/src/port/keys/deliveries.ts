import type { Clock } from '@dle/common';
import type { Backend, Step } from '../../backend.js';
import { isPop } from '../../commands/give-back.js';
import { isError, isNull } from '../../protocol/replies.js';
import { countKey, countPop } from './covered-pops.js';
import { needsAnotherCommand } from './job-libraries.js';
import type { PopOrder } from './pop-order.js';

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
 * a hang, a worker that is still connected may have stopped reading, as Celery does when one of its
 * other connections has failed. It runs no job without another command (`needsReply`), so it does
 * not have the job if it leaves without one.
 */
export class Deliveries {
  readonly #receipts: Receipts;
  readonly #clock: Clock;
  readonly #order: PopOrder;
  /** The pops whose replies the operating system has not accepted, also those without a receipt. */
  readonly #unsent = new Map<Uint8Array, Step>();
  readonly #sent: Step[] = [];
  #cancelTimer: (() => void) | undefined;
  /** The time of the last evidence that the client was there. */
  #seenAt: number;
  #isInDoubt = false;

  constructor(receipts: Receipts, clock: Clock, order: PopOrder, openedAt: number) {
    this.#seenAt = openedAt - BACKLOG_MS;
    this.#receipts = receipts;
    this.#clock = clock;
    this.#order = order;
  }

  /** To be called for each key from which a script or transaction with a receipt has popped. */
  noted({ receipt }: Step, key: Uint8Array): void {
    const { covered = [] } = this.#receipts;
    receipt!.isWritten = true;
    if (countKey(covered, key)) receipt!.awaitsClient = receipt!.needsReply = true;
  }

  /** To be called when a call has ended, with the very replies that will be written. */
  answered(steps: readonly Step[], replies: readonly Uint8Array[]): void {
    for (let at = 0; at < steps.length; at++) {
      const step = steps[at]!;
      const { receipt } = step;
      const reply = replies[at];
      if (receipt === undefined) {
        if (isPop(step) && this.#hasElements(reply)) this.#unsent.set(reply, step);
        continue;
      }
      const mayHaveRecord = receipt.cover && (!receipt.isConditional || receipt.isWritten);
      if (!mayHaveRecord || !this.#hasElements(reply)) {
        this.#receipts.close(receipt, false);
        continue;
      }
      this.#unsent.set(reply, step);
      if (receipt.isConditional) continue;
      const { covered = [] } = this.#receipts;
      receipt.awaitsClient = receipt.needsReply =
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
    const pop = this.#take(reply);
    if (pop !== undefined) this.#unsent.set(whole, pop);
  }

  get isAwaiting(): boolean {
    return this.#unsent.size > 0;
  }

  /** Whether this is the reply of a pop, and is not sent. */
  awaits(reply: Uint8Array): boolean {
    return this.#unsent.has(reply);
  }

  /**
   * To be called just before replies are written. Returns whether the caller has to probe that the
   * client is still there, and to write no further reply otherwise.
   */
  sending(replies: readonly Uint8Array[]): boolean {
    const stalledAt = this.#receipts.stalledAt?.() ?? Number.NEGATIVE_INFINITY;
    const now = this.#clock.now();
    let hasPops = false;
    let needsReply = false;
    for (const reply of replies) {
      const receipt = this.#unsent.get(reply)?.receipt;
      if (receipt === undefined) continue;
      receipt.sentAt = now;
      hasPops = true;
      needsReply ||= receipt.needsReply === true;
    }
    if (!hasPops || stalledAt <= this.#seenAt) return false;
    const hungAt = this.#receipts.hungAt?.() ?? Number.NEGATIVE_INFINITY;
    this.#isInDoubt = needsReply && hungAt > this.#seenAt && now - hungAt < DOUBT_MS;
    this.#seenAt = now;
    return true;
  }

  /** To be called when the operating system has accepted these replies, or may have. */
  sent(replies: readonly Uint8Array[]): void {
    for (const reply of replies) {
      const pop = this.#take(reply);
      if (pop === undefined) continue;
      if (!pop.receipt?.awaitsClient) {
        // The pops in front of this one could only go back from the middle of the pipeline.
        this.#order.keep(pop);
        this.#close(pop, true);
        continue;
      }
      this.#sent.push(pop);
      const waitMs = this.#isInDoubt ? DOUBT_MS : ARRIVAL_MS;
      this.#cancelTimer ??= this.#clock.setTimer(() => this.confirm(), waitMs);
    }
    this.#receipts.announce?.();
  }

  /** To be called when the client sends anything. Even a `QUIT` shows that it has not given up. */
  heard(): void {
    if (this.#isInDoubt) this.confirm();
  }

  /** Counts all replies that are sent as delivered. */
  confirm(): void {
    this.#settle(true);
  }

  /** To be called when the connection has ended. Returns the pops that have to be put back. */
  close(): { readonly steps: Step[]; readonly replies: Uint8Array[] } {
    if (this.#isInDoubt) this.#settle(false);
    const pops = { steps: [] as Step[], replies: [] as Uint8Array[] };
    for (const [reply, pop] of this.#unsent) {
      const mayUndo = this.#order.mayUndo(pop);
      this.#close(pop, !mayUndo);
      if (!mayUndo) continue;
      pops.steps.push(pop);
      pops.replies.push(reply);
    }
    this.#unsent.clear();
    this.#receipts.announce?.();
    return pops;
  }

  /** Gives up replies that will not be sent. */
  abandon(replies: Iterable<Uint8Array>): void {
    for (const reply of replies) {
      const pop = this.#take(reply);
      if (pop !== undefined) this.#close(pop, false);
    }
  }

  #settle(isDelivered: boolean): void {
    if (this.#sent.length === 0) return;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#isInDoubt = false;
    for (const pop of this.#sent.splice(0))
      this.#close(pop, isDelivered || !this.#order.mayUndo(pop));
    this.#receipts.announce?.();
  }

  #close(pop: Step, isDelivered: boolean): void {
    const { receipt } = pop;
    if (receipt === undefined) return;
    if (!this.#order.mayUndo(pop)) receipt.sentAt = undefined;
    this.#receipts.close(receipt, isDelivered);
  }

  #take(reply: Uint8Array): Step | undefined {
    const pop = this.#unsent.get(reply);
    this.#unsent.delete(reply);
    return pop;
  }
}
