import { type Clock, DleError, type Logger } from '@dle/common';
import { type FaultLog, quickNow } from '@dle/common/internal';
import { onPiece } from '../sockets/short-writes.js';
import { remoteOf, type Socket } from '../sockets/sockets.js';
import { FrameKind } from '../wire/frame.js';
import { FrameParser } from '../wire/frame-parser.js';
import { MAX_HELLO_BYTES } from '../wire/limits.js';
import { Outbox } from '../wire/outbox.js';
import { ALWAYS_HELD_BYTES, type MemoryAccount, type SharedMemory } from '../wire/shared-memory.js';
import type { Control, RawParts } from '../wire/types.js';
import { refusalFrom, refusalOf } from '../wire/wire-error.js';
import type { FairTurns } from './fair-turns.js';
import { Keepalive } from './keepalive.js';

/**
 * How long a closed connection stays open for the other side to read the reason, in milliseconds.
 */
const LINGER_MS = 1_000;

/** A frame counts as in transit if some of it has arrived within this time, in milliseconds. */
const IN_TRANSIT_MS = 1_000;

/** How often a side that is too busy to read shows that it is alive, in milliseconds. */
const BUSY_PONG_MS = 200;

/** Handles the frames of a connection: first the greeting, then all others. */
export interface ConnectionUser {
  /**
   * Called for each frame. `frames` describes the frame only during the call. If it throws a
   * DleError, the connection is closed.
   */
  frame(frames: FrameParser): void;
  /** Called when the operating system has accepted bytes while this side does not read. */
  progress?(): void;
  /** Called when `hasTime` may have become true. */
  resumed?(): void;
  /**
   * Called once, after the connection was closed. `refusal` is the reason that the other side has
   * sent, if any.
   */
  closed(reason: DleError, refusal?: DleError): void;
}

export interface ConnectionComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Logs the faults of the other side, by its host. */
  readonly faults: FaultLog;
  readonly socket: Socket;
  readonly memory: SharedMemory;
  /** Limits the time per turn. Undefined for connections that are always read immediately. */
  readonly turns?: FairTurns;
  readonly user: ConnectionUser;
}

export interface ConnectionOptions {
  readonly maxQueuedBytes: number;
  readonly keepaliveMs: number;
}

/**
 * A socket that carries frames. It answers pings, handles refusals, and closes the connection after
 * an invalid frame.
 */
export class Connection {
  /** The address of the other side. */
  readonly remote: string;
  readonly memory: MemoryAccount;
  readonly outbox: Outbox;
  /** See `Socket.pair`. */
  readonly pair: Socket['pair'];
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #faults: FaultLog;
  readonly #socket: Socket;
  #frames: FrameParser;
  readonly #outboxOptions: { maxBodyBytes: number; maxQueuedBytes: number };
  readonly #keepalive: Keepalive;
  #user: ConnectionUser;
  /** Why the connection is closed. Undefined while it is open. */
  closedReason: DleError | undefined;
  #reading = true;
  #parsing = false;
  #turns: FairTurns | undefined;
  /** Whether received data waits for a later turn. */
  #isPostponed = false;
  /** When data was last received. */
  receivedAt: number = Number.NEGATIVE_INFINITY;
  #cancelPongs: (() => void) | undefined;

  constructor(components: ConnectionComponents, options: ConnectionOptions) {
    const { clock, socket } = components;
    this.#clock = clock;
    this.#logger = components.logger;
    this.#faults = components.faults;
    this.#socket = socket;
    this.#user = components.user;
    this.#turns = components.turns;
    this.remote = remoteOf(socket);
    this.pair = socket.pair;
    this.#outboxOptions = { maxBodyBytes: MAX_HELLO_BYTES, maxQueuedBytes: options.maxQueuedBytes };
    this.memory = components.memory.open(this);
    const { memory } = this;
    this.#frames = new FrameParser(MAX_HELLO_BYTES, memory);
    this.outbox = new Outbox(
      { clock, socket, memory, progress: this.#progress },
      this.#outboxOptions,
    );
    this.#keepalive = new Keepalive(
      {
        clock,
        ping: () => this.ping(),
        dead: (silentMs) => this.fail(lost(`${this.remote} was silent for ${silentMs} ms`)),
      },
      { intervalMs: options.keepaliveMs },
    );
    socket.on('data', (chunk) => {
      if (this.closedReason !== undefined) return;
      this.#frames.push(chunk);
      this.#receive();
    });
    socket.lend?.(this.#borrow, this.#turns && ALWAYS_HELD_BYTES);
    onPiece(socket, this.#progress);
    socket.on('end', () => this.fail(this.#endReason()));
    socket.on('error', (error) => this.fail(lost(`${this.remote}: ${error.message}`, error)));
    socket.on('close', () => {
      this.fail(lost(`${this.remote} closed the connection`));
      memory.close();
    });
  }

  /** Sends a ping, which the other side answers with a pong. */
  ping(): void {
    if (this.closedReason === undefined) this.outbox.put(FrameKind.ping, 0);
  }

  /** Resets the keep-alive, as if data had been received. */
  markAlive(): void {
    this.#keepalive.hasReceived = true;
  }

  /** Whether a frame is partly received, and some of it arrived recently. */
  get isReceiving(): boolean {
    return !this.#frames.between && this.#clock.now() - this.receivedAt < IN_TRANSIT_MS;
  }

  /**
   * Whether the other side has to receive or send data before memory is freed. See `MemoryHolder`.
   */
  get isWaiting(): boolean {
    return this.outbox.bufferedBytes > 0 || (this.#reading && !this.#frames.between);
  }

  /**
   * Ends the greeting. `user` handles all further frames, with a higher size limit, and the
   * keep-alive starts.
   */
  welcome(user: ConnectionUser, maxBodyBytes: number): void {
    this.#user = user;
    this.#frames.maxBodyBytes = maxBodyBytes;
    this.#outboxOptions.maxBodyBytes = maxBodyBytes;
    this.#keepalive.start();
  }

  /**
   * Marks the connection as that of a member. The limits for shared memory and for time per turn do
   * not apply to members.
   */
  prefer(): void {
    this.memory.close();
    if (this.#turns !== undefined) this.#socket.lend?.(this.#borrow);
    this.#turns = undefined;
  }

  /**
   * Whether a request may be handled now: this side reads, and the turn has time left. If not,
   * `ConnectionUser.resumed` is called later.
   */
  hasTime(): boolean {
    if (!this.#isTaking()) return false;
    if (this.#turns?.hasTime(quickNow(this.#clock)) !== false) return true;
    this.yield();
    return false;
  }

  /** Handles no more frames in this turn. */
  yield(): void {
    if (this.#isPostponed || this.#turns === undefined || this.closedReason !== undefined) return;
    this.#isPostponed = true;
    this.#socket.pause();
    this.pongUntilReading();
    this.#turns.postpone(() => {
      this.#isPostponed = false;
      this.#keepalive.hasReceived = true;
      this.#resume();
    });
  }

  /**
   * Sends a frame and returns its number. Throws the errors of `Outbox.put`, and
   * DLE_CONNECTION_LOST if the connection is closed.
   */
  send(kind: FrameKind, id: number, control?: Control, raw?: RawParts): number {
    this.checkOpen();
    const number = this.outbox.put(kind, id, control, raw);
    this.#keepalive.hasSent = true;
    return number;
  }

  /** Throws DLE_CONNECTION_LOST if the connection is closed. */
  checkOpen(): void {
    if (this.closedReason !== undefined) throw lost(this.closedReason.message, this.closedReason);
  }

  /**
   * Pauses or resumes reading. `isBusy`: this side is busy, so silence does not mean that the other
   * side is dead.
   */
  setReading(reading: boolean, isBusy: boolean): void {
    this.#keepalive.isPaused = isBusy;
    if (reading === this.#reading || this.closedReason !== undefined) return;
    this.#reading = reading;
    if (!reading) {
      this.#socket.pause();
      return;
    }
    // Reading resumes later, because a handler may call this method while it is still running.
    if (this.#turns === undefined) this.#clock.defer(() => this.#resume());
    else this.yield();
  }

  /**
   * Sends pongs until reading resumes. The pings of the other side are not read meanwhile, and it
   * would take the silence for a process that hangs.
   */
  pongUntilReading(): void {
    if (this.#isTaking() || this.closedReason !== undefined) return;
    this.#cancelPongs ??= this.#clock.setTimer(() => {
      this.#cancelPongs = undefined;
      if (!this.#isTaking()) this.#pong();
      this.pongUntilReading();
    }, BUSY_PONG_MS);
  }

  #resume(): void {
    this.#parse();
    this.#user.resumed?.();
    if (this.#reading && !this.#isPostponed) this.#socket.resume();
  }

  /** Closes a broken connection immediately. Does nothing if it is closed. */
  fail(reason: DleError, refusal?: DleError): void {
    if (this.closedReason === undefined) this.#close(reason, refusal);
    this.outbox.discard();
    this.#socket.destroy();
  }

  /**
   * Sends the queued frames and the `refusal`, if there is one, and closes the connection. This may
   * take up to LINGER_MS. Does nothing if it is closed. `taken` tells the other side how many of
   * its requests were read.
   */
  close(reason: DleError, refusal: DleError | undefined, taken?: number): void {
    if (this.closedReason !== undefined) return;
    if (refusal !== undefined) this.outbox.put(FrameKind.refusal, 0, refusalOf(refusal, taken));
    this.outbox.end();
    this.#close(reason);
    // If a socket is closed with unread data, TCP resets the connection, and the other side loses
    // data that it has not read.
    this.#socket.resume();
    const cancel = this.#clock.setTimer(() => this.#socket.destroy(), LINGER_MS);
    this.#socket.once('close', cancel);
  }

  /**
   * Closes the connection because of an error of the other side. Sends the error to it, and logs
   * it.
   */
  refuse(error: DleError): void {
    this.logFault(`closed the connection with ${this.remote}: ${error.message}`, error);
    this.close(error, error);
  }

  /**
   * Logs a fault between the two sides, once for repeated faults. A node that is starting or
   * closing is normal, and is logged as `debug`.
   */
  logFault(message: string, reason: DleError): void {
    const { remote } = this;
    if (reason.code === 'DLE_UNAVAILABLE' || reason.code === 'DLE_CLOSED') {
      this.#logger.debug({ remote, code: reason.code }, message);
    } else {
      this.#faults.report(remote.replace(/:\d+$/, ''), message, reason, { remote });
    }
  }

  #close(reason: DleError, refusal?: DleError): void {
    this.closedReason = reason;
    this.#keepalive.stop();
    this.#cancelPongs?.();
    // A reference to a closed connection must not keep received data in memory.
    this.#frames.end();
    this.#frames = new FrameParser(0);
    this.#user.closed(reason, refusal);
  }

  readonly #borrow = (bytes: Uint8Array, length: number): void => {
    if (this.closedReason !== undefined) return;
    this.#frames.borrow(bytes, length);
    this.#receive();
    this.#frames.giveBack();
  };

  #receive(): void {
    this.#keepalive.hasReceived = true;
    this.memory.hasMoved = true;
    this.receivedAt = this.#clock.now();
    if (this.#turns?.hasTime(this.receivedAt) === false) this.yield();
    this.#parse();
  }

  /**
   * Handles all complete frames. Not reentrant, because a handler that answers immediately may
   * resume reading.
   */
  #parse(): void {
    if (this.#parsing) return;
    this.#parsing = true;
    try {
      while (this.#isTaking() && this.#frames.next()) this.#take(this.#frames);
    } catch (error) {
      if (!(error instanceof DleError))
        this.#logger.error({ err: error }, 'the handler of a frame failed');
      this.refuse(DleError.from(error));
    } finally {
      this.#parsing = false;
    }
  }

  #isTaking(): boolean {
    return this.#reading && !this.#isPostponed && this.closedReason === undefined;
  }

  #take(frames: FrameParser): void {
    if (frames.isDropped && frames.kind !== FrameKind.request) throw this.memory.shortage();
    if (frames.kind === FrameKind.ping) this.#pong();
    else if (frames.kind === FrameKind.refusal) this.#refused(refusalFrom(frames.control()));
    else if (frames.kind !== FrameKind.pong) this.#user.frame(frames);
  }

  #refused(refusal: DleError): void {
    const why = `${refusal.message} (${refusal.code})`;
    this.fail(lost(`${this.remote} closed the connection: ${why}`, refusal), refusal);
  }

  /**
   * Sends a pong only if nothing is queued: any frame serves as a pong, and a flood of pings must
   * not fill the outbox.
   */
  #pong(): void {
    if (this.outbox.bufferedBytes === 0) this.send(FrameKind.pong, 0);
  }

  readonly #progress = (): void => {
    this.memory.hasMoved = true;
    if (this.#reading) return;
    // Sent bytes count as a keep-alive only while this side does not read, because the operating
    // system accepts some data even if the peer is dead.
    this.#keepalive.hasReceived = true;
    if (this.closedReason === undefined) this.#user.progress?.();
  };

  #endReason(): DleError {
    const where = this.#frames.between ? '' : ' in the middle of a frame';
    return lost(`${this.remote} closed the connection${where}`);
  }
}

function lost(message: string, cause?: unknown): DleError {
  return new DleError('DLE_CONNECTION_LOST', message, { cause, retryable: true });
}
