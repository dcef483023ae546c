import { checkOptions, DleError, isDleError, type OptionNames } from '@dle/common';
import { endOfTurn, isBytes } from '@dle/common/internal';
import { HOLDER_MARK, WRITE_SESSION_TTL_MS } from '@dle/protocol/internal';
import { CALL_OPTIONS, type CallLimits, type CallOptions } from '../base/client-options.js';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import { BACKOFFS, retry } from '../base/retry.js';
import type { CallComponents } from '../transport/call.js';
import type { Calls } from '../transport/calls.js';
import { keepAliveMs, sendKeepAlive } from './keep-alive.js';
import { Session, sessionEndedError } from './session.js';
import { closedError, NOT_OPENED, SharedSession } from './shared-session.js';
import type { StateEvents } from './state-events.js';
import type { SendOptions, TransactionContent, Transactions } from './transactions.js';
import type { WriteGate } from './write-gate.js';
import { WriteSession, type WriteSessionComponents } from './write-session.js';

/** Time to live of the client's own session. */
const DEFAULT_TTL_MS = 30_000;
/**
 * Interval for checking all sessions, in milliseconds. One long timer per session would fire too
 * late after the machine has slept.
 */
const CHECK_MS = 500;
/**
 * After a call has waited for a session, that time is rounded down to a multiple of this many
 * milliseconds. Calls with the same remaining time are sent together.
 */
const ROUNDING_MS = 100;
/** Timeout of one attempt to release a lock, in milliseconds. */
const RELEASE_MS = 10_000;
/** How long `close` waits until the sessions have ended, in milliseconds. */
const CLOSE_MS = 2_000;

/** Options of `session`. */
export interface SessionOptions extends CallOptions {
  /**
   * How long the session lives without a keep-alive from the client, 5,000 to 600,000 ms. Default
   * 30,000.
   */
  readonly ttlMs?: number | undefined;
}

const OPTIONS: OptionNames<SessionOptions> = { ttlMs: true, ...CALL_OPTIONS };

export interface SessionsComponents {
  readonly calls: Calls;
  readonly transactions: Transactions;
  readonly gate: WriteGate;
  /**
   * Opens separate connections for keep-alive requests. Otherwise they could wait behind a large
   * answer, and the session would end.
   */
  readonly openConnections: () => CallComponents;
  readonly states: StateEvents;
}

/** A session, and the slot in it for a lock. */
export interface LockSlot {
  readonly session: Session;
  readonly slot: number;
}

/** Opens the sessions of a client and keeps them alive. */
export class Sessions {
  readonly #components: SessionsComponents;
  readonly #open = new Set<Session>();
  /** Sessions that are being opened. */
  readonly #opening = new Set<Promise<Session>>();
  /** Sessions with a keep-alive request in progress. */
  readonly #renewing = new Set<Session>();
  readonly #own: SharedSession;
  readonly #writing: WriteSession;
  /** Additional sessions, which hold the locks for which a session has no free slot. */
  readonly #lockSessions = new WeakMap<Session, SharedSession[]>();
  #connections: CallComponents | undefined;
  #isCheckScheduled = false;
  #lateCheck: Promise<void> | undefined;
  /** The attempts to open a session, less the sessions that the cluster is known to have closed. */
  #unclosed = 0;
  #isClosed = false;

  constructor(components: SessionsComponents) {
    this.#components = components;
    this.#own = this.#shared(DEFAULT_TTL_MS);
    const begin: WriteSessionComponents['begin'] = (open) => this.#track(this.#openWriting(open));
    this.#writing = new WriteSession({ ...components, begin });
  }

  /** Whether the cluster is known to have write sessions. */
  get hasWriteSessions(): boolean {
    return this.#writing.isSupported === true;
  }

  /** Whether there are sessions to close. */
  get isInUse(): boolean {
    return this.#open.size > 0 || this.#opening.size > 0 || this.#writing.newest !== undefined;
  }

  /** Whether the cluster may still have a session of this client. */
  get mayRemain(): boolean {
    return this.#unclosed > 0;
  }

  /** Whether the application has closed the client. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Calls `work` with `owner`, or with the client's own session. After a freeze of the process, the
   * first call comes before the timer that would end an expired session, and would be sent in vain.
   * So the call first waits for the expiry check. `mayRepeat`: whether `work` is called again if
   * the client's own session has ended.
   */
  use<Result>(
    owner: Session | 'own',
    limits: CallLimits,
    work: (session: Session, limits: CallLimits) => Promise<Result>,
    mayRepeat?: () => boolean,
  ): Promise<Result> {
    const session = owner === 'own' ? this.#own.current : owner;
    const run = () =>
      owner === 'own' ? this.#withShared(this.#own, limits, work, mayRepeat) : work(owner, limits);
    if (session?.signal.aborted !== false || !this.#mayExpire(session)) return run();
    this.#lateCheck ??= this.#checkLate();
    return this.#lateCheck.then(run);
  }

  /**
   * Calls `work` with the write session, as `use` does. A cluster version without write sessions
   * has the client's own session for it if the write `needsSession`, and otherwise none.
   */
  useForWrite<Result>(
    needsSession: boolean,
    limits: CallLimits,
    work: (session: Session | undefined, limits: CallLimits) => Promise<Result>,
    mayRepeat: () => boolean,
  ): Promise<Result> {
    const writing = this.#writing;
    const { isSupported } = writing;
    if (isSupported === true) return this.#withShared(writing, limits, work, mayRepeat);
    const without = (remaining: CallLimits): Promise<Result> =>
      needsSession ? this.use('own', remaining, work, mayRepeat) : work(undefined, remaining);
    if (isSupported === false) return without(limits);
    const startedAt = this.#components.calls.components.clock.now();
    return writing.get(limits).then(
      () => {
        const remaining = this.#remaining(limits, startedAt);
        if (writing.isSupported === false) return without(remaining);
        return this.#withShared(writing, remaining, work, mayRepeat);
      },
      (thrown: unknown) => {
        if (!isDleError(thrown, 'DLE_UNSUPPORTED')) throw thrown;
        return without(this.#remaining(limits, startedAt));
      },
    );
  }

  /** Rounded, so that calls that have waited together are sent together. */
  #remaining({ timeoutMs, signal }: CallLimits, startedAt: number): CallLimits {
    const spentMs = this.#components.calls.components.clock.now() - startedAt;
    const remainingMs = Math.max(1, timeoutMs - ROUNDING_MS * Math.floor(spentMs / ROUNDING_MS));
    return { timeoutMs: remainingMs, signal };
  }

  /**
   * Calls `work` with a shared session, which it opens on first use. If the session has ended,
   * `work` had no effect, and is called again with a new session.
   */
  async #withShared<Result>(
    shared: Pick<SharedSession, 'current' | 'get'>,
    limits: CallLimits,
    work: (session: Session, limits: CallLimits) => Promise<Result>,
    mayRepeat: (() => boolean) | undefined,
  ): Promise<Result> {
    for (let remaining = limits; ;) {
      let session = shared.current;
      if (session === undefined) {
        const startedAt = this.#components.calls.components.clock.now();
        session = await shared.get(remaining);
        remaining = this.#remaining(remaining, startedAt);
      }
      try {
        return await work(session, remaining);
      } catch (thrown) {
        if (!isDleError(thrown, 'DLE_SESSION_ENDED')) throw thrown;
        if (this.#isClosed) throw closedError(true, undefined);
        session.markEnded(thrown);
        if (mayRepeat?.() === false) throw thrown;
      }
    }
  }

  /**
   * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_LIMIT`, `DLE_UNSUPPORTED`, and those of every
   *   call
   */
  async open(options?: SessionOptions): Promise<Session> {
    checkOptions(options, OPTIONS, 'session');
    const { ttlMs = DEFAULT_TTL_MS } = options ?? {};
    return this.#openWithin(ttlMs, this.#components.calls.limits(options));
  }

  /**
   * Returns a free slot for a lock in `owner`, or in an additional session that ends with `owner`.
   * So a call that holds a lock never waits for a slot that other locks occupy.
   *
   * @throws DleError `DLE_SESSION_ENDED`, and those of `open`
   */
  async takeLockSlot(owner: Session, limits: CallLimits): Promise<LockSlot> {
    if (owner.signal.aborted) throw owner.signal.reason;
    const slot = owner.takeLockSlot();
    if (slot !== undefined) return { session: owner, slot };
    const further = this.#lockSessions.get(owner) ?? [];
    this.#lockSessions.set(owner, further);
    for (let at = 0; ;) {
      further[at] ??= this.#shared(owner.ttlMs, owner);
      const session = await further[at]!.get(limits);
      if (owner.signal.aborted) throw owner.signal.reason;
      // The session was closed in the meantime, because no other lock needed it any more.
      if (session.signal.aborted) continue;
      const free = session.takeLockSlot();
      if (free !== undefined) return { session, slot: free };
      at++;
    }
  }

  /**
   * Releases the lock `key` that the slot holds, and frees the slot. An earlier call of the slot
   * that still waits in the cluster has no effect any more. Retries until the cluster has answered,
   * or the session has ended and its locks with it. Resolves with whether the cluster has
   * confirmed that the slot held the lock until then.
   */
  async releaseLock(owner: Session, lockSlot: LockSlot, key: Uint8Array): Promise<boolean> {
    const { calls } = this.#components;
    const { signal } = lockSlot.session;
    const content = { conditions: [], whenMet: [{ type: 'release', key } as const], otherwise: [] };
    const sending = { name: 'release of a lock', ...lockSlot, timeoutMs: RELEASE_MS, signal };
    // `signal` reports the end of the session. Every other error may be temporary.
    const policy = { backoff: BACKOFFS.release, signal, canRetry: () => true };
    let wasHeld = false;
    await retry(calls.components, policy, async () => {
      if (!signal.aborted) wasHeld = (await this.#sendInOrder(content, sending)) === true;
    });
    this.releaseLockSlot(owner, lockSlot);
    return wasHeld;
  }

  /** Frees the slot, and closes an additional session that no lock needs any more. */
  releaseLockSlot(owner: Session, { session, slot }: LockSlot): void {
    session.releaseLockSlot(slot);
    // If this fails, the session ends after its time to live.
    if (session !== owner && session.isWithoutLocks) session.close().catch(() => {});
  }

  /** Returns a session that opens on first use, and is closed when `owner` ends. */
  #shared(ttlMs: number, owner?: Session): SharedSession {
    const { clock, pool } = this.#components.calls.components;
    const open = async (limits: CallLimits): Promise<Session> => {
      const session = await this.#openWithin(ttlMs, limits);
      const end = (): void => void session.close().catch(() => {});
      owner?.signal.addEventListener('abort', end);
      session.signal.addEventListener('abort', () => {
        owner?.signal.removeEventListener('abort', end);
      });
      if (owner?.signal.aborted === true) end();
      return session;
    };
    return new SharedSession({ clock, pool, open });
  }

  #openWithin(ttlMs: number, limits: CallLimits): Promise<Session> {
    return this.#track(this.#openWithRetries(ttlMs, limits));
  }

  #track(opened: Promise<Session>): Promise<Session> {
    const opening = opened.finally(() => this.#opening.delete(opening));
    this.#opening.add(opening);
    return opening;
  }

  async #openWriting(open: Parameters<WriteSessionComponents['begin']>[0]): Promise<Session> {
    const { clock, local } = this.#components.calls.components;
    if (this.#isClosed) throw closedError(true, undefined);
    const mark = local?.isHere ? HOLDER_MARK : local && (await local.presence()).mark;
    this.#unclosed++;
    return this.#newSession(await open(mark), WRITE_SESSION_TTL_MS, clock.now());
  }

  async #openWithRetries(ttlMs: number, { timeoutMs, signal }: CallLimits): Promise<Session> {
    const { calls, transactions } = this.#components;
    const { clock, random, pool, local } = calls.components;
    const deadline = clock.now() + timeoutMs;
    if (this.#isClosed) throw closedError(true, signal);
    const mark = local && (await local.presence()).mark;
    for (let remainingMs = timeoutMs; ; remainingMs = Math.max(1, deadline - clock.now())) {
      const sentAt = clock.now();
      const operation = {
        type: 'openSession',
        ttlMs,
        random: mark ?? random.nextUint32(),
      } as const;
      const content = { conditions: [], whenMet: [operation], otherwise: [] };
      const sending = { name: 'opening of a session', session: undefined, signal };
      this.#unclosed++;
      try {
        const id = await transactions.send(
          content,
          { ...sending, timeoutMs: remainingMs },
          ({ results }) => results?.[0],
        );
        if (!isBytes(id)) throw new DleError('DLE_FORMAT', 'bad answer: no session');
        const renewedAt = await this.#confirm(id, ttlMs, sentAt, { deadline, signal });
        if (renewedAt !== undefined) return this.#addSession(id, ttlMs, renewedAt);
        if (clock.now() >= deadline) throw pool.lateError(NOT_OPENED, timeoutMs);
      } catch (thrown) {
        // If the cluster has opened the session after all, the session expires by itself.
        if (isDleError(thrown, 'DLE_ABORTED')) throw closedError(false, signal);
        if (!isDleError(thrown, 'DLE_OUTCOME_UNKNOWN')) throw thrown;
        if (pool.closed) throw closedError(true, signal);
        if (clock.now() >= deadline) throw pool.lateError(NOT_OPENED, timeoutMs);
      }
    }
  }

  /**
   * Renews a new session whose opening was slow: the client counts the time to live from its
   * request, so little of that time is left. Returns the time of the renewal, or undefined if the
   * session has ended.
   */
  async #confirm(
    id: Uint8Array,
    ttlMs: number,
    sentAt: number,
    { deadline, signal }: { readonly deadline: number; readonly signal: AbortSignal | undefined },
  ): Promise<number | undefined> {
    const { clock } = this.#components.calls.components;
    let renewedAt = sentAt;
    while (clock.now() - renewedAt > keepAliveMs({ ttlMs })) {
      renewedAt = clock.now();
      if (renewedAt >= deadline) return undefined;
      try {
        // Uses the connections of ordinary calls, because they keep the process running.
        renewedAt = await sendKeepAlive(
          this.#components.calls.components,
          { id, ttlMs, signal },
          deadline - renewedAt,
        );
      } catch (thrown) {
        if (isDleError(thrown, 'DLE_SESSION_ENDED', 'DLE_TIMEOUT')) return undefined;
        throw thrown;
      }
      // On a slow network, each round trip may take longer than the interval.
      if (clock.now() - renewedAt < ttlMs / 2) break;
    }
    return renewedAt;
  }

  /** Ends all sessions, if the cluster can be reached. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const { pool, local } = this.#components.calls.components;
    const sessions = [...this.#open].concat(this.#writing.newest ?? []);
    const ends = sessions.map((session) => session.close().catch(() => {}));
    const late = [...this.#opening].map((one) => one.then((session) => session.close()));
    // A directory is without a node only until the next election.
    const canReach = pool.isConnected || local !== undefined;
    const timeLimit = canReach ? pool.closing.wait(CLOSE_MS, undefined) : undefined;
    await Promise.race([Promise.allSettled([...ends, ...late]), timeLimit]);
    for (const session of sessions) session.markEnded(sessionEndedError('the client was closed'));
    await this.#connections?.pool.close();
  }

  #newSession(id: Uint8Array, ttlMs: number, sentAt: number): Session {
    const { clock, random, pending, pool } = this.#components.calls.components;
    const parts = {
      clock,
      random,
      lateError: pool.lateError,
      end: (one: Session) => pending.add(this.#end(one)),
      quietMs: (one: Session) => this.#quietMs(one),
      cluster: pool.expectedCluster,
    };
    // Copied, because the bytes are a view of the whole answer.
    return new Session(parts, new Uint8Array(id), ttlMs, sentAt);
  }

  /** Returns a session that is kept alive. */
  #addSession(id: Uint8Array, ttlMs: number, sentAt: number): Session {
    const session = this.#newSession(id, ttlMs, sentAt);
    session.signal.addEventListener('abort', () => {
      const { reason } = session.signal;
      if (!session.isClosing)
        this.#components.states.tell({ state: 'sessionLost', session, reason });
    });
    this.#open.add(session);
    if (!this.#isCheckScheduled) this.#scheduleCheck();
    return session;
  }

  async #end(session: Session): Promise<void> {
    const { calls } = this.#components;
    if (session.signal.aborted) return;
    const content = { conditions: [], whenMet: [{ type: 'closeSession' } as const], otherwise: [] };
    const sending = { name: 'end of a session', session, slot: session.lastSlot };
    const further = this.#lockSessions.get(session)?.map(({ current }) => current) ?? [];
    // The cluster may grant the locks of the session to other clients before it answers.
    session.markEnded(sessionEndedError('the application closed it'));
    try {
      await this.#sendInOrder(content, { ...sending, ...calls.limits(undefined) });
      this.#unclosed--;
    } catch (thrown) {
      // The session has already ended in the cluster.
      if (!isDleError(thrown, 'DLE_SESSION_ENDED', 'DLE_OUTCOME_UNKNOWN')) throw thrown;
    }
    await Promise.all(further.map((one) => one?.close()));
  }

  /**
   * Sends the release of a lock or the end of a session after the earlier writes, which rely on it.
   */
  #sendInOrder(content: TransactionContent, options: SendOptions): Promise<unknown> {
    const { gate, transactions } = this.#components;
    return gate.hold(
      { number: gate.nextNumber(), deletes: true },
      options,
      ({ timeoutMs }, leave) =>
        transactions.send(content, { ...options, timeoutMs, leave }, ({ results }) => results?.[0]),
    );
  }

  #scheduleCheck(): void {
    this.#isCheckScheduled = true;
    const { clock } = this.#components.calls.components;
    // Deferred, so that after a pause of the process the answers that have arrived are read first.
    clock.setTimer(() => clock.defer(() => this.#check()), CHECK_MS);
  }

  /** Whether the cluster may end the session before the next check. */
  #mayExpire(session: Session): boolean {
    return this.#quietMs(session) + CHECK_MS >= session.ttlMs;
  }

  /**
   * A cluster goes on without this client, so all time since the last keep-alive counts. The only
   * node of a directory counts no time in which it does not serve, and its answer to the next
   * keep-alive says whether the session has ended. So the client waits for that answer, and counts
   * only the time in which it is refused, and the interval before that.
   */
  #quietMs(session: Session): number {
    const { clock, pool } = this.#components.calls.components;
    const now = clock.now();
    const quietMs = now - session.renewedAt;
    if (!pool.expectedCluster.isLoneDirectory) return quietMs;
    const refusedMs = this.#connections?.pool.leaderRoute.connections()[0]?.refusedMs(now) ?? 0;
    return Math.min(quietMs, keepAliveMs(session) + CHECK_MS + refusedMs);
  }

  #endExpiring(): void {
    for (const session of this.#open) {
      if (!this.#mayExpire(session)) continue;
      const why =
        'no keep-alive was answered in time: the cluster was out of reach, or this process was paused or busy';
      session.markEnded(sessionEndedError(why));
    }
  }

  /** Waits for one whole turn of the event loop, which reads the answers that have arrived. */
  async #checkLate(): Promise<void> {
    const { clock } = this.#components.calls.components;
    await endOfTurn(clock);
    await endOfTurn(clock);
    this.#lateCheck = undefined;
    this.#endExpiring();
  }

  /** Sends keep-alive requests, and ends the sessions that may expire before the next check. */
  #check(): void {
    this.#endExpiring();
    const now = this.#components.calls.components.clock.now();
    for (const session of this.#open) {
      const quietMs = now - session.renewedAt;
      if (session.signal.aborted) this.#open.delete(session);
      else if (!this.#renewing.has(session) && quietMs >= keepAliveMs(session)) {
        void this.#keepAlive(session);
      }
    }
    this.#isCheckScheduled = this.#open.size > 0;
    if (this.#isCheckScheduled) this.#scheduleCheck();
  }

  /** Renews a session. A keep-alive request that fails is retried after the next check. */
  async #keepAlive(session: Session): Promise<void> {
    const { clock } = this.#components.calls.components;
    // A stalled node of a directory gets the time that it needs. The end of the session aborts.
    const leftMs = session.isInLoneDirectory
      ? NO_TIMEOUT_MS
      : session.renewedAt + session.ttlMs - clock.now();
    this.#renewing.add(session);
    try {
      this.#connections ??= this.#components.openConnections();
      const sentAt = await sendKeepAlive(this.#connections, session, leftMs);
      session.renewedAt = Math.max(session.renewedAt, sentAt);
    } catch (thrown) {
      if (isDleError(thrown, 'DLE_SESSION_ENDED')) session.markEnded(thrown);
    } finally {
      this.#renewing.delete(session);
    }
  }
}
