import { type Clock, DleError, isDleError } from '@dle/common';
import { assert, sleep } from '@dle/common/internal';
import type { Step } from '@dle/redis';
import { isPop } from '@dle/redis/internal';
import { RETRY_MS, type Waits } from '../../base/shared/waits.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { Access } from '../../state/access/access.js';
import type { StepsCall } from '../redis-steps/steps-write.js';
import { type Attempt, type Call, lineFrom, mayRetry } from './call.js';
import type { CallRouter } from './call-router.js';
import { type NodeSession, SESSION_TTL_MS } from './node-session.js';
import { FATAL, type Suspects } from './suspects.js';

/** The replies of the steps that have run. Undefined if no leader has told them in time. */
type Found = readonly Uint8Array[] | undefined;

export interface CallFenceComponents {
  readonly clock: Clock;
  /** See `PatientClock`. */
  readonly patientClock: Clock;
  readonly waits: Waits;
  readonly access: Pick<Access, 'member'>;
  readonly commands: CallRouter;
  readonly consensus: () => Consensus | undefined;
}

/**
 * Finds out the outcomes of attempts in doubt, without running their steps. A **fence** is a retry
 * without steps. If the attempt has run, the leader returns the replies from its slot. Otherwise
 * the fence takes the slot, so that the attempt can never run.
 */
export class CallFence {
  readonly #components: CallFenceComponents;
  readonly #session: NodeSession;
  readonly #suspects: Suspects;
  #isClosed = false;

  constructor(components: CallFenceComponents, session: NodeSession, suspects: Suspects) {
    this.#components = components;
    this.#session = session;
    this.#suspects = suspects;
  }

  /** Stops asking. The outcomes stay unknown. */
  close(): void {
    this.#isClosed = true;
  }

  /**
   * Fences the ended attempts of the calls `oldest`, and of the calls behind them, all at once.
   * When `then` is called, each of these calls is `queued` if it has not run, and else `fenced`.
   */
  resolve(oldest: readonly Call[], doubt: DleError, then: () => void): void {
    const lines = oldest.map((call) => lineFrom(call).filter(({ state }) => state === 'ended'));
    const attempts = [...new Set(lines.flat().map(({ attempt }) => attempt!))];
    for (const call of lines.flat()) call.beginFence();
    const isInTime = this.#patience(Math.min(...oldest.map(({ failedAt }) => failedAt!)));
    const fences = attempts.map((attempt) => this.#fence(attempt, isInTime, RETRY_MS));
    void Promise.all(fences).then((outcomes) => {
      const found = new Map<Call, Found>();
      for (const [at, attempt] of attempts.entries()) {
        for (const call of attempt.calls) found.set(call, partOf(attempt, call, outcomes[at]));
        this.#finish(attempt, outcomes[at]);
      }
      for (const line of lines) endFences(line, found, doubt);
      then();
    });
  }

  /** Returns a function that says whether the clients should wait any longer for the fences. */
  #patience(failedAt: number): () => boolean {
    const { patientClock, waits } = this.#components;
    let ledAt = patientClock.now();
    return () => {
      const now = patientClock.now();
      if (this.#hasLeader()) ledAt = now;
      return now - ledAt < waits.leaderMs && now - failedAt < waits.unknownOutcomeMs;
    };
  }

  #hasLeader(): boolean {
    return (this.#components.consensus()?.raft.core.leader ?? 0) !== 0;
  }

  async #fence(attempt: Attempt, isInTime: () => boolean, backoffMs: number): Promise<Found> {
    const { clock, access } = this.#components;
    const { protocol, slot, countSubscribers } = attempt;
    // The node asks in its own name, because the token of the client may have been revoked.
    const named = { protocol, caller: access.member, slot, countSubscribers };
    const fence = { ...named, steps: [], isRetry: true, from: undefined };
    do {
      try {
        if (this.#hasLeader()) return await this.#ask(fence);
      } catch (thrown) {
        // A removed node keeps the last leader that it knew, and never reaches it again.
        if (isDleError(thrown, 'DLE_MEMBER_REMOVED') || !mayRetry(DleError.from(thrown))) break;
      }
      await sleep(clock, backoffMs);
    } while (isInTime() && !this.#isClosed);
    return undefined;
  }

  #ask(fence: StepsCall): Promise<Found> {
    return new Promise((resolve, reject) =>
      this.#components.commands.run(fence, (error, result) =>
        error ? reject(error) : resolve(result!.replies),
      ),
    );
  }

  /** Frees the slot of an attempt, unless its replies are still needed. */
  #finish(attempt: Attempt, found: Found): void {
    if (found !== undefined) this.#noteSuspects(attempt, found.length);
    if (found === undefined && attempt.steps.some(movesElements)) this.#reportLate(attempt);
    else this.#session.release(attempt.slot!);
  }

  /** If the leader of an attempt was lost, the steps that have not run may have crashed it. */
  #noteSuspects({ steps, slot, term }: Attempt, ran: number): void {
    const { commands, consensus } = this.#components;
    const newTerm = consensus()?.raft.core.term ?? term;
    if (newTerm === term) return;
    const lostTerm = this.#suspects.termOf(steps) ?? term;
    this.#suspects.add(steps.slice(ran), lostTerm);
    if (ran === 0 && commands.leader.running.wasLostIn(slot!, lostTerm, newTerm)) {
      this.#suspects.add(steps.slice(0, 1), FATAL);
    }
  }

  /** Goes on asking what the pops of an attempt have taken. Their clients get an error now. */
  #reportLate(attempt: Attempt): void {
    const { clock } = this.#components;
    const deadline = clock.now() + SESSION_TTL_MS;
    const outcome = this.#fence(attempt, () => clock.now() < deadline, 10 * RETRY_MS);
    void outcome.then(() => this.#session.release(attempt.slot!));
    for (const call of attempt.calls) {
      const own = outcome.then((found) => partOf(attempt, call, found));
      if (call.steps.some(movesElements)) call.late?.(call.steps, call.caller, own);
    }
  }
}

/** Moves the calls of one connection on from `fencing`. */
function endFences(line: readonly Call[], found: ReadonlyMap<Call, Found>, doubt: DleError): void {
  let isCut = false;
  for (const call of line) {
    const replies = found.get(call);
    // The entry of a call stores all replies of the calls in front of it: see `CallChains`.
    assert(!isCut || !replies?.length, 'no call has run behind one that has not run as a whole');
    if (isCut || replies?.length === 0) call.requeue();
    else call.endFence(replies ?? doubt);
    isCut ||= replies !== undefined && replies.length < call.steps.length;
  }
}

/** Returns the replies of one of the merged calls of an attempt. */
function partOf({ calls }: Attempt, call: Call, found: Found): Found {
  let start = 0;
  for (let at = 0; calls[at] !== call; at++) start += calls[at]!.steps.length;
  return found?.slice(start, start + call.steps.length);
}

/** Whether elements are lost unless the port learns the outcome of the step. */
function movesElements(step: Step): boolean {
  return step.isReturn === true || isPop(step);
}
