import type { DleError } from '@dle/common';
import { assert } from '@dle/common/internal';
import { errorReply, type Protocol, type ReplyRest, type RunOptions, type Step } from '@dle/redis';
import { hasBlocked, isDropped } from '@dle/redis/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import type { Caller } from '../../state/access/access.js';
import type { StepsCall, StepsResult } from '../redis-steps/steps-write.js';
import { onlyReads } from './call-router.js';
import type { RedisWrite } from './group-commit.js';
import type { ReadRound } from './local-reads.js';

/**
 * The states of a call.
 *
 * | state      | the call waits for                           | it may have run |
 * | ---------- | -------------------------------------------- | --------------- |
 * | `queued`   | its turn, or the end of a backoff            | no              |
 * | `starting` | the group commit, or a slot                  | no              |
 * | `sent`     | the outcome of its attempt                   | yes             |
 * | `ended`    | its turn, or the attempts behind its failure | yes             |
 * | `fencing`  | a leader that tells what its slot holds      | yes             |
 * | `fenced`   | its turn, to pass on what the fence found    | yes             |
 * | `answered` | nothing                                      |                 |
 *
 *     queued ─► starting ─► sent ─► ended ─────────────► answered
 *       ▲                            │ └► fencing ─► fenced ─┘
 *       └────────────────────────────┴───────┘ it has not run
 *
 * Only `queued` leads to an attempt, and a call returns there only if it is certain not to have
 * run. So no step runs twice, and one place decides whether a call may still run.
 */
export type CallState =
  'queued' | 'starting' | 'sent' | 'ended' | 'fencing' | 'fenced' | 'answered';

/** One request to run the steps of a call, or of several merged calls. It is sent only once. */
export interface Attempt extends StepsCall {
  readonly calls: readonly Call[];
  /** Passes the replies on to `calls`. */
  readonly write: RedisWrite;
  /** The term in which the attempt was sent. */
  readonly term: number;
  /** Set from the end of the attempt until the runner has handled it. */
  outcome: DleError | StepsResult | undefined;
}

/** Called when a call has become the oldest. `mayRun`: all steps in front of it have run. */
type TakeTurn = (call: Call, mayRun: boolean) => void;

/**
 * The steps that a connection has passed to the node together, until they have their replies. The
 * calls of a connection form a linked list, and are answered in that order. Each transition is a
 * method, which asserts where it comes from.
 */
export class Call implements RedisWrite {
  readonly steps: readonly Step[];
  readonly protocol: Protocol;
  readonly caller: Caller;
  readonly isGone: RunOptions['isGone'];
  readonly late: RunOptions['late'];
  readonly isRead: boolean;
  /** The value of `Backend.leaderTerm` when the call arrived. */
  readonly leaderTerm: number;
  state: CallState = 'queued';
  /** Undefined for the oldest call. */
  previous: Call | undefined;
  next: Call | undefined;
  /** Set in `sent`, `ended` and `fencing`. */
  attempt: Attempt | undefined;
  /** In `fenced`: the replies of the steps that have run, or the error if that stays unknown. */
  found: readonly Uint8Array[] | DleError | undefined;
  /** In `answered`: whether all steps have run, so that later calls may run. */
  isWhole = false;

  /** When the call began to wait for earlier calls. */
  queuedAt = 0;
  /** Whether a fault of the cluster has held up this call, or one in front of it. */
  isDelayed = false;
  /** When the first attempt failed, and since when the attempts have been refused. */
  failedAt: number | undefined;
  refusedAt: number | undefined;
  /** The key from which an unfinished flush goes on. */
  from: Uint8Array | undefined;
  /** For a read, the read index that was requested in advance. */
  round: ReadRound | undefined;
  /** Whether the call has read this node's state, so that a later read cannot see an older one. */
  hasReadLocally = false;
  /** The size of the replies of earlier calls, which the port has queued without backpressure. */
  #earlierBytes = 0;
  readonly #done: RedisWrite['done'];
  readonly #takeTurn: TakeTurn;

  constructor(
    steps: readonly Step[],
    { protocol, caller, isGone, late }: RunOptions,
    leaderTerm: number,
    done: RedisWrite['done'],
    takeTurn: TakeTurn,
  ) {
    this.steps = steps;
    this.protocol = protocol;
    this.caller = caller as Caller;
    this.isGone = isGone;
    this.late = late;
    this.isRead = onlyReads(this);
    this.leaderTerm = leaderTerm;
    this.#done = done;
    this.#takeTurn = takeTurn;
  }

  /** Whether so many replies are queued that the port should first check that the client reads. */
  get hasLargeBacklog(): boolean {
    return this.#earlierBytes > thresholds.earlierReplyBytes;
  }

  /**
   * Whether the call must not be sent any more. Its client may have given it up and written
   * something newer since, which the call would overwrite.
   */
  isAbandoned(leaderTerm: number): boolean {
    return (this.isDelayed || leaderTerm !== this.leaderTerm) && this.isGone?.() === true;
  }

  start(): void {
    assert(this.state === 'queued', 'only a call that has not run starts');
    const { previous } = this;
    const isInOrder = previous === undefined || previous.state === 'sent';
    assert(isInOrder, 'a call starts in its turn, or behind an attempt in flight');
    this.state = 'starting';
  }

  send(attempt: Attempt): void {
    assert(this.state === 'starting', 'only a call that has started is sent');
    const isChained = attempt.after !== undefined;
    assert(isChained === (this.previous !== undefined), 'an attempt names the call in front of it');
    this.state = 'sent';
    this.attempt = attempt;
    this.round = undefined;
  }

  end(): void {
    assert(this.state === 'sent', 'an attempt ends once');
    this.state = 'ended';
  }

  /** To be called when it is certain that no attempt so far has run, or will run. */
  requeue(): void {
    const { state } = this;
    const isKnown = state === 'starting' || state === 'ended' || state === 'fencing';
    assert(isKnown, 'a call is queued again only when its attempt has ended');
    this.state = 'queued';
    this.attempt = undefined;
  }

  beginFence(): void {
    assert(this.state === 'ended', 'a call is fenced only when its attempt has ended');
    this.state = 'fencing';
  }

  endFence(found: readonly Uint8Array[] | DleError): void {
    assert(this.state === 'fencing', 'a fence ends once');
    this.state = 'fenced';
    this.attempt = undefined;
    this.found = found;
  }

  /**
   * Answers the step behind `replies` with the error. If a fault has held up the call, the later
   * steps get that error too. Otherwise it may concern only one step, and the port gets the others
   * back.
   */
  fail(error: DleError, replies: readonly Uint8Array[] = []): void {
    const isKnown = this.state === 'queued' || replies === this.found;
    assert(isKnown || error.effect === 'unknown', 'the error of a call in doubt says so');
    const reply = errorReply(error);
    const length = mayRetry(error) ? this.steps.length : replies.length + 1;
    this.done(Array.from({ length }, (_, at) => replies[at] ?? reply));
  }

  /**
   * Answers the first steps. The port gets the others back, and may send them again. Every call
   * ends here, and its replies alone decide whether the next call may run.
   */
  done(replies: readonly Uint8Array[], rest?: ReplyRest): void {
    const { state, next, steps } = this;
    assert(state !== 'answered', 'a call is answered once');
    assert(state !== 'starting' && state !== 'fencing', 'nothing is pending for an answered call');
    assert(this.previous === undefined, 'the calls of a connection are answered in their order');
    const isComplete = replies.length === steps.length && rest === undefined;
    this.isWhole = isComplete && !hasBlocked(steps, replies) && !isDropped(replies.at(-1)!);
    this.state = 'answered';
    this.attempt = undefined;
    this.#done(replies, rest);
    if (next === undefined) return;
    this.next = undefined;
    next.previous = undefined;
    if (!this.hasReadLocally) next.round = undefined;
    next.#earlierBytes = this.#earlierBytes;
    for (const { length } of replies) next.#earlierBytes += length;
    this.#takeTurn(next, this.isWhole);
  }
}

/** Returns a call and the later calls of its connection. */
export function lineFrom(first: Call): Call[] {
  const line = [];
  for (let call: Call | undefined = first; call !== undefined; call = call.next) line.push(call);
  return line;
}

/** Whether another attempt can have another outcome. */
export function mayRetry({ retryable, effect }: DleError): boolean {
  return retryable || effect === 'unknown';
}
