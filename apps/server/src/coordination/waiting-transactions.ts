import { createHash } from 'node:crypto';
import { type Clock, concatBytes, DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import {
  type Condition,
  type KeyBounds,
  MAX_WAIT_MS,
  type SessionCall,
  type Transaction,
  transactionsResult,
} from '@dle/protocol';
import type { Caller } from '../access/access.js';
import { slotReused } from '../sessions/slots.js';
import { unavailable } from '../shared/errors.js';
import type { Batch, Settle, Write } from '../state/batch.js';
import type { LongPolls, PollKind } from '../waiting/long-polls.js';
import { retryableOutcome, TransactionsRequest } from './client-writes.js';
import type { Evaluator } from './evaluator.js';

export interface WaitingTransactionsComponents {
  readonly clock: Clock;
  readonly polls: LongPolls;
  readonly evaluator: Evaluator;
  readonly push: (write: Write) => void;
  /** Calls `changed` once, after the next change in `range` or earlier. */
  readonly awaitChange: (range: KeyBounds, changed: () => void) => void;
}

export interface WaitingCall {
  readonly transaction: Transaction;
  readonly isRetry: boolean;
  readonly caller: Caller;
  readonly waitMs: number;
  /** Whether the client has stopped waiting. */
  readonly isGone: () => boolean;
}

interface Waiter extends WaitingCall {
  readonly until: number;
  readonly settle: Settle;
  /** Size of the keys and values. */
  readonly bytes: number;
  /** The session and slot of the transaction, if it has one. */
  readonly slot: string | undefined;
  /** Undefined until the transaction was evaluated. */
  group: Group | undefined;
}

/** The transactions that wait for the same condition, in order of arrival. */
interface Group {
  readonly name: string;
  readonly range: KeyBounds;
  readonly waiters: Set<Waiter>;
  /** If not, the first waiter is being evaluated. */
  isWatched: boolean;
}

/**
 * Keeps transactions until their conditions are met. They are only in the memory of the leader, and
 * clients retry them at the next one. A change wakes only the first transaction that waits for it.
 * The next one is evaluated when the first no longer waits for this change.
 */
export class WaitingTransactions {
  readonly #components: WaitingTransactionsComponents;
  /** The transactions of sessions, by session and slot. */
  readonly #bySlot = new Map<string, Waiter>();
  readonly #groups = new Map<string, Group>();
  readonly #kind: PollKind<Waiter> = {
    name: 'transactions',
    isLeadersOnly: true,
    expire: (waiter) => {
      if (waiter.waitMs <= MAX_WAIT_MS) this.#evaluate(waiter);
      else this.#askAgain(waiter, unavailable('the conditions are not met yet; try again'));
    },
    fail: (waiter, error) => this.fail(waiter, error),
  };

  constructor(components: WaitingTransactionsComponents) {
    this.#components = components;
  }

  /**
   * Calls `settle` when the conditions are met, or after `waitMs`.
   *
   * @throws DleError `DLE_LIMIT`, `DLE_OVERLOADED`, `DLE_UNAVAILABLE`
   */
  add(call: WaitingCall, settle: Settle): void {
    const slot = call.transaction.call && slotNameOf(call.transaction.call);
    if (slot !== undefined) this.#endEarlier(slot, call);
    const bytes = bytesOf(call.transaction);
    const until = this.#components.clock.now() + Math.min(call.waitMs, MAX_WAIT_MS);
    const waiter: Waiter = { ...call, until, settle, bytes, slot, group: undefined };
    this.#components.polls.add(this.#kind, waiter);
    if (slot !== undefined) this.#bySlot.set(slot, waiter);
    this.#evaluate(waiter);
    settle.wait?.();
  }

  /** The client waits only for the last request of a slot. @throws DleError `DLE_INVALID_ARGUMENT` */
  #endEarlier(slot: string, { transaction }: WaitingCall): void {
    const earlier = this.#bySlot.get(slot);
    if (earlier === undefined) return;
    if (earlier.transaction.call!.sequence > transaction.call!.sequence) throw slotReused();
    this.fail(earlier, unavailable('a later request of this session has replaced this one'));
  }

  /** The client sends the transaction again, to the same node. */
  #askAgain(waiter: Waiter, reason: DleError): void {
    const outcome = retryableOutcome(reason);
    this.#remove(waiter);
    waiter.settle(undefined, transactionsResult([outcome]));
  }

  fail(waiter: Waiter, error: DleError): void {
    if (this.#remove(waiter)) waiter.settle(error, undefined);
  }

  /**
   * Returns the write of the transaction if it need not wait any longer. Used by `Attempt`.
   */
  attempt(waiter: Waiter, batch: Batch): Write | undefined {
    const { clock, evaluator, polls } = this.#components;
    if (!polls.has(waiter)) return undefined;
    const { transaction, isRetry, caller, settle } = waiter;
    const isOver = waiter.waitMs <= MAX_WAIT_MS && waiter.until <= clock.now();
    let condition: Condition | undefined;
    try {
      if (!isOver) condition = evaluator.awaited(transaction, caller, batch.state);
    } catch (thrown) {
      this.#askAgain(waiter, DleError.from(thrown));
      return undefined;
    }
    if (condition !== undefined) {
      this.#park(waiter, condition);
      return undefined;
    }
    this.#remove(waiter);
    const request = { transactions: [transaction], isRetry, caller };
    return new TransactionsRequest(request, evaluator, settle).writes[0];
  }

  #evaluate(waiter: Waiter): void {
    this.#components.push(new Attempt(this, waiter));
  }

  #park(waiter: Waiter, condition: Condition): void {
    const name = nameOf(condition);
    let group = this.#groups.get(name);
    if (group === undefined) {
      group = { name, range: copyOf(rangeOf(condition)), waiters: new Set(), isWatched: false };
      this.#groups.set(name, group);
    }
    if (waiter.group !== group) {
      this.#leaveGroup(waiter);
      waiter.group = group;
      group.waiters.add(waiter);
    }
    if (!group.isWatched) this.#watch(group);
  }

  #watch(group: Group): void {
    group.isWatched = true;
    this.#components.awaitChange(group.range, () => {
      group.isWatched = false;
      this.#wake(group);
    });
  }

  /** Evaluates the first transaction of the group. */
  #wake(group: Group): void {
    const [first] = group.waiters;
    if (first !== undefined) this.#evaluate(first);
    else this.#groups.delete(group.name);
  }

  /** Returns whether `waiter` was still waiting. */
  #remove(waiter: Waiter): boolean {
    if (!this.#components.polls.remove(waiter)) return false;
    if (waiter.slot !== undefined) this.#bySlot.delete(waiter.slot);
    this.#leaveGroup(waiter);
    return true;
  }

  /** If a change has woken `waiter`, the next one may use this change. */
  #leaveGroup(waiter: Waiter): void {
    const { group } = waiter;
    if (group === undefined) return;
    waiter.group = undefined;
    group.waiters.delete(waiter);
    if (!group.isWatched) this.#wake(group);
  }
}

/** Evaluates a transaction, which may have to wait again. */
class Attempt implements Write {
  readonly #waiting: WaitingTransactions;
  readonly #waiter: Waiter;
  #write: Write | undefined;

  constructor(waiting: WaitingTransactions, waiter: Waiter) {
    this.#waiting = waiting;
    this.#waiter = waiter;
  }

  evaluate(batch: Batch): void {
    this.#write ??= this.#waiting.attempt(this.#waiter, batch);
    this.#write?.evaluate(batch);
  }

  settle(error: DleError | undefined): void {
    if (this.#write !== undefined) this.#write.settle(error);
    else if (error !== undefined) this.#waiting.fail(this.#waiter, error);
  }
}

function rangeOf(condition: Condition): KeyBounds {
  if ('range' in condition) return condition.range;
  const { key } = condition;
  return { gte: key, lt: concatBytes([key, Uint8Array.of(0)]) };
}

/** Returns the size of all bytes in `part`, a transaction or a part of it. */
function bytesOf(part: object): number {
  if (part instanceof Uint8Array) return part.length;
  let bytes = 0;
  for (const field of Object.values(part)) if (field instanceof Object) bytes += bytesOf(field);
  return bytes;
}

/** The group may exist for longer than the request that contains `gte` and `lt`. */
function copyOf({ gte, lt }: KeyBounds): KeyBounds {
  return { gte: gte.slice(), lt: lt?.slice() };
}

/** Returns the same text for all calls of a slot. */
function slotNameOf({ session, slot }: SessionCall): string {
  return `${slot} ${latin1(session)}`;
}

/** Returns the same text for the same condition. */
function nameOf(condition: Condition): string {
  const { gte, lt } = rangeOf(condition);
  // A hash, because a group may exist for longer than its transactions.
  const hash =
    condition.type === 'value' ? createHash('sha256').update(condition.value).digest() : undefined;
  return [condition.type, gte, lt, hash]
    .map((part) => (part instanceof Uint8Array ? `${part.length} ${latin1(part)}` : part))
    .join(' ');
}
