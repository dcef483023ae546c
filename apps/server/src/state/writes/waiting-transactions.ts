import { createHash } from 'node:crypto';
import { type Clock, DleError, type Random } from '@dle/common';
import { latin1, WaitingLines } from '@dle/common/internal';
import {
  type Condition,
  type KeyBounds,
  type SessionCall,
  type Transaction,
  transactionsResult,
} from '@dle/protocol';
import { MAX_WAIT_MS } from '@dle/protocol/internal';
import { NOT_IN_MEMORY } from '@dle/storage/internal';
import { unavailable } from '../../base/shared/errors.js';
import type { LongPolls, PollKind } from '../../base/shared/long-polls.js';
import type { Caller } from '../access/access.js';
import { type ObservedKeys, onlyKey } from '../feed/observed-keys.js';
import { RangeIndex } from '../feed/range-index.js';
import type { Batch, EntryDraft, Settle, Write } from '../records/batch.js';
import { slotReused } from '../sessions/slots.js';
import { retryableOutcome, TransactionsRequest } from './client-writes.js';
import type { Evaluator } from './evaluator.js';

export interface WaitingTransactionsComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly polls: LongPolls;
  readonly evaluator: Evaluator;
  readonly push: (write: Write) => void;
  readonly observed: Pick<ObservedKeys, 'observe'>;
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
  /** Whether a change has woken the transaction, and it has not been evaluated since. */
  isWoken: boolean;
}

/**
 * Holds transactions until their conditions are met, in one line for each condition. They exist
 * only in the memory of the leader, and clients retry them at the next leader.
 */
export class WaitingTransactions {
  readonly #components: WaitingTransactionsComponents;
  /** The transactions of sessions, by session and slot. */
  readonly #bySlot = new Map<string, Waiter>();
  /** For the range of each line, the function that wakes its first transaction. */
  readonly #ranges: RangeIndex<() => void>;
  readonly #lines = new WaitingLines<Waiter>((waiter) => {
    if (waiter.isWoken) return false;
    waiter.isWoken = true;
    this.#evaluate(waiter);
    return false;
  });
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
    this.#ranges = new RangeIndex(components);
  }

  /**
   * Wakes the transactions that wait for the keys of an entry, so that they share its commit. Plain
   * puts and large steps wake them when they are applied.
   */
  wakeFor(draft: EntryDraft): void {
    if (this.#ranges.isEmpty) return;
    for (const { key } of draft.changes) {
      this.#ranges.find({ bytes: key, keyStart: 0, keyLength: key.length }, wake);
    }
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
    const waiter: Waiter = { ...call, until, settle, bytes, slot, isWoken: false };
    this.#components.polls.add(this.#kind, waiter);
    if (slot !== undefined) this.#bySlot.set(slot, waiter);
    this.#evaluate(waiter);
    settle.wait?.();
  }

  /**
   * Fails the earlier request of a slot, because the client waits only for the newest request.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`
   */
  #endEarlier(slot: string, { transaction }: WaitingCall): void {
    const earlier = this.#bySlot.get(slot);
    if (earlier === undefined) return;
    if (earlier.transaction.call!.sequence > transaction.call!.sequence) throw slotReused();
    this.fail(earlier, unavailable('a later request of this session has replaced this one'));
  }

  /**
   * Answers with a retryable refusal, so that the client sends the transaction again to this node.
   */
  #askAgain(waiter: Waiter, reason: DleError): void {
    const outcome = retryableOutcome(reason);
    this.#remove(waiter);
    waiter.settle(undefined, transactionsResult([outcome]));
  }

  fail(waiter: Waiter, error: DleError): void {
    if (this.#remove(waiter)) waiter.settle(error, undefined);
  }

  /**
   * Returns the write of the transaction if it need not wait any longer. `Attempt` evaluates it,
   * and then calls `leave`.
   */
  attempt(waiter: Waiter, batch: Batch): Write | undefined {
    const { evaluator, polls } = this.#components;
    if (!polls.has(waiter)) return undefined;
    const { transaction, isRetry, caller, settle } = waiter;
    let condition: Condition | undefined;
    try {
      condition = this.awaited(waiter, batch);
    } catch (thrown) {
      if (thrown === NOT_IN_MEMORY) throw thrown;
      this.#askAgain(waiter, DleError.from(thrown));
      return undefined;
    }
    if (condition !== undefined) {
      this.#park(waiter, condition);
      return undefined;
    }
    const request = { transactions: [transaction], isRetry, caller };
    return new TransactionsRequest(request, evaluator, settle).writes[0];
  }

  /** Returns the condition for which the transaction has to wait, if there is one. */
  awaited({ transaction, caller, waitMs, until }: Waiter, batch: Batch): Condition | undefined {
    const { clock, evaluator } = this.#components;
    const isOver = waitMs <= MAX_WAIT_MS && until <= clock.now();
    return isOver ? undefined : evaluator.awaited(transaction, caller, batch.state);
  }

  leave(waiter: Waiter): void {
    this.#remove(waiter);
  }

  rehearse({ transaction }: Waiter, round: number): void {
    this.#components.evaluator.rehearse(transaction, round);
  }

  #evaluate(waiter: Waiter): void {
    this.#components.push(new Attempt(this, waiter));
  }

  #park(waiter: Waiter, condition: Condition): void {
    const name = nameOf(condition);
    if (!this.#lines.has(name, waiter)) this.#lines.leave(waiter, waiter.isWoken);
    waiter.isWoken = false;
    this.#lines.join(name, waiter, (changed) => this.#observe(rangeOf(condition), changed));
  }

  #observe({ gte, lt }: KeyBounds, changed: () => void): { close(): void } {
    // The bounds are copied, because a key keeps all bytes in memory that have arrived with it.
    const range = { gte: new Uint8Array(gte), lt: lt && new Uint8Array(lt) };
    const node = this.#ranges.add(range, changed);
    const applied = this.#components.observed.observe(range, changed);
    const close = (): void => {
      this.#ranges.remove(node);
      applied.close();
    };
    return { close };
  }

  /** Returns whether `waiter` was still waiting. */
  #remove(waiter: Waiter): boolean {
    if (!this.#components.polls.remove(waiter)) return false;
    if (waiter.slot !== undefined) this.#bySlot.delete(waiter.slot);
    this.#lines.leave(waiter, waiter.isWoken);
    return true;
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

  /** The transactions that wait for the same condition keep their order. */
  get lane(): string | undefined {
    const [first] = this.#waiter.transaction.conditions;
    return first && nameOf(first);
  }

  evaluate(batch: Batch): void {
    // This is a second evaluation, after a full disk has refused the batch. That batch may have
    // held the write that met the conditions.
    if (this.#write !== undefined && this.#waiting.awaited(this.#waiter, batch) !== undefined) {
      throw unavailable('the conditions are not met yet; try again');
    }
    const write = this.#write ?? this.#waiting.attempt(this.#waiter, batch);
    if (write === undefined) return;
    let isCold = false;
    try {
      write.evaluate(batch);
    } catch (thrown) {
      isCold = thrown === NOT_IN_MEMORY;
      throw thrown;
    } finally {
      // At a cold record the transaction stays a waiter, because its conditions must be checked
      // again.
      if (!isCold) {
        this.#write = write;
        this.#waiting.leave(this.#waiter);
      }
    }
  }

  rehearse(round: number): void {
    this.#waiting.rehearse(this.#waiter, round);
  }

  settle(error: DleError | undefined): void {
    if (this.#write !== undefined) this.#write.settle(error);
    else if (error !== undefined) this.#waiting.fail(this.#waiter, error);
  }
}

function wake(changed: () => void): void {
  changed();
}

function rangeOf(condition: Condition): KeyBounds {
  return 'range' in condition ? condition.range : onlyKey(condition.key);
}

/** Returns the size of all bytes in `part`, a transaction or a part of it. */
function bytesOf(part: object): number {
  if (part instanceof Uint8Array) return part.length;
  let bytes = 0;
  for (const field of Object.values(part)) if (field instanceof Object) bytes += bytesOf(field);
  return bytes;
}

/** Returns the same text for all calls of a slot. */
function slotNameOf({ session, slot }: SessionCall): string {
  return `${slot} ${latin1(session)}`;
}

/** Returns the same text for the same condition. */
function nameOf(condition: Condition): string {
  const { gte, lt } = rangeOf(condition);
  // The value is hashed, so that a line which outlives its transactions does not retain the value.
  const hash =
    condition.type === 'value' ? createHash('sha256').update(condition.value).digest() : undefined;
  return [condition.type, gte, lt, hash]
    .map((part) => (part instanceof Uint8Array ? `${part.length} ${latin1(part)}` : part))
    .join(' ');
}
