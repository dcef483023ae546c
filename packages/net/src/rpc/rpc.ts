import {
  type Clock,
  checkOptions,
  DleError,
  type Logger,
  type OptionNames,
  type StoredBytes,
} from '@dle/common';
import { EMPTY_BYTES, isBytes, pooledBytes, startMicrotask } from '@dle/common/internal';
import { FrameKind } from '../wire/frame.js';
import type { FrameParser } from '../wire/frame-parser.js';
import { MAX_CLIENT_BODY_BYTES, MAX_MEMBER_BODY_BYTES } from '../wire/limits.js';
import { checkBodyBytes } from '../wire/outbox.js';
import { ALWAYS_HELD_BYTES } from '../wire/shared-memory.js';
import type { Answer, Control, Hello, RawParts, Reply, Waiter, Welcome } from '../wire/types.js';
import { errorControl, errorFrom, takenBefore } from '../wire/wire-error.js';
import type { Connection } from './connection.js';
import { DeferredAnswer } from './deferred-answer.js';
import { aborted, checkTimeout, PendingRequests } from './pending-requests.js';
import { Silence } from './silence.js';

const DEFAULT_TIMEOUT_MS = 30_000;

/** The memory of a request in addition to its bytes: a promise, closures and a queue entry. */
const REQUEST_OVERHEAD_BYTES = 512;

/**
 * After an answer of at least this size, the other requests of the connection wait for a later
 * turn, because such an answer takes milliseconds to prepare.
 */
const LARGE_ANSWER_BYTES = 1024 * 1024;

export interface RequestOptions {
  /** Timeout for the response, in milliseconds. Default 30,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * A shorter timeout, in milliseconds. It is extended, up to `timeoutMs`, while a long frame is
   * being received: the response may be that frame, or may be after it. Default `timeoutMs`.
   */
  readonly patienceMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /**
   * Called with a successful response that arrives after the request has timed out or was aborted.
   * The response may refer to a resource that has to be released.
   */
  readonly late?: ((reply: Reply) => void) | undefined;
}

const REQUEST_OPTIONS: OptionNames<RequestOptions> = {
  timeoutMs: true,
  patienceMs: true,
  signal: true,
  late: true,
};

/**
 * Handles the requests and messages of the other side. The handler may keep `raw`, which never
 * changes.
 */
export interface RpcHandler {
  /**
   * Answers a request. If it throws or rejects with a DleError, the caller receives the error with
   * its code, message, `retryable` and `effect`. Any other error is logged, and the caller receives
   * DLE_INTERNAL with an unknown effect.
   */
  request?(control: Control, raw: Uint8Array, rpc: Rpc): Answer | DeferredAnswer | Promise<Answer>;
  /** Handles a one-way message. Errors are logged. */
  message?(control: Control, raw: Uint8Array, rpc: Rpc): void;
  /**
   * Called once when the other side owes answers and has not sent anything for half a second,
   * although it was pinged. It hangs or is unreachable. Called again after the next such silence.
   */
  silent?(rpc: Rpc): void;
  /** Called once, after the connection was closed. */
  closed?(rpc: Rpc, reason: DleError): void;
}

export interface RpcComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly connection: Connection;
  /** Returns the handler of the connection. Called once, before anything is handled. */
  readonly handlerOf: (rpc: Rpc) => RpcHandler;
}

export interface RpcOptions {
  readonly hello: Hello;
  readonly welcome: Welcome;
  readonly maxQueuedBytes: number;
  readonly maxHandlingBytes: number;
}

interface NearRequest {
  readonly id: number;
  readonly control: Control;
  readonly raw: Uint8Array;
}

/** One accepted connection, for use by either side. Only TcpServer and TcpClient create it. */
export class Rpc {
  /** The hello of the side that opened the connection. */
  readonly hello: Hello;
  /** The welcome of the side that listens. */
  readonly welcome: Welcome;
  /** The address of the other side, as `host:port`. */
  readonly remote: string;
  /** How many requests the other side has sent. */
  requestCount = 0;
  readonly #logger: Logger;
  readonly #connection: Connection;
  #handler: RpcHandler = {};
  readonly #pending: PendingRequests;
  /**
   * The callbacks for responses that arrive after their request has timed out or was aborted, by
   * request id.
   */
  readonly #late = new Map<number, (reply: Reply) => void>();
  /** Undefined if the handler has no `silent`. */
  readonly #silence: Silence | undefined;
  readonly #maxAnswerBytes: number;
  readonly #maxHandlingBytes: number;
  readonly #gone: PromiseWithResolvers<DleError> = Promise.withResolvers();
  /** Resolves with the reason when the connection is closed. */
  readonly gone: Promise<DleError> = this.#gone.promise;
  /** The size of all requests in progress. */
  #handlingBytes = 0;
  /** The part of `#handlingBytes` that belongs to long polls. */
  #waitingBytes = 0;
  readonly #waitingChanged = (bytes: number): void => {
    this.#waitingBytes += bytes;
    this.#connection.memory.run(-bytes);
    if (bytes > 0) this.#applyBackpressure();
  };
  #draining: (() => void) | undefined;
  /** The other side, if it is in this thread. Requests and responses then need no frames. */
  #near: Rpc | undefined;
  /** The requests of `#near` that wait for a later turn, or for the end of backpressure. */
  readonly #unread: NearRequest[] = [];
  readonly #maxBodyBytes: number;

  constructor(components: RpcComponents, options: RpcOptions) {
    const { connection, clock } = components;
    this.hello = options.hello;
    this.welcome = options.welcome;
    this.remote = connection.remote;
    this.#logger = components.logger;
    this.#connection = connection;
    // The side that listens is created first.
    this.#near = connection.pair?.served as Rpc | undefined;
    if (this.#near !== undefined) this.#near.#near = this;
    else if (connection.pair !== undefined) connection.pair.served = this;
    this.#pending = new PendingRequests({ clock, isReceiving: () => connection.isReceiving });
    // Half of the queue, so that reading stops well before an answer does not fit.
    this.#maxAnswerBytes = options.maxQueuedBytes / 2;
    this.#maxHandlingBytes = options.maxHandlingBytes;
    this.#maxBodyBytes =
      options.hello.role === 'member' ? MAX_MEMBER_BODY_BYTES : MAX_CLIENT_BODY_BYTES;
    connection.welcome(
      {
        frame: this.#frame,
        progress: () => this.#applyBackpressure(),
        resumed: () => this.#serveUnread(),
        closed: (reason, refusal) => this.#closed(reason, refusal),
      },
      this.#maxBodyBytes,
    );
    this.#handler = components.handlerOf(this);
    if (this.#handler.silent === undefined) return;
    const isAwaitingAnswers = (): boolean => this.#pending.size > 0;
    const noticed = (): void => this.#handler.silent?.(this);
    this.#silence = new Silence({ clock, connection, isAwaitingAnswers, noticed });
  }

  /** The number of bytes that the operating system has not accepted yet. */
  get bufferedBytes(): number {
    return this.#connection.outbox.bufferedBytes;
  }

  /** Why the connection is closed. Undefined while it is open. */
  get closedReason(): DleError | undefined {
    return this.#connection.closedReason;
  }

  /**
   * How long the other side has owed answers and sent nothing, although it was pinged, in
   * milliseconds. Always 0 if the handler has no `silent`.
   */
  get silentMs(): number {
    return this.#silence?.ms ?? 0;
  }

  /** Like `silentMs`, minus the time that a slow network needs for the bytes sent meanwhile. */
  get unexplainedSilentMs(): number {
    return this.#silence?.unexplainedMs ?? 0;
  }

  /**
   * Sends a request and waits for the response. Many requests may be in progress, and their
   * responses arrive in any order.
   *
   * Rejects (never throws) with the error of the handler on the other side, or with
   * - DLE_CONNECTION_LOST, retryable: effect `none` if the request was not sent, or if a
   *   closing server has left it unread, otherwise `unknown`;
   * - DLE_OVERLOADED, retryable, effect `none`: too many bytes or requests are waiting on this
   *   connection;
   * - DLE_TIMEOUT, effect `unknown`;
   * - DLE_ABORTED: effect `none` if `signal` was aborted before the call, otherwise `unknown`;
   * - DLE_FRAME_TOO_LARGE, DLE_INVALID_ARGUMENT: the request cannot be sent.
   */
  request(control: Control, raw?: RawParts, options?: RequestOptions): Promise<Reply> {
    return new Promise((resolve, reject) => {
      checkOptions(options, REQUEST_OPTIONS, 'request');
      this.ask(control, raw, { succeed: resolve, fail: reject }, options);
    });
  }

  /**
   * As `request`, without a promise or a check of the option names, for very many requests. If the
   * other side is in this thread, `waiter` may be called before this method returns.
   */
  ask(
    control: Control,
    raw: RawParts | undefined,
    waiter: Waiter,
    options: RequestOptions = {},
  ): void {
    let reply: Reply | undefined;
    try {
      const { signal, timeoutMs = DEFAULT_TIMEOUT_MS, patienceMs = timeoutMs, late } = options;
      checkTimeout(timeoutMs);
      if (signal?.aborted) throw aborted(signal, 'none');
      const id = this.#pending.nextId();
      let frame = 0;
      if (this.#near === undefined)
        frame = this.#connection.send(FrameKind.request, id, control, raw);
      else {
        this.#connection.checkOpen();
        reply = this.#near.#takeNear(id, control, raw);
      }
      if (reply === undefined) {
        this.#pending.wait(id, waiter, { frame, timeoutMs, patienceMs, signal });
        if (late !== undefined) this.#late.set(id, late);
        this.#silence?.begin();
      }
    } catch (thrown) {
      waiter.fail(DleError.from(thrown));
    }
    if (reply !== undefined) waiter.succeed(reply);
  }

  /**
   * Takes a request of the other side in this thread, behind all its earlier ones. Returns the
   * reply if it is there at once.
   */
  #takeNear(id: number, control: Control, parts: RawParts | undefined): Reply | undefined {
    const { memory } = this.#connection;
    const length = rawLength(parts);
    checkBodyBytes(length, this.#maxBodyBytes);
    if (length > ALWAYS_HELD_BYTES && !memory.hasRoom(length, false)) throw memory.shortage();
    const raw = copyOf(parts, length);
    const bytes = length + REQUEST_OVERHEAD_BYTES;
    if (this.#unread.length > 0 || !this.#connection.hasTime()) {
      memory.add(bytes);
      this.#unread.push({ id, control, raw });
      return undefined;
    }
    let answer: Answer | DeferredAnswer | Promise<Answer>;
    try {
      answer = this.#handle(control, raw);
    } catch (thrown) {
      throw errorFrom(this.#errorControl(thrown).error);
    }
    if (!(answer instanceof DeferredAnswer || isPromise(answer))) {
      return { control: answer.control, raw: copyOf(answer.raw) };
    }
    this.requestCount++;
    this.#hold(bytes);
    this.#follow(id, answer, bytes);
    return undefined;
  }

  #serveUnread(): void {
    while (this.#unread.length > 0 && this.#connection.hasTime()) {
      const { id, control, raw } = this.#unread.shift()!;
      this.#connection.memory.add(-raw.length - REQUEST_OVERHEAD_BYTES);
      this.requestCount++;
      this.#serve(id, control, raw, raw.length);
    }
  }

  /**
   * Sends a one-way message. Throws the errors with which `request` rejects if it was not sent.
   * Success does not mean that the message has arrived.
   */
  send(control: Control, raw?: RawParts): void {
    this.#connection.send(FrameKind.message, 0, control, raw);
  }

  /** Gives the pending requests `ms` more milliseconds, because their delay has a known cause. */
  extendTimeouts(ms: number): void {
    this.#pending.extend(ms);
  }

  /** The other side is known to be alive and busy, so its silence does not close the connection. */
  markAlive(): void {
    this.#connection.markAlive();
  }

  /** Sends the messages of this turn immediately, instead of at the end of the turn. */
  flush(): void {
    this.#connection.outbox.flush();
  }

  /**
   * Closes the connection, and sends the `reason` to the other side, if there is one. Queued frames
   * have one second to be sent. Pending requests fail with DLE_CONNECTION_LOST. Does nothing if the
   * connection is closed.
   */
  close(reason?: DleError): void {
    const closed = reason ?? new DleError('DLE_CLOSED', 'the connection was closed by this side');
    this.#connection.close(closed, reason);
  }

  /**
   * Closes a broken connection immediately. Requests that were not sent fail with effect `none`.
   */
  abandon(reason: DleError): void {
    this.#connection.fail(reason);
  }

  /**
   * Accepts no more requests. Resolves when all accepted requests are answered and the answers are
   * sent.
   */
  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#draining = resolve;
      if (this.closedReason === undefined) this.#applyBackpressure();
      else resolve();
    });
  }

  readonly #frame = (frames: FrameParser): void => {
    switch (frames.kind) {
      case FrameKind.request:
        this.requestCount++;
        if (frames.isDropped) this.#refuse(frames.id);
        else this.#serve(frames.id, frames.control(), frames.raw(), frames.frameBytes);
        break;
      case FrameKind.response:
        // A late response is rarely needed, so it is not decoded.
        if (!this.#pending.has(frames.id) && !this.#late.has(frames.id)) break;
        this.#settle(frames.id, { control: frames.control(), raw: frames.raw() });
        break;
      case FrameKind.message:
        this.#handleMessage(frames.control(), frames.raw());
        break;
      default:
        throw new DleError('DLE_BAD_FRAME', 'unexpected frame: a second greeting');
    }
  };

  #settle(id: number, reply: Reply): void {
    const { error } = reply.control;
    const late = this.#late.get(id);
    if (late !== undefined) this.#late.delete(id);
    if (error !== undefined) this.#pending.fail(id, errorFrom(error));
    else if (!this.#pending.succeed(id, reply)) late?.(reply);
  }

  #handleMessage(control: Control, raw: Uint8Array): void {
    try {
      this.#handler.message?.(control, raw, this);
    } catch (error) {
      this.#logger.error({ remote: this.remote, err: error }, 'the handler of a message failed');
    }
  }

  #serve(id: number, control: Control, raw: Uint8Array, frameBytes: number): void {
    const bytes = frameBytes + REQUEST_OVERHEAD_BYTES;
    this.#hold(bytes);
    let answer: Answer | DeferredAnswer | Promise<Answer>;
    try {
      answer = this.#handle(control, raw);
    } catch (error) {
      this.#answerError(id, error, bytes);
      return;
    }
    if (answer instanceof DeferredAnswer || isPromise(answer)) this.#follow(id, answer, bytes);
    else this.#answer(id, answer, bytes);
  }

  #follow(id: number, answer: DeferredAnswer | Promise<Answer>, bytes: number): void {
    if (answer instanceof DeferredAnswer) {
      answer.onWaiting(this.#waitingChanged, bytes);
      answer.onSettled((error, settled) => {
        if (settled === undefined) this.#answerError(id, error, bytes);
        else this.#answer(id, settled, bytes);
      });
    } else {
      answer.then(
        (settled) => this.#answer(id, settled, bytes),
        (error: unknown) => this.#answerError(id, error, bytes),
      );
    }
    this.#applyBackpressure();
  }

  #handle(control: Control, raw: Uint8Array): Answer | DeferredAnswer | Promise<Answer> {
    if (this.#handler.request !== undefined) return this.#handler.request(control, raw, this);
    throw new DleError('DLE_INVALID_ARGUMENT', 'this side has no request handler');
  }

  #answer(id: number, answer: Answer, bytes: number): void {
    try {
      const length = rawLength(answer.raw);
      this.#respond(id, answer, length);
      if (length >= LARGE_ANSWER_BYTES) this.#connection.yield();
    } catch (error) {
      // The answer is too large, or the queue is full. The connection still yields, because the
      // handler has done its work, and the next requests may cost as much.
      this.#connection.yield();
      const { code, message, retryable } = DleError.from(error);
      answer.undo?.();
      const effect = answer.undo === undefined ? 'unknown' : 'none';
      this.#answerError(id, new DleError(code, message, { retryable, effect }), bytes);
      return;
    }
    this.#handled(bytes);
  }

  #answerError(id: number, thrown: unknown, bytes: number): void {
    this.#respond(id, { control: this.#errorControl(thrown) }, 0);
    this.#handled(bytes);
  }

  #errorControl(thrown: unknown): Control {
    if (!(thrown instanceof DleError)) {
      this.#logger.error({ remote: this.remote, err: thrown }, 'the handler of a request failed');
    }
    return errorControl(DleError.from(thrown, 'DLE_INTERNAL', { effect: 'unknown' }));
  }

  #respond(id: number, { control, raw }: Answer, length: number): void {
    const near = this.#near;
    if (this.#connection.closedReason !== undefined) {
      if (length >= LARGE_ANSWER_BYTES) this.#connection.memory.pass(length);
    } else if (near === undefined) this.#connection.send(FrameKind.response, id, control, raw);
    else {
      const reply = { control, raw: copyOf(raw, length) };
      // A handler may answer in the middle of its work, where no caller must run.
      startMicrotask(() => near.#settle(id, reply));
    }
  }

  #handled(bytes: number): void {
    this.#hold(-bytes);
    this.#applyBackpressure();
  }

  #hold(bytes: number): void {
    this.#handlingBytes += bytes;
    this.#connection.memory.hold(bytes);
    this.#connection.memory.run(bytes);
  }

  /** Refuses a request that was dropped for lack of memory. */
  #refuse(id: number): void {
    this.#respond(id, { control: errorControl(this.#connection.memory.shortage()) }, 0);
  }

  /** Backpressure: reads only while there is space for more requests and answers. */
  #applyBackpressure(): void {
    const { isShort, isCrowded } = this.#connection.memory;
    const maxHandlingBytes = isShort ? ALWAYS_HELD_BYTES : this.#maxHandlingBytes;
    const maxAnswerBytes = isShort ? ALWAYS_HELD_BYTES : this.#maxAnswerBytes;
    const busy = isCrowded || this.#handlingBytes - this.#waitingBytes > maxHandlingBytes;
    const full = this.#connection.outbox.bufferedAnswerBytes > maxAnswerBytes;
    const draining = this.#draining !== undefined;
    this.#connection.setReading(!busy && !full && !draining, busy || draining);
    if (busy) this.#connection.pongUntilReading();
    if (draining && this.#handlingBytes === 0 && this.bufferedBytes === 0) this.#draining!();
  }

  #closed(reason: DleError, refusal: DleError | undefined): void {
    if (refusal === undefined) this.#logger.debug({ remote: this.remote }, reason.message);
    else this.#connection.logFault(reason.message, refusal);
    this.#silence?.end();
    this.#unread.length = 0;
    this.#pending.failAll(reason, this.#connection.outbox.handedOver, takenBefore(refusal));
    this.#draining?.();
    this.#gone.resolve(reason);
    try {
      this.#handler.closed?.(this, reason);
    } catch (error) {
      this.#logger.error(
        { remote: this.remote, err: error },
        'the handler of a closed connection failed',
      );
    }
  }
}

/** Joins the parts in memory that their receiver owns. */
function copyOf(raw: RawParts = EMPTY_BYTES, length: number = rawLength(raw)): StoredBytes {
  if (length === 0) return EMPTY_BYTES;
  const copy = pooledBytes(length);
  if (isBytes(raw)) copy.set(raw);
  else for (let at = 0, end = 0; at < raw.length; end += raw[at++]!.length) copy.set(raw[at]!, end);
  return copy;
}

/** Returns the size of all parts together. */
export function rawLength(raw: RawParts = EMPTY_BYTES): number {
  if (isBytes(raw)) return raw.length;
  let length = 0;
  for (const part of raw) length += part.length;
  return length;
}

function isPromise<T>(value: T | Promise<T>): value is Promise<T> {
  return typeof (value as { then?: unknown }).then === 'function';
}
