import { type Clock, DleError, isDleError, type Random } from '@dle/common';
import type { SessionCall } from '@dle/protocol';
import { errorReply, type Step } from '@dle/redis';
import { isBasic, isPop } from '@dle/redis/internal';
import { NOT_IN_MEMORY } from '@dle/storage/internal';
import type { Consensus } from '../consensus/raft-runner.js';
import type { SettleSteps, StepsCall, StepsResult } from '../redis-steps/steps-write.js';
import { unavailable, upgradeNotFinished } from '../shared/errors.js';
import { levelOf, REDIS_LEVEL } from '../shared/level.js';
import type { Waits } from '../shared/waits.js';
import { CallFence, type CallFenceComponents } from './call-fence.js';
import { type Call, type CallRun, mayRetry } from './call-run.js';
import type { ReadRound } from './commands.js';
import { isWoken, type RedisWrite } from './group-commit.js';
import { NodeSession, SESSION_TTL_MS } from './node-session.js';
import { FATAL, Suspects } from './suspects.js';

export const RETRY_MS = 25;

export interface AttemptsComponents extends CallFenceComponents {
  /** See `PatientClock`. */
  readonly patientClock: Clock;
  readonly waits: Waits;
  readonly random: Random;
  readonly consensus: () => Consensus | undefined;
}

/** Is told of first attempts that have a slot, because later calls can be pipelined behind them. */
export interface CallOrder {
  /** Called when the first attempt of a connection's oldest call has been sent. */
  sent(run: CallRun): void;
  /**
   * Called when a first attempt has ended. The callee must call `succeed`, `fail` or `release`, now
   * or once the call is the oldest of its connection.
   */
  ended(run: CallRun, outcome: DleError | StepsResult): void;
}

/**
 * Sends steps until they have their replies. It retries them while there is no leader. It also
 * retries a write whose outcome it does not know: the slot of the write makes the next leader
 * return the replies if the write has taken effect. `CallRun` names the states. Invariants:
 *
 * - A write that may have taken effect is sent again only under the same slot.
 * - Such a write never gets an error that says that it has changed nothing.
 * - A slot stays taken while its replies may be needed, also for a pop that has got an error.
 */
export class Attempts {
  readonly suspects: Suspects = new Suspects();
  readonly #components: AttemptsComponents;
  readonly #order: CallOrder;
  readonly #session: NodeSession;
  readonly #fence: CallFence;

  constructor(components: AttemptsComponents, order: CallOrder) {
    this.#components = components;
    this.#order = order;
    this.#session = new NodeSession(components);
    this.#fence = new CallFence(components);
  }

  /** Whether the cluster may have nodes that know only strings in database 0. */
  get isOutdated(): boolean {
    const configuration = this.#components.consensus()?.raft.core.configuration?.configuration;
    return configuration !== undefined && levelOf(configuration) < REDIS_LEVEL;
  }

  /** Stops asking for the outcomes of calls that have failed. */
  close(): void {
    this.#fence.close();
  }

  /** See `NodeSession.takeBehind`. */
  slotBehind(earlier: SessionCall): SessionCall | undefined {
    return this.#session.takeBehind(earlier);
  }

  runOf(write: RedisWrite, wantsSlot: boolean, parts?: readonly Call[]): CallRun {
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

  /** Takes a slot if the steps need one, and sends them. */
  attempt(run: CallRun): void {
    if (!run.wantsSlot || run.call !== undefined || !this.#hasSlots) {
      this.send(run);
      return;
    }
    this.#session.take(run.caller, this.#components.clock.now(), (call) => {
      if (!(call instanceof DleError)) run.call = call;
      else if (!isWithoutSlot(call)) {
        // Whatever has happened to the session, the steps have not run.
        this.#retry(run, new DleError(call.code, call.message, { retryable: mayRetry(call) }));
        return;
      }
      this.send(run);
    });
  }

  send(run: CallRun, round?: ReadRound): void {
    // Give up if the client has left, unless the outcome is unknown: then only a retry tells what
    // the steps have popped.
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
      if (isFirst) this.#order.ended(run, error ?? result!);
      else if (error === undefined) this.succeed(run, result!);
      else this.fail(run, error);
    };
    if (isFirst) for (const one of run.calls) one.attempt = run;
    try {
      commands.run(this.isOutdated ? basicPartOf(run) : run, settle, round);
    } catch (thrown) {
      settle(DleError.from(thrown));
    }
    if (isFirst && run.after === undefined) this.#order.sent(run);
  }

  succeed(run: CallRun, { replies, rest, slices, isLocal = false }: StepsResult): void {
    run.calls[0]!.hasReadLocally = isLocal;
    this.release(run);
    if (run.lostTerm !== undefined)
      this.suspects.add(run.steps.slice(replies.length), run.lostTerm);
    if (replies.length > 0) {
      run.write.done(replies, slices);
      return;
    }
    this.attempt({ ...run, from: rest, isRetry: false, failedAt: undefined, doubt: undefined });
  }

  /** Retries the steps, or answers them with the error. */
  fail(run: CallRun, error: DleError): void {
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
      if (isWoken(run) && mayRetry(error)) {
        // Separate retries of the merged writes could overtake each other. So give up, and the port
        // begins again with the first client.
        this.#giveUp(run, error);
        return;
      }
      // The error may concern only one client, so each merged write is retried alone.
      this.release(run, hasEnded);
      const now = this.#components.clock.now();
      // A cold record does not count as a failure, so the write still runs if its client has left,
      // as it would on warm data.
      const failedAt = error.message.includes(NOT_IN_MEMORY.message) ? undefined : now;
      for (const part of run.parts)
        this.attempt({ ...this.runOf(part, true), failedAt, ledAt: waitsSince(part, now) });
      return;
    }
    if (!hasSlot || run.isRetry || !(hasEnded || isWithoutSlot(error))) {
      this.#retry(run, error);
      return;
    }
    this.release(run, hasEnded);
    if (hasEnded) this.attempt(run);
    else this.send(run);
  }

  /** Frees the slot. `hasEnded`: the cluster no longer knows the session of the slot. */
  release(run: CallRun, hasEnded?: boolean): void {
    const { call } = run;
    run.call = undefined;
    if (call !== undefined) this.#session.release(call, hasEnded);
  }

  #retry(run: CallRun, error: DleError): void {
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
    if (isInTime && mayRetry(error)) clock.setTimer(() => this.attempt(run), RETRY_MS);
    else this.#giveUp(run, error);
  }

  /**
   * Answers the steps with the error. A permanent error may concern only the first step, so the
   * other steps then get no reply, and are sent again.
   */
  #giveUp(run: CallRun, error: DleError): void {
    const hasEnded = error.code === 'DLE_SESSION_ENDED';
    if (run.doubt && run.call && !hasEnded && run.steps.some(movesElements)) this.#reportLate(run);
    else this.release(run, hasEnded);
    const reply = errorReply(run.doubt ?? error);
    for (const call of run.calls) call.hasFailed = mayRetry(error);
    run.write.done(
      run.doubt !== undefined || mayRetry(error) ? run.steps.map(() => reply) : [reply],
    );
  }

  /**
   * Ends a call whose first step may have crashed two leaders, instead of sending that step to a
   * third. The other steps are sent again.
   */
  async #withhold(run: CallRun): Promise<void> {
    const waitMs = this.#components.waits.leaderMs;
    const replies = await this.#fence.outcomeOf(run, waitMs, RETRY_MS);
    if (replies === undefined) {
      this.#giveUp(run, run.doubt ?? unavailable('there is no leader at the moment; try again'));
      return;
    }
    this.suspects.add(run.steps, run.lostTerm!);
    if (replies.length === 0) this.suspects.add(run.steps.slice(0, 1), FATAL);
    this.release(run);
    run.write.done(replies);
  }

  /** Whether every node that can lead knows the slots of commands. */
  get #hasSlots(): boolean {
    const configuration = this.#components.consensus()?.raft.core.configuration;
    return levelOf(configuration?.configuration) >= REDIS_LEVEL;
  }

  /**
   * Finds out in the background what the pops of a failed call have taken, by asking its slot. The
   * clients get an error now.
   */
  #reportLate(run: CallRun): void {
    const outcome = this.#fence.outcomeOf(run, SESSION_TTL_MS, 10 * RETRY_MS);
    void outcome.then(() => this.release(run));
    let end = 0;
    for (const { steps, caller, late } of run.parts ?? [run]) {
      const start = end;
      end += steps.length;
      const own = outcome.then((replies) => replies?.slice(start, start + steps.length));
      if (steps.some(movesElements)) late?.(steps, caller, own);
    }
  }
}

/**
 * Returns since when a call has waited for a leader. After a failed call of its connection, the
 * time in the queue counts, so that the timeouts of its calls do not add up.
 */
function waitsSince({ followsFailure, queuedAt }: Call, now: number): number {
  return followsFailure ? queuedAt : now;
}

/**
 * Returns the call with only its leading steps that a leader of any release can run.
 *
 * @throws DleError if there are none
 */
function basicPartOf(call: StepsCall): StepsCall {
  const end = call.steps.findIndex((step) => !isBasic(step));
  if (end === 0) throw upgradeNotFinished();
  return end < 0 ? call : { ...call, steps: call.steps.slice(0, end) };
}

/** Whether elements are lost unless the port learns the outcome of the step. */
function movesElements(step: Step): boolean {
  return step.isReturn === true || isPop(step);
}

/**
 * Whether the cluster has no room for a session or a slot. The steps then run without a slot,
 * because deletes must still work.
 */
function isWithoutSlot(error: DleError): boolean {
  return isDleError(error, 'DLE_DISK_FULL', 'DLE_LIMIT');
}
