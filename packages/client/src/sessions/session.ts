import { type Clock, DleError, type Random } from '@dle/common';
import { allowListeners } from '@dle/common/internal';
import type { SessionCall } from '@dle/protocol';
import { isWriteSession, MAX_SLOTS, MAX_WRITE_SLOTS } from '@dle/protocol/internal';
import type { CallLimits } from '../base/client-options.js';
import { inThisContext } from '../base/context.js';
import type { LateError } from '../transport/call-errors.js';
import type { ExpectedCluster } from '../transport/expected-cluster.js';
import { Slots } from './slots.js';

/** Slots from this number on are for locks. The lower slots are for all other calls. */
const FIRST_LOCK_SLOT: number = MAX_SLOTS / 2;
/** This slot is reserved for the call that ends the session, so that the call never has to wait. */
const LAST_SLOT: number = MAX_SLOTS - 1;

/**
 * Marks the sessions of all copies of this package, such as `dle` beside `@dle/client`. Increase
 * the number when you change the internal members of `Session`.
 */
const BRAND: symbol = Symbol.for('dle.session.2');

export interface SessionComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly lateError: LateError;
  /** Ends the session in the cluster. */
  readonly end: (session: Session) => Promise<void>;
  readonly quietMs: (session: Session) => number;
  readonly cluster: Pick<ExpectedCluster, 'isLoneDirectory'>;
}

/**
 * A lease that owns keys and locks. They are deleted when it ends. Calls of a session take effect
 * once, even if they are sent several times. A session lives as long as the client keeps it alive,
 * and survives lost connections and changes of leader.
 */
export class Session implements AsyncDisposable {
  /** How long the session lives without a keep-alive from the client, in milliseconds. */
  readonly ttlMs: number;
  /** Aborts with `DLE_SESSION_ENDED` when the session has ended or may have ended. */
  readonly signal: AbortSignal;
  /** @internal */
  readonly id: Uint8Array;
  /** The slot of the call that ends the session. @internal */
  readonly lastSlot: number;
  /** Whether it is a write session, which has no locks. @internal */
  readonly isForWrites: boolean;
  /**
   * When the last answered keep-alive was sent, by the clock of the client. The cluster keeps the
   * session, its keys and locks for `ttlMs` from then on. @internal
   */
  renewedAt: number;
  readonly #components: SessionComponents;
  readonly #ending = new AbortController();
  /** The listeners of the signal run in the context of the call that has opened the session. */
  readonly #abort = inThisContext((reason: DleError) => this.#ending.abort(reason));
  #sequence = 0;
  readonly #forCalls: Slots;
  readonly #freeLockSlots: number[] = [];
  #isClosing = false;
  #closing: Promise<void> | undefined;

  static {
    Object.defineProperty(Session.prototype, BRAND, { value: true });
  }

  /** @internal */
  constructor(components: SessionComponents, id: Uint8Array, ttlMs: number, openedAt: number) {
    this.#components = components;
    this.isForWrites = isWriteSession(id);
    this.lastSlot = this.isForWrites ? MAX_WRITE_SLOTS - 1 : LAST_SLOT;
    const firstLockSlot = this.isForWrites ? this.lastSlot : FIRST_LOCK_SLOT;
    this.#forCalls = new Slots(components, 0, firstLockSlot);
    for (let slot = this.lastSlot - 1; slot >= firstLockSlot; slot--)
      this.#freeLockSlots.push(slot);
    this.id = id;
    this.ttlMs = ttlMs;
    this.renewedAt = openedAt;
    this.signal = this.#ending.signal;
    allowListeners(this.signal);
  }

  /**
   * Ends the session, and deletes its keys and locks. Idempotent. If the call fails, the session
   * ends after its time to live.
   */
  close(): Promise<void> {
    this.#isClosing = true;
    this.#closing ??= this.#components.end(this);
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** How much of its time to live the client counts as spent, in milliseconds. @internal */
  get quietMs(): number {
    return this.#components.quietMs(this);
  }

  /** @internal */
  get isInLoneDirectory(): boolean {
    return this.#components.cluster.isLoneDirectory;
  }

  /** Whether `close` has been called. */
  get isClosing(): boolean {
    return this.#isClosing;
  }

  /**
   * Returns a slot for a call, as soon as one is free.
   *
   * @internal
   * @throws DleError `DLE_SESSION_ENDED`, `DLE_ABORTED`, `DLE_TIMEOUT`
   */
  acquireSlot(limits: CallLimits): number | Promise<number> {
    return this.#forCalls.acquire(limits);
  }

  /** @internal */
  releaseSlot(slot: number, isAnswered: boolean): void {
    this.#forCalls.release(slot, isAnswered);
  }

  /**
   * Returns a slot for a call that waits for a lock and then holds it. Undefined if all are in use.
   * @internal
   */
  takeLockSlot(): number | undefined {
    return this.#freeLockSlots.pop();
  }

  /** @internal */
  releaseLockSlot(slot: number): void {
    this.#freeLockSlots.push(slot);
  }

  /** Whether the session holds no lock and waits for none. @internal */
  get isWithoutLocks(): boolean {
    return this.#freeLockSlots.length === LAST_SLOT - FIRST_LOCK_SLOT;
  }

  /** Returns the identity of the next call in `slot`. @internal */
  nextCall(slot: number): SessionCall {
    const sequence = ++this.#sequence;
    return { session: this.id, slot, sequence, random: this.#components.random.nextUint32() };
  }

  /** Marks the session as ended in the client, without telling the cluster. @internal */
  markEnded(reason: DleError): void {
    if (this.signal.aborted) return;
    this.#forCalls.end(reason);
    this.#abort(reason);
  }
}

export function isSession(value: unknown): boolean {
  return typeof value === 'object' && value !== null && BRAND in value;
}

export function sessionEndedError(why: string, cause?: DleError): DleError {
  return new DleError('DLE_SESSION_ENDED', `the session has ended: ${why}`, { cause });
}
