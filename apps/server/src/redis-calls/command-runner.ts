import { type Clock, DleError, isDleError, type Random } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { EarlierCall, SessionCall } from '@dle/protocol';
import { errorReply, type QueuedCall, type RunOptions, type Step } from '@dle/redis';
import { isBasic, isListing, isPop, isUnbounded } from '@dle/redis/internal';
import { NOT_IN_MEMORY } from '@dle/storage/internal';
import type { Access } from '../access/access.js';
import type { Consensus } from '../consensus/raft-runner.js';
import type { SettleSteps, StepsCall, StepsResult } from '../redis-steps/steps-write.js';
import { unavailable, upgradeNotFinished } from '../shared/errors.js';
import { levelOf, REDIS_LEVEL } from '../shared/level.js';
import type { Waits } from '../shared/waits.js';
import { type Commands, knowsChains, type ReadRound } from './commands.js';
import { LongStrings } from './long-strings.js';
import { NodeSession, SESSION_TTL_MS } from './node-session.js';
import { OrderedCall } from './ordered-call.js';
import { isWoken, type RedisWrite, WriteGroups } from './write-groups.js';

export const RETRY_MS = 25;
/** A step that changes nothing. Under the slot of a call, it keeps that call from running. */
const FENCE: Step = { commands: [], isTransaction: true, watches: [] };
/** Stands for a step that has not taken effect, and during which two leaders were lost. */
const FATAL = -1;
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

export interface CommandRunnerComponents {
  readonly clock: Clock;
  /** See `PatientClock`. */
  readonly patientClock: Clock;
  readonly waits: Waits;
  readonly random: Random;
  readonly access: Pick<Access, 'member'>;
  readonly commands: Commands;
  readonly consensus: () => Consensus | undefined;
}

type Done = RedisWrite['done'];
type Call = OrderedCall<Run>;

/** The steps of a connection, or of a group, from their first attempt to their replies. */
interface Run extends StepsCall {
  call: SessionCall | undefined;
  isRetry: boolean;
  from: Uint8Array | undefined;
  after: EarlierCall | undefined;
  /** Whether the steps can change something, and so should run through a slot. */
  readonly wantsSlot: boolean;
  /** When the first attempt failed. */
  failedAt: number | undefined;
  /** When an attempt last found a leader, or else the same as `failedAt`. */
  ledAt: number;
  /** The error of an attempt that may have taken effect. */
  doubt: DleError | undefined;
  /** The term of the last attempt. */
  term: number;
  /** The term of the first leader that was lost with the steps. */
  lostTerm: number | undefined;
  readonly write: RedisWrite;
  readonly isGone: RedisWrite['isGone'];
  readonly late: RedisWrite['late'];
  /** The writes of a group. */
  readonly parts: readonly Call[] | undefined;
  /** The same, or the one call of a connection. */
  readonly calls: readonly Call[];
  /** How its first attempt has ended, while that waits for the calls in front of it or behind it. */
  outcome: DleError | StepsResult | undefined;
}

/**
 * Runs the commands of the Redis clients of this node. It retries them while there is no leader.
 * It also retries a write whose outcome it does not know: the slot of the write makes the next
 * leader return the replies if the write has taken effect.
 *
 * A call behind an unanswered write of its connection goes ahead to the leader. The outcome of that
 * attempt counts only if the first attempt of each call in front of it has succeeded. Otherwise the
 * calls are retried one by one, and their slots tell what has run.
 */
export class CommandRunner {
  readonly #components: CommandRunnerComponents;
  readonly #session: NodeSession;
  readonly #groups: WriteGroups;
  /** The `lostTerm` of steps that the port has to send again, or `FATAL`. */
  #suspects: WeakMap<Step, number> | undefined;
  #isClosed = false;

  constructor(components: CommandRunnerComponents) {
    this.#components = components;
    this.#session = new NodeSession(components);
    const strings = new LongStrings(() => components.consensus()?.replica);
    this.#groups = new WriteGroups(
      components.clock,
      (write, parts) => this.#attempt(this.#runOf(write, true, parts as Call[] | undefined)),
      (step) => strings.isChangedBy(step),
    );
  }

  /** Whether the cluster may have nodes that know only strings in database 0. */
  get isOutdated(): boolean {
    const configuration = this.#components.consensus()?.raft.core.configuration?.configuration;
    return configuration !== undefined && levelOf(configuration) < REDIS_LEVEL;
  }

  /** See `Backend.enqueue`. */
  run(steps: readonly Step[], options: RunOptions, done: Done, after?: QueuedCall): QueuedCall {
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

  /** Sends the writes that wait for others of this turn. */
  flush(): void {
    this.#groups.flush();
  }

  /** Stops asking for the outcomes of calls that have failed. */
  close(): void {
    this.#isClosed = true;
  }

  #begin(call: Call): void {
    const lostTerm = this.#lostTermOf(call);
    if (lostTerm === FATAL) call.done([TWO_LEADERS]);
    else if (call.isRead) {
      this.#send(this.#runOf(call, false), call.round);
      this.#goAhead(call.next);
    } else if (lostTerm === undefined) this.#groups.add(call);
    else this.#attempt({ ...this.#runOf(call, true), isRetry: true, lostTerm });
  }

  #lostTermOf({ steps }: Call): number | undefined {
    const suspects = this.#suspects;
    const suspect = suspects && steps.find((step) => suspects.has(step));
    return suspect && suspects.get(suspect);
  }

  /** Sends `first` and the calls behind it ahead of their turn, as far as that is possible. */
  #goAhead(first: Call | undefined): void {
    for (let call = first; call !== undefined && call.attempt === undefined; call = call.next) {
      const consensus = this.#components.consensus();
      if (consensus === undefined) return;
      // Behind reads alone, a read stays at this node.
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
    if (isListing(call.steps[0]!) || this.#lostTermOf(call) !== undefined) return false;
    const slot = this.#session.takeBehind(earlier.call);
    if (slot === undefined) return false;
    let open = 0;
    for (let other = call.previous; other !== undefined; other = other.previous) open++;
    const run = this.#runOf(call, true);
    const { steps, call: earlierSlot } = earlier;
    run.call = slot;
    run.after = {
      slot: earlierSlot.slot,
      sequence: earlierSlot.sequence,
      steps: steps.length,
      open,
    };
    call.round = undefined;
    this.#send(run);
    return true;
  }

  /** Called when a call has become the oldest of its connection. */
  readonly #takeTurn = (call: Call, mayRun: boolean): void => {
    const run = call.attempt;
    if (!mayRun || (run === undefined && call.hasLargeBacklog)) this.#leave(call);
    else if (run === undefined) this.#begin(call);
    else if (run.isRetry) {
      call.attempt = undefined;
      this.#attempt(run);
    } else if (run.outcome !== undefined) this.#handle(run);
  };

  /** Gives a call back to the port. The leader has refused its attempt, or will do so. */
  #leave(call: Call): void {
    const run = call.attempt;
    if (run !== undefined && (run.outcome !== undefined || run.isRetry)) this.#release(run);
    call.done([]);
  }

  /** Notes the end of a first attempt through a slot. */
  #ended(run: Run, outcome: DleError | StepsResult): void {
    let call = run.calls[0]!;
    if (call.attempt !== run) {
      this.#release(run);
      return;
    }
    run.outcome = outcome;
    while (call.previous !== undefined) call = call.previous;
    if (call.attempt?.outcome !== undefined) this.#handle(call.attempt);
  }

  /** Goes on with the oldest call, whose first attempt has ended. */
  #handle(run: Run): void {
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
    if (!hasFailed) this.#succeed(run, outcome!);
    else if (outcome.effect === 'unknown') this.#fail(run, outcome);
    // The entry of a later call may have stored its replies.
    else if (isInDoubt) this.#fail(run, IN_DOUBT);
    else if (after === undefined) this.#fail(run, outcome);
    else {
      this.#release(run);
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
      this.#release(run);
      call!.attempt = undefined;
      return false;
    }
    const now = this.#components.patientClock.now();
    const retry = { isRetry: true, doubt: IN_DOUBT, lostTerm: run.term, failedAt: now, ledAt: now };
    Object.assign(run, retry, { outcome: undefined, after: undefined });
    return true;
  }

  #attempt(run: Run): void {
    if (!run.wantsSlot || run.call !== undefined || !this.#hasSlots) {
      this.#send(run);
      return;
    }
    this.#session.take(run.caller, this.#components.clock.now(), (call) => {
      if (!(call instanceof DleError)) run.call = call;
      else if (!isWithoutSlot(call)) {
        // Whatever has become of the session, the steps have not run.
        this.#retry(run, new DleError(call.code, call.message, { retryable: isPassing(call) }));
        return;
      }
      this.#send(run);
    });
  }

  #send(run: Run, round?: ReadRound): void {
    // Only a retry tells what a step of unknown outcome has popped.
    if (run.failedAt !== undefined && run.doubt === undefined && run.isGone?.()) {
      this.#giveUp(run, unavailable('the client has left'));
      return;
    }
    const { commands, consensus } = this.#components;
    run.term = consensus()?.raft.core.term ?? 0;
    const { call, lostTerm, term } = run;
    if (call && lostTerm !== undefined && commands.running.wasLostIn(call, lostTerm, term)) {
      void this.#withhold(run);
      return;
    }
    const isFirst = call !== undefined && !run.isRetry && run.failedAt === undefined;
    const settle: SettleSteps = (error, result) => {
      if (isFirst) this.#ended(run, error ?? result!);
      else if (error === undefined) this.#succeed(run, result!);
      else this.#fail(run, error);
    };
    if (isFirst) for (const one of run.calls) one.attempt = run;
    try {
      commands.run(this.isOutdated ? basicPartOf(run) : run, settle, round);
    } catch (thrown) {
      settle(DleError.from(thrown));
    }
    if (!isFirst || run.after !== undefined) return;
    for (const { next, attempt } of run.calls) if (attempt === run) this.#goAhead(next);
  }

  #succeed(run: Run, { replies, rest, slices, isLocal = false }: StepsResult): void {
    run.calls[0]!.hasReadLocally = isLocal;
    this.#release(run);
    if (run.lostTerm !== undefined) this.#suspect(run.steps.slice(replies.length), run.lostTerm);
    if (replies.length > 0) {
      run.write.done(replies, slices);
      return;
    }
    this.#attempt({ ...run, from: rest, isRetry: false, failedAt: undefined, doubt: undefined });
  }

  #fail(run: Run, error: DleError): void {
    const hasSlot = run.call !== undefined;
    if (error.effect === 'unknown') {
      if (run.wantsSlot) run.doubt = error;
      run.lostTerm ??= run.term;
      run.isRetry = hasSlot;
      if (hasSlot || !run.wantsSlot) this.#retry(run, error);
      else this.#giveUp(run, error);
      return;
    }
    const hasEnded = error.code === 'DLE_SESSION_ENDED';
    if (run.parts !== undefined && run.doubt === undefined) {
      if (isWoken(run) && isPassing(error)) {
        // Retries of the parts could pass each other. The port begins again with the first client.
        this.#giveUp(run, error);
        return;
      }
      // The error may be that of one client, and must not fail the others.
      this.#release(run, hasEnded);
      const now = this.#components.clock.now();
      // A cold record is no failure: the write of a client that has left runs, as on warm data.
      const failedAt = error.message.includes(NOT_IN_MEMORY.message) ? undefined : now;
      for (const part of run.parts)
        this.#attempt({ ...this.#runOf(part, true), failedAt, ledAt: waitsSince(part, now) });
      return;
    }
    if (!hasSlot || run.isRetry || !(hasEnded || isWithoutSlot(error))) {
      this.#retry(run, error);
      return;
    }
    this.#release(run, hasEnded);
    if (hasEnded) this.#attempt(run);
    else this.#send(run);
  }

  #retry(run: Run, error: DleError): void {
    const { clock, patientClock, waits, consensus } = this.#components;
    const now = patientClock.now();
    // A removed node keeps the last leader that it knew, and never reaches it again.
    const isRemoved = error.code === 'DLE_MEMBER_REMOVED';
    const hasLeader = !isRemoved && (consensus()?.raft.core.leader ?? 0) !== 0;
    if (hasLeader && run.doubt !== undefined) run.ledAt = now;
    else if (run.failedAt === undefined) run.ledAt = waitsSince(run.calls[0]!, now);
    run.failedAt ??= now;
    const isInTime =
      now - run.ledAt < waits.leaderMs && now - run.failedAt < waits.unknownOutcomeMs;
    if (isInTime && isPassing(error)) clock.setTimer(() => this.#attempt(run), RETRY_MS);
    else this.#giveUp(run, error);
  }

  /** An error that lasts may be that of the first step alone, so the others get their own attempt. */
  #giveUp(run: Run, error: DleError): void {
    const hasEnded = error.code === 'DLE_SESSION_ENDED';
    if (run.doubt && run.call && !hasEnded && run.steps.some(movesElements)) this.#reportLate(run);
    else this.#release(run, hasEnded);
    const reply = errorReply(run.doubt ?? error);
    for (const call of run.calls) call.hasFailed = isPassing(error);
    run.write.done(
      run.doubt !== undefined || isPassing(error) ? run.steps.map(() => reply) : [reply],
    );
  }

  /** Ends a call whose first step would go to a third leader. Its other steps are sent again. */
  async #withhold(run: Run): Promise<void> {
    const waitMs = this.#components.waits.leaderMs;
    const replies = await this.#outcomeOf(run, waitMs, RETRY_MS);
    if (replies === undefined) {
      this.#giveUp(run, run.doubt ?? unavailable('there is no leader at the moment; try again'));
      return;
    }
    this.#suspect(run.steps, run.lostTerm!);
    if (replies.length === 0) this.#suspect(run.steps.slice(0, 1), FATAL);
    this.#release(run);
    run.write.done(replies);
  }

  #suspect(steps: readonly Step[], term: number): void {
    for (const step of steps.filter(isUnbounded)) {
      this.#suspects ??= new WeakMap();
      this.#suspects.set(step, term);
    }
  }

  /** The clients get an error now. The slot still tells what their pops have taken. */
  #reportLate(run: Run): void {
    const outcome = this.#outcomeOf(run, SESSION_TTL_MS, 10 * RETRY_MS);
    void outcome.then(() => this.#release(run));
    let end = 0;
    for (const { steps, caller, late } of run.parts ?? [run]) {
      const start = end;
      end += steps.length;
      const own = outcome.then((replies) => replies?.slice(start, start + steps.length));
      if (steps.some(movesElements)) late?.(steps, caller, own);
    }
  }

  /**
   * Makes sure that a call takes no effect from now on. Resolves with the replies of the steps
   * that have taken effect, or with undefined if no leader has told that within `waitMs`.
   */
  async #outcomeOf(
    run: Run,
    waitMs: number,
    backoffMs: number,
  ): Promise<readonly Uint8Array[] | undefined> {
    const { clock, access, commands } = this.#components;
    const deadline = clock.now() + waitMs;
    const fence = { ...run, steps: [FENCE], isRetry: true, from: undefined };
    const ask = (): Promise<StepsResult> =>
      new Promise((resolve, reject) =>
        commands.run(fence, (error, result) => (error ? reject(error) : resolve(result!))),
      );
    while (clock.now() < deadline && !this.#isClosed) {
      try {
        // The first reply may be that of the fence itself. The second one is what the slot holds.
        await ask();
        return (await ask()).replies;
      } catch (thrown) {
        const isRevoked = isDleError(thrown, 'DLE_UNAUTHENTICATED');
        if (isRevoked && fence.caller !== access.member) fence.caller = access.member;
        else if (isPassing(DleError.from(thrown))) await sleep(clock, backoffMs);
        else break;
      }
    }
    return undefined;
  }

  #release(run: Run, hasEnded?: boolean): void {
    const { call } = run;
    run.call = undefined;
    if (call !== undefined) this.#session.release(call, hasEnded);
  }

  /** Whether every node that can lead knows the slots of commands. */
  get #hasSlots(): boolean {
    const configuration = this.#components.consensus()?.raft.core.configuration;
    return levelOf(configuration?.configuration) >= REDIS_LEVEL;
  }

  #runOf(write: RedisWrite, wantsSlot: boolean, parts?: readonly Call[]): Run {
    const { steps, protocol, caller, isGone, late } = write;
    return {
      steps,
      protocol,
      caller,
      call: undefined,
      isRetry: false,
      from: undefined,
      after: undefined,
      link: undefined,
      wantsSlot,
      failedAt: undefined,
      ledAt: 0,
      doubt: undefined,
      term: 0,
      lostTerm: undefined,
      countSubscribers: this.#components.commands.countSubscribers,
      write,
      isGone,
      late,
      parts,
      calls: parts ?? [write as Call],
      outcome: undefined,
      // Blocked clients that were woken together keep their order.
      isGroup: parts !== undefined && !isWoken({ steps }),
    };
  }
}

/** Whether a call in front of this one may change something. */
function followsWrite({ previous }: Call): boolean {
  for (let call = previous; call !== undefined; call = call.previous) {
    if (!call.isRead) return true;
  }
  return false;
}

/** Whether an attempt of a call behind this one has not ended yet. */
function hasAttemptsBehind({ next }: Call): boolean {
  for (let call = next; call?.attempt !== undefined; call = call.next) {
    if (call.attempt.outcome === undefined && !call.attempt.isRetry) return true;
  }
  return false;
}

/** Without a leader, the calls of a connection do not add up their waits. */
function waitsSince({ followsFailure, queuedAt }: Call, now: number): number {
  return followsFailure ? queuedAt : now;
}

/** Returns the first steps, as far as any leader can run them. @throws DleError if there are none */
function basicPartOf(call: StepsCall): StepsCall {
  const end = call.steps.findIndex((step) => !isBasic(step));
  if (end === 0) throw upgradeNotFinished();
  return end < 0 ? call : { ...call, steps: call.steps.slice(0, end) };
}

/** Whether elements are lost unless the port learns the outcome of the step. */
function movesElements(step: Step): boolean {
  return step.isReturn === true || isPop(step);
}

function isPassing({ retryable, effect }: DleError): boolean {
  return retryable || effect === 'unknown';
}

/** Whether the cluster has no room for a session or a slot. Deletes must work all the same. */
function isWithoutSlot(error: DleError): boolean {
  return isDleError(error, 'DLE_DISK_FULL', 'DLE_LIMIT');
}
