import { DleError, isDleError } from '@dle/common';
import type { Reply } from '@dle/net';
import {
  type Condition,
  type Envelope,
  encodeTransactions,
  type Operation,
  type Outcome,
  parseTransactionsResult,
  type SessionCall,
  type Transaction,
  type TransactionsResult,
  transactionsRequest,
  waitRequest,
} from '@dle/protocol';
import { MAX_WAIT_MS } from '@dle/protocol/internal';
import type { Batch, Batcher } from '../base/batcher.js';
import { BACKOFFS, backOff } from '../base/retry.js';
import { type CallComponents, perform } from '../transport/call.js';
import { outcomeUnknown } from '../transport/call-errors.js';
import type { NodeConnection } from '../transport/node-connection.js';
import type { Place } from '../transport/write-line.js';
import { type Session, sessionEndedError } from './session.js';
import type { Leave } from './write-gate.js';

/** Approximate size of a request with several transactions, in bytes. See `Puts`. */
const MAX_BATCH_BYTES: number = 16 * 1024;
/** Maximum number of transactions in one request. */
const MAX_BATCH_TRANSACTIONS = 1_024;
/**
 * A transaction that the leader could not evaluate is not retried if less than this time would be
 * left for the answer, in milliseconds.
 */
const MIN_ATTEMPT_MS = 50;

const DELETING: ReadonlySet<string> = new Set(['delete', 'deleteRange', 'release', 'closeSession']);

export interface SendOptions {
  /** Names the call in error messages. */
  readonly name: string;
  /** The session that makes the transaction idempotent. */
  readonly session: Session | undefined;
  /** A slot of the session, if the caller has already taken one. */
  readonly slot?: number | undefined;
  /** Whether the transaction is safe to retry without a session, as one that only reads. */
  readonly isIdempotent?: boolean;
  /** See `Call`. */
  readonly isSupported?: () => boolean;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** The cluster waits until this time for the conditions to be met. */
  readonly waitUntil?: number | undefined;
  /** Set for a write that keeps its order. Called when the write has been added to a request. */
  readonly leave?: Leave | undefined;
}

export type TransactionContent = Omit<Transaction, 'call'>;

/** Returns the result for the caller, or throws the error of the call. */
export type ReadOutcome<Result> = (
  outcome: Outcome,
  revision: number,
  content: TransactionContent,
) => Result;

/** A transaction that waits for its answer. */
interface PendingCall extends Transaction {
  call: SessionCall | undefined;
  /** The slot to free after the answer. */
  slot: number | undefined;
  succeed(outcome: Outcome, revision: number): void;
  fail(error: unknown): void;
}

/** A class without closures, because thousands of objects are created each second. */
class PendingTransaction<Result> implements PendingCall {
  readonly conditions: Transaction['conditions'];
  readonly whenMet: Transaction['whenMet'];
  readonly otherwise: Transaction['otherwise'];
  call: SessionCall | undefined;
  slot: number | undefined;
  readonly session: Session | undefined;
  readonly #readOutcome: ReadOutcome<Result>;
  readonly #resolve: (result: Result) => void;
  readonly #reject: (error: unknown) => void;

  constructor(
    { conditions, whenMet, otherwise }: TransactionContent,
    session: Session | undefined,
    readOutcome: ReadOutcome<Result>,
    resolve: (result: Result) => void,
    reject: (error: unknown) => void,
  ) {
    this.conditions = conditions;
    this.whenMet = whenMet;
    this.otherwise = otherwise;
    this.session = session;
    this.#readOutcome = readOutcome;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  succeed(outcome: Outcome, revision: number): void {
    if (this.slot !== undefined) this.session!.releaseSlot(this.slot, true);
    try {
      this.#resolve(this.#readOutcome(outcome, revision, this));
    } catch (thrown) {
      this.#reject(thrown);
    }
  }

  fail(error: unknown): void {
    if (this.slot !== undefined) this.session!.releaseSlot(this.slot, false);
    this.#reject(error);
  }
}

type SendBatch = (batch: TransactionBatch, isEndOfTurn: boolean) => void;

/** Transactions that are sent in one request. */
class TransactionBatch implements Batch {
  /** The options of the first transaction. */
  readonly options: SendOptions;
  waiting: PendingCall[] = [];
  bytes = 0;
  /** The place of the request in the `WriteLine`. Undefined if the transactions keep no order. */
  place: Place | undefined;
  readonly #send: SendBatch;

  constructor(send: SendBatch, options: SendOptions) {
    this.#send = send;
    this.options = options;
  }

  accepts(options: SendOptions): boolean {
    const hasRoom = this.bytes <= MAX_BATCH_BYTES && this.waiting.length < MAX_BATCH_TRANSACTIONS;
    return hasRoom && canShareRequest(this.options, options);
  }

  send(isEndOfTurn: boolean): void {
    this.#send(this, isEndOfTurn);
  }
}

/**
 * Sends the transactions of one turn of the event loop together. A transaction of a session is
 * retried until it is answered, and takes effect once.
 */
export class Transactions {
  readonly #components: CallComponents;
  readonly #batcher: Batcher;
  readonly #sendBatch: SendBatch = (batch, isEndOfTurn) => {
    const { options, waiting } = batch;
    if (options.leave !== undefined) {
      const { line } = this.#components;
      const hasSession = options.session !== undefined;
      const isSingle = isEndOfTurn && waiting.length === 1 && line.isEmpty;
      const isAlone = hasSession && isSingle && options.slot === undefined;
      batch.place = line.join({ hasSession, isAlone, deletes: waiting.some(onlyDeletes) });
    }
    this.#perform(batch, false, options.timeoutMs, false);
  };
  readonly #parse = (
    { control, raw }: Reply,
    connection: NodeConnection,
  ): TransactionsResult['outcomes'] => {
    const { outcomes, leader } = parseTransactionsResult(control, raw);
    this.#components.pool.followLeader(connection, leader);
    return outcomes;
  };

  constructor(components: CallComponents, batcher: Batcher) {
    this.#batcher = batcher;
    this.#components = components;
  }

  /**
   * Resolves with the result of `readOutcome`.
   *
   * @throws DleError the refusal of the cluster, and the errors of `perform`
   */
  send<Result>(
    content: TransactionContent,
    options: SendOptions,
    readOutcome: ReadOutcome<Result>,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      const { session, slot: ownSlot } = options;
      const waiting = new PendingTransaction(content, session, readOutcome, resolve, reject);
      if (session === undefined || ownSlot !== undefined) {
        waiting.call = ownSlot === undefined ? undefined : session?.nextCall(ownSlot);
        this.#add(options, waiting);
        return;
      }
      const slot = session.acquireSlot(options);
      if (typeof slot === 'number') this.#addIn(slot, session, options, waiting);
      else slot.then((free) => this.#addIn(free, session, options, waiting), reject);
    });
  }

  #addIn(slot: number, session: Session, options: SendOptions, waiting: PendingCall): void {
    waiting.slot = slot;
    waiting.call = session.nextCall(slot);
    this.#add(options, waiting);
  }

  #add(options: SendOptions, waiting: PendingCall): void {
    const { open } = this.#batcher;
    const fits = open instanceof TransactionBatch && open.accepts(options);
    const batch = fits ? open : this.#batcher.begin(new TransactionBatch(this.#sendBatch, options));
    batch.waiting.push(waiting);
    batch.bytes += sizeOf(waiting);
    options.leave?.(options.session);
  }

  #perform(batch: TransactionBatch, wasRetry: boolean, timeoutMs: number, isRest: boolean): void {
    const { pool, clock } = this.#components;
    const { name, session, isIdempotent = false, isSupported, signal, waitUntil } = batch.options;
    const deadline = clock.now() + timeoutMs;
    const raw = encodeTransactions(batch.waiting, batch.bytes);
    let isRetry = wasRetry;
    const envelopeOf = (): Envelope => {
      if (waitUntil === undefined) return transactionsRequest(raw, isRetry);
      const waitMs = Math.max(0, Math.floor(waitUntil - clock.now()));
      return waitRequest(raw, isRetry, waitMs);
    };
    const retryEnvelope = () => {
      isRetry = true;
      return envelopeOf();
    };
    perform(this.#components, {
      name,
      envelope: envelopeOf(),
      // The remaining time to wait changes between attempts.
      renewed: waitUntil === undefined ? undefined : envelopeOf,
      waitMs: waitUntil && MAX_WAIT_MS,
      operations: batch.waiting.length,
      idempotent: session !== undefined || isIdempotent,
      isRead: isIdempotent && batch.place === undefined,
      isPatient: session?.isForWrites === true,
      isSupported,
      retryEnvelope: session === undefined ? undefined : retryEnvelope,
      isRetry,
      place: batch.place,
      isUnfinished: hasUnavailable,
      isRest: isRest && batch.place !== undefined,
      isBatched: true,
      route: pool.leaderRoute,
      parse: this.#parse,
      timeoutMs,
      signal,
    }).then(
      (outcomes) => this.#settle(batch, outcomes, isRetry, deadline),
      (error: unknown) => {
        for (const one of batch.waiting) one.fail(error);
      },
    );
  }

  #settle(
    batch: TransactionBatch,
    outcomes: TransactionsResult['outcomes'],
    isRetry: boolean,
    deadline: number,
  ): void {
    const { clock } = this.#components;
    const { options, waiting } = batch;
    const { session, signal } = options;
    const retries: PendingCall[] = [];
    // Without a session, a retry could take effect after a later write, so it is not allowed.
    const isFinal = session === undefined && (batch.place?.sequence ?? 0) > 0;
    const lastDone = isFinal ? outcomes.findLastIndex((one) => !isUnavailable(one)) : -1;
    for (let at = 0; at < waiting.length; at++) {
      const one = waiting[at]!;
      const answer = outcomes[at];
      const refusal = answer === undefined ? missingOutcome() : answer.outcome.refusal;
      if (refusal === undefined) one.succeed(answer!.outcome, answer!.revision);
      else if (!isDleError(refusal, 'DLE_UNAVAILABLE')) {
        // The session has ended, so the cluster cannot know whether the call took effect.
        if (isDleError(refusal, 'DLE_SESSION_ENDED', 'DLE_OUTCOME_UNKNOWN')) {
          session?.markEnded(sessionEndedError('the cluster has removed it', refusal));
        }
        one.fail(refusal);
      } else if (
        at > lastDone &&
        clock.now() + BACKOFFS.transaction.maxMs + MIN_ATTEMPT_MS < deadline
      )
        retries.push(one);
      else one.fail(isRetry ? outcomeUnknown(options, refusal) : refusal);
    }
    if (retries.length === 0) {
      if (batch.place !== undefined) this.#components.line.leave(batch.place);
      return;
    }
    batch.waiting = retries;
    void backOff(this.#components, BACKOFFS.transaction, 1, signal).then(() => {
      const remainingMs = Math.max(1, deadline - clock.now());
      this.#perform(batch, isRetry, remainingMs, true);
    });
  }
}

function isUnavailable({ outcome }: TransactionsResult['outcomes'][number]): boolean {
  return outcome.refusal?.code === 'DLE_UNAVAILABLE';
}

function hasUnavailable(outcomes: TransactionsResult['outcomes']): boolean {
  return outcomes.some(isUnavailable);
}

export function onlyDeletes({ whenMet }: TransactionContent): boolean {
  return whenMet.length > 0 && whenMet.every(({ type }) => DELETING.has(type));
}

/** Whether two transactions can be sent, retried and aborted together. */
function canShareRequest(one: SendOptions, other: SendOptions): boolean {
  return (
    one.waitUntil === undefined &&
    other.waitUntil === undefined &&
    one.session === other.session &&
    one.timeoutMs === other.timeoutMs &&
    one.signal === other.signal &&
    one.isIdempotent === other.isIdempotent &&
    one.isSupported === other.isSupported &&
    (one.leave === undefined) === (other.leave === undefined)
  );
}

/** Returns the approximate size of a transaction in a request. */
function sizeOf({ call, conditions, whenMet, otherwise }: Transaction): number {
  let bytes = call === undefined ? 7 : 33;
  for (const condition of conditions) bytes += bytesOf(condition);
  for (const operation of whenMet) bytes += bytesOf(operation);
  for (const operation of otherwise) bytes += bytesOf(operation);
  return bytes;
}

function bytesOf(part: Condition | Operation): number {
  const keyBytes = 'key' in part ? part.key.length : 0;
  return 12 + keyBytes + ('value' in part ? part.value.length : 0);
}

function missingOutcome(): DleError {
  return new DleError('DLE_FORMAT', 'bad answer: an outcome is missing', { effect: 'unknown' });
}
