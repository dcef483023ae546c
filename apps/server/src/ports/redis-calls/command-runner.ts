import { DleError, isDleError, type Random } from '@dle/common';
import { assert } from '@dle/common/internal';
import type { EarlierCall, SessionCall } from '@dle/protocol';
import type { QueuedCall, RunOptions, Step } from '@dle/redis';
import { CLIENT_LEFT, drops, isListing, STALE_MS, TWO_LEADERS } from '@dle/redis/internal';
import { unavailable } from '../../base/shared/errors.js';
import { RETRY_MS } from '../../base/shared/waits.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import { isRoutine } from '../redis-steps/refusals.js';
import type { SettleSteps, StepsResult } from '../redis-steps/steps-write.js';
import { type Attempt, Call, lineFrom, mayRetry } from './call.js';
import { CallFence, type CallFenceComponents } from './call-fence.js';
import { GroupCommit, isWoken, type RedisWrite } from './group-commit.js';
import { LongStrings } from './long-strings.js';
import { NodeSession } from './node-session.js';
import type { OwnReceipts } from './own-receipts.js';
import { FATAL, Suspects } from './suspects.js';
import { timedSteps } from './timed-steps.js';

const IN_DOUBT = new DleError(
  'DLE_OUTCOME_UNKNOWN',
  'the leader was lost before it answered: the command may or may not have taken effect',
  { effect: 'unknown' },
);

export interface CommandRunnerComponents extends CallFenceComponents {
  readonly random: Random;
  readonly receipts?: OwnReceipts | undefined;
}

/**
 * Runs the calls of the Redis clients of this node, by moving each `Call` through its states.
 *
 * - The oldest call of a connection is retried while there is no leader. A later call can be sent
 *   **ahead**, and the leader then runs it only if the whole call in front of it has run.
 * - A failure is handled only when the attempts behind it have ended. If any of them may have run,
 *   `CallFence` finds out which, and the others are sent again together.
 * - No call starts behind one that was dropped, and none is sent again for a client that is gone.
 */
export class CommandRunner {
  readonly #components: CommandRunnerComponents;
  readonly #suspects = new Suspects();
  readonly #session: NodeSession;
  readonly #fence: CallFence;
  readonly #groupCommit: GroupCommit;

  constructor(components: CommandRunnerComponents) {
    this.#components = components;
    this.#session = new NodeSession(components);
    this.#fence = new CallFence(components, this.#session, this.#suspects);
    const strings = new LongStrings(() => components.consensus()?.replica);
    this.#groupCommit = new GroupCommit(
      components.clock,
      (write, parts = [write]) => this.#sendWithSlot(write, parts as readonly Call[]),
      (step) => strings.isChangedBy(step),
    );
  }

  /** See `Backend.leaderTerm`. */
  leaderTerm(): number {
    const core = this.#components.consensus()?.raft.core;
    return core === undefined || core.leader === 0 ? 0 : core.term;
  }

  /** See `Backend.enqueue`. */
  run(
    steps: readonly Step[],
    options: RunOptions,
    done: RedisWrite['done'],
    after?: QueuedCall,
  ): QueuedCall {
    const timed = timedSteps(this.#components, steps, options, done);
    const call = new Call(steps, options, this.leaderTerm(), timed, this.#takeTurn);
    const previous = after as Call | undefined;
    if (previous === undefined || previous.isWhole) this.#start(call, 'merged');
    else if (previous.state === 'answered') call.done([]);
    else {
      previous.next = call;
      call.previous = previous;
      call.queuedAt = this.#components.clock.now();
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
    this.#fence.close();
  }

  readonly #takeTurn = (call: Call, mayRun: boolean): void => {
    if (call.state === 'fenced') this.#answerFenced(call);
    else if (!mayRun) this.#giveBack(call);
    else if (call.state === 'ended') this.#handle(call.attempt!);
    else if (call.state === 'queued') {
      if (this.#needsPort(call)) this.#giveBack(call);
      else this.#start(call, 'merged');
    }
  };

  /** Whether the port has to check that the client still reads, before a queued call may start. */
  #needsPort(call: Call): boolean {
    if (call.isGone?.() !== true) return call.hasLargeBacklog;
    if (call.isAbandoned(this.leaderTerm())) return false;
    return call.hasLargeBacklog || this.#components.clock.now() - call.queuedAt > STALE_MS;
  }

  /** Gives a call back to the port unanswered. The leader has refused its attempt, or will. */
  #giveBack(call: Call): void {
    if (call.state === 'ended') this.#discard(call.attempt!);
    call.done([]);
  }

  #discard(attempt: Attempt): void {
    assert(attempt.outcome instanceof DleError, 'the leader refuses a call behind a partial one');
    this.#release(attempt);
  }

  /** Begins an attempt of the oldest call of a connection. */
  #start(call: Call, how: 'merged' | 'alone' | 'withoutSlot'): void {
    const lostTerm = this.#suspects.termOf(call.steps);
    if (call.isAbandoned(this.leaderTerm())) this.#giveUp(call, CLIENT_LEFT);
    else if (lostTerm === FATAL) this.#giveUp(call, TWO_LEADERS);
    else {
      call.start();
      if (call.isRead || how === 'withoutSlot') this.#send(call, [call], undefined);
      else if (how === 'merged' && lostTerm === undefined) this.#groupCommit.add(call);
      else this.#sendWithSlot(call, [call]);
    }
  }

  #sendWithSlot(write: RedisWrite, calls: readonly Call[]): void {
    const { clock } = this.#components;
    this.#session.take(write.caller, clock.now(), (slot) => {
      if (!(slot instanceof DleError)) this.#send(write, calls, slot);
      else if (lacksRoom(slot)) this.#send(write, calls, undefined);
      // Whatever has happened to the session, the steps have not run.
      else this.#retry(calls, new DleError(slot.code, slot.message, { retryable: mayRetry(slot) }));
    });
  }

  /**
   * Pipelining: sends `first` and the calls behind it before the calls in front of them are
   * answered, as far as that is possible.
   */
  #goAhead(first: Call | undefined): void {
    for (let call = first; call?.state === 'queued'; call = call.next) {
      const consensus = this.#components.consensus();
      if (consensus === undefined) return;
      // A read with only reads in front of it stays at this node, and asks for its read index now.
      if (call.isRead && !followsWrite(call)) {
        call.round ??= this.#components.commands.reads.beginRound(consensus);
      } else if (!this.#sendAhead(call, consensus)) return;
    }
  }

  #sendAhead(call: Call, consensus: Consensus): boolean {
    const { state, attempt: earlier } = call.previous!;
    if (state !== 'sent' || earlier?.slot === undefined) return false;
    if (earlier.term !== consensus.raft.core.term) return false;
    if (isListing(call.steps[0]!) || call.isAbandoned(this.leaderTerm())) return false;
    if (this.#suspects.termOf(call.steps) === FATAL) return false;
    const own = this.#session.takeBehind(earlier.slot);
    if (own === undefined) return false;
    let open = 0;
    for (let other = call.previous; other !== undefined; other = other.previous) open++;
    const { slot, sequence } = earlier.slot;
    call.start();
    this.#send(call, [call], own, { slot, sequence, steps: earlier.steps.length, open });
    return true;
  }

  #send(
    write: RedisWrite,
    calls: readonly Call[],
    slot: SessionCall | undefined,
    after?: EarlierCall,
  ): void {
    const { commands, consensus, receipts } = this.#components;
    const { steps, protocol, caller } = write;
    const { from, round } = calls[0]!;
    const attempt: Attempt = {
      steps,
      protocol,
      caller,
      slot,
      // The leader runs the suspects in a retry one at a time: see `RunningSteps`.
      isRetry: slot !== undefined && this.#suspects.termOf(steps) !== undefined,
      from,
      after,
      link: undefined,
      // Only an attempt with a slot is certain to go to the leader, unless it lists keys.
      delivered: receipts?.attach(steps, slot !== undefined && !isListing(steps[0]!)),
      isGone: () => calls.some(isWriteOfGoneClient),
      // Blocked clients that were woken together keep their order.
      isGroup: calls.length > 1 && !isWoken(write),
      countSubscribers: commands.members.countSubscribers,
      calls,
      write,
      term: consensus()?.raft.core.term ?? 0,
      outcome: undefined,
    };
    for (const call of calls) call.send(attempt);
    const settle: SettleSteps = (error, result) => this.#ended(attempt, error ?? result!);
    try {
      // A client can leave while its call waits for a slot.
      const leaderTerm = this.leaderTerm();
      for (const call of calls) if (call.isAbandoned(leaderTerm)) throw CLIENT_LEFT;
      commands.run(attempt, settle, round);
    } catch (thrown) {
      settle(DleError.from(thrown));
    }
    if (after !== undefined) return;
    // While a call is being refused, the calls behind it would be refused with each of its retries.
    for (const call of calls) if (call.refusedAt === undefined) this.#goAhead(call.next);
  }

  #ended(attempt: Attempt, outcome: DleError | StepsResult): void {
    let oldest = attempt.calls[0]!;
    attempt.outcome = outcome;
    const { delivered } = attempt;
    if (delivered) this.#components.receipts!.reported(delivered, !(outcome instanceof DleError));
    if (oldest.state === 'answered') {
      this.#discard(attempt);
      return;
    }
    for (const call of attempt.calls) call.end();
    while (oldest.previous !== undefined) oldest = oldest.previous;
    if (oldest.attempt?.outcome !== undefined) this.#handle(oldest.attempt);
  }

  /** Handles the outcome of an attempt whose calls are the oldest of their connections. */
  #handle(attempt: Attempt): void {
    const { outcome, calls } = attempt;
    const hasFailed = outcome instanceof DleError;
    if (hasFailed && calls.some(hasAttemptInFlight)) return;
    attempt.outcome = undefined;
    if (hasFailed) this.#fail(attempt, outcome);
    else this.#succeed(attempt, outcome!);
  }

  #succeed(attempt: Attempt, { replies, rest, slices, isLocal = false }: StepsResult): void {
    const { calls, write } = attempt;
    calls[0]!.hasReadLocally = isLocal;
    this.#release(attempt);
    if (replies.length > 0) {
      write.done(replies, slices);
      return;
    }
    // The first step is an unfinished flush, or a large read that was sent ahead.
    Object.assign(calls[0]!, { from: rest, failedAt: undefined, refusedAt: undefined });
    this.#startAgain(calls, 'alone');
  }

  #fail(attempt: Attempt, error: DleError): void {
    const { calls, slot, after } = attempt;
    const isUnknown = error.effect === 'unknown';
    // If a later call has run, its entry has stored the replies of this one.
    const isInDoubt = calls.map(({ next }) => this.#recall(next)).includes(true) || isUnknown;
    if (isInDoubt && slot !== undefined) {
      this.#resolveDoubt(calls, isUnknown ? error : IN_DOUBT);
      return;
    }
    const hasEnded = slot !== undefined && error.code === 'DLE_SESSION_ENDED';
    this.#release(attempt, hasEnded);
    if (isUnknown && !calls[0]!.isRead) for (const call of calls) call.fail(error);
    else if (slot !== undefined && lacksRoom(error) && calls.length === 1 && after === undefined)
      this.#startAgain(calls, 'withoutSlot');
    else if (hasEnded || (after !== undefined && !isFault(error)))
      this.#startAgain(calls, 'merged');
    else this.#retry(calls, error);
  }

  /**
   * Queues the calls from `call` on again, if their attempts and all later ones were refused.
   * Returns whether any are left, because they may have run.
   */
  #recall(call: Call | undefined): boolean {
    if (call?.state !== 'ended') return false;
    const attempt = call.attempt!;
    const isRefused = attempt.outcome instanceof DleError && attempt.outcome.effect === 'none';
    if (this.#recall(call.next) || !isRefused) return true;
    call.requeue();
    this.#release(attempt);
    return false;
  }

  #resolveDoubt(calls: readonly Call[], doubt: DleError): void {
    const { patientClock, waits } = this.#components;
    for (const call of calls) call.failedAt ??= patientClock.now();
    this.#fence.resolve(calls, doubt, () => {
      for (const call of calls) {
        delay(call);
        // A leader has answered the fence, so the wait for a leader begins anew.
        call.refusedAt = undefined;
        if (call.state === 'fenced') this.#answerFenced(call);
        else if (patientClock.now() - call.failedAt! > waits.unknownOutcomeMs)
          this.#giveUp(call, unavailable('no leader has committed the command in time; try again'));
        else this.#start(call, 'merged');
      }
    });
  }

  #answerFenced(call: Call): void {
    const found = call.found!;
    if (found instanceof DleError) call.fail(found);
    else if (found.length < call.steps.length && call.isGone?.()) call.fail(CLIENT_LEFT, found);
    else call.done(found);
  }

  /** Retries calls that were refused, or answers them with the error. */
  #retry(calls: readonly Call[], error: DleError): void {
    const { clock, patientClock, waits } = this.#components;
    if (isFault(error)) calls.forEach(delay);
    // The error of merged calls may concern only one client, so each is retried alone. But woken
    // clients could then overtake each other, so the port begins again with the first of them.
    const isMerged = calls.length > 1;
    if (isMerged && !(isWoken(calls[0]!) && mayRetry(error))) {
      this.#startAgain(calls, 'alone');
      return;
    }
    const now = patientClock.now();
    for (const call of calls) {
      call.requeue();
      call.failedAt ??= now;
      call.refusedAt ??= now;
      if (isMerged || !mayRetry(error) || now - call.refusedAt >= waits.leaderMs)
        this.#giveUp(call, error);
      else clock.setTimer(() => this.#start(call, 'alone'), RETRY_MS);
    }
  }

  #startAgain(calls: readonly Call[], how: 'merged' | 'alone' | 'withoutSlot'): void {
    for (const call of calls) {
      call.requeue();
      this.#start(call, how);
    }
  }

  /** Answers a queued call with an error. */
  #giveUp(call: Call, error: DleError): void {
    // An unfinished flush has deleted some keys already.
    call.fail(call.from !== undefined && (mayRetry(error) || drops(error)) ? IN_DOUBT : error);
  }

  /** Frees the slot. `hasEnded`: the cluster does not know the session of the slot any more. */
  #release({ slot }: Attempt, hasEnded?: boolean): void {
    if (slot !== undefined) this.#session.release(slot, hasEnded);
  }
}

/** Notes that a fault has held up a call, and so all calls behind it. */
function delay(first: Call): void {
  for (const call of lineFrom(first)) call.isDelayed = true;
}

/** Whether a refusal is a fault of the cluster. A healthy cluster refuses some attempts too. */
function isFault(error: DleError): boolean {
  return mayRetry(error) && error !== CLIENT_LEFT && !isRoutine(error);
}

/** Whether an earlier unanswered call of the connection may change something. */
function followsWrite({ previous }: Call): boolean {
  for (let call = previous; call !== undefined; call = call.previous) {
    if (!call.isRead) return true;
  }
  return false;
}

function isWriteOfGoneClient({ isRead, isGone }: Call): boolean {
  return !isRead && isGone?.() === true;
}

function hasAttemptInFlight(first: Call): boolean {
  return lineFrom(first).some(({ state }) => state === 'sent');
}

/**
 * Whether the cluster has no room for a session or a slot. The steps then run without a slot,
 * because deletes must still work.
 */
function lacksRoom(error: DleError): boolean {
  return isDleError(error, 'DLE_DISK_FULL', 'DLE_LIMIT');
}
