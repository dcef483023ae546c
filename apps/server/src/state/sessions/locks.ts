import { type Clock, DleError, equalBytes, isDleError } from '@dle/common';
import { EMPTY_BYTES, latin1, timeOfDayOn, WaitingLines } from '@dle/common/internal';
import { type LockCall, lockResult, type SessionCall } from '@dle/protocol';
import { MAX_OWNED_KEY_BYTES } from '@dle/protocol/internal';
import {
  type LongPoll,
  type LongPolls,
  MAX_POLLS,
  type PollKind,
} from '../../base/shared/long-polls.js';
import type { Caller } from '../access/access.js';
import { authorizeLock } from '../access/permissions.js';
import type { RehearseOnKeys } from '../keyspace/rehearsal.js';
import type { RequestKeys, RequestKeysOf } from '../keyspace/request-keys.js';
import { type Batch, EntryDraft, type Settle, type Write } from '../records/batch.js';
import { isUnreadable, type LatestState } from '../records/latest-state.js';
import { decodeLock, encodeLock, isSystemKey, lockKey, ownedKey } from '../records/system-keys.js';
import type { Sessions } from './sessions.js';
import { expectSlot, keepOutcome, type Slot, slotOf, slotReused } from './slots.js';

/** A call that waits this long, in milliseconds, is answered without the lock and retried. */
export const LOCK_WAIT_MS = 10_000;
/** A call leaves the line if the client does not retry it within this time, in milliseconds. */
const ABANDONED_AFTER_MS = 15_000;

/** Errors that concern only the call. After other errors the lock can be granted later. */
const REFUSALS = [
  'DLE_SESSION_ENDED',
  'DLE_LIMIT',
  'DLE_INVALID_ARGUMENT',
  'DLE_UNAUTHENTICATED',
  'DLE_FORBIDDEN',
] as const;

export interface LocksComponents {
  readonly clock: Clock;
  readonly polls: LongPolls;
  readonly sessions: Sessions;
  readonly requestKeysOf: RequestKeysOf;
  readonly rehearse: RehearseOnKeys;
  readonly push: (write: Write) => void;
  /** Called when the store could not be read. */
  readonly failed: (error: DleError) => void;
}

/**
 * A call that waits for a lock. It keeps its place after a disconnect, so the client can return.
 */
interface Waiter extends LockCall, LongPoll {
  readonly caller: Caller;
  /** Undefined after the call was answered without the lock. The client may retry it. */
  settle: Settle | undefined;
  until: number;
}

/**
 * Grants locks. The store contains the holders. The waiting calls are only in the memory of the
 * leader, and clients retry them at the next leader.
 */
export class Locks {
  readonly #components: LocksComponents;
  /** By the name of the lock. */
  readonly #lines = new WaitingLines<Waiter>();
  /** By `waiterKey`. */
  readonly #waiters = new Map<string, Waiter>();
  /** Names of free locks that could not be granted, for example because the disk is full. */
  readonly #stalled = new Map<string, Uint8Array>();
  readonly #kind: PollKind<Waiter> = {
    name: 'calls for locks',
    isLeadersOnly: true,
    expire: (waiter) => {
      if (waiter.settle === undefined) this.#remove(waiter);
      // The time for a retry counts from now, because a long step may have delayed this answer.
      waiter.until = this.#components.clock.now() + ABANDONED_AFTER_MS;
      answer(waiter);
    },
    fail: (waiter, error) => {
      this.#remove(waiter);
      waiter.settle?.(error, undefined);
    },
  };

  constructor(components: LocksComponents) {
    this.#components = components;
  }

  /** Calls `settle` when the call gets the lock, or after `LOCK_WAIT_MS` without it. */
  acquire(call: LockCall, caller: Caller, settle: Settle): void {
    this.#components.push(new AcquireLock(this, { ...call, caller }, settle));
  }

  /** See `Write.rehearse`. */
  rehearse({ call, key, value }: LockCall, round: number): void {
    this.#components.rehearse(round, (keys) => {
      expectSlot(keys, call);
      keys.expect(lockKey(key), true);
      if (value !== undefined) keys.expect(key, true);
    });
  }

  /** The call of a session that has ended stays in its line until its turn, and does not count. */
  countWaiting(name: Uint8Array): number {
    const line = this.#lines.front(latin1(name), Number.POSITIVE_INFINITY);
    return line.filter(({ call }) => !this.#components.sessions.hasEnded(call.session)).length;
  }

  /** Grants the lock to the next waiting call, directly after the entry of `draft`. */
  grantNext(draft: EntryDraft, name: Uint8Array): void {
    if (this.#lines.count(latin1(name)) > 0) draft.evaluateNext(new GrantLock(this, name));
  }

  /**
   * If the slot of `call` holds the lock, adds the release to `draft` and returns true. Otherwise,
   * removes the waiting call of this slot and returns false.
   */
  release(
    state: LatestState,
    keys: RequestKeys,
    draft: EntryDraft,
    name: Uint8Array,
    call: SessionCall,
  ): boolean {
    const { sessions } = this.#components;
    const { session } = call;
    const key = lockKey(name);
    const found = state.read(key);
    const lock = found && decodeLock(found.value);
    if (lock === undefined || lock.slot !== call.slot || !equalBytes(lock.session, session)) {
      draft.whenAccepted(() => this.#cancelEarlierCall(name, call));
      return false;
    }
    draft.delete(key);
    draft.delete(ownedKey(session, key));
    draft.whenAccepted(() => sessions.keyRemoved(session, key));
    if (lock.hasValue) deleteValue(keys, name, session);
    this.grantNext(draft, name);
    return true;
  }

  /** Tries again to grant the locks that could not be granted. */
  grantStalled(): void {
    for (const name of this.#stalled.values()) this.#components.push(new GrantLock(this, name));
    this.#stalled.clear();
  }

  /** Adds a call to the line of its lock. A retried call keeps its place. */
  enqueue(state: LatestState, call: LockCall & Pick<Waiter, 'caller'>, settle: Settle): void {
    const name = latin1(call.key);
    const key = waiterKey(name, call.call);
    const until = this.#components.clock.now() + LOCK_WAIT_MS;
    const known = this.#waiters.get(key);
    if (known !== undefined && known.call.sequence > call.call.sequence) throw slotReused();
    if (known?.call.sequence === call.call.sequence) {
      if (known.settle !== settle) answer(known);
      known.settle = settle;
      known.until = until;
      settle.wait?.();
      return;
    }
    if (known !== undefined) this.#cancelEarlierCall(call.key, call.call);
    // A call for a free lock gets twice the limit. Otherwise waiting calls could keep a holder from
    // taking the second lock that it needs to finish.
    const isFree = this.#lines.count(name) === 0 && state.read(lockKey(call.key)) === undefined;
    const waiter = { ...call, settle, until, bytes: call.key.length + (call.value?.length ?? 0) };
    this.#components.polls.add(this.#kind, waiter, isFree ? 2 * MAX_POLLS : MAX_POLLS);
    this.#lines.join(name, waiter);
    this.#waiters.set(key, waiter);
    settle.wait?.();
  }

  /** Adds the entry that grants a free lock to the next waiting call. Used by `GrantLock`. */
  grant(batch: Batch, name: Uint8Array): Granted | undefined {
    const waiter = this.#lines.first(latin1(name));
    if (waiter === undefined) return undefined;
    try {
      if (batch.state.read(lockKey(name)) !== undefined) return undefined;
      const slot = slotOf(batch.state, waiter.call);
      if (slot.kept === undefined) {
        const token = batch.add(this.#grantDraft(batch, slot, waiter));
        return { settle: waiter.settle, token };
      }
      // The call has already got the lock. Its retry gets the stored outcome.
      this.#remove(waiter);
      answer(waiter);
    } catch (thrown) {
      const error = DleError.from(thrown);
      if (!isDleError(error, ...REFUSALS)) {
        // The error does not concern the call, so the call keeps its place.
        this.stall(name);
        if (isUnreadable(error)) this.#components.failed(error);
        return undefined;
      }
      this.#kind.fail(waiter, error);
    }
    // The next waiter gets a separate write, because thousands may belong to an ended session.
    batch.evaluateNext(new GrantLock(this, name));
    return undefined;
  }

  /** Notes that the lock is free but could not be granted. Used by `GrantLock`. */
  stall(name: Uint8Array): void {
    this.#stalled.set(latin1(name), name);
  }

  #grantDraft(batch: Batch, slot: Slot, waiter: Waiter): EntryDraft {
    const { call, key: name, value, caller } = waiter;
    const { state } = batch;
    // The role of the caller may have changed while the call waited.
    caller.check(state, (permissions) => authorizeLock(permissions, waiter));
    const { clock, sessions, requestKeysOf } = this.#components;
    const { session } = call;
    const key = lockKey(name);
    const draft = new EntryDraft();
    sessions.reserveKey(session, key, draft.owned);
    const holder = waiter.holder && { name: waiter.holder, since: Math.floor(timeOfDayOn(clock)) };
    draft.put(key, encodeLock({ session, slot: call.slot, hasValue: value !== undefined, holder }));
    draft.put(ownedKey(session, key), EMPTY_BYTES);
    draft.whenAccepted(() => {
      sessions.keyAdded(session, key);
      this.#remove(waiter);
    });
    if (value !== undefined) {
      const keys = requestKeysOf(state);
      keys.put(name, value, { session });
      keys.deleteExpired(batch);
      keys.write(batch, draft);
    }
    keepOutcome(sessions, draft, slot, call, { results: [] });
    return draft;
  }

  /** Removes a waiting call if its slot has a later call. */
  #cancelEarlierCall(name: Uint8Array, call: SessionCall): void {
    const waiter = this.#waiters.get(waiterKey(latin1(name), call));
    if (waiter === undefined || waiter.call.sequence >= call.sequence) return;
    this.#remove(waiter);
    answer(waiter);
  }

  #remove(waiter: Waiter): void {
    if (!this.#components.polls.remove(waiter)) return;
    const name = latin1(waiter.key);
    this.#waiters.delete(waiterKey(name, waiter.call));
    this.#lines.leave(waiter);
    if (this.#lines.count(name) === 0) this.#stalled.delete(name);
  }
}

interface Granted {
  readonly settle: Settle | undefined;
  readonly token: number;
}

/** Adds a call to the line of a lock. */
class AcquireLock implements Write {
  readonly #locks: Locks;
  readonly #call: LockCall & Pick<Waiter, 'caller'>;
  readonly #settle: Settle;
  /** Set if an earlier copy of this call has got the lock. */
  #token: number | undefined;

  constructor(locks: Locks, call: LockCall & Pick<Waiter, 'caller'>, settle: Settle) {
    this.#locks = locks;
    this.#call = call;
    this.#settle = settle;
  }

  /** The calls for one lock join its line in the order of their arrival. */
  get lane(): string {
    return `lock ${latin1(this.#call.key)}`;
  }

  rehearse(round: number): void {
    this.#locks.rehearse(this.#call, round);
  }

  evaluate(batch: Batch): void {
    const { call, key, value, caller } = this.#call;
    // A retried call that has got the lock is told so, even if its token was revoked meanwhile.
    this.#token = slotOf(batch.state, call).kept?.revision;
    if (this.#token !== undefined) return;
    caller.check(batch.state, (permissions) => authorizeLock(permissions, this.#call));
    if (key.length > MAX_OWNED_KEY_BYTES || isSystemKey(key)) {
      const message = `the name of a lock must be a key of at most ${MAX_OWNED_KEY_BYTES} bytes`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    // The old record is required now, because the grant follows at once and cannot wait for the
    // disk.
    if (value !== undefined && batch.state.looksAhead) batch.state.requireOldRecords([{ key }]);
    this.#locks.enqueue(batch.state, this.#call, this.#settle);
    batch.evaluateNext(new GrantLock(this.#locks, key));
  }

  settle(error: DleError | undefined): void {
    if (error !== undefined) this.#settle(error, undefined);
    else if (this.#token !== undefined) {
      this.#settle(undefined, lockResult({ token: this.#token }));
    }
  }
}

/** Grants a free lock to the next waiting call. */
class GrantLock implements Write {
  readonly #locks: Locks;
  readonly #name: Uint8Array;
  #granted: Granted | undefined;

  constructor(locks: Locks, name: Uint8Array) {
    this.#locks = locks;
    this.#name = name;
  }

  evaluate(batch: Batch): void {
    this.#granted = this.#locks.grant(batch, this.#name);
  }

  settle(error: DleError | undefined): void {
    if (this.#granted === undefined) return;
    const { settle, token } = this.#granted;
    if (error === undefined) settle?.(undefined, lockResult({ token }));
    else if (error.effect === 'none') this.#locks.stall(this.#name);
    else settle?.(error, undefined);
  }
}

/** Deletes the value that was put with the lock, unless it has been replaced. */
function deleteValue(keys: RequestKeys, name: Uint8Array, session: Uint8Array): void {
  const owner = keys.ownerOf(name);
  if (owner !== undefined && equalBytes(owner, session)) keys.delete(name);
}

/** Answers a waiting call without the lock. The client retries the call. */
function answer(waiter: Waiter): void {
  const { settle } = waiter;
  waiter.settle = undefined;
  settle?.(undefined, lockResult({}));
}

/** A session has at most one waiting call per slot and lock. */
function waiterKey(name: string, { session, slot }: SessionCall): string {
  return `${slot} ${latin1(session)}${name}`;
}
