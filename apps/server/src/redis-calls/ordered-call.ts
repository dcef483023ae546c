import type { Protocol, ReplyRest, RunOptions, Step } from '@dle/redis';
import { hasBlocked } from '@dle/redis/internal';
import type { Caller } from '../access/access.js';
import { thresholds } from '../shared/thresholds.js';
import { onlyReads, type ReadRound } from './commands.js';
import type { RedisWrite } from './group-commit.js';

/**
 * The steps that a connection has passed to the node together, until they have their replies. The
 * calls of a connection form a linked list, and end in that order. Only the oldest call is retried.
 * Each later call may be sent ahead once, and the leader runs it only if the whole previous call
 * has run: see `CallChains`.
 */
export class OrderedCall<Attempt> implements RedisWrite {
  readonly steps: readonly Step[];
  readonly protocol: Protocol;
  readonly caller: Caller;
  readonly isGone: RunOptions['isGone'];
  readonly late: RunOptions['late'];
  readonly isRead: boolean;
  /** Undefined for the oldest call. */
  previous: OrderedCall<Attempt> | undefined;
  next: OrderedCall<Attempt> | undefined;
  /**
   * The first attempt at the leader, until its outcome is handled. Merged calls share an attempt.
   */
  attempt: Attempt | undefined;
  /** For a read, the read index that was requested in advance. */
  round: ReadRound | undefined;
  /**
   * Whether the call has read this node's own state, so that a later read cannot see an older
   * state.
   */
  hasReadLocally = false;
  /**
   * When the call began to wait for earlier calls, and whether the previous call found no leader.
   */
  queuedAt = 0;
  followsFailure = false;
  /** Whether the call has ended with a transient failure of the cluster. */
  hasFailed = false;
  /** Set when the call has its replies: whether all steps have run, so that later calls may run. */
  isWhole: boolean | undefined;
  /** The size of the replies of earlier calls, which the port has queued without backpressure. */
  earlierBytes = 0;
  readonly #done: RedisWrite['done'];
  readonly #takeTurn: (call: OrderedCall<Attempt>, mayRun: boolean) => void;

  /** `takeTurn` is called for the next call when this one has its replies. */
  constructor(
    steps: readonly Step[],
    { protocol, caller, isGone, late }: RunOptions,
    done: RedisWrite['done'],
    takeTurn: (call: OrderedCall<Attempt>, mayRun: boolean) => void,
  ) {
    this.steps = steps;
    this.protocol = protocol;
    this.caller = caller as Caller;
    this.isGone = isGone;
    this.late = late;
    this.isRead = onlyReads(this);
    this.#done = done;
    this.#takeTurn = takeTurn;
  }

  /** Whether so many replies are queued that the port should first check that the client reads. */
  get hasLargeBacklog(): boolean {
    return this.earlierBytes > thresholds.earlierReplyBytes;
  }

  done(replies: readonly Uint8Array[], rest?: ReplyRest): void {
    const { steps, next } = this;
    const isWhole =
      replies.length === steps.length && rest === undefined && !hasBlocked(steps, replies);
    this.isWhole = isWhole;
    this.attempt = undefined;
    this.#done(replies, rest);
    if (next === undefined) return;
    this.next = undefined;
    next.previous = undefined;
    next.followsFailure = this.hasFailed;
    if (!this.hasReadLocally) next.round = undefined;
    next.earlierBytes = this.earlierBytes;
    for (const { length } of replies) next.earlierBytes += length;
    this.#takeTurn(next, isWhole);
  }
}
