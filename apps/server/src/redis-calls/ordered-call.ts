import type { Protocol, ReplyRest, RunOptions, Step } from '@dle/redis';
import { hasBlocked } from '@dle/redis/internal';
import type { Caller } from '../access/access.js';
import { thresholds } from '../shared/thresholds.js';
import { onlyReads, type ReadRound } from './commands.js';
import type { RedisWrite } from './write-groups.js';

/**
 * The steps that a connection has passed to the node at once, until they have their replies. The
 * calls of a connection form a list, and end in its order. Only the oldest one is retried. The
 * others may have one attempt ahead of their turn, which the leader runs only behind the whole
 * call in front of it: see `CallChains`.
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
  /** Its first attempt at the leader, until that is handled. For a group, all parts have the same. */
  attempt: Attempt | undefined;
  /** For a read: the round that confirms it ahead of its turn. */
  round: ReadRound | undefined;
  /** Whether it has read the state of this node. A later read then cannot find an older one. */
  hasReadLocally = false;
  /** When it began to wait for other calls, and whether the last of these has found no leader. */
  queuedAt = 0;
  followsFailure = false;
  /** Whether the cluster has failed it. */
  hasFailed = false;
  /** Set when it has its replies: whether the calls behind it may run. */
  isWhole: boolean | undefined;
  /** The size of the replies of the calls in front of it. The port has not waited for their reader. */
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

  /** Whether the port should first see if its client reads. */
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
