import { DleError } from '@dle/common';
import { errorReply, type QueuedCall, type RunOptions, type Step } from '@dle/redis';
import { isListing } from '@dle/redis/internal';
import type { Consensus } from '../consensus/raft-runner.js';
import type { StepsResult } from '../redis-steps/steps-write.js';
import { Attempts, type AttemptsComponents } from './attempts.js';
import type { Call, CallRun } from './call-run.js';
import { knowsChains } from './commands.js';
import { GroupCommit, type RedisWrite } from './group-commit.js';
import { LongStrings } from './long-strings.js';
import { OrderedCall } from './ordered-call.js';
import { FATAL } from './suspects.js';

const TWO_LEADERS = errorReply(
  new DleError(
    'DLE_LIMIT',
    'two leaders were lost during this command, so it is not sent to a third. It has changed nothing',
  ),
);

const IN_DOUBT = new DleError(
  'DLE_OUTCOME_UNKNOWN',
  'the leader was lost before it answered: the command may or may not have taken effect',
  { effect: 'unknown' },
);

/**
 * Runs the calls of the Redis clients of this node, and keeps the order of those of a connection.
 * `GroupCommit` joins the writes of different connections, and `Attempts` sends and retries them.
 *
 * | call       | how to tell it           | what it may do                                      |
 * | ---------- | ------------------------ | --------------------------------------------------- |
 * | queued     | `previous`, no `attempt` | a read behind reads alone asks for its read index   |
 * | ahead      | `previous` and `attempt` | one attempt, which names the call in front of it    |
 * | taken back | its `attempt` is a retry | wait for its turn, and then ask its slot            |
 * | oldest     | no `previous`            | join a group, be retried, and get its replies       |
 * | answered   | `isWhole` is set         | pass the turn on. Unless it is whole, no other runs |
 *
 * Invariants:
 *
 * - The calls of a connection are answered in their order, each once.
 * - The outcome of an attempt ahead counts only if the first attempt of each call in front of it
 *   has succeeded. Otherwise the calls are retried one by one, and their slots tell what has run.
 * - A failed call is handled only when the attempts behind it have ended: the entry of one of them
 *   may have stored its replies.
 */
export class CommandRunner {
  readonly #components: AttemptsComponents;
  readonly #attempts: Attempts;
  readonly #groupCommit: GroupCommit;

  constructor(components: AttemptsComponents) {
    this.#components = components;
    this.#attempts = new Attempts(components, {
      sent: (run) => this.#sent(run),
      ended: (run, outcome) => this.#ended(run, outcome),
    });
    const strings = new LongStrings(() => components.consensus()?.replica);
    this.#groupCommit = new GroupCommit(
      components.clock,
      (write, parts) =>
        this.#attempts.attempt(this.#attempts.runOf(write, true, parts as Call[] | undefined)),
      (step) => strings.isChangedBy(step),
    );
  }

  /** See `Attempts.isOutdated`. */
  get isOutdated(): boolean {
    return this.#attempts.isOutdated;
  }

  /** See `Backend.enqueue`. */
  run(
    steps: readonly Step[],
    options: RunOptions,
    done: RedisWrite['done'],
    after?: QueuedCall,
  ): QueuedCall {
    const call = new OrderedCall(steps, options, done, this.#takeTurn);
    const previous = after as Call | undefined;
    if (previous === undefined) this.#begin(call);
    else if (previous.isWhole !== undefined) this.#takeTurn(call, previous.isWhole);
    else {
      previous.next = call;
      call.previous = previous;
      call.queuedAt = this.#components.patientClock.now();
      this.#goAhead(call);
    }
    return call;
  }

  /** Sends the open batch of the group commit now. */
  flush(): void {
    this.#groupCommit.flush();
  }

  /** Stops asking for the outcomes of calls that have failed. */
  close(): void {
    this.#attempts.close();
  }

  #begin(call: Call): void {
    const lostTerm = this.#attempts.suspects.termOf(call.steps);
    if (lostTerm === FATAL) call.done([TWO_LEADERS]);
    else if (call.isRead) {
      this.#attempts.send(this.#attempts.runOf(call, false), call.round);
      this.#goAhead(call.next);
    } else if (lostTerm === undefined) this.#groupCommit.add(call);
    else this.#attempts.attempt({ ...this.#attempts.runOf(call, true), isRetry: true, lostTerm });
  }

  #sent(run: CallRun): void {
    for (const { next, attempt } of run.calls) if (attempt === run) this.#goAhead(next);
  }

  /**
   * Pipelining: sends `first` and the calls behind it before the calls in front of them are
   * answered, as far as that is possible.
   */
  #goAhead(first: Call | undefined): void {
    for (let call = first; call !== undefined && call.attempt === undefined; call = call.next) {
      const consensus = this.#components.consensus();
      if (consensus === undefined) return;
      // A read with only reads in front of it stays at this node, and asks for its read index now.
      if (call.isRead && !followsWrite(call)) {
        call.round ??= this.#components.commands.beginRound(consensus);
      } else if (!this.#sendAhead(call, consensus)) return;
    }
  }

  #sendAhead(call: Call, consensus: Consensus): boolean {
    const earlier = call.previous!.attempt;
    if (earlier?.call === undefined || earlier.isRetry || earlier.outcome !== undefined)
      return false;
    if (earlier.term !== consensus.raft.core.term || !knowsChains(consensus)) return false;
    if (isListing(call.steps[0]!) || this.#attempts.suspects.termOf(call.steps) !== undefined)
      return false;
    const slot = this.#attempts.slotBehind(earlier.call);
    if (slot === undefined) return false;
    let open = 0;
    for (let other = call.previous; other !== undefined; other = other.previous) open++;
    const run = this.#attempts.runOf(call, true);
    const { steps, call: earlierSlot } = earlier;
    run.call = slot;
    run.after = {
      slot: earlierSlot.slot,
      sequence: earlierSlot.sequence,
      steps: steps.length,
      open,
    };
    call.round = undefined;
    this.#attempts.send(run);
    return true;
  }

  /** Called when a call has become the oldest unanswered call of its connection. */
  readonly #takeTurn = (call: Call, mayRun: boolean): void => {
    const run = call.attempt;
    if (!mayRun || (run === undefined && call.hasLargeBacklog)) this.#leave(call);
    else if (run === undefined) this.#begin(call);
    else if (run.isRetry) {
      call.attempt = undefined;
      this.#attempts.attempt(run);
    } else if (run.outcome !== undefined) this.#handle(run);
  };

  /**
   * Gives a call back to the port unanswered. The leader has refused its attempt, or will do so.
   */
  #leave(call: Call): void {
    const run = call.attempt;
    if (run !== undefined && (run.outcome !== undefined || run.isRetry))
      this.#attempts.release(run);
    call.done([]);
  }

  /** Records the outcome of a first attempt that has a slot. */
  #ended(run: CallRun, outcome: DleError | StepsResult): void {
    let call = run.calls[0]!;
    if (call.attempt !== run) {
      this.#attempts.release(run);
      return;
    }
    run.outcome = outcome;
    while (call.previous !== undefined) call = call.previous;
    if (call.attempt?.outcome !== undefined) this.#handle(call.attempt);
  }

  /** Handles the outcome of the first attempt of a connection's oldest call. */
  #handle(run: CallRun): void {
    const { outcome, after, calls } = run;
    const hasFailed = outcome instanceof DleError;
    if (hasFailed && calls.some(hasAttemptsBehind)) return;
    run.outcome = undefined;
    run.after = undefined;
    let isInDoubt = false;
    for (const call of calls) {
      call.attempt = undefined;
      if (hasFailed && this.#takeBack(call.next)) isInDoubt = true;
    }
    if (!hasFailed) this.#attempts.succeed(run, outcome!);
    else if (outcome.effect === 'unknown') this.#attempts.fail(run, outcome);
    // The call may have taken effect: the entry of a later call may have stored its replies.
    else if (isInDoubt) this.#attempts.fail(run, IN_DOUBT);
    else if (after === undefined) this.#attempts.fail(run, outcome);
    else {
      this.#attempts.release(run);
      this.#begin(calls[0]!);
    }
  }

  /** Discards the attempts from `call` on. Returns whether one of them may have taken effect. */
  #takeBack(call: Call | undefined): boolean {
    const run = call?.attempt;
    if (run === undefined) return false;
    const { outcome } = run;
    const isRefused = outcome instanceof DleError && outcome.effect === 'none';
    if (!this.#takeBack(call!.next) && isRefused) {
      this.#attempts.release(run);
      call!.attempt = undefined;
      return false;
    }
    const now = this.#components.patientClock.now();
    const retry = { isRetry: true, doubt: IN_DOUBT, lostTerm: run.term, failedAt: now, ledAt: now };
    Object.assign(run, retry, { outcome: undefined, after: undefined });
    return true;
  }
}

/** Whether an earlier unanswered call of the connection may change something. */
function followsWrite({ previous }: Call): boolean {
  for (let call = previous; call !== undefined; call = call.previous) {
    if (!call.isRead) return true;
  }
  return false;
}

/** Whether an attempt of a later call of the connection has not ended yet. */
function hasAttemptsBehind({ next }: Call): boolean {
  for (let call = next; call?.attempt !== undefined; call = call.next) {
    if (call.attempt.outcome === undefined && !call.attempt.isRetry) return true;
  }
  return false;
}
