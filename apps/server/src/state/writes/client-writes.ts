import { type DleError, toBytes } from '@dle/common';
import {
  changeResult,
  type EncodedOutcome,
  type EventFlagsRequest,
  encodeOutcome,
  type NoteBackupRequest,
  readTransactions,
  type Transaction,
  transactionsResult,
} from '@dle/protocol';
import { MAX_CALL_BYTES } from '@dle/protocol/internal';
import { unavailable } from '../../base/shared/errors.js';
import type { Caller } from '../access/access.js';
import { type Batch, EntryDraft, type Settle, type Write } from '../records/batch.js';
import { BACKUP_KEY, EVENT_FLAGS_KEY } from '../records/system-keys.js';
import type { Evaluator } from './evaluator.js';
import type { EncodedWrites } from './write-queue.js';

/**
 * The lane of all writes without an order mark, whose clients may rely on the connection's order.
 */
const UNMARKED = 'unmarked';

export function laneOf({ orderGuard }: Caller): Write['lane'] {
  return orderGuard?.writer ?? UNMARKED;
}

/**
 * The transactions of one request. Each one is a separate write: on a full disk, deletes succeed
 * while puts of the same request are refused. The request is answered when all writes are settled.
 */
export class TransactionsRequest {
  readonly isRetry: boolean;
  readonly caller: Caller;
  readonly writes: readonly Write[];
  readonly #settle: Settle;
  readonly #outcomes: EncodedOutcome[] = [];
  #failed = 0;
  #settled = 0;
  /** Total size of the outcomes. */
  #bytes = 0;
  #error: DleError | undefined;
  /** The outcome for the last error. Errors are slow to make, and writes often fail together. */
  #failure: { readonly error: DleError; readonly outcome: EncodedOutcome } | undefined;

  constructor(
    {
      transactions,
      isRetry,
      caller,
    }: { transactions: readonly Transaction[]; isRetry: boolean; caller: Caller },
    evaluator: Evaluator,
    settle: Settle,
  ) {
    this.isRetry = isRetry;
    this.caller = caller;
    this.#settle = settle;
    this.writes = transactions.map(
      (transaction, place) => new TransactionWrite(this, place, transaction, evaluator),
    );
  }

  /**
   * Returns how many bytes the outcome of the transaction at `place` may have. The outcomes of a
   * request share the size limit of one answer.
   */
  maxReadBytesAt(place: number): number {
    return MAX_CALL_BYTES - this.#bytes + this.#bytesAt(place);
  }

  evaluated(place: number, outcome: EncodedOutcome): void {
    this.#bytes += outcome.outcome.length - this.#bytesAt(place);
    this.#outcomes[place] = outcome;
  }

  settled(place: number, error: DleError | undefined): void {
    if (error !== undefined) {
      this.#failed++;
      const { orderGuard } = this.caller;
      orderGuard?.failed(error);
      // The first error is kept, because it causes the later ones. An unknown outcome takes
      // priority.
      if (this.#error === undefined || error.effect === 'unknown') this.#error = error;
      // An ordered write that a full disk refused must not be retried, because later writes
      // overtake it.
      const isFinal = orderGuard !== undefined && error.code === 'DLE_DISK_FULL';
      if (this.#failure?.error !== error) {
        const outcome = isFinal ? refusedOutcome(error) : retryableOutcome(error);
        this.#failure = { error, outcome };
      }
      this.#outcomes[place] = this.#failure.outcome;
    }
    if (++this.#settled < this.writes.length) return;
    // If one transaction may have taken effect, the client has to retry the whole request.
    const isFailure = this.#failed === this.#settled || this.#error?.effect === 'unknown';
    if (isFailure) this.#settle(this.#error, undefined);
    else this.#settle(undefined, transactionsResult(this.#outcomes));
  }

  #bytesAt(place: number): number {
    return this.#outcomes[place]?.outcome.length ?? 0;
  }
}

interface EncodedRequest {
  /** Valid transactions. */
  readonly encoded: Uint8Array;
  readonly isRetry: boolean;
  readonly caller: Caller;
}

/** Becomes a `TransactionsRequest` when its turn comes. */
export class EncodedTransactions implements EncodedWrites {
  readonly #request: EncodedRequest;
  readonly #evaluator: Evaluator;
  readonly #settle: Settle;

  constructor(request: EncodedRequest, evaluator: Evaluator, settle: Settle) {
    this.#request = request;
    this.#evaluator = evaluator;
    this.#settle = settle;
  }

  decode(): readonly Write[] {
    const { encoded, isRetry, caller } = this.#request;
    const request = { transactions: readTransactions(encoded), isRetry, caller };
    return new TransactionsRequest(request, this.#evaluator, this.#settle).writes;
  }

  settle(error: DleError): void {
    this.#request.caller.orderGuard?.failed(error);
    this.#settle(error, undefined);
  }
}

class TransactionWrite implements Write {
  replyBytes = 0;
  readonly lane: Write['lane'];
  readonly #request: TransactionsRequest;
  readonly #place: number;
  readonly #transaction: Transaction;
  readonly #evaluator: Evaluator;

  constructor(
    request: TransactionsRequest,
    place: number,
    transaction: Transaction,
    evaluator: Evaluator,
  ) {
    this.lane = laneOf(request.caller);
    this.#request = request;
    this.#place = place;
    this.#transaction = transaction;
    this.#evaluator = evaluator;
  }

  evaluate(batch: Batch): void {
    const { isRetry, caller } = this.#request;
    caller.requireWaiting();
    const maxReadBytes = this.#request.maxReadBytesAt(this.#place);
    const options = { isRetry, caller, maxReadBytes };
    const outcome = this.#evaluator.evaluate(this.#transaction, batch, options);
    this.replyBytes = outcome.outcome.length;
    this.#request.evaluated(this.#place, outcome);
  }

  rehearse(round: number): void {
    this.#evaluator.rehearse(this.#transaction, round);
  }

  settle(error: DleError | undefined): void {
    this.#request.settled(this.#place, error);
  }
}

/** The outcome of a failed transaction if others of its request succeeded. */
export function retryableOutcome(cause: DleError): EncodedOutcome {
  return refusedOutcome(unavailable(cause.message, cause));
}

function refusedOutcome(refusal: DleError): EncodedOutcome {
  return { revision: 0, outcome: encodeOutcome({ refusal }) };
}

/** Stores when a backup was last verified, or which events Redis clients want. */
export function settingWrite(
  request: NoteBackupRequest | EventFlagsRequest,
  caller: Caller,
  settle: Settle,
): Write {
  let index = 0;
  return {
    evaluate: (batch) => {
      caller.requireWaiting();
      caller.authorize(batch.state, request);
      const draft = new EntryDraft();
      if (request.op === 'noteBackup') draft.put(BACKUP_KEY, toBytes(String(request.verifiedAt)));
      else draft.put(EVENT_FLAGS_KEY, toBytes(request.flags));
      index = batch.add(draft);
    },
    settle: (error) => settle(error, error === undefined ? changeResult({ index }) : undefined),
  };
}
