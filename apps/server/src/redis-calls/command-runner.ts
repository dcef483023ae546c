import { type Clock, DleError, isDleError, type Random } from '@dle/common';
import type { SessionCall } from '@dle/protocol';
import { errorReply, type RunOptions, type Step } from '@dle/redis';
import { isBasic } from '@dle/redis/internal';
import type { Caller } from '../access/access.js';
import type { Consensus } from '../consensus/raft-runner.js';
import type { StepsCall, StepsResult } from '../redis-steps/steps-write.js';
import { unavailable, upgradeNotFinished } from '../shared/errors.js';
import { levelOf, REDIS_LEVEL } from '../shared/level.js';
import { type Commands, onlyReads } from './commands.js';
import { NodeSession } from './node-session.js';
import { type RedisWrite, WriteGroups } from './write-groups.js';

/**
 * Commands wait this many election timeouts for a leader. That outlasts a split vote, and is less
 * than the three seconds after which many clients give up.
 */
export const WAIT_TIMEOUTS = 5;
/** While there is a leader, a write of unknown outcome is retried for this many election timeouts. */
const UNKNOWN_TIMEOUTS = 40;
export const RETRY_MS = 25;

export interface CommandRunnerComponents {
  readonly clock: Clock;
  readonly random: Random;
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
  readonly done: Done;
  readonly isGone: RedisWrite['isGone'];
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

  constructor(components: CommandRunnerComponents) {
    this.#components = components;
    this.#session = new NodeSession(components);
    this.#groups = new WriteGroups(components.clock, (write, parts) =>
      this.#attempt(runOf(write, true, parts)),
    );
  }

  /** Whether the cluster may have nodes that know only strings in database 0. */
  get isOutdated(): boolean {
    const configuration = this.#components.consensus()?.raft.core.configuration?.configuration;
    return configuration !== undefined && levelOf(configuration) < REDIS_LEVEL;
  }

  run(steps: readonly Step[], { protocol, caller, isGone }: RunOptions, done: Done): void {
    const sent = { steps, protocol, caller: caller as Caller, isGone, done };
    if (onlyReads(sent)) this.#send(runOf(sent, false));
    else this.#groups.add(sent);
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
    if (run.doubt === undefined && run.isGone?.()) {
      this.#giveUp(run, unavailable('the client has left'));
      return;
    }
    try {
      this.#components.commands.run(this.isOutdated ? basicPartOf(run) : run, (error, result) => {
        if (error === undefined) this.#succeed(run, result!);
        else this.#fail(run, error);
      });
    } catch (thrown) {
      this.#fail(run, DleError.from(thrown));
    }
  }

  #succeed(run: Run, { replies, rest }: StepsResult): void {
    this.#release(run);
    if (replies.length > 0) {
      run.done(replies);
      return;
    }
    this.#attempt({ ...run, from: rest, isRetry: false, failedAt: undefined, doubt: undefined });
  }

  #fail(run: Run, error: DleError): void {
    const hasSlot = run.call !== undefined;
    if (error.effect === 'unknown') {
      if (run.wantsSlot) run.doubt = error;
      run.isRetry = hasSlot;
      if (hasSlot || !run.wantsSlot) this.#retry(run, error);
      else this.#giveUp(run, error);
      return;
    }
    const hasEnded = error.code === 'DLE_SESSION_ENDED';
    if (run.parts !== undefined && run.doubt === undefined) {
      // The error may be that of one client, and must not fail the others.
      this.#release(run, hasEnded);
      for (const part of run.parts) this.#attempt(runOf(part, true));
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
    const { clock, commands, consensus } = this.#components;
    const now = clock.now();
    const hasLeader = (consensus()?.raft.core.leader ?? 0) !== 0;
    if (run.failedAt === undefined || (hasLeader && run.doubt !== undefined)) run.ledAt = now;
    run.failedAt ??= now;
    const isInTime =
      now - run.ledAt < WAIT_TIMEOUTS * commands.electionTimeoutMs &&
      now - run.failedAt < UNKNOWN_TIMEOUTS * commands.electionTimeoutMs;
    if (isInTime && isPassing(error)) clock.setTimer(() => this.#attempt(run), RETRY_MS);
    else this.#giveUp(run, error);
  }

  /** An error that lasts may be that of the first step alone, so the others get their own attempt. */
  #giveUp(run: Run, error: DleError): void {
    this.#release(run, error.code === 'DLE_SESSION_ENDED');
    const reply = errorReply(run.doubt ?? error);
    run.done(run.doubt !== undefined || isPassing(error) ? run.steps.map(() => reply) : [reply]);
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
}

function runOf(
  { steps, protocol, caller, isGone, done }: RedisWrite,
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
    done,
    isGone,
    parts,
  };
}

/** Returns the first steps, as far as any leader can run them. @throws DleError if there are none */
function basicPartOf(call: StepsCall): StepsCall {
  const end = call.steps.findIndex((step) => !isBasic(step));
  if (end === 0) throw upgradeNotFinished();
  return end < 0 ? call : { ...call, steps: call.steps.slice(0, end) };
}

function isPassing({ retryable, effect }: DleError): boolean {
  return retryable || effect === 'unknown';
}

/** Whether the cluster has no room for a session or a slot. Deletes must work all the same. */
function isWithoutSlot(error: DleError): boolean {
  return isDleError(error, 'DLE_DISK_FULL', 'DLE_LIMIT');
}
