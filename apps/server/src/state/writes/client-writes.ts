import { DleError, isDleError, toBytes } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import {
  changeResult,
  type DelRequest,
  delResult,
  type EncodedOutcome,
  type EventFlagsRequest,
  encodeOutcome,
  type NoteBackupRequest,
  type PutRequest,
  type Puts,
  putResult,
  readTransactions,
  type Transaction,
  transactionsResult,
} from '@dle/protocol';
import { MAX_CALL_BYTES } from '@dle/protocol/internal';
import { unavailable } from '../../base/shared/errors.js';
import type { Caller } from '../access/access.js';
import type { RehearseOnKeys } from '../keyspace/rehearsal.js';
import type { RequestKeysOf } from '../keyspace/request-keys.js';
import { type Batch, EntryDraft, type Settle, type Write } from '../records/batch.js';
import type { LatestState } from '../records/latest-state.js';
import { BACKUP_KEY, EVENT_FLAGS_KEY, NOOP_KEY } from '../records/system-keys.js';
import { lifetimeRecord } from '../time/lifetimes.js';
import type { Evaluator } from './evaluator.js';
import type { EncodedWrites } from './write-queue.js';

/**
 * The lane of all writes without an order mark, whose clients may rely on the connection's order.
 */
const UNMARKED = 'unmarked';

interface PlainWriteParts {
  readonly requestKeysOf: RequestKeysOf;
  readonly rehearse: RehearseOnKeys;
}

function laneOf({ orderGuard }: Caller): Write['lane'] {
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

/** The plain puts of one request. Each becomes an entry. */
export class PutsWrite implements Write {
  readonly lane: Write['lane'];
  readonly #request: PutRequest;
  readonly #caller: Caller;
  readonly #parts: PlainWriteParts;
  readonly #settle: Settle;
  #index = 0;

  constructor(request: PutRequest, caller: Caller, parts: PlainWriteParts, settle: Settle) {
    this.lane = laneOf(caller);
    this.#request = request;
    this.#caller = caller;
    this.#parts = parts;
    this.#settle = settle;
  }

  evaluate(batch: Batch): void {
    const { state } = batch;
    const { puts } = this.#request;
    const { requestKeysOf } = this.#parts;
    this.#caller.requireWaiting();
    this.#caller.authorize(state, this.#request);
    if (state.looksAhead) state.requireOldRecords(puts);
    const drafts = endsLifetime(state, puts) ? draftsOf(puts, batch, requestKeysOf) : undefined;
    if (drafts && state.looksAhead) state.requireOldRecords(drafts.flatMap(({ open }) => open));
    this.#index = batch.index;
    if (drafts === undefined) batch.addPuts(puts);
    else for (const draft of drafts) batch.add(draft);
  }

  rehearse(round: number): void {
    this.#parts.rehearse(round, (keys) => {
      for (const { key } of this.#request.puts) {
        keys.expect(key, false);
        keys.isExpired(key);
      }
    });
  }

  settle(error: DleError | undefined): void {
    if (error !== undefined) this.#caller.orderGuard?.failed(error);
    this.#settle(error, error === undefined ? putResult({ index: this.#index }) : undefined);
  }
}

/** Whether one of the keys has a lifetime. */
function endsLifetime(state: LatestState, puts: Puts): boolean {
  if (!state.mayHaveLifetimes) return false;
  try {
    for (let place = 0; place < puts.count; place++) {
      const start = puts.payloadAt(place);
      const key = puts.bytes.subarray(start, start + puts.keyLengthAt(place));
      if (lifetimeRecord(state, key) !== undefined) return true;
    }
  } catch (thrown) {
    ignoreDamage(thrown);
  }
  return false;
}

/** Returns an entry for each put, or undefined if a record that they replace is damaged. */
function draftsOf(
  puts: Puts,
  batch: Batch,
  requestKeysOf: RequestKeysOf,
): EntryDraft[] | undefined {
  try {
    const all = requestKeysOf(batch.state);
    for (const { key } of puts) all.isExpired(key);
    all.deleteExpired(batch);
    const seen = new Set<string>();
    return Array.from(puts, ({ key, value }, place) => {
      const draft = new EntryDraft();
      const checksum = puts.checksumAt(place);
      // A repeated key needs only the put, because its first put has ended the lifetime.
      if (seen.has(latin1(key))) draft.put(key, value, checksum);
      else {
        seen.add(latin1(key));
        const keys = requestKeysOf(batch.state);
        keys.put(key, value, undefined, checksum);
        keys.write(batch, draft);
      }
      return draft;
    });
  } catch (thrown) {
    return ignoreDamage(thrown);
  }
}

/**
 * Ignores an error about a damaged record, so that a put or delete can replace that record. The
 * key's lifetime then stays in the store, but has no effect without the value it was written with.
 */
function ignoreDamage(thrown: unknown): undefined {
  if (!isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')) throw thrown;
  return undefined;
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

/** A plain delete. It creates an entry even without such a key, to get a revision. */
export class DeleteWrite implements Write {
  readonly lane: Write['lane'];
  readonly #request: DelRequest;
  readonly #caller: Caller;
  readonly #parts: PlainWriteParts;
  readonly #settle: Settle;
  #index = 0;
  /** Undefined if the record of the key may be damaged. */
  #existed: boolean | undefined;

  constructor(request: DelRequest, caller: Caller, parts: PlainWriteParts, settle: Settle) {
    this.lane = laneOf(caller);
    this.#request = request;
    this.#caller = caller;
    this.#parts = parts;
    this.#settle = settle;
  }

  evaluate(batch: Batch): void {
    const { key } = this.#request;
    this.#caller.requireWaiting();
    this.#caller.authorize(batch.state, this.#request);
    let draft = new EntryDraft();
    try {
      const keys = this.#parts.requestKeysOf(batch.state);
      this.#existed = keys.delete(key);
      keys.deleteExpired(batch);
      keys.write(batch, draft);
      if (draft.isEmpty) draft.delete(NOOP_KEY);
      draft.requireOldRecords(batch.state);
    } catch (thrown) {
      ignoreDamage(thrown);
      draft = new EntryDraft();
      draft.delete(key);
      this.#existed = undefined;
    }
    this.#index = batch.add(draft);
  }

  rehearse(round: number): void {
    this.#parts.rehearse(round, (keys) => keys.expect(this.#request.key, true));
  }

  settle(error: DleError | undefined): void {
    const existed = this.#existed;
    if (error !== undefined) this.#caller.orderGuard?.failed(error);
    if (error !== undefined) this.#settle(error, undefined);
    else if (existed === undefined) this.#settle(existedUnknown(), undefined);
    else this.#settle(undefined, delResult({ index: this.#index, existed }));
  }
}

function existedUnknown(): DleError {
  const message =
    'the key is deleted, but it is unknown whether it existed: its record may be damaged and is ' +
    'being repaired';
  return new DleError('DLE_OUTCOME_UNKNOWN', message, { effect: 'unknown' });
}
