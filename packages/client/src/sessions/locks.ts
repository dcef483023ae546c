import { checkOptions, DleError, isDleError, type OptionNames, StoredBytes } from '@dle/common';
import { allowListeners, latin1, withSignals } from '@dle/common/internal';
import { lockRequest, parseLockResult } from '@dle/protocol';
import {
  CALL_OPTIONS,
  type CallLimits,
  type CallOptions,
  checkSignal,
} from '../base/client-options.js';
import { inThisContext } from '../base/context.js';
import { describeDuration, NO_TIMEOUT_MS } from '../base/duration.js';
import { endedByApplication } from '../base/quiet-end.js';
import type { Calls } from '../transport/calls.js';
import { LockQueue } from './lock-queue.js';
import type { Session } from './session.js';
import type { LockSlot, Sessions } from './sessions.js';
import { closedError } from './shared-session.js';
import { checkSession } from './write-options.js';

/** A node answers a waiting request at least this often, in milliseconds. */
const MAX_WAIT_MS = 12_000;
/**
 * How long the cluster may take to answer after the time of a call is over, in milliseconds. An
 * election takes less. If the cluster does not answer, it is unknown whether the lock is taken.
 */
const ANSWER_MS = 2_000;

/** Options of the calls that take a lock. */
export interface LockOptions extends CallOptions {
  /**
   * How long to wait for the lock, in milliseconds. With 0, the call takes the lock only if it is
   * free. If the cluster does not answer, the call takes up to two seconds longer. Default: no
   * timeout.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * The session that holds the lock. The lock is released when the session ends. Default: the
   * client's own session.
   */
  readonly session?: Session | undefined;
}

const OPTIONS: OptionNames<LockOptions> = { session: true, ...CALL_OPTIONS };

interface LockCall {
  readonly key: StoredBytes;
  /** The key as text. */
  readonly name: string;
  /** The value that is stored under the key while the lock is held. */
  readonly value: Uint8Array | undefined;
  /** Whether the call gives up at once if the lock is taken. */
  readonly ifFree: boolean;
  /** The time of the client's clock until which the call waits, in milliseconds. */
  readonly deadline: number;
  /** How long the cluster may take to answer after `deadline`, in milliseconds. */
  readonly answerMs: number;
  /** The timeout and signal for opening a session for the lock. */
  readonly limits: CallLimits;
}

/** A lock that this client holds. */
export class Lock implements AsyncDisposable {
  /** The name of the lock. */
  readonly key: StoredBytes;
  /**
   * The fencing token, which is higher for each holder of the lock. A resource that rejects lower
   * tokens is protected from writes of earlier holders.
   */
  readonly token: number;
  /** Aborts with `DLE_LOCK_LOST` when the lock is released, is lost, or may be lost. */
  readonly signal: AbortSignal;
  readonly #session: Session;
  readonly #release: () => Promise<void>;
  #released: Promise<void> | undefined;
  readonly #ending = new AbortController();
  /** The listeners of the signal run in the context of the call that has taken the lock. */
  readonly #abort = inThisContext((reason: DleError) => this.#ending.abort(reason));
  readonly #sessionEnded = (): void => {
    const cause = this.#session.signal.reason as DleError;
    this.#abort(lockLostError(`the lock may be lost: ${cause.message}`, cause));
  };

  /** @internal */
  constructor(key: StoredBytes, token: number, session: Session, release: () => Promise<void>) {
    this.key = key;
    this.token = token;
    this.signal = this.#ending.signal;
    this.#session = session;
    this.#release = release;
    allowListeners(this.signal);
    session.signal.addEventListener('abort', this.#sessionEnded);
    if (session.signal.aborted) this.#sessionEnded();
  }

  /**
   * Releases the lock for the next client. Idempotent. Retries until it succeeds or the session has
   * ended.
   */
  release(): Promise<void> {
    if (this.#released === undefined) {
      this.#session.signal.removeEventListener('abort', this.#sessionEnded);
      this.#abort(lockLostError('the lock was released'));
      this.#released = this.#release();
    }
    return this.#released;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }
}

export interface LocksComponents {
  /** Names this process in lists of locks. */
  readonly holder: Uint8Array | undefined;
  readonly calls: Calls;
  readonly sessions: Sessions;
}

/** Takes the locks of a client. */
export class Locks {
  readonly #components: LocksComponents;
  readonly #queue: LockQueue;
  /** The locks that this client holds, by name. */
  readonly #held = new Map<string, Lock>();
  /** The error for each lock that may have been lost before its release. */
  readonly #losses = new WeakMap<Lock, DleError>();
  #hasWarned = false;

  constructor(components: LocksComponents) {
    this.#components = components;
    this.#queue = new LockQueue(components.calls.components);
  }

  /**
   * Resolves when the lock is held.
   *
   * @throws DleError `DLE_TIMEOUT`: the lock is taken; `DLE_UNAVAILABLE`: the cluster did not answer
   *   in time; `DLE_ABORTED`, `DLE_SESSION_ENDED`, `DLE_CLOSED`, `DLE_LIMIT`
   */
  async take(
    key: Uint8Array,
    value: Uint8Array | undefined,
    options: LockOptions | undefined,
  ): Promise<Lock> {
    const lock = await this.#take(key, value, options, options?.timeoutMs === 0);
    if (lock !== undefined) return lock;
    throw takenError(options?.timeoutMs, this.#held.has(latin1(key)));
  }

  /** Takes the lock if it is free, and resolves with `undefined` otherwise. */
  takeIfFree(key: Uint8Array, options: LockOptions | undefined): Promise<Lock | undefined> {
    return this.#take(key, undefined, options, true);
  }

  /**
   * Calls `work`, and then releases `lock`.
   *
   * @throws DleError `DLE_LOCK_LOST`, unless `work` throws an error of its own
   */
  async runUnder<Result>(lock: Lock, work: (lock: Lock) => Promise<Result>): Promise<Result> {
    let result: Result;
    try {
      result = await work(lock);
    } finally {
      await lock.release();
    }
    const loss = this.#losses.get(lock);
    if (loss === undefined) return result;
    throw loss;
  }

  /** Resolves with `undefined` if the lock is still taken at the deadline. */
  async #take(
    key: Uint8Array,
    value: Uint8Array | undefined,
    options: LockOptions | undefined,
    ifFree: boolean,
  ): Promise<Lock | undefined> {
    checkOptions(options, OPTIONS, 'lock');
    const { calls, sessions } = this.#components;
    const session = checkSession(options?.session);
    const isEnded = (): boolean => sessions.isClosed || session?.isClosing === true;
    const wasEnded = isEnded();
    const timeoutMs = calls.timeout(options?.timeoutMs === 0 ? undefined : options);
    const [waitMs, answerMs] = ifFree ? [0, timeoutMs] : [timeoutMs, ANSWER_MS];
    const limits = {
      timeoutMs: Math.min(waitMs + answerMs, NO_TIMEOUT_MS),
      signal: checkSignal(options?.signal),
    };
    const isLimited = ifFree || options?.timeoutMs !== undefined;
    const call = {
      key: new StoredBytes(key),
      name: latin1(key),
      value,
      ifFree,
      limits,
      answerMs,
      deadline: calls.components.clock.now() + (isLimited ? waitMs : NO_TIMEOUT_MS),
    };
    try {
      const take = (used: Session) => this.#takeInSession(used, call);
      return await sessions.use(session ?? 'own', limits, take);
    } catch (thrown) {
      if (isEnded() && !wasEnded) throw endedByApplication(DleError.from(thrown));
      throw isDleError(thrown, 'DLE_TIMEOUT') ? unansweredError(timeoutMs, thrown) : thrown;
    }
  }

  async #takeInSession(owner: Session, call: LockCall): Promise<Lock | undefined> {
    const { name, ifFree, limits } = call;
    if (ifFree) return this.#takeInSlot(owner, call);
    const enter = (signal: AbortSignal) =>
      this.#queue.enter(name, { timeoutMs: this.#remainingMs(call), signal });
    if (!(await withSignals([owner.signal, limits.signal], enter))) {
      if (limits.signal?.aborted === true) throw closedError(false, limits.signal);
      if (owner.signal.aborted) throw owner.signal.reason;
      return undefined;
    }
    try {
      return await this.#takeInSlot(owner, call);
    } finally {
      this.#queue.leave(name);
    }
  }

  async #takeInSlot(owner: Session, call: LockCall): Promise<Lock | undefined> {
    const { signal } = call.limits;
    const { calls, sessions } = this.#components;
    const lockSlot = await sessions.takeLockSlot(owner, call.limits);
    const { session } = lockSlot;
    const letExit = this.#holdProcess(session);
    const release = () => sessions.releaseLock(owner, lockSlot, call.key).finally(letExit);
    try {
      const wait = (either: AbortSignal) => this.#wait(lockSlot, call, either);
      const token = await withSignals([session.signal, signal], wait);
      if (token !== undefined) {
        const lock: Lock = new Lock(call.key, token, session, () =>
          this.#release(lock, session, owner, () => calls.run('release', call.key, release)),
        );
        return this.#hold(lock);
      }
    } catch (thrown) {
      // The leader may still grant the lock to this request. Release it in that case, too.
      void release();
      if (signal?.aborted === true) throw thrown;
      if (session.signal.aborted || isDleError(thrown, 'DLE_SESSION_ENDED')) {
        if (session === owner || owner.signal.aborted) throw owner.signal.reason ?? thrown;
        // Only an additional session for locks has ended, not `owner`, so try again.
        session.markEnded(DleError.from(thrown));
        return this.#takeInSlot(owner, call);
      }
      throw thrown;
    }
    void release();
    return undefined;
  }

  /**
   * Releases the lock, and notes whether it may have been lost before. After a pause of the
   * process, no timer has ended the session yet. Then the clock decides, or the answer to the
   * release if the session does not count that pause.
   */
  async #release(
    lock: Lock,
    session: Session,
    owner: Session,
    release: () => Promise<boolean>,
  ): Promise<void> {
    const { signal, renewedAt, ttlMs } = session;
    const isLost = signal.aborted || session.quietMs >= ttlMs;
    if (isLost) this.#noteLoss(lock, session, owner);
    const isInDoubt = !isLost && this.#components.calls.components.clock.now() - renewedAt >= ttlMs;
    const wasHeld = await release();
    if (isInDoubt && !wasHeld) this.#noteLoss(lock, session, owner);
  }

  #noteLoss(lock: Lock, { signal }: Session, owner: Session): void {
    const cause = signal.reason as DleError | undefined;
    const why = cause?.message ?? 'this process was paused or busy for longer than its session';
    const message = `the work has ended, but its lock "${lock.key}" may have been lost before: ${why}`;
    const error = new DleError('DLE_LOCK_LOST', message, { cause, effect: 'unknown' });
    this.#losses.set(lock, owner.isClosing ? endedByApplication(error) : error);
  }

  /** A held lock counts as a pending call, so that `close` can wait for the work under it. */
  #hold(lock: Lock): Lock {
    const { pending } = this.#components.calls.components;
    const name = latin1(lock.key);
    this.#held.set(name, lock);
    pending.begin();
    const forget = (): void => {
      if (this.#held.get(name) === lock) this.#held.delete(name);
      pending.end();
    };
    lock.signal.addEventListener('abort', forget);
    if (lock.signal.aborted) forget();
    return lock;
  }

  /** Keeps the process running until the session has ended or the returned function is called. */
  #holdProcess({ signal }: Session): () => void {
    const { keepAlive } = this.#components.calls.components;
    const letExit = (): void => {
      signal.removeEventListener('abort', letExit);
      if (isHolding) keepAlive.end();
      isHolding = false;
    };
    let isHolding = true;
    keepAlive.begin();
    signal.addEventListener('abort', letExit);
    return letExit;
  }

  /**
   * Resolves with the fencing token, or with undefined if the lock is still taken at the deadline.
   */
  async #wait(
    { session, slot }: LockSlot,
    call: LockCall,
    signal: AbortSignal,
  ): Promise<number | undefined> {
    const { calls } = this.#components;
    const { key, value } = call;
    const { holder } = this.#components;
    const request = {
      name: 'wait for a lock',
      envelope: lockRequest({ call: session.nextCall(slot), key, value, holder }),
      idempotent: true,
      isWrite: true,
      waitMs: MAX_WAIT_MS,
    };
    for (let timeoutMs: number; ;) {
      timeoutMs = this.#remainingMs(call);
      if (timeoutMs <= 0) break;
      try {
        const { token } = await calls.askLeader(request, parseLockResult, { timeoutMs, signal });
        if (token !== undefined) return token;
        this.#warnIfHeld(call);
      } catch (thrown) {
        if (!isDleError(thrown, 'DLE_TIMEOUT')) throw thrown;
      }
    }
    // When the leader gets a second copy of a waiting request, it answers the first copy at once.
    const copy = { ...request, waitMs: 0 };
    const ask = () => calls.askLeader(copy, parseLockResult, { timeoutMs: call.answerMs, signal });
    return (await Promise.race([ask(), ask()])).token;
  }

  #remainingMs({ deadline }: LockCall): number {
    return Math.min(deadline - this.#components.calls.components.clock.now(), NO_TIMEOUT_MS);
  }

  /** Warns once if a call has waited ten seconds for a lock that this client holds itself. */
  #warnIfHeld({ name, key }: LockCall): void {
    if (this.#hasWarned || !this.#held.has(name)) return;
    this.#hasWarned = true;
    this.#components.calls.components.warn(
      `a call has waited for ten seconds for the lock ${Buffer.from(key)}, which this dle client ` +
        'holds itself. A lock is not reentrant: a task that holds it and asks again waits forever.',
    );
  }
}

function lockLostError(message: string, cause?: DleError): DleError {
  return new DleError('DLE_LOCK_LOST', message, { cause });
}

/** `isOwn`: this client itself holds the lock. */
function takenError(timeoutMs: number | undefined, isOwn: boolean): DleError {
  const what = timeoutMs
    ? `the lock was not granted within ${describeDuration(timeoutMs)}`
    : 'the lock is taken';
  const why = isOwn ? ': this client holds it itself, and a lock is not reentrant' : '';
  return new DleError('DLE_TIMEOUT', what + why, { retryable: true });
}

function unansweredError(timeoutMs: number, cause: DleError): DleError {
  const message =
    `the cluster did not answer within ${describeDuration(timeoutMs)}, so it is not known whether ` +
    `the lock is free: ${cause.message}`;
  const { details } = cause;
  return new DleError('DLE_UNAVAILABLE', message, { cause, retryable: true, details });
}
