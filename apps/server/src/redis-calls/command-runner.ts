import { type Clock, DleError, isDleError, type Random } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { SessionCall } from '@dle/protocol';
import { errorReply, type RunOptions, type Step } from '@dle/redis';
import { isBasic, isPop, isUnbounded } from '@dle/redis/internal';
import { NOT_IN_MEMORY } from '@dle/storage/internal';
import type { Access, Caller } from '../access/access.js';
import type { Consensus } from '../consensus/raft-runner.js';
import type { StepsCall, StepsResult } from '../redis-steps/steps-write.js';
import { unavailable, upgradeNotFinished } from '../shared/errors.js';
import { levelOf, REDIS_LEVEL } from '../shared/level.js';
import type { Waits } from '../shared/waits.js';
import { type Commands, onlyReads } from './commands.js';
import { LongStrings } from './long-strings.js';
import { NodeSession, SESSION_TTL_MS } from './node-session.js';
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

/** The steps of a connection, or of a group, from their first attempt to their replies. */
interface Run extends StepsCall {
  call: SessionCall | undefined;
  isRetry: boolean;
  from: Uint8Array | undefined;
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
  readonly done: Done;
  readonly isGone: RedisWrite['isGone'];
  readonly late: RedisWrite['late'];
  /** The writes of a group. */
  readonly parts: readonly RedisWrite[] | undefined;
}

/**
 * Runs the commands of the Redis clients of this node. It retries them while there is no leader.
 * It also retries a write whose outcome it does not know: the slot of the write makes the next
 * leader return the replies if the write has taken effect.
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
      (write, parts) => this.#attempt(this.#runOf(write, true, parts)),
      (step) => strings.isChangedBy(step),
    );
  }

  /** Whether the cluster may have nodes that know only strings in database 0. */
  get isOutdated(): boolean {
    const configuration = this.#components.consensus()?.raft.core.configuration?.configuration;
    return configuration !== undefined && levelOf(configuration) < REDIS_LEVEL;
  }

  run(steps: readonly Step[], { protocol, caller, isGone, late }: RunOptions, done: Done): void {
    const sent = { steps, protocol, caller: caller as Caller, isGone, late, done };
    const suspects = this.#suspects;
    const suspect = suspects && steps.find((step) => suspects.has(step));
    const lostTerm = suspect && suspects.get(suspect);
    if (lostTerm === FATAL) done([TWO_LEADERS]);
    else if (onlyReads(sent)) this.#send(this.#runOf(sent, false));
    else if (lostTerm === undefined) this.#groups.add(sent);
    else this.#attempt({ ...this.#runOf(sent, true), isRetry: true, lostTerm });
  }

  /** Stops asking for the outcomes of calls that have failed. */
  close(): void {
    this.#isClosed = true;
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

  #send(run: Run): void {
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
    try {
      commands.run(this.isOutdated ? basicPartOf(run) : run, (error, result) => {
        if (error === undefined) this.#succeed(run, result!);
        else this.#fail(run, error);
      });
    } catch (thrown) {
      this.#fail(run, DleError.from(thrown));
    }
  }

  #succeed(run: Run, { replies, rest, slices }: StepsResult): void {
    this.#release(run);
    if (run.lostTerm !== undefined) this.#suspect(run.steps.slice(replies.length), run.lostTerm);
    if (replies.length > 0) {
      run.done(replies, slices);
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
        this.#attempt({ ...this.#runOf(part, true), failedAt, ledAt: now });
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
    if (run.failedAt === undefined || (hasLeader && run.doubt !== undefined)) run.ledAt = now;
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
    run.done(run.doubt !== undefined || isPassing(error) ? run.steps.map(() => reply) : [reply]);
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
    run.done(replies);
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

  #runOf(
    { steps, protocol, caller, isGone, late, done }: RedisWrite,
    wantsSlot: boolean,
    parts?: readonly RedisWrite[],
  ): Run {
    return {
      steps,
      protocol,
      caller,
      call: undefined,
      isRetry: false,
      from: undefined,
      wantsSlot,
      failedAt: undefined,
      ledAt: 0,
      doubt: undefined,
      term: 0,
      lostTerm: undefined,
      countSubscribers: this.#components.commands.countSubscribers,
      done,
      isGone,
      late,
      parts,
      // Blocked clients that were woken together keep their order.
      isGroup: parts !== undefined && !isWoken({ steps }),
    };
  }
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
