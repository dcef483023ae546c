import { DleError } from '@dle/common';
import { assert } from '@dle/common/internal';
import type { QueuedCall, ReplyRest, Step } from '../../backend.js';
import { hasBlocked, isReadOnly } from '../../commands/run-step.js';
import { errorReply } from '../../protocol/errors.js';
import { thresholds } from '../../thresholds.js';
import { failure, isStep, Message } from '../answers.js';
import type { CallListener, PortClient } from '../client.js';
import { BEHIND_DROPPED, isDropped } from '../dropped.js';
import { hasPopped } from '../keys/pop-order.js';
import type { Tally } from './tally.js';

/** A reply of this size needs no check of the memory. */
const SMALL_REPLY_BYTES = 4_096;
/** Takes the place of a reply that is not known yet. */
const PENDING = new Uint8Array(0);
/** A shared empty array. Nothing is ever added to it: see `pushed`. */
const NONE: never[] = [];

/** What a pipeline needs of its connection. */
export interface PipelineOwner {
  /** Whether there is memory for replies of this size. */
  hasRoomFor(bytes: number): boolean;
  /**
   * Called when replies have become known. `isStuck` says that the backend ran no step of a call.
   */
  answered(isStuck: boolean): void;
}

/** Commands that have arrived together. Their steps go to the backend in one call. */
export class Burst {
  /** The position in the received bytes from which the words of this burst keep them in memory. */
  readonly from: number;
  beganAt: number;
  /** The memory of the burst in addition to the received bytes. */
  bytes = 0;
  replies: Uint8Array[] = NONE;
  /** The size of the large replies that are not written yet. */
  replyBytes = 0;
  /**
   * For each reply, the step or message that produces it. Undefined if the port answered at once.
   */
  sources: (Step | Message | undefined)[] = NONE;
  /** The steps that have not run. */
  steps: Step[] = NONE;
  hasMessages = false;
  /** Whether the burst has started, so that its messages may be sent. */
  isStarted = false;
  /** The value of `Link.refusal` when the burst started. */
  refusal: Uint8Array | undefined;
  /** How many commands of the burst have run (`passed`), and how many replies are written. */
  passed = 0;
  written = 0;
  /** The number of calls and messages of this burst that have run but have no final replies yet. */
  awaited = 0;
  /** For the last call: the position of its first step, and how many of its steps have replies. */
  firstRun = 0;
  finalReplies = 0;
  /** The number of those steps that are not counted in `passed` yet. */
  unpassed = 0;
  /** See `PipelineOwner.answered`. */
  isStuck = false;
  /**
   * The rest of a reply that is sent in slices, and the number of replies up to and including it.
   */
  sliced: { readonly rest: ReplyRest; readonly end: number } | undefined;
  /** See `CallListener.beforeReplies`. */
  beforeReplies: (() => void) | undefined;
  /** See `Pipeline.whenAnswered`. */
  answered: PromiseWithResolvers<void> | undefined;

  constructor(from: number, now: number) {
    this.from = from;
    this.beganAt = now;
  }

  /** Whether another command can join the burst. See `StepShares` for `share`. */
  isOpen(share: number): boolean {
    return this.replies.length < thresholds.stepsAtOnce && this.steps.length < share;
  }

  add(answer: Uint8Array | Step | Message): void {
    const isReply = answer instanceof Uint8Array;
    this.replies = pushed(this.replies, isReply ? answer : PENDING);
    this.sources = pushed(this.sources, isReply ? undefined : answer);
    if (isReply) return;
    if (isStep(answer)) this.steps = pushed(this.steps, answer);
    else this.hasMessages = true;
  }
}

/**
 * Holds the commands of a connection from parsing until their replies are written. A burst goes to
 * the backend while earlier bursts are in flight, if the backend keeps their order. A published
 * message is sent when the steps before it have run. Later steps do not wait for the message.
 *
 * If the backend runs only some steps of a call, or a blocking command finds nothing, the pipeline
 * is **cut**: the backend runs none of the later calls. They are sent again when all earlier
 * replies are written. If a command is dropped, the pipeline is **broken**: later commands fail.
 */
export class Pipeline implements CallListener<Burst> {
  /** The memory of the bursts in addition to the received bytes. */
  bytes = 0;
  /** Whether a command was dropped. */
  isBroken = false;
  readonly #client: PortClient;
  readonly #tally: Tally;
  readonly #owner: PipelineOwner;
  readonly #bursts: Burst[] = [];
  /** The number of bursts that have gone to the backend. */
  #sent = 0;
  /** The number of calls in flight, and the newest call if another may be chained to it. */
  #calls = 0;
  #lastCall: QueuedCall | undefined;
  /** The number of steps in those calls. */
  #steps = 0;
  /** The sum of `Burst.awaited`. */
  #awaited = 0;
  #isCut = false;
  /**
   * How often the pipeline was cut since a call last ran completely. After two cuts, calls stop
   * overlapping, because the calls behind a cut are wasted.
   */
  #cuts = 0;
  #blocked: Step | undefined;
  /** The first dropped step of a call, until the messages in front of it are sent. */
  #dropped: Step | undefined;
  /** The `popNumber` of the last pop that has run. */
  #popNumber = 0;

  constructor(client: PortClient, tally: Tally, owner: PipelineOwner) {
    this.#client = client;
    this.#tally = tally;
    this.#owner = owner;
  }

  /** When the oldest unanswered burst began. Undefined if there is none. */
  get beganAt(): number | undefined {
    return this.#bursts[0]?.beganAt;
  }

  get length(): number {
    return this.#bursts.length;
  }

  /** See `Burst.from`. */
  get from(): number {
    return this.#bursts.length === 0 ? Number.POSITIVE_INFINITY : this.#bursts[0]!.from;
  }

  /** Whether calls or messages are in flight. */
  get isBusy(): boolean {
    return this.#calls + this.#awaited > 0;
  }

  /** Whether a further burst could go to the backend at once. */
  get hasRoom(): boolean {
    const { length } = this.#bursts;
    if (length === 0) return true;
    if (length >= thresholds.burstsInFlight || this.#sent < length) return false;
    if (this.#steps >= this.#client.port.stepShares.share) return false;
    // The commands that arrive during a call that runs alone are left unparsed, to form one burst.
    return this.#takesCall && this.#client.tracker?.hasLoneFlight !== true;
  }

  /** Whether steps have yet to go to the backend, for the first time or again. */
  get hasUnsent(): boolean {
    return this.#isCut || this.#sent < this.#bursts.length;
  }

  /** The burst that `start` would send. Undefined if there is none, or if it has to wait. */
  get next(): Burst | undefined {
    if (this.#sent >= this.#bursts.length || !this.#takesCall) return undefined;
    const burst = this.#bursts[this.#sent]!;
    return this.isBusy && this.#client.tracker?.mayOverlap(burst.steps) === false
      ? undefined
      : burst;
  }

  /** A blocking command that has found nothing, when it is the oldest command. See `unblock`. */
  get blocked(): Step | undefined {
    return this.isBusy ? undefined : this.#blocked;
  }

  get #takesCall(): boolean {
    if (this.#isCut) return false;
    if (this.#calls === 0) return true;
    return this.#lastCall !== undefined && this.#cuts < 2 && this.#client.passesCallsAtOnce;
  }

  /** See `Link.whenAnswered`. */
  whenAnswered(): Promise<void> | undefined {
    if (!this.isBusy) return undefined;
    const last = this.#bursts.at(-1)!;
    last.answered ??= Promise.withResolvers();
    return last.answered.promise;
  }

  add(burst: Burst): void {
    this.#bursts.push(burst);
    this.bytes += burst.bytes;
  }

  /** Sends the messages of `next` that are due, and its steps. */
  start(): void {
    const burst = this.#bursts[this.#sent++]!;
    const { steps } = burst;
    assert(!this.#isCut, 'no burst starts behind steps that have not run');
    burst.refusal = this.#client.link.refusal();
    burst.isStarted = true;
    this.#pass(0);
    if (steps.length === 0) {
      this.#owner.answered(false);
      return;
    }
    if (this.#calls++ === 0) this.#client.port.stepShares.busyConnections++;
    this.#steps += steps.length;
    const call = this.#client.enqueue(steps, this.#lastCall, this, burst);
    if (this.#calls > 0) this.#lastCall = call;
  }

  ran(burst: Burst, replies: readonly Uint8Array[], rest: ReplyRest | undefined): void {
    const { steps } = burst;
    const { length } = replies;
    assert(length <= steps.length && this.#calls > 0, 'the backend answers each step once');
    if (length > 0 && isDropped(replies[length - 1]!)) {
      this.#dropped = steps[replies.findIndex(isDropped)];
    }
    burst.firstRun = burst.passed;
    burst.isStuck = length === 0 && !this.#isCut;
    this.#steps -= steps.length;
    if (--this.#calls === 0) {
      this.#lastCall = undefined;
      this.#client.port.stepShares.busyConnections--;
    }
    this.#await(burst);
    const isBlocked = hasBlocked(steps, replies);
    if (isBlocked) this.#blocked = steps[length - 1];
    if (length === steps.length && !isBlocked && rest === undefined) this.#cuts = 0;
    else if (!this.#isCut) {
      this.#isCut = true;
      this.#cuts++;
    }
    burst.steps = length === steps.length ? NONE : steps.slice(length);
    burst.finalReplies = isBlocked ? length - 1 : length;
    burst.unpassed = burst.finalReplies;
  }

  passed(burst: Burst, most: number): void {
    const passed = Math.min(most, burst.unpassed);
    burst.unpassed -= passed;
    if (passed > 0) this.#pass(passed);
  }

  beforeReplies(burst: Burst, action: () => void): void {
    burst.beforeReplies = action;
  }

  done(burst: Burst, replies: readonly Uint8Array[], rest?: ReplyRest): void {
    let at = burst.firstRun;
    let kept = 0;
    for (let next = 0, size = 0; next < burst.finalReplies; at++) {
      const source = burst.sources[at];
      if (source === undefined || (burst.hasMessages && source instanceof Message)) continue;
      const reply = replies[next++]!;
      size += reply.length;
      const fits =
        reply.length <= SMALL_REPLY_BYTES ||
        rest !== undefined ||
        this.#owner.hasRoomFor(size) ||
        // The elements of a pop that cannot be undone exist only in this reply.
        (hasPopped(source as Step) && !this.#client.popOrder.isLast(source as Step));
      burst.replies[at] = fits ? reply : this.#inPlaceOfReply(source as Step, reply);
      if (fits && reply.length > SMALL_REPLY_BYTES) kept += reply.length;
    }
    burst.replyBytes += kept;
    this.bytes += kept;
    if (rest !== undefined) burst.sliced = { rest, end: at };
    this.#arrive(burst, burst.isStuck);
  }

  /** Gives `blocked` its reply. An empty reply ends the connection, so nothing runs after it. */
  unblock(reply: Uint8Array): void {
    const burst = this.#bursts[0]!;
    assert(burst.sources[burst.passed] === this.#blocked, 'only the oldest command is blocked');
    this.isBroken ||= isDropped(reply);
    this.#blocked = undefined;
    this.#cuts = 0;
    burst.replies[burst.passed] = reply;
    burst.sources[burst.passed++] = undefined;
    if (reply.length > 0) this.#pass(0);
  }

  /** Restarts the latency measurement of all bursts, so that a blocked wait is not counted. */
  restart(now: number): void {
    for (const burst of this.#bursts) burst.beganAt = now;
  }

  /**
   * Removes and returns the replies that can be written. If the last reply continues in slices,
   * `takeRest` gets its rest, and no further reply may be taken until that has been sent.
   */
  takeReplies(takeRest: (rest: ReplyRest) => void): readonly Uint8Array[] {
    const bursts = this.#bursts;
    let taken: readonly Uint8Array[] = NONE;
    while (bursts.length > 0 && bursts[0]!.awaited === 0) {
      const burst = bursts[0]!;
      const { replies, sliced, written, beforeReplies } = burst;
      burst.beforeReplies = undefined;
      beforeReplies?.();
      const end = sliced?.end ?? burst.passed;
      const part = end - written === replies.length ? replies : replies.slice(written, end);
      burst.written = end;
      this.bytes -= burst.replyBytes;
      burst.replyBytes = 0;
      // The rest of the burst can take long, and must not keep these replies in memory.
      if (part !== replies) replies.fill(PENDING, written, end);
      this.#tally.answered(part, sliced !== undefined, burst.beganAt);
      taken = taken.length === 0 ? part : taken.concat(part);
      if (sliced !== undefined) {
        burst.sliced = undefined;
        takeRest(sliced.rest);
        this.#endWaits();
        return taken;
      }
      if (end < replies.length) break;
      bursts.shift();
      burst.answered?.resolve();
      this.bytes -= burst.bytes;
      if (this.#sent > 0) this.#sent--;
    }
    if (this.#isCut && !this.isBusy && this.#blocked === undefined) {
      this.#isCut = false;
      this.#sent = 0;
    }
    if (!this.isBusy) this.#endWaits();
    return taken;
  }

  /** The reply that `takeReplies` would begin with. Empty if it is unknown, or was in slices. */
  get firstReply(): Uint8Array {
    const { replies, written } = this.#bursts[0]!;
    return replies[written] ?? PENDING;
  }

  /** Returns the pops that have run, whose replies are not written, and that can be undone. */
  unsentPops(): { readonly steps: Step[]; readonly replies: Uint8Array[] } {
    const pops = { steps: [] as Step[], replies: [] as Uint8Array[] };
    for (const { sources, replies, written, passed } of this.#bursts) {
      for (let at = written; at < passed; at++) {
        const source = sources[at];
        if (source === undefined || !isStep(source) || !hasPopped(source)) continue;
        if (!this.#client.popOrder.mayUndo(source)) continue;
        pops.steps.push(source);
        pops.replies.push(replies[at]!);
      }
    }
    return pops;
  }

  /** Drops all commands. Nothing may be in flight. */
  close(): void {
    assert(!this.isBusy, 'a pipeline closes only when nothing is in flight');
    this.#endWaits();
    for (const { steps, sliced } of this.#bursts.splice(0)) {
      for (const { watches } of steps) for (const watch of watches) watch.close();
      sliced?.rest.close();
    }
    this.bytes = 0;
    this.#sent = 0;
    this.#blocked = undefined;
  }

  /**
   * Resolves `whenAnswered` early: the remaining commands may wait long for the client or a push.
   */
  #endWaits(): void {
    for (const burst of this.#bursts) {
      burst.answered?.resolve();
      burst.answered = undefined;
    }
  }

  /**
   * Marks `count` more steps as run, and advances to the next step that has not run. The messages
   * on the way are published.
   */
  #pass(count: number): void {
    let left = count;
    for (const burst of this.#bursts) {
      const { sources, hasMessages } = burst;
      if (!burst.isStarted) return;
      for (; burst.passed < sources.length; burst.passed++) {
        const source = sources[burst.passed];
        if (hasMessages && source instanceof Message) this.#publish(burst, burst.passed, source);
        else if (source !== undefined) {
          if (left-- === 0) return;
          this.#popNumber = (source as Step).popNumber ?? this.#popNumber;
          if (source === this.#dropped) [this.isBroken, this.#dropped] = [true, undefined];
        }
      }
    }
  }

  #publish(burst: Burst, at: number, message: Message): void {
    this.#await(burst);
    const end = (reply: Uint8Array): void => {
      burst.replies[at] = reply;
      this.#arrive(burst, false);
    };
    const refusal = this.isBroken ? BEHIND_DROPPED : burst.refusal;
    if (refusal === undefined) this.#client.popOrder.keep({ popNumber: this.#popNumber });
    const sent = refusal === undefined ? message.send() : Promise.resolve(refusal);
    sent.then(end, (error) => end(failure(error)));
  }

  /** Returns the error for a step that has run, and for whose reply there is no memory. */
  #inPlaceOfReply(step: Step, reply: Uint8Array): Uint8Array {
    const client = this.#client;
    if (hasPopped(step)) void client.giveBack([step], client.caller!, [reply]);
    const { code, message } = client.link.memory.shortage();
    const effect = isReadOnly(step) ? 'none' : 'unknown';
    return errorReply(new DleError(code, message, { effect }));
  }

  #await(burst: Burst): void {
    burst.awaited++;
    this.#awaited++;
  }

  #arrive(burst: Burst, isStuck: boolean): void {
    this.#awaited--;
    if (--burst.awaited === 0) this.#owner.answered(isStuck);
  }
}

/** Appends an item. Most bursts have one command, for which `push` would allocate room for 17. */
function pushed<Item>(items: Item[], item: Item): Item[] {
  if (items.length === 0) return [item];
  items.push(item);
  return items;
}
