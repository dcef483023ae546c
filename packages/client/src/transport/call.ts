import { type Clock, DleError, type Random } from '@dle/common';
import type { KeepAlive } from '@dle/common/internal';
import type { Reply, Waiter } from '@dle/net';
import { rawLength } from '@dle/net/internal';
import type { Envelope } from '@dle/protocol';
import { LEADER_HINT, orderStateIn, withOrder } from '@dle/protocol/internal';
import type { Warn } from '../base/logging.js';
import type { Notifier } from '../base/notifier.js';
import type { PendingCalls } from '../base/pending-calls.js';
import { BACKOFFS, backOff } from '../base/retry.js';
import {
  aborted,
  finalError,
  hasCode,
  isUnknownRequest,
  mayHaveEffect,
  outcomeUnknown,
  timeoutError,
  unsupportedError,
} from './call-errors.js';
import type { CallQueue, QueuedCall } from './call-queue.js';
import type { ConnectionPool } from './connection-pool.js';
import type { LocalNode } from './local-node.js';
import type { NodeConnection } from './node-connection.js';
import type { ReadStarts } from './read-starts.js';
import type { Route } from './route.js';
import type { Place, WriteLine } from './write-line.js';

export interface Call<Result> {
  /** Names the call in error messages. */
  readonly name: string;
  readonly envelope: Envelope;
  /**
   * Creates the request anew for each attempt, if it can change. A getter for `envelope`
   * would move each call, with all that it refers to, into the old generation of the garbage
   * collector.
   */
  readonly renewed?: (() => Envelope) | undefined;
  /** Number of puts, gets and other operations in the request. Default 1. */
  readonly operations?: number;
  /**
   * Whether the cluster may execute the request twice. If not, the client sends it again only if it
   * certainly had no effect.
   */
  readonly idempotent: boolean;
  /** Whether the request only reads. Default: its operation tells. */
  readonly isRead?: boolean | undefined;
  /**
   * Creates the request for a further attempt, after an earlier attempt may have had an effect. Set
   * for writes of a session: they can be retried, because the cluster executes them once.
   */
  readonly retryEnvelope?: (() => Envelope) | undefined;
  /** Whether an earlier call may have sent the same request. */
  readonly isRetry?: boolean;
  /** The place of a write in the client's order of writes. The call releases it when it ends. */
  readonly place?: Place | undefined;
  /** Whether the caller will send a part of the request again, at the same `place`. */
  readonly isUnfinished?: ((result: Result) => boolean) | undefined;
  /**
   * Whether this call resends such a part. It skips the queue, whose writes may be waiting for it.
   */
  readonly isRest?: boolean;
  /** Whether the request may change keys. Default: it does if it is not idempotent. */
  readonly isWrite?: boolean;
  /**
   * How long the node may wait before it answers, in milliseconds. Set for calls that wait for an
   * event, such as a watch. They do not count as load.
   */
  readonly waitMs?: number | undefined;
  /**
   * Whether the request was gathered during a turn of the event loop. It is then flushed to the
   * socket at once. Default `false`.
   */
  readonly isBatched?: boolean;
  readonly route: Route;
  /**
   * Whether a node outside the client's cluster may answer. Set for `status`, whose answer names
   * the cluster. Default `false`.
   */
  readonly anyNode?: boolean;
  /** Parses the answer. @throws DleError `DLE_FORMAT` */
  readonly parse: (reply: Reply, connection: NodeConnection) => Result;
  /** Receives an answer that arrives after its attempt has ended. */
  readonly late?: (reply: Reply, connection: NodeConnection) => void;
  /**
   * If set, the call is not retried: after its first failure, it resolves with the result of this
   * function. `spentMs` is how much of `timeoutMs` has passed.
   */
  readonly instead?: (spentMs: number) => Result;
  /** How much of `timeoutMs` an earlier call has used, in milliseconds. Default 0. */
  readonly spentMs?: number;
  /**
   * Whether an attempt lasts until the deadline or the loss of its node, although the call is
   * idempotent. A write that waits for a slow disk or network gains nothing by a second copy.
   */
  readonly isPatient?: boolean;
  /** Checked when a node has been reached. If false, the call fails unsent with `DLE_UNSUPPORTED`. */
  readonly isSupported?: (() => boolean) | undefined;
  /** Timeout of the first attempt of an idempotent call, if it is shorter than usual. */
  readonly firstAttemptMs?: number;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

export interface CallComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly pool: ConnectionPool;
  readonly queue: CallQueue;
  readonly line: WriteLine;
  readonly keepAlive: KeepAlive;
  readonly readStarts: ReadStarts;
  readonly pending: PendingCalls;
  readonly warn: Warn;
  readonly local?: LocalNode | undefined;
  readonly isReadOnly?: boolean | undefined;
}

/**
 * Timeout of the first attempt of an idempotent call, in milliseconds. It doubles with each
 * attempt that times out. An attempt that is receiving its answer continues, so a large value
 * arrives over a slow connection. Calls that are not idempotent have one attempt, which lasts until
 * the deadline.
 */
const FIRST_ATTEMPT_MS = 2_000;

/**
 * A write is not sent if less than this time is left, in milliseconds. The answer would hardly
 * arrive in time, and the outcome would be unknown.
 */
const MIN_WRITE_ATTEMPT_MS = 50;

/** A timer of Node may fire this much too early, in milliseconds. */
const TIMER_SLACK_MS = 2;

/**
 * Retries until the call succeeds, fails with an error that a further attempt cannot avoid, or runs
 * out of time. A write of unknown outcome is not retried: the caller decides whether to retry it.
 *
 * @throws DleError `DLE_TIMEOUT` (effect `none`), `DLE_OUTCOME_UNKNOWN`, `DLE_ABORTED`,
 *   `DLE_CLOSED`, `DLE_FORMAT`, and the errors of the cluster
 */
export function perform<Result>(components: CallComponents, call: Call<Result>): Promise<Result> {
  return new Promise((resolve, reject) => begin(components, call, resolve, reject));
}

/** Does the same as `perform`, for callers that have their own promises. */
export function begin<Result>(
  components: CallComponents,
  call: Call<Result>,
  resolve: (result: Result) => void,
  reject: (error: DleError) => void,
): void {
  if (components.isReadOnly === true && !onlyReads(call)) {
    const message = 'the database is open read-only: open it without readOnly to write to it';
    if (call.place !== undefined) components.line.leave(call.place);
    reject(new DleError('DLE_READ_ONLY', message));
    return;
  }
  call.route.start();
  new CallAttempts(components, call, resolve, reject).start();
}

/**
 * One call with all its attempts. It uses callbacks instead of async functions: six promises for
 * each call would double the cost of a put in the client.
 */
class CallAttempts<Result> implements Waiter, QueuedCall {
  readonly operations: number;
  readonly bytes: number;
  queuedAt = 0;
  readonly #components: CallComponents;
  readonly #call: Call<Result>;
  readonly #resolve: (result: Result) => void;
  readonly #reject: (error: DleError) => void;
  /** The number of `ReadStarts` that had begun before this call. */
  readonly #readsBefore: number;
  readonly #waits: boolean;
  readonly #isQueued: boolean;
  #deadline = 0;
  /** Until this time, the node may delay its answer to the current attempt, as in a long poll. */
  #waitsUntil = 0;
  #failedAttempts = 0;
  #timeouts = 0;
  #connection: NodeConnection | undefined;
  /** Whether an attempt without an answer may have taken effect. */
  #mayHaveEffect: boolean;
  /** The last error of each node that was asked. */
  #failures: Map<NodeConnection, DleError> | undefined;

  constructor(
    components: CallComponents,
    call: Call<Result>,
    resolve: (result: Result) => void,
    reject: (error: DleError) => void,
  ) {
    this.#components = components;
    this.#call = call;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#mayHaveEffect = call.isRetry === true;
    this.#readsBefore = components.readStarts.begun;
    this.#waits = call.waitMs !== undefined;
    this.#isQueued = call.anyNode !== true && call.isRest !== true && !this.#waits;
    this.operations = call.operations ?? 1;
    this.bytes = rawLength(call.envelope.raw);
  }

  get timeoutMs(): number {
    return this.#call.timeoutMs;
  }

  get signal(): AbortSignal | undefined {
    return this.#call.signal;
  }

  /** Starts or queues the call. Calls with `anyNode`, `isRest` or `waitMs` skip the queue. */
  start(): void {
    const { keepAlive, queue } = this.#components;
    keepAlive.begin();
    if (!this.#isQueued || queue.tryStart(this)) this.run();
  }

  run(): void {
    const now = this.#components.clock.now();
    this.#deadline = now + this.#call.timeoutMs - (this.#call.spentMs ?? 0);
    this.#attempt(now);
  }

  expire(): void {
    const { pool, keepAlive } = this.#components;
    keepAlive.end();
    this.#rejectWith(stopError(pool, this.#call) ?? timeoutError(this.#call));
  }

  succeed(reply: Reply): void {
    const connection = this.#connection!;
    connection.ended(this.#waits);
    let result: Result;
    try {
      result = this.#call.parse(reply, connection);
    } catch (cause) {
      // The node has executed the request, but its answer cannot be parsed.
      const { code, message } = DleError.from(cause);
      const { idempotent, retryEnvelope } = this.#call;
      const effect = idempotent && retryEnvelope === undefined ? 'none' : 'unknown';
      this.#failed(connection, new DleError(code, message, { cause, effect }));
      return;
    }
    const { place, isUnfinished } = this.#call;
    if (place !== undefined)
      this.#components.line.succeeded(place, isUnfinished?.(result) === true);
    this.#ended(true);
    this.#resolve(result);
  }

  fail(error: DleError): void {
    const connection = this.#connection!;
    if (this.#endsWait(error)) connection.withdrawn(this.#waits);
    else connection.ended(this.#waits, error);
    this.#failed(connection, isUnknownRequest(error) ? unsupportedError(connection, error) : error);
  }

  /** Whether the caller's timeout expired during a long poll. The node is then not at fault. */
  #endsWait(error: DleError): boolean {
    if (!hasCode(error, 'DLE_TIMEOUT') || this.#deadline >= this.#waitsUntil) return false;
    return this.#remainingMs(this.#components.clock.now()) <= TIMER_SLACK_MS;
  }

  #attempt(now: number): void {
    const { route, place } = this.#call;
    const { pool, readStarts, line } = this.#components;
    const refusal = this.#refusal(now);
    if (refusal === undefined && place !== undefined && !line.hasTurn(place)) {
      this.#attemptAfter(line.turnOf(place), now);
      return;
    }
    const connection = refusal === undefined ? route.pick(now) : undefined;
    const end = refusal ?? (connection === undefined ? route.refusal() : undefined);
    if (end !== undefined) this.#end(end);
    else if (connection === undefined) this.#attemptAfter(pool.connected, now);
    else if (this.#call.isSupported?.() === false) this.#end(unsupportedError(connection));
    else if (readStarts.isUndecided(this.#readsBefore) && this.#isWrite) {
      this.#attemptAfter(readStarts.decided, now);
    } else if (place !== undefined && !line.hasTurn(place, connection)) {
      this.#attemptAfter(line.turnOf(place), now);
    } else this.#ask(connection, now);
  }

  get #isWrite(): boolean {
    const { isWrite, idempotent, retryEnvelope } = this.#call;
    return isWrite ?? (!idempotent || retryEnvelope !== undefined);
  }

  #attemptAfter(event: Notifier, now: number): void {
    this.#attemptWhen(event.wait(this.#remainingMs(now), this.#call.signal));
  }

  /** The result is capped, because rounding could make it exceed the longest delay of a timer. */
  #remainingMs(now: number): number {
    return Math.min(this.#deadline - now, this.#call.timeoutMs);
  }

  /** Returns the error that ends the call before another attempt, if there is one. */
  #refusal(now: number): DleError | undefined {
    const call = this.#call;
    const refusal = stopError(this.#components.pool, call) ?? call.place?.overtaken;
    if (refusal !== undefined) return refusal;
    if (!isTooLate(call, this.#deadline - now)) return undefined;
    return timeoutError(call, this.#failures ?? (call.place && this.#components.line.failures));
  }

  #ask(connection: NodeConnection, now: number): void {
    const { envelope, renewed, retryEnvelope, idempotent, waitMs = 0 } = this.#call;
    const {
      isBatched,
      anyNode = false,
      signal,
      late,
      firstAttemptMs = FIRST_ATTEMPT_MS,
    } = this.#call;
    const isMarkedRetry = this.#mayHaveEffect && retryEnvelope !== undefined;
    const remainingMs = this.#remainingMs(now);
    // A further attempt would only wait behind this one at the node of a directory.
    const patienceMs =
      idempotent && this.#call.isPatient !== true && this.#components.local === undefined
        ? waitMs + Math.min(firstAttemptMs, FIRST_ATTEMPT_MS) * 2 ** this.#timeouts
        : remainingMs;
    this.#connection = connection;
    this.#waitsUntil = now + waitMs;
    const options = {
      timeoutMs: remainingMs,
      patienceMs,
      signal,
      late: late && ((reply: Reply) => late(reply, connection)),
    };
    const request = isMarkedRetry ? retryEnvelope() : (renewed?.() ?? envelope);
    const { place } = this.#call;
    const { rpc } = connection;
    const mark = place && this.#components.line.send(place, connection, rpc?.welcome.era);
    connection.ask(
      mark === undefined ? request : withOrder(request, mark),
      this,
      options,
      now,
      anyNode,
      this.#waits,
    );
    if (isBatched === true) rpc?.flush();
  }

  #failed(connection: NodeConnection, error: DleError): void {
    const { instead, timeoutMs, place } = this.#call;
    const { line } = this.#components;
    if (place !== undefined) line.failed(place, error);
    if (instead !== undefined) {
      this.#ended(false);
      this.#resolve(instead(timeoutMs - this.#remainingMs(this.#components.clock.now())));
      return;
    }
    this.#mayHaveEffect ||= mayHaveEffect(error);
    const isUnknown = hasCode(error, 'DLE_UNSUPPORTED') && error.cause !== undefined;
    const mayRetry = isUnknown ? this.#mayOtherSupport(connection) : canRetry(this.#call, error);
    const givesWay = place !== undefined && line.blocksDeletes(place, error);
    if (mayRetry && !givesWay) this.#retry(connection, error);
    else this.#end(finalError(this.#call, connection, error, this.#components.pool.closed));
  }

  /** Whether another node may support a request that the node of `connection` does not support. */
  #mayOtherSupport(connection: NodeConnection): boolean {
    const isOld = (one: NodeConnection): boolean =>
      this.#failures?.get(one)?.code === 'DLE_UNSUPPORTED';
    // The first such failure is always retried: only now does the client connect to other
    // endpoints.
    if (!isOld(connection)) return true;
    return this.#call.route
      .connections()
      .some((one) => !isOld(one) && (one.isOpen || one.isConnecting));
  }

  #retry(connection: NodeConnection, error: DleError): void {
    const { clock, pool } = this.#components;
    if (pool.closed) {
      // Ends the call at once, because the process may end soon after its client is closed.
      this.#attempt(clock.now());
      return;
    }
    if (orderStateIn(error) !== undefined) {
      // The leader has refused the write as out of order. No backoff is needed, because `WriteLine`
      // decides when the write is sent again.
      this.#attemptWhen(Promise.resolve());
      return;
    }
    this.#failures ??= new Map();
    const isRepeated = this.#failures.has(connection);
    const isTimeout = hasCode(error, 'DLE_TIMEOUT');
    if (isTimeout) this.#timeouts++;
    // Keep an earlier error of the node: it says more than a timeout.
    if (!isTimeout || !isRepeated) this.#failures.set(connection, error);
    // The pool tries the nodes in turn, so a second failure of one node means that all usable nodes
    // have failed. The avoided nodes then get another chance.
    if (isRepeated && !isTimeout) pool.recheckAvoided();
    if (this.#call.place !== undefined) this.#components.line.failures = this.#failures;
    if (!this.#endsWait(error)) avoidNode(pool, connection, error);
    const { signal } = this.#call;
    const leftMs = this.#deadline - clock.now();
    this.#attemptWhen(
      backOff(this.#components, BACKOFFS.request, ++this.#failedAttempts, signal, leftMs),
    );
  }

  #attemptWhen(wait: Promise<void>): void {
    void wait.then(() => this.#attempt(this.#components.clock.now()));
  }

  #end(error: DleError): void {
    this.#ended(false);
    this.#rejectWith(error);
  }

  #rejectWith(error: DleError): void {
    const { place } = this.#call;
    if (place !== undefined) this.#components.line.leave(place);
    const isUnknown = this.#mayHaveEffect && this.#call.retryEnvelope !== undefined;
    this.#reject(isUnknown ? outcomeUnknown(this.#call, error) : error);
  }

  #ended(isAnswered: boolean): void {
    const { keepAlive, queue } = this.#components;
    keepAlive.end();
    if (this.#isQueued) queue.finish(this, isAnswered);
  }
}

const READS = [
  'get',
  'read',
  'range',
  'count',
  'dump',
  'watch',
  'locks',
  'backup',
  'status',
  'usage',
];

function onlyReads({ envelope, isRead }: Pick<Call<unknown>, 'envelope' | 'isRead'>): boolean {
  return isRead ?? READS.includes(String(envelope.control.op));
}

/** Returns an error if the client is closed or the call was aborted. */
function stopError<Result>({ closed }: ConnectionPool, call: Call<Result>): DleError | undefined {
  if (closed) return new DleError('DLE_CLOSED', 'the client is closed');
  return call.signal?.aborted === true ? aborted(call) : undefined;
}

function isTooLate<Result>(call: Call<Result>, remainingMs: number): boolean {
  if (call.idempotent && call.retryEnvelope === undefined) return remainingMs <= 0;
  return remainingMs < Math.min(MIN_WRITE_ATTEMPT_MS, call.timeoutMs / 2);
}

/** Whether another attempt is safe and may succeed. */
function canRetry<Result>(call: Call<Result>, error: DleError): boolean {
  if (hasCode(error, 'DLE_ABORTED')) return false;
  if (mayHaveEffect(error)) return call.idempotent;
  return error.retryable || hasCode(error, 'DLE_CONNECTION_LOST', 'DLE_TIMEOUT');
}

/** Makes the pool prefer other nodes after `error`, and follow a hint at the leader in it. */
function avoidNode(pool: ConnectionPool, connection: NodeConnection, error: DleError): void {
  // Another node would not help after these errors: it would forward to the same leader.
  if (hasCode(error, 'DLE_OVERLOADED', 'DLE_CHANGE_REFUSED')) return;
  pool.avoid(connection);
  const hint = error.details?.[LEADER_HINT];
  if (typeof hint === 'string') pool.followLeader(connection, hint);
}
